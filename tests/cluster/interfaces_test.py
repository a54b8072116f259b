"""A script that was written for the last release keeps working: interfaces.txt lists what that release offers."""

import json
import pathlib
import re
import shutil
import socket
import tempfile

import grpc

from audit_test import parse
from support.certificates import SecureCluster, must
from support.harness import CALM, PATIENCE, Cluster, ask, check, check_equal, main, put, run
from users_test import add_users, b64, basic, post, request

RECORD = pathlib.Path(__file__).with_name("interfaces.txt")
SCENARIO_KEYS = [pathlib.Path(__file__).resolve().parents[2] / name
                 for name in ("apps/manual/reference/scenario-keys.md", "sim/KNOBS.md")]


def released(*kinds):
    """Reads the lines "SUBJECT: ITEMS" of interfaces.txt. Returns each subject whose first word is in `kinds` with
    all its items, such as a command with its flags."""
    found = {}
    for subject, items in re.findall(r"^([\w /-]+):(.*)$", RECORD.read_text(), re.MULTILINE):
        if subject.split()[0] in kinds:
            found.setdefault(subject, set()).update(items.split())
    check(found, f"{RECORD.name} has no {kinds}")
    return found.items()


def every_command_and_flag_exists(programs):
    for command, flags in released("vesperd", "vesperctl", "vesper-sim"):
        name, *words = command.split()
        text = must([getattr(programs, name.replace("-", "_")), *words, "--help"])
        has_free_text = command in ("vesperctl", "vesperctl get", "vesperctl put")
        check(has_free_text or re.search(rf"Usage: \S*{command} ", text), f"{command} is gone")
        offered = re.findall(r"--[\w-]+" if has_free_text else r"^  (--[\w-]+)", text, re.MULTILINE)
        check_equal(flags - set(offered), set(), f"flags that {command} has lost")


def every_flag_of_etcd_is_still_taken(programs):
    text = must([programs.vesperd, "--name=any", "--help"])
    taken = " ".join(group for group in text.split("\n\n")[3:] if not group.startswith("Refused")).split()
    for _, flags in released("etcd"):
        check_equal(flags - set(taken), set(), "flags that are unknown or refused")


def every_metric_exists(programs):
    with SecureCluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("key", "value")
        offered = re.findall(r"^# TYPE (\w+)", ask(cluster.addresses[0], "GET", "/metrics").body, re.MULTILINE)
    for _, names in released("metrics"):
        check_equal(names - set(offered), set(), "lost metrics")


def every_action_of_scenarios_exists(programs):
    offered = re.findall(r"^[\w-]+", must([programs.vesper_sim, "words", "--all"]), re.MULTILINE)
    for _, names in released("actions"):
        check_equal(names - set(offered), set(), "lost actions")


def scenario_words():
    """Returns the keys, choices and quantities in each section of the pages SCENARIO_KEYS. The test
    sim_scenario_keys checks that these pages match the parser."""
    found = {}
    for section in (each for page in SCENARIO_KEYS for each in page.read_text().split("\n## ")[1:]):
        title = re.search(r"[\w ]+", section)[0].lower()
        heads = re.findall(r"^ *- (.*?):\s", section, re.MULTILINE | re.DOTALL)
        words = found.setdefault("scenario " + title, set())
        words |= set(re.findall(r"`([a-zA-Z][\w.-]*)[`=]", " ".join(heads)))
    return found


def every_key_and_quantity_of_scenarios_exists(_):
    offered = scenario_words()
    for section, words in released("scenario"):
        check_equal(words - offered[section], set(), f"lost words of {section}")


def make_audited_calls(at, spare):
    key, lease = b64("key"), 7
    post(at, "lease/grant", ID=lease, TTL=1000)
    post(at, "kv/put", key=key, lease=lease)
    post(at, "kv/txn", success=[{"request_put": {"key": b64(f"{number:01000}")}} for number in range(100)])
    for _ in range(2):
        post(at, "kv/deleterange", key=key, range_end=b64("l"))
    post(at, "kv/compaction", revision=2)
    post(at, "lock/unlock", key=post(at, "lock/lock", name=key, lease=lease)["key"])
    leader = post(at, "election/campaign", name=key, lease=lease)["leader"]
    post(at, "election/proclaim", leader=leader, value=key)
    post(at, "election/resign", leader=leader)
    post(at, "kv/put", key=key, lease=lease)
    post(at, "lease/revoke", ID=lease)
    post(at, "maintenance/alarm", action="DEACTIVATE", alarm="NOSPACE", memberID=1)
    post(at, "maintenance/transfer-leadership", targetID=1)
    learner = post(at, "cluster/member/add", peerURLs=[spare], isLearner=True)["member"]["ID"]
    post(at, "cluster/member/update", ID=learner, peerURLs=[spare])
    post(at, "cluster/member/remove", ID=learner)
    ask(at, "POST", "/v3/cluster/member/promote", {"ID": learner})
    put(at, "key", 1)
    for method, path in (("PUT", "/kv/rest"), ("PUT", "/kv/rest?ttl=1000"), ("DELETE", "/kv/rest"),
                         ("PUT", "/kv/rest"), ("DELETE", "/kv?prefix=rest")):
        check(ask(at, method, path, "1" if method == "PUT" else None).status < 300, f"{method} {path}")
    add_users(at)
    request(at, "PUT", "key", basic("root", "wrong"))
    post(at, "auth/user/changepw", name="ann", password="new")
    post(at, "auth/role/revoke", role="staff", key=b64("a/"), range_end=b64("a0"))
    post(at, "auth/user/revoke", name="ann", role="staff")
    post(at, "auth/role/delete", role="staff")
    post(at, "auth/user/delete", name="ann")
    post(at, "auth/disable")


def audit_fields(programs):
    """For each operation, the fields of its lines as NAME=TYPE."""
    def typed(fields, prefix=""):
        return {f"{prefix}{name}={'null' if value is None else type(value).__name__}" for name, value in fields.items()}
    found = {}
    with Cluster(programs, 1, spare=1) as cluster:
        path = pathlib.Path(cluster.dir, "audit")
        cluster.start_all("--audit-log", path, *CALM)
        make_audited_calls(cluster.addresses[0], cluster.spare[0])
        cluster.terminate(0)
        for line in parse(path.read_bytes()):
            fields = found.setdefault(f"audit {line['operation']}", set())
            fields.update(typed(line), *(typed(key, "keys.") for key in line.get("keys", [])))
    return found


def every_field_of_the_audit_log_exists(programs):
    offered = audit_fields(programs)
    for operation, fields in released("audit"):
        check_equal(fields - offered.get(operation, set()), set(), f"lost fields of {operation}")


def every_route_exists(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        address = cluster.addresses[0]

        def exists(method, path):
            if method != "gRPC":
                return ask(address, method, path, "not JSON").status not in (404, 405, 501)
            try:
                next(channel.unary_stream(path)(b"\xff", timeout=PATIENCE), None)
            except grpc.RpcError as error:
                return error.code() not in (grpc.StatusCode.UNIMPLEMENTED, grpc.StatusCode.UNAVAILABLE)
            return True

        with grpc.insecure_channel(address.removeprefix("http://"), [("grpc.enable_http_proxy", 0)]) as channel:
            for method, paths in released("GET", "HEAD", "PUT", "POST", "DELETE", "gRPC"):
                cluster.put_done("key", "value")  # without the key, /kv/key answers 404 too
                missing = [path for path in [*sorted(paths), "/never/there"] if not exists(method, path)]
                check_equal(missing, ["/never/there"], f"unknown to {method}")


def each_program_tells_its_release_commit_and_formats(programs):
    for program in (programs.vesperd, programs.vesperctl, programs.vesper_sim):
        text = must([program, "--version"])
        check(re.fullmatch(pathlib.Path(program).name + r" \d+\.\d+\.\d+\ncommit ([0-9a-f]{12,}(-dirty)?|unknown)\n"
                           r"data formats 1 to \d+, cluster versions \d+ to \d+\n", text), text)


def the_commit_shows_uncommitted_changes(_programs):
    with tempfile.TemporaryDirectory() as top:
        def copy_script(tree):
            pathlib.Path(tree, "apps").mkdir(parents=True)
            return shutil.copy(pathlib.Path(__file__).parents[2] / "apps/commit-id", f"{tree}/apps")

        script, source = copy_script(top), pathlib.Path(top, "source")
        source.write_text("first")
        git = ["env", "GIT_CONFIG_GLOBAL=/dev/null", "git", "-C", top, "-c", "user.name=a", "-c", "user.email=a@test"]
        for words in ["init"], ["add", "."], ["commit", "-m", "first"]:
            must([*git, *words])
        commit = must([*git, "rev-parse", "--short=12", "HEAD"]).strip()
        archive = run([copy_script(f"{top}/archive")])
        check(archive.returncode != 0 and not archive.stdout + archive.stderr,
              "an archive in a repository has no commit")
        for text, mark in ("second", "-dirty"), ("first", ""):
            source.write_text(text)
            check_equal(must([script]), f"{commit}{mark}\n", text)


def the_first_flags_of_vesperd_take_effect(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all("--max-body", 1024, "--idle-timeout", 1, "--log-level", "WARNING", "--no-fsync", *CALM)
        address = cluster.addresses[0]
        cluster.put_done("key", "v" * 900)
        check_equal(put(address, "key", "v" * 1024).status, 413, "a long body")
        with socket.create_connection(("127.0.0.1", int(address.split(":")[2])), timeout=PATIENCE) as idle:
            idle.sendall(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
            check(idle.makefile("rb").read().startswith(b"HTTP/1.1 200"), "a reply, and then the end")
        no_syncs = "wal_fsync_duration_seconds_count 0\n"
        check(no_syncs in ask(address, "GET", "/metrics").body, "the log is never synced")
        cluster.terminate(0)
        check_equal({line.split()[1] for line in cluster.log(0).splitlines()}, {"warning"}, "levels in the log")

        cluster.start_all("--log-level", "debug", *CALM)
        check("v" * 900 in cluster.get_until_answered("key").body, "the write was kept")
        cluster.put_done("key", "v" * 1024)
        check(no_syncs not in ask(address, "GET", "/metrics").body, "without the flag, the log is synced")


def the_first_flags_of_the_simulator_take_effect(programs):
    def states(*words):
        text = must([programs.vesper_sim, "explore", "--nodes", 2, "--terms", 2, "--entries", 2, "--crashes", 0,
                     "--disks", "prompt", *words], timeout=120)
        return re.findall(r"^states=(\d+)", text, re.MULTILINE)[-1]
    counts = [states(), states("--append-entries-max", 1), states("--no-symmetry"), states("--keep-dead")]
    check(counts[0] not in counts[1:], f"each flag changes the number of states: {counts}")

    lines = must([programs.vesper_sim, "bench", "--quick", "--only", "calm"], timeout=120).splitlines()
    check_equal([line[:4] for line in lines], ["calm"], "the benchmarks that ran")
    check_equal(run([programs.vesper_sim, "bench", "--only", "calm,cold"]).returncode, 2, "an unknown benchmark")


def the_matrix_counts_faults_in_hunts_and_merges(programs):
    with Cluster(programs, 1) as place:
        scenario = pathlib.Path(place.dir, "crash.toml")
        scenario.write_text('version = 1\nname = "crash"\nduration = "2s"\n'
                            '[[step]]\nat = "1s"\ndo = "crash"\nnode = "n0"\n')
        hunt = [programs.vesper_sim, "hunt", scenario, "--seeds", "1..2", "--matrix"]
        faults = json.loads(must([*hunt, "--json"]).splitlines()[-1])["matrix"]["faults"]
        check_equal((faults["crash"]["runs"], faults["crash"]["masked"], faults["disk full"]["runs"]), (2, 2, 0),
                    "runs with a crash, masked ones, and runs with a full disk")
        must([*hunt, "--shard", "0/1", "--out", f"{place.dir}/results/"])
        merged = must([programs.vesper_sim, "merge", f"{place.dir}/results", "--matrix"])
        check("crash 2 2 2 0 0 0 0".split() in map(str.split, merged.splitlines()), merged)


if __name__ == "__main__":
    main([every_command_and_flag_exists, every_flag_of_etcd_is_still_taken, every_metric_exists,
          every_action_of_scenarios_exists, every_key_and_quantity_of_scenarios_exists,
          every_field_of_the_audit_log_exists, every_route_exists, each_program_tells_its_release_commit_and_formats,
          the_first_flags_of_vesperd_take_effect, the_first_flags_of_the_simulator_take_effect,
          the_matrix_counts_faults_in_hunts_and_merges, the_commit_shows_uncommitted_changes])
