"""Mistyped words, the layout of --help, and vesperctl's address from the environment."""

import itertools
import os
import pathlib
import re
import shlex
import socket
import subprocess
import tempfile

from support.certificates import SecureCluster, must
from support.etcd_deployment import Deployment
from support.harness import Cluster, check, check_equal, get, main, run, wait_until
from support.help_texts import help_as_etcd, help_texts, listed_flags


def expect(programs, line, status, text, cwd=None, **variables):
    name, *words = shlex.split(line)
    done = run([getattr(programs, name.replace("-", "_")), *words], env={**os.environ, **variables}, cwd=cwd, input="")
    check(done.returncode == status and text in done.stderr + (done.stdout if status < 2 else ""),
          f"expected status {status} and {text!r} with {variables}: {done}")


def a_mistyped_word_is_named_with_the_nearest_one(programs):
    for line, meant in [
        ("vesperctl <stauts>", "status"), ("vesperctl <recover> dir --into new", "recover-with-data-loss"),
        ("vesperctl member <ad>", "add"), ("vesperctl <memebr> status", "member"),
        ("vesperctl <delete> key", "del"), ("vesperctl <STATUS>", "status"), ("vesperctl <dance>", None),
        ("vesperctl <set> key value", "put"),
        ("vesperctl <--usr>=root:secret status", "--user"), ("vesperctl member list <--timout> 5", "--timeout"),
        ("vesperctl get key <--prefx>", "--prefix"), ("vesperctl get <--folower> key", "--follower"),
        ("vesperctl put key value <--timout> 5", "--timeout"), ("vesperctl restore <--data-dri>", "--data-dir"),
        ("vesper-sim <hnut>", "hunt"), ("vesper-sim replay <--trcae>", "--trace"), ("vesper-sim run <-x>", None),
        ("vesperd <--data-dri> dir", "--data-dir"), ("vesperd 0 list <-data-dir> dir", "--data-dir"),
        ("vesperd <--nmae> a", "--name"), ("vesperd --name a <--initial_cluster>=b", "--initial-cluster"),
        ("vesperd --name a <--memory-limt>", "--memory-limit"),
        ("vesperd --name a <--experimental-max-lerners>", "--experimental-max-learners"),
    ]:
        before, typed, after = re.split("[<>]", line)
        text = f"unknown {'option' if typed[0] == '-' else 'command'} '{typed}'"
        expect(programs, before + typed + after, 2, text + (f"; did you mean '{meant}'?\n" if meant else "\n"))


def a_misplaced_option_is_not_called_unknown(programs):
    for line, text in [("vesperctl --endpoints=a status", "set VESPER_ENDPOINTS"),
                       ("vesperctl get key --follower", "directly after get"),
                       ("vesperd 0 list --name a", "--name is a flag of etcd"),
                       ("vesperd --name a --form", "--form: is not a flag of etcd")]:
        expect(programs, line, 2, text)


def the_errors_of_the_parser_are_plain_sentences(programs):
    for line, text in [
        ("vesperd ip_list.txt 0", "id: 'ip_list.txt' is not allowed; give a whole number"),
        ("vesperd --cacert a --cacert b", "--cacert is given 2 times; give it once"),
        ("vesperd --log-format {}", "--log-format: '{}' is not allowed; give one of text, json"),
        ("vesperd --form=maybe", "--form: 'maybe' is not allowed; give true or false"),
        ("vesperd --heartbeat", "--heartbeat needs a time from 1ms to 1h after it"),
        ("vesperctl cluster", "--dir is missing\nUsage: vesperctl cluster [OPTIONS] --dir DIR\n"),
        ("vesperctl restore a b --nodes 0", "--nodes: '0' is not allowed; give a whole number from 1 to 64"),
        ("vesperctl wal dump a b c", "'b' is an unexpected argument; remove it"),
        ("vesper-sim run --html", "--html needs a value after it"),
        ("vesper-sim explore --order all", "--order: 'all' is not allowed; give one of any or link"),
        ("vesper-sim explore --append-entries-max 0", "give a whole number of at least 1"),
        ("vesper-sim shrink --fixed-sim absent", "--fixed-sim: 'absent' does not exist; give a file"),
        ("vesper-sim shrink --fixed-sim .", "--fixed-sim: '.' is a folder; give a file"),
        ("vesper-sim hunt --out a", "--out works only with --shard; give both, or neither"),
        ("vesper-sim hunt --seeds 1 --minutes 1", "--seeds excludes --minutes; remove one"),
    ]:
        expect(programs, line, 2, text)
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "options").write_text("io-threads = 65\n")
        expect(programs, "vesperd --config options", 2, "io-threads: '65' is not allowed; give a whole number", folder)


def a_program_without_a_command_lists_its_commands(programs):
    for line, status, text in (("vesperctl", 2, "doctor"), ("vesperctl member", 2, "promote"),
                               ("vesperd", 2, "vesperd 0 ip_list.txt"), ("vesperd help", 0, "--data-dir"),
                               ("vesperctl help", 0, "doctor"), ("vesperctl help member add", 0, "NEW_ADDRESS"),
                               ("vesperctl help put 127.0.0.1:1 key", 0, "Usage:"),
                               ("vesperctl del k --prefix=", 2, "needs true or false")):
        expect(programs, line, status, text)


def commands_take_what_the_programs_print(programs):
    with Cluster(programs, 3, spare=1) as cluster:
        cluster.start_all()
        listed = ",".join([*cluster.spare, *cluster.addresses])
        for line, text in ((f"{listed} k v", "success"), (f"get {listed} k", '"v"'), (f"del {listed} k", "1"),
                           (f"put {listed} k v --json", '{"code":"success"}'),
                           (f"status {listed.replace('http://', '')}", "leader: "),
                           (f"member remove {listed} n2", "n2")):
            expect(programs, "vesperctl " + line, 0, text)
        done = run(["sh", "-c", shlex.join([str(programs.vesperctl), "member", "list", listed]) + " >/dev/full"])
        check(done.returncode == 1 and "standard output cannot be written" in done.stderr, done)


def a_name_that_looks_like_another_members_id_is_refused(programs):
    with Deployment(programs) as cluster:
        cluster.serve("--name=n7", f"--initial-cluster=n7={cluster.place()['initial-advertise-peer-urls']}")
        expect(programs, f"vesperctl member remove {cluster.addresses[0]} n7", 2, "Write 7 or 0")


def a_path_in_a_printed_command_is_quoted(programs):
    with Cluster(programs, 1) as cluster:
        expect(programs, "vesperctl certs client 'my certs' root", 1, "certs authority 'my certs'", cluster.dir)
        cluster.start_all()
        os.mkdir(f"{cluster.dir}/my data")
        expect(programs, f"vesperctl backup {cluster.addresses[0]} 'my data/saved'", 0, "", cluster.dir)
        cluster.terminate(0)
        expect(programs, "vesperd 0 ip_list.txt --data-dir 'my data'", 1, "my data/saved' NEWDIR", cluster.dir)


def typed_text_is_escaped(programs):
    for line in ("vesperctl ", "vesperctl http", "vesperctl put k v ", "vesperctl get k --timeout=", "vesperd --a",
                 "vesperd --name a --b", "vesperd --name a ", "vesper-sim ", "vesper-sim run --seed "):
        expect(programs, line + "'\x1b[2J\udcff'", 2, r"\x1b[2J\xff")


def help_is_grouped_and_fits_100_columns(programs):
    texts = {**help_texts(programs), "etcd": help_as_etcd(programs)}
    check("vesperctl member add" in texts and "vesper-sim hunt" in texts, list(texts))
    for command, text in texts.items():
        check_equal([line for line in text.splitlines() if len(line) > 100], [], f"long lines of {command}")
        for group in text.split("\n\n"):
            check(len(re.findall(r"^  \S", group, re.MULTILINE)) <= 10, f"{command} needs more groups: {group}")


def manual_pages_and_completions_have_all_of_the_help(programs):
    script = pathlib.Path(__file__).resolve().parents[2] / "apps/packaging/from_help.py"
    with tempfile.TemporaryDirectory() as folder:
        for program in map(pathlib.Path, (programs.vesperd, programs.vesperctl, programs.vesper_sim)):
            must([script, program, "1", f"{folder}/{program.name}.1", f"{folder}/{program.name}.bash"])
        for command, text in help_texts(programs).items():
            name, *words = command.split()
            page = " ".join(re.sub(r"\\&?", "", pathlib.Path(folder, name + ".1").read_text()).split())
            for line in text.splitlines():
                check(line.startswith("  -h,") or " ".join(line.rstrip(":").split()) in page, f"{command}: {line}")
            offers = must(["bash", "-c", f". {folder}/{name}.bash; COMP_WORDS=({command} --); "
                           f"COMP_CWORD={len(words) + 1}; _{name.replace('-', '_')}; echo ${{COMPREPLY[*]}}"])
            check_equal(set(offers.split()) - {"--help"}, listed_flags(text), f"completions of {command}")


def every_command_takes_its_address_from_the_environment(programs):
    with Cluster(programs, 1, spare=2) as cluster:
        cluster.start_all()
        at, (new, down) = cluster.addresses[0], cluster.spare
        for line, status, text in [
            ("put user:1 one", 0, "success"), ("get user:1", 0, "one"), ("get --follower user:1", 0, "one"),
            ("get --prefix user", 0, "one"), ("get user --prefix", 0, "one"),
            ("watch --rev 1 user:1 --count 1", 0, "one"), ("txn --then 'get user:1'", 0, "one"),
            (f"put status {new}", 0, "success"), ("del status", 0, "1"), ("del -- -k", 0, "0"), ("compact 2", 0, ""),
            ("lease grant 600 --id ab", 0, "ab"), (f"lease put ab {new} v", 0, ""), ("lease show ab", 0, new),
            ("lease keep-alive --once ab", 0, ""), ("lease list", 0, "ab"), ("lease revoke ab", 0, ""),
            ("status", 0, at), ("move-leader 0", 1, "already"), ("raise-version", 0, ""), ("backup saved", 0, "saved"),
            ("export exported", 0, "exported"), ("export saved", 2, "give both"), ("export saved exported", 0, ""),
            (f"member add {new}", 0, "--join"), ("member list", 0, new), ("doctor", 1, new),
            ("member promote 0", 0, ""), ("member remove 1", 0, ""), (f"member replace 9 {new}", 1, ""),
            (f"import {at}", 1, "one cluster"), ("bench --clients 1 --seconds 0.5", 0, ""),
            ("del", 2, "KEY is missing"),
        ]:
            expect(programs, "vesperctl " + line, status, text, cluster.dir, VESPER_ENDPOINTS=f"{down},{at}")


def endpoints_are_read_as_people_write_them(programs):
    with Cluster(programs, 1, spare=1) as cluster, Cluster(programs, 3) as leaderless, \
            socket.create_server(("127.0.0.1", 0)) as silent:
        cluster.start_all()
        leaderless.start(0)
        wait_until(lambda: leaderless.status(0), "it answers")
        cluster.put_done("key", "found")
        at, down = cluster.addresses[0], cluster.spare[0]
        for value in (at[7:], at[7:] + "/", f" {down} , {at.upper()}/,\r\n", f"{down} {at}",
                      f"127.0.0.1:{silent.getsockname()[1]},{at}", f"{leaderless.addresses[0]},{at}"):
            expect(programs, "vesperctl get key", 0, "found", VESPER_ENDPOINTS=value, ETCDCTL_ENDPOINTS="bad")
        expect(programs, "vesperctl get key", 0, "found", ETCDCTL_ENDPOINTS=at)
        for value in ("", " "):
            expect(programs, "vesperctl del key", 2, "ENDPOINTS is empty", VESPER_ENDPOINTS=value, ETCDCTL_ENDPOINTS=at)
        expect(programs, f"vesperctl get {at} key", 0, "found", VESPER_ENDPOINTS="")
        expect(programs, "vesperctl status", 1, "n0", VESPER_ENDPOINTS=f"{down},{leaderless.addresses[0]}")
        expect(programs, "vesperctl status", 3, "no member in VESPER_ENDPOINTS", VESPER_ENDPOINTS=f"{down},{down}")
        for line in ("vesperctl status", "vesperctl get key", "vesperctl member remove 1"):
            expect(programs, line, 2, "http://host:port, or set VESPER_ENDPOINTS")
            for name in ("VESPER_ENDPOINTS", "ETCDCTL_ENDPOINTS"):
                expect(programs, line, 2, name + r': "http://\x1b"', **{name: at + ",\x1b"})


def an_endpoint_without_a_scheme_uses_the_given_certificates(programs):
    with SecureCluster(programs, 1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        expect(programs, f"vesperctl {shlex.join(cluster.client)} status", 0, at, VESPER_ENDPOINTS=at[8:])
        expect(programs, f"vesperctl status {at} {shlex.join(cluster.client)}", 0, at)
        expect(programs, f"vesperctl {shlex.join(cluster.client)} put {at} k -- --key=x", 0, "success")
        files = {"ETCDCTL_" + name[2:].upper(): str(path)
                 for name, path in zip(cluster.client[::2], cluster.client[1::2])}
        for listed in (at, at[8:]):
            expect(programs, "vesperctl get k", 0, "--key=x", ETCDCTL_ENDPOINTS=listed, **files)
            expect(programs, f"vesperctl status {at[8:]}", 0, at, ETCDCTL_ENDPOINTS=listed, **files)
        expect(programs, f"vesperctl status {at[8:]}", 3, "speaks only TLS", **files)


def the_environment_overrides_no_address_and_makes_no_mistake_a_put(programs):
    with Cluster(programs, 1) as given, Cluster(programs, 1) as other:
        given.start_all()
        other.start_all()
        at, elsewhere = given.addresses[0], other.addresses[0]
        for value in (elsewhere, "bad"):
            for line in (f"{at} k v", f"put {at} {elsewhere} v", f"get {at} {elsewhere}", f"status {at}", "del -h"):
                expect(programs, "vesperctl " + line, 0, "", VESPER_ENDPOINTS=value)
        check_equal(get(at, elsewhere).code, "success", "a key that looks like an address")
        for line in (f"stauts {at}", "gte key", "httpd value", "--timeout 900 key value", f"put {at} key", "put '' key",
                     "put host:x key value", "put --timout=5 key", f"del {at}", f"backup {at}", f"export {at}"):
            expect(programs, "vesperctl " + line, 2, "", other.dir, VESPER_ENDPOINTS=elsewhere)
        check_equal(must([programs.vesperctl, "get", elsewhere, "", "--prefix", "--count-only"]), "0\n", "keys")


def no_option_takes_what_an_unset_variable_leaves(programs):
    tried, forms = set(), itertools.cycle((" ''", "=", " --help"))
    with tempfile.TemporaryDirectory() as folder:
        for command, text in help_texts(programs).items():
            if command.startswith(("vesperd", "vesper-sim serve", "vesperctl get", "vesperctl put")):
                continue
            for flag in re.findall(r"^  (--[\w-]+) (?:TEXT|FILE|DIR|ID|PROGRAM)\b", text, re.MULTILINE):
                rest = "=" if flag == "--prefix" else next(forms)  # an empty prefix has its own message
                expect(programs, f"{command} {flag}{rest}", 2, f"{flag}: the value is ", folder,
                       VESPER_ENDPOINTS="127.0.0.1:1")
                tried.add(f"{command} {flag}")
        check({"vesperctl undo --backup", "vesperctl bench --history", "vesper-sim hunt --junit"} <= tried, tried)
        for line in ("vesperctl certs authority ''", "vesperctl restore file ''", "vesperctl backup ''",
                     "vesperctl status --user ''", "vesperctl --cacert= status", "vesper-sim run '' --seed 1",
                     "vesper-sim diff a ''"):
            expect(programs, line, 2, "the value is empty", folder, VESPER_ENDPOINTS="127.0.0.1:1")
        check_equal(os.listdir(folder), [], "the files")


def a_slip_changes_nothing(programs):
    with Cluster(programs, 1, spare=1) as cluster, tempfile.TemporaryDirectory() as folder:
        cluster.start_all()
        cluster.put_done("key", "value")
        at, other = cluster.addresses[0][7:], cluster.spare[0][7:]
        expect(programs, f"vesperctl backup {at} saved", 0, "", folder)
        for line, text in [
            ("del '' --prefix", "write del --all"), (f"del {at} '' --prefix", "write del --all"),
            ("del ''", "KEY is empty"), ("del --prefix", "KEY is missing"), ("del --all=false", "KEY is missing"),
            ("del '' --all", "excludes"), ("del key --all", "excludes"), ("del --prefix --all", "excludes"),
            (f"get http://{at} --value-only", "KEY is missing"),
            ("watch ''", "needs --prefix"), ("undo --to-rev 1 --prefix '' --yes", "write --all"),
            ("undo --rev 2 --prefix '' --yes", "write --all"),
            *[(line, "is not used as ADDRESS") for line in
              (f"put {at} -- key", f"del {other}", f"get {at} --value-only", f"del {other},{at}")],
            *[(line, "must be a path") for line in
              (f"restore saved {at}", f"restore saved http://{at}", f"export saved {at}", f"backup {other}")],
        ]:
            expect(programs, "vesperctl " + line, 2, text, folder, VESPER_ENDPOINTS=at)
        for line, text in (("run saved --all", "excludes"), ("verify saved --all", "excludes"),
                           ("hunt --write-failures saved", "saved is a file")):
            expect(programs, "vesper-sim " + line, 2, text, folder)
        done = run([programs.vesperctl, "put", other, "key"], stdin=subprocess.DEVNULL,
                   env={**os.environ, "VESPER_ENDPOINTS": at})
        check(done.returncode == 2 and "is not used as ADDRESS" in done.stderr, done)
        check_equal((os.listdir(folder), cluster.status(0)["keys"]), (["saved"], 1), "the files and the keys")
        expect(programs, "vesperctl get -- --prefix", 1, '"fail"', VESPER_ENDPOINTS=at)
        expect(programs, "vesperctl del --all", 0, "1", VESPER_ENDPOINTS=at)

        ctl = shlex.quote(str(programs.vesperctl))
        for command in ("backup", "export"):
            # With a closed standard error, the warning about this file must not end up in the new file.
            pathlib.Path(cluster.dir, command).write_text("notes")
            must(["sh", "-c", f"{ctl} {command} {at} {command} 2>&- && {ctl} history {command} key"], cwd=cluster.dir)
        check_equal(run(["sh", "-c", f"{ctl} backup {at} - >&-"]).returncode, 1, "without standard output")


if __name__ == "__main__":
    main([a_mistyped_word_is_named_with_the_nearest_one, a_misplaced_option_is_not_called_unknown,
          a_program_without_a_command_lists_its_commands, commands_take_what_the_programs_print,
          a_name_that_looks_like_another_members_id_is_refused, a_path_in_a_printed_command_is_quoted,
          the_errors_of_the_parser_are_plain_sentences, typed_text_is_escaped, help_is_grouped_and_fits_100_columns,
          manual_pages_and_completions_have_all_of_the_help, every_command_takes_its_address_from_the_environment,
          endpoints_are_read_as_people_write_them, an_endpoint_without_a_scheme_uses_the_given_certificates,
          the_environment_overrides_no_address_and_makes_no_mistake_a_put,
          no_option_takes_what_an_unset_variable_leaves, a_slip_changes_nothing], calm=True)
