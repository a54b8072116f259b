"""What all commands have in common: units, host:port and --json. Also what scripts need from get, bench and undo."""

import contextlib
import http.server
import json
import os
import pathlib
import re
import shlex
import subprocess
import threading

from command_line_test import expect
from support.certificates import SecureCluster, must
from support.harness import PATIENCE, Cluster, ask, check, check_equal, free_ports, get, main, run, wait_until
from support.help_texts import help_texts, listed_flags

# `put` always prints JSON. `cluster` only runs nodes; a script gets their state from `status --json`.
WITHOUT_JSON = {"put", "cluster"}


def commands(programs):
    """The help of each command of vesperctl that has no subcommands."""
    return {name.removeprefix("vesperctl "): text for name, text in help_texts(programs).items()
            if name.startswith("vesperctl ") and "commands:\n" not in text}


def ctl(cluster, line, status=0, **variables):
    done = run([cluster.programs.vesperctl, *getattr(cluster, "client", []), *shlex.split(line)], cwd=cluster.dir,
               env={**os.environ, "XDG_STATE_HOME": cluster.dir, **variables}, input="")
    check_equal(done.returncode, status, done)
    return done


def objects(cluster, line, status=0):
    return [json.loads(each) for each in ctl(cluster, line + " --json", status).stdout.splitlines()]


@contextlib.contextmanager
def fake_member(status):
    """Yields the address of a server that answers every GET with the fields of `status`, plus its own address."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            body = json.dumps({"code": "success", **status, "address": address}, separators=(",", ":")).encode()
            self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % len(body) + body)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        address = f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield address
        finally:
            server.shutdown()


def every_size_and_time_takes_a_unit(programs):
    tried = set()
    unused = {"VESPER_ENDPOINTS": f"127.0.0.1:{free_ports(1)[0]}"}
    for command, text in help_texts(programs).items():
        for flag, kind, meaning in re.findall(r"^  (--[\w-]+) ([A-Z]+)(.*(?:\n {4}.*)*)", text, re.MULTILINE):
            option, meaning = f"{command} {flag}", " ".join(meaning.split())
            if meaning.startswith("Ignored"):
                continue
            if kind in ("TIME", "SIZE") and command.startswith("vesper-sim"):
                expect(programs, f"{option} {'1KiB' if kind == 'TIME' else '1s'}", 2, f"a {kind.lower()}")
                tried.add(option)
            elif kind in ("TIME", "SIZE"):
                too_much, wrong = ("99999d", "1KiB") if kind == "TIME" else ("99TiB", "1s")
                expect(programs, f"{option} {too_much}", 2, f"{flag}: '{too_much}' is not in the range", **unused)
                expect(programs, f"{option} {wrong}", 2, f"{flag}: '{wrong}' is not a {kind.lower()}", **unused)
                tried.add(option)
            else:
                check(not re.search(r"-(size|bytes|time|timeout|interval|seconds|days)$", flag) and
                      not re.search(r"(in|many) (ms|seconds|minutes|hours|days|bytes|[KMG]iB)\b|How long", meaning),
                      f"{option} takes no unit: use with_unit")
    check({"vesperd --heartbeat", "vesperctl put --timeout", "vesperctl bench --value-size",
           "vesper-sim hunt --minutes"} <= tried, tried)


def units_have_their_values(programs):
    with Cluster(programs, 1) as cluster:
        config = pathlib.Path(cluster.dir, "conf")
        for size, size_bytes, time, ms in [("3", 3 << 20, "700", 700), ("1.5MiB", 3 << 19, "0.7s", 700),
                                           ("2 MB", 2_000_000, "650 ms", 650), ("2048ki", 2 << 20, "1s1ms", 1001)]:
            config.write_text(f"max-store-size = {size}\nelection-timeout-max = {time}\n")
            for options in (["--config", config], ["--max-store-size", size, "--election-timeout-max", time]):
                status = cluster.status(cluster.start_all(*options))
                check_equal((status["store_limit"], status["election_timeout_max_ms"]), (size_bytes, ms), options)
                cluster.kill(0)
        at = cluster.addresses[0]
        check("within 100 ms" in ctl(cluster, f"{at} key --timeout 0.1s", 3).stderr, "the short form")
        cluster.start_all()
        for time, seconds in {"90": 90, "0x1d": 29, "5m": 300, "5min": 300, "1h30m": 5400, "7D": 604800}.items():
            check_equal(objects(cluster, f"lease grant {at} {time}")[0]["TTL"], str(seconds), time)
        report, = objects(cluster, f"bench {at} --clients 1 --seconds 300ms --value-size 1KiB")
        check(report["value_bytes"] == 1024 and 0.3 <= report["seconds"] < PATIENCE, report)


def a_key_with_a_surplus_argument_is_not_taken_for_a_host(programs):
    listed, key = (f"127.0.0.1:{port}" for port in free_ports(2))
    for words in (f"put {key} a b", f"get {key} b", f"del {key} b", f"{key} b"):
        done = run([programs.vesperctl, *words.split()], env={**os.environ, "VESPER_ENDPOINTS": "https://" + listed})
        check(done.returncode == 2 and f"write https://{key}" in done.stderr, f"{words}: {done}")


def a_doubtful_quantity_is_refused(programs):
    for text in ("s", "1m30", "1m-5s", "1,5s", "nan", "infs", "1 1s", "1ss"):
        expect(programs, f"vesperd '--heartbeat={text}'", 2, "is not a time")
    for words, cause in {"--history-time 500ms": "not a multiple of 1s", "--history-size 0.1B": "not a multiple of 1B",
                         "--segment-size 16MB": "for example 16MiB", "--heartbeat 1.000": "needs a unit",
                         "--heartbeat=-1s": "1ms to 1h", "--snapshot-size 1G1M": "not a size",
                         "--heartbeat=-1s5s": "1ms to 1h", "--heartbeat 1e99999s": "1ms to 1h",
                         "--history-size 1073741824": "the default unit is MiB"}.items():
        expect(programs, "vesperd " + words, 2, cause)


def every_command_takes_host_and_port_and_every_report_has_json(programs):
    texts = commands(programs)
    with_json = {name for name, text in texts.items() if "--json" in listed_flags(text)}
    check_equal(set(texts) - with_json - WITHOUT_JSON, set(), "commands without --json")
    with Cluster(programs, 1, spare=1) as cluster:
        cluster.start_all()
        at, new = cluster.addresses[0][7:], cluster.spare[0][7:]
        rows = {"put": "k '\"\n'", "get": "k", "watch": "k --rev 1 --count 1", "txn": "--then 'get k'", "del": "k",
                "history": "k", "undo": "--rev 3 --yes", "compact": "2", "lease grant": "10m --id a",
                "lease put": "a k v", "lease keep-alive": "a --once", "lease show": "a", "lease list": "",
                "lease revoke": "a", "status": "", "top": "", "raise-version": "", "backup": "saved",
                "export": "exported", "member add": new, "doctor": "", "member list": "", "member promote": "0",
                "member remove": "1", "bench": "--clients 1 --seconds 0.3", "member replace": f"9 {new}",
                "move-leader": "0", "import": at, "init": ""}
        failures = {"doctor": new, "member replace": "never was", "move-leader": "already", "import": "one cluster",
                    "init": "already belongs"}
        check_equal({name for name, text in texts.items() if re.search("Usage:.*(ADDRESS|PLACE|SOURCE)", text)},
                    set(rows), "commands with an address")
        for name, rest in rows.items():
            line = f"{name} {at} {rest}"
            if name in failures:
                expect(programs, "vesperctl " + line, 1, failures[name])
            else:
                check(objects(cluster, line) if name in with_json else ctl(cluster, line), f"{name} printed nothing")


def keys_and_files_may_look_like_host_and_port(programs):
    with Cluster(programs, 1, spare=1) as cluster:
        cluster.start_all()
        at, name = cluster.addresses[0][7:], cluster.spare[0][7:]
        for line in (f"put {name} -- one", f"put {name} -- one --timeout=1m", f"put {name} -- one --timeout 1m",
                     f"backup ./{name}"):
            check("warning" not in ctl(cluster, line, VESPER_ENDPOINTS=at).stderr, line)
        for line in (f"get {name}", f"get {name} --prefix", f"get {name} --rev 2", f"get {name} --value-only",
                     f"get {at} {name}", f"{at} {name}", f"history {name}", f"history {name} {name}"):
            check("one" in ctl(cluster, line, VESPER_ENDPOINTS=at).stdout, line)
        check_equal(ctl(cluster, f"del -- {name}", VESPER_ENDPOINTS=at).stdout, "1\n", "deleted keys")
        for line in (f"vesperctl put {at} -- key", f"vesperctl del {at}"):
            expect(programs, line, 2, "is not used as ADDRESS", VESPER_ENDPOINTS=at)
            expect(programs, line, 2, "is not used as ADDRESS")
        expect(programs, f"vesperctl move-leader {at} --timeout soon", 2, "not a time")
        expect(programs, f"vesperctl member remove {at}", 2, "ID is missing")


def a_script_replaces_a_member_with_tls_and_without_schemes(programs):
    with SecureCluster(programs, 2, spare=1) as cluster:
        other = 1 - cluster.start_all()
        at, new = cluster.addresses[0][8:], cluster.spare.pop()
        check_equal(objects(cluster, f"move-leader {at} --timeout 1m")[0]["leader"], other, "the new leader")
        replace = cluster.spawn([programs.vesperctl, *cluster.client, "member", "replace", at, 1, new[8:], "--json"],
                                stdout=subprocess.PIPE)
        added = json.loads(replace.stdout.readline())
        check(added.pop("start_command").startswith("vesperd 2 --join"), "the command")
        check_equal(added, {"id": 2, "standing": "learner", "address": new}, "the new member")
        cluster.addresses.append(new)
        cluster.start(2, join=[at])
        check_equal(json.loads(replace.communicate(timeout=PATIENCE)[0]), {"id": 2, "standing": "voter", "replaces": 1},
                    "the result")


def the_short_form_refuses_a_command_as_its_key(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        for key in {name.split()[0] for name in commands(programs)}:
            expect(programs, f"vesperctl {at} {key} name", 2, f"the command {key} must come before the address")
        expect(programs, f"vesperctl {at} delete name", 2, "'delete' is no command")
        for line in (f"{at} status", f"{at} del name --prefix", f"--timeout 9s {at} backup file",
                     f"{at} --json status"):
            expect(programs, "vesperctl " + line, 2, "must come before the address")
        check_equal(cluster.status(0)["keys"], 0, "the keys")
        for line in (f"put {at} del name", f"get {at} del", f"{at} name del"):
            check_equal(ctl(cluster, line).stderr, "", line)


def get_and_status_tell_a_script_of_an_outage(programs):
    with Cluster(programs, 2) as cluster:
        leader = cluster.start_all()
        at, down = cluster.addresses
        for value, printed in (('a "b"\n\0ü', 'a "b"\n\0ü\n'), ("", "\n"), ([1], "[1]\n")):
            cluster.put_done("key", value)
            check_equal(ctl(cluster, f"get {at} key --value-only").stdout, printed, "the value")
        check_equal(ctl(cluster, f"get {at} absent --value-only", 1).stdout, "", "an absent key")
        ctl(cluster, f"get {at} key --value-only --rev 99", 3)
        ctl(cluster, f"get {at} key --value-only --json", 2)
        report, = objects(cluster, f"status {at} --timeout 1m")
        check_equal((report["leader"]["address"], report["nodes"][leader]["role"]),
                    (cluster.addresses[leader], "leader"), "the leader")

        cluster.kill(1)
        wait_until(lambda: cluster.status(0)["leader"] is None, "n0 has no leader")
        for address in (at, down):
            check_equal(ctl(cluster, f"get {address} key --value-only --timeout 1s", 3).stdout, "", "an outage")
        report, = objects(cluster, f"status {at} --timeout 1m", 1)
        check_equal((report["leader"], report["nodes"][1]), (None, {"id": 1, "address": down, "reachable": False}),
                    "the leader and n1")
        check(re.search(rf"\nn1 +{down} +unreachable", ctl(cluster, f"status {at} --timeout 1m", 1).stdout), "the name")


def bench_prints_the_command_that_deletes_its_keys(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        cluster.put_done("b", "mine")
        for options in ("", "--history operations"):
            said = ctl(cluster, f"bench {at} --clients 1 --seconds 300ms {options}").stderr
            ctl(cluster, re.search("vesperctl (del .*)", said)[1])
            check_equal(ctl(cluster, f"get {at} '' --prefix --keys-only").stdout, "b\n", "the keys")


def undo_runs_in_a_service_without_a_home(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("key", "old")
        cluster.put_done("key", "new")
        os.mkdir(folder := f"{cluster.dir}/current")
        said = must(["env", "-u", "HOME", "-u", "XDG_STATE_HOME", f"TMPDIR={cluster.dir}", programs.vesperctl, "undo",
                     cluster.addresses[0], "--to-rev", 2, "--exact", "key", "--yes", "--json"], cwd=folder)
        check_equal(os.listdir(folder), [], "files in the working directory")
        check_equal([json.loads(line) for line in said.splitlines()],
                    [{"type": "range", "to_rev": 2, "until_rev": 3},
                     {"type": "update", "key": "a2V5", "value": "b2xk", "current_value": "bmV3"},
                     {"type": "plan", "create": 0, "update": 1, "delete": 0, "skip": 0},
                     {"type": "result", "undone": 1, "skipped": 0}], "the report")


def an_ip_list_needs_no_schemes(programs):
    for kind in (Cluster, SecureCluster):
        with kind(programs, 2) as cluster:
            short = pathlib.Path(cluster.dir, "short")
            short.write_text("".join(address.split("//")[1] + " # a node\n" for address in cluster.addresses))
            cluster.start(0, ip_list=str(short))
            cluster.start(1)
            cluster.wait_leader()
            report, = objects(cluster, f"status {cluster.addresses[0]} --timeout 1m")
            check_equal([node["address"] for node in report["nodes"]], cluster.addresses, "the members")


def certs_reports_its_files_and_their_expiry(programs):
    with Cluster(programs, 1) as cluster:
        for words in ("authority 'a\"b' --days 2", "node 'a\"b' n0 127.0.0.1", "client 'a\"b' ann"):
            made, = objects(cluster, "certs " + words)
            check("PRIVATE KEY" in pathlib.Path(cluster.dir, made["key"]).read_text(), made)
            said = must(["openssl", "x509", "-in", made["certificate"], "-noout", "-enddate", "-dateopt", "iso_8601"],
                        cwd=cluster.dir)
            check_equal(f"notAfter={made['valid_until']}\n", said.replace(" ", "T"), words)
        said = ctl(cluster, f"certs {words} --renew").stdout
        check(said.endswith(f"valid until {made['valid_until'][:10]}\n"), said)


def import_reports_its_steps(programs):
    with Cluster(programs, 1) as source, Cluster(programs, 1) as target:
        source.start_all()
        target.start_all()
        source.put_done("key", "value")
        check_equal(ask(source.addresses[0], "POST", "/v3/auth/role/add", '{"name":"reader"}').status, 200, "a role")
        steps = objects(target, f"import {source.addresses[0]} {target.addresses[0]} --until-quiet 0 --users")
        check_equal([step for step in steps if step["type"] != "progress"],
                    [{"type": "copying", "revision": 2, "keys": 1}, {"type": "caught_up", "revision": 2},
                     {"type": "users", "users": 0, "roles": 1, "auth_enabled": False},
                     {"type": "result", "revision": 2, "keys": 1, "leases": 0}], "the report")


def import_keeps_json_types(programs):
    with Cluster(programs, 1) as source, Cluster(programs, 1) as target:
        source.start_all()
        target.start_all()
        values, later = {"flag": False, "text": "false", "list": [1, None]}, {"text": 7, "new": {"a": True}}
        for key, value in [("flag", "overwritten"), *values.items()]:
            source.put_done(key, value)

        def copies(keys):
            return {key: get(target.addresses[0], key).json.get("payload", {}).get("value") for key in keys}
        copy = target.spawn([programs.vesperctl, "import", source.addresses[0], target.addresses[0]],
                            stdout=subprocess.PIPE, text=True)
        check(any(line.startswith("caught up") for line in copy.stdout), "the import catches up")
        check_equal(copies(values), values, "the first copy")
        for key, value in later.items():
            source.put_done(key, value)
        wait_until(lambda: copies(later) == later, "the later changes arrive with their types")


def a_timeout_without_a_unit_is_whole_milliseconds(programs):
    at = f"127.0.0.1:{free_ports(1)[0]}"
    for text in ("5.0", "0.5", "5.", "1e3", "0x1d", "+5"):
        for line in (f"put {at} k v --timeout {text}", f"get --timeout={text} {at} k", f"{at} k --timeout {text}"):
            expect(programs, "vesperctl " + line, 2, "needs a unit")
    for text in ("100", "0100", "100.0ms"):
        expect(programs, f"vesperctl get {at} k --timeout {text}", 3, "within 100 ms")


def a_healthy_endpoint_is_preferred(programs):
    def chosen(*endpoints):
        said = must([programs.vesperctl, "get", "key"], env={**os.environ, "VESPER_ENDPOINTS": ",".join(endpoints)})
        return json.loads(said)["address"]

    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("key", "value")
        status = cluster.status(0)
    with fake_member(status) as healthy, fake_member(status | {"leader": None}) as leaderless:
        for field, value in {"disk_full": True, "current": False, "lost_files": "deleted", "ailment": "slow"}.items():
            check(field in status, f"a real status has {field}")
            with fake_member(status | {field: value}) as impaired:
                check_equal((chosen(impaired, healthy), chosen(leaderless, impaired)), (healthy, impaired), field)


if __name__ == "__main__":
    main([a_key_with_a_surplus_argument_is_not_taken_for_a_host,
          every_size_and_time_takes_a_unit, units_have_their_values, a_doubtful_quantity_is_refused,
          every_command_takes_host_and_port_and_every_report_has_json, keys_and_files_may_look_like_host_and_port,
          a_script_replaces_a_member_with_tls_and_without_schemes, the_short_form_refuses_a_command_as_its_key,
          get_and_status_tell_a_script_of_an_outage, bench_prints_the_command_that_deletes_its_keys,
          undo_runs_in_a_service_without_a_home,
          an_ip_list_needs_no_schemes,
          certs_reports_its_files_and_their_expiry,
          import_reports_its_steps, import_keeps_json_types,
          a_timeout_without_a_unit_is_whole_milliseconds,
          a_healthy_endpoint_is_preferred], calm=True)
