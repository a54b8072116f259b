#!/usr/bin/python3
"""The command line of vesper-sim serve: verdicts, shrinking, files, and commands that misbehave."""

import argparse
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from xml.etree import ElementTree

# `put KEY` for the shell, with the key in base64.
PUT = """put() { curl -sf --noproxy '*' -o /dev/null "${ETCD_ENDPOINTS%%,*}/v3/kv/put" -d '{"key":"'$1'"}'; }; """
A, B, C = "put YQ==", "put Yg==", "put Yw=="
# Makes the shell start a child, and a daemon in a session of its own. The file `pids` then appears, with the process
# ids of the shell, the child and the daemon.
FAMILY = "sleep 99 & echo $$ $! >new; (setsid sleep 99 & echo $! >>new); mv new pids; "
PAUSE = '[[step]]\nname = "paused"\nat = "{}"\ndo = "pause"\nnode = "n2"\nfor = "10ms"\n'
ONLY_ONCE = '[[expect]]\nnever = "version(a) > 1"\n'

# serve prints a note about such variables, and tests/run sets some for other tests.
for inherited in [name for name in os.environ if name.startswith(("VESPER", "ETCD"))]:
    del os.environ[inherited]


def shell(script):
    return ["--", "sh", "-c", PUT + script]


def lose_replies(keys):
    return "".join(f'[[fault]]\non_call = {{ method = "Put", key = "{key}" }}\ndo = "lose_reply"\n' for key in keys)


def scenario(text, nodes=3):
    pathlib.Path("my faults.toml").write_text(f'version = 1\nname = "mine"\n[cluster]\nnodes = {nodes}\n{text}')
    return "my faults.toml"


def read(file):
    return pathlib.Path(file).read_text()


def survivors():
    return [pid for pid in read("pids").split() if os.path.exists(f"/proc/{pid}")]


class ServeCase(unittest.TestCase):
    def setUp(self):
        os.chdir(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(os.chdir, "/")

    def serve(self, *words, status=0, **options):
        done = subprocess.run([PROGRAM, "serve", *words], capture_output=True, text=True, check=False, **options)
        text = done.stdout + done.stderr
        self.assertEqual(done.returncode, status, text[-4000:])
        return text

    def start(self, *words):
        process = self.enterContext(subprocess.Popen([PROGRAM, "serve", *words], stdout=subprocess.PIPE,
                                                     stderr=subprocess.STDOUT, text=True, start_new_session=True))
        self.addCleanup(process.kill)
        return process

    def wait_until(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.01)

    def assert_replays(self, recording, text):
        replayed = subprocess.run([PROGRAM, "replay", recording], capture_output=True, text=True, check=False)
        self.assertIn(re.search(r"recording: .* (hash=\w+)", text)[1], replayed.stdout)


class Serve(ServeCase):
    def test_the_command_gets_its_words_the_endpoints_and_no_other_file(self):
        with open(os.devnull) as inherited:
            script = f'{A}; env >env; printf "<%s>" "$@" >/dev/stderr; cat; exec ls -m /proc/self/fd'
            text = self.serve("--no-faults", "--seed", "7", *shell(script), "sh", "--help", "", "--", "[a,b]",
                              pass_fds=[inherited.fileno()], input="unread")
        self.assertIn("<--help><><--><[a,b]>0, 1, 2, 3\nPASS scenario=serve seed=7 calls=1 faults=0", text)
        variables = dict(re.findall(r"(?m)^(\w+)=(.*)", read("env")))
        self.assertRegex(variables["ETCD_ENDPOINTS"],
                         "^http://{ETCD_HOST}:{ETCD_PORT}(,http://127.0.0.1:[0-9]+){{2}}$".format(**variables))
        self.assertEqual(variables["ETCDCTL_ENDPOINTS"], variables["ETCD_ENDPOINTS"])
        self.assertEqual(variables["VESPER_ENDPOINTS"], variables["ETCD_ENDPOINTS"])
        self.assertEqual(variables["VESPER_SEED"], "7")
        self.assertEqual(os.listdir(), ["env"])

    def variables_under_serve(self, inherited, *options):
        text = self.serve("--no-faults", *options, *shell(f"{A}; env >env"),
                          env={"PATH": os.environ["PATH"], **inherited})
        return text, dict(re.findall(r"(?m)^(\w+)=(.*)", read("env")))

    def test_the_command_inherits_no_cluster_and_no_credentials(self):
        replaced = "ETCD_ENDPOINTS ETCD_HOST ETCD_PORT ETCDCTL_ENDPOINTS VESPER_ENDPOINTS VESPER_CONTROL VESPER_SEED"
        removed = ("ETCD3_HOST ETCDCTL_CACERT ETCDCTL_DISCOVERY_SRV ETCDCTL_ENDPOINT ETCDCTL_PASSWORD ETCDCTL_USER "
                   "ETCD_INITIAL_CLUSTER ETCD_URL VESPERCTL_CERT VESPERCTL_USER VESPER_PEER_SECRET VESPER_SECRET_FILE")
        inherited = dict.fromkeys(f"{replaced} {removed} ETCD_MINE".split(), "real")
        kept = {"ETCDCTL_API": "3", "ETCDCTL_COMMAND_TIMEOUT": "9s", "ETCDCTL": "bin/etcdctl", "OTHER": "1"}
        text, variables = self.variables_under_serve(inherited | kept, "--env", "ETCD_MINE=chosen")
        self.assertNotIn("real", variables.values())
        self.assertEqual(set(variables) & set(inherited), {*replaced.split(), "ETCD_MINE"})
        self.assertLessEqual(kept.items(), variables.items())
        self.assertIn(f"does not inherit {', '.join(removed.split())}, which may lead to a real cluster", text)

    def test_no_proxy_gets_the_calls(self):
        own = "127.0.0.1,localhost"
        for inherited, expected in (({"http_proxy": "http://proxy"}, {"no_proxy": own, "NO_PROXY": own}),
                                    ({"NO_PROXY": "a"}, {"no_proxy": f"a,{own}", "NO_PROXY": f"a,{own}"}),
                                    ({"no_proxy": "*", "no_grpc_proxy": ""}, {"NO_PROXY": "*", "no_grpc_proxy": own})):
            text, variables = self.variables_under_serve(inherited)
            self.assertLessEqual((inherited | expected).items(), variables.items())
            self.assertNotIn("inherit", text)

    def test_a_failure_is_shrunk_and_leaves_what_repeats_it(self):
        file = scenario(PAUSE.format("1ms") + lose_replies("abc"))
        script = f"{A}; {B}; status=$?; {C}; echo it\\'s over; exit $status"
        text = self.serve(file, "--out", "new/folder", "--junit", "junit.xml", *shell(script), status=1)
        stem = "new/folder/my faults_1"
        self.assertRegex(text, r"with 1 of 4 faults, it failed in ([123]) of \1 reruns")
        self.assertEqual(re.findall(r'key = "(.)"|step', read(f"{stem}.toml")), ["b"])
        self.assertIn("the reply to the first Put on b was lost after its commit", read(f"{stem}.txt"))
        self.assertEqual(ElementTree.parse("junit.xml").find("*/failure").text, read(f"{stem}.txt"))
        self.assertEqual(read(f"{stem}.log"), "it's over\n")
        self.assertIn("<html", read(f"{stem}.html"))
        self.assert_replays(f"{stem}.rec", text)
        self.assertEqual(os.stat(f"{stem}.rec").st_mode & 0o777, 0o600)
        again = self.serve(*shlex.split(re.search("rerun: vesper-sim serve (.*)", text)[1]), status=1)
        self.assertIn("violation=command calls=3 faults=1", again)
        self.serve(file, "--no-faults", *shell(script))

    def test_a_failure_is_kept_and_replayed_and_its_cause_comes_last(self):
        search = ["--faults", "lose_reply", "--shrink-seconds", "0"]
        for script in A, B, A, B:
            text = self.serve(*search, *shell(script), status=1)
        self.assertRegex(text, r"Put on b was lost after its commit\nrerun: .*\nseeds=1 .*\n$")
        self.assertNotRegex(text, "not tried|fired:|--max-time")
        self.assertIn('key = "b"', read("vesper-failures/serve_1.toml"))
        self.assertIn("Put on a", read("vesper-failures/serve_1_earlier.txt"))
        saved = sorted(pathlib.Path("vesper-failures").glob("*.toml"))
        self.assertEqual(len(saved), 3)

        known = ["--known-failures", "vesper-failures"]
        self.assertIn("FAIL scenario=serve_1_earlier", self.serve(*known, *shell(A), status=1))
        self.assertEqual(sorted(pathlib.Path("vesper-failures").glob("*.toml")), saved)
        text = self.serve(*known, "--no-faults", *shell(f"{A} || {A}"), status=3)  # no call is on b
        self.assertEqual(sorted(re.findall("(?m)^(PASS|UNDECIDED) ", text)), ["PASS", "UNDECIDED", "UNDECIDED"])
        self.assertIn("Put on b", read("vesper-failures/serve_1.txt"))
        pathlib.Path("empty").mkdir()
        self.assertIn("no scenario", self.serve("--known-failures", "empty", "--no-faults", *shell(f"! {A}"), status=1))
        self.assertIn("not a folder", self.serve("--known-failures", "none", *shell(A), status=2))

    def test_a_search_goes_on_where_the_last_one_ended(self):
        search = ["--resume", "plan", "--faults", "lose_reply,lose_request", "--junit", "junit.xml"]
        self.assertIn("FAIL scenario=serve seed=1", self.serve(*search, "--shrink-seconds", "0", *shell(A), status=1))
        text = self.serve(*search, *shell(f"{A}; true"))
        self.assertRegex(text, r"(?s)tried: 2 of 2 .*the plan is complete.*seeds=2 ")
        self.assertEqual(re.findall(r'name="serve seed (\d+)', read("junit.xml")), ["2", "3"])
        self.assertIn("begins it again", self.serve(*search, *shell(f"{A}; true")))
        self.assertIn('name="serve seed 4"', read("junit.xml"))
        pathlib.Path("plan").write_bytes(pathlib.Path("plan").read_bytes()[:-1])
        self.assertIn("is damaged", self.serve(*search, *shell(A), status=2))
        pathlib.Path("plan").write_text("my notes")
        self.assertIn("name another file", self.serve(*search, *shell(A), status=2))
        self.assertEqual(read("plan"), "my notes")

    def test_a_failure_that_needs_two_faults(self):
        self.serve(scenario(lose_replies("abc")), "--jobs", "2", *shell(f"{B}; {A} || {C}"), status=1)
        self.assertEqual(re.findall(r'key = "(.)"', read("vesper-failures/my faults_1.toml")), ["a", "c"])

    def test_a_failure_that_does_not_come_again_still_fails(self):
        text = self.serve(scenario(lose_replies("a")), *shell(f"{A}; ! mkdir once"), status=1)
        self.assertIn("it failed in 0 of 3 reruns", text)

    def test_a_fault_gets_a_second_try(self):
        script = f"{B}; {A} && exit; echo >>hits; [ $(wc -l <hits) = 2 ]"
        self.assertIn("with 1 of 2 faults", self.serve(scenario(lose_replies("ab")), *shell(script), status=1))

    def test_a_failure_without_faults_is_told_as_such(self):
        self.assertRegex(self.serve(*shell(f"{A}; false"), status=1),
                         r"it fails without any fault, in (\d+) of \1 runs\n")
        self.assertRegex(self.serve(*shell(f"{A}; ! mkdir once"), status=1), r"in 1 of \d+ runs: it is flaky")
        text = self.serve(scenario(lose_replies("a")), *shell(f"{A}; false"), status=1)
        self.assertIn("it also fails without any fault", text)

    def test_a_scenario_without_faults_gets_a_search(self):
        retry = shell(f"until {A}; do sleep 0.05; done")
        self.assertIn(" faults=0 ", self.serve(scenario(ONLY_ONCE), "--no-faults", *retry))
        text = self.serve(scenario(ONLY_ONCE), "--jobs", "2", *retry, status=1)
        self.assertRegex(text, r"expectation: .* \(line \d+\)")
        self.assertIn("with 1 of", text)

    def test_drawn_faults_fit_any_cluster(self):
        for nodes in (1, 2, 5):
            file = scenario("", nodes)
            self.assert_replays("run", self.serve(file, "--seed", "5", "--timeout", "700ms", "--record", "run"))

    def test_faults_that_never_fired_are_listed(self):
        text = self.serve(scenario(PAUSE.format("9s") + lose_replies("ab")), *shell(f"{A}; true"), status=3)
        self.assertRegex(text, r"\nnever fired: the step pause .*\nnever fired: .* on b .*\nfired: lose_reply 1\n")

    def test_it_stops_at_the_first_failed_seed_unless_told_otherwise(self):
        words = ["--no-faults", "--seeds", "1..4", *shell(f"{A}; echo $VESPER_SEED >>runs; [ $VESPER_SEED != 2 ]")]
        rerun = re.search("rerun: vesper-sim serve (.*)", self.serve(*words, status=1))[1]
        self.serve(*shlex.split(rerun), status=1)  # repeats the one run, although its scenario has no fault
        self.assertEqual(read("runs"), "1\n2\n2\n")
        self.assertIn("seeds=4 failures=1", self.serve("--keep-going", "--junit", "junit.xml", *words, status=1))
        self.assertEqual(ElementTree.parse("junit.xml").getroot().get("tests"), "4")

    def test_a_passing_search_prints_its_verdict_once(self):
        text = self.serve("--no-faults", "--seeds", "1..3", *shell(A))
        self.assertRegex(text, r"(?m)^PASS scenario=serve\nseeds=3 failures=0 .*\n\Z")
        # On a busy machine, one seed may be printed with a note that the cluster fell behind.
        self.assertEqual(text.count("PASS "), 1 + text.count("note: the cluster fell"), text)

    def test_a_search_prints_a_repeated_note_once(self):
        text = self.serve("--no-faults", "--seeds", "1..3", "--record-size", "1kB", *shell(f"{A}; " * 20))
        self.assertRegex(text, r"PASS scenario=serve seed=1 .*\n(note: .*\n)?note: the recording has only the start")
        self.assertEqual(text.count("the recording has only"), 1 + len(re.findall("seed=[23] ", text)), text)
        self.assertLess(text.count("PASS scenario=serve seed="), 3, text)

    def test_jobs_run_together_and_end_together(self):
        script = f"if [ $VESPER_SEED = 1 ]; then {FAMILY} wait; fi; until [ -e pids ]; do sleep 0.01; done; false"
        self.assertIn("seed=2 ", self.serve("--no-faults", "--seeds", "1..2", "--jobs", "2", *shell(script), status=1))
        self.assertEqual(survivors(), [])

    def test_commands_that_do_not_work(self):
        pathlib.Path("plain").touch()
        pathlib.Path("empty").touch(0o755)
        for words, status, message in (("./missing", 2, "not found"), ("./plain", 2, "chmod"), ("./empty", 2, "#!"),
                                       ("true", 2, "-count=1"), ("false", 1, "status 1. It never connected"),
                                       ("sh -c 'kill -TERM $$'", 1, "SIGTERM")):
            self.assertIn(message, self.serve("--junit", "junit.xml", "--", *shlex.split(words), status=status))
            self.assertIn(message, ElementTree.parse("junit.xml").find("*/failure").text)
        self.assertIn("raise --timeout", self.serve("--timeout", "0.1", "--", "sleep", "99", status=1))

    def test_bad_input_runs_nothing(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        file = scenario(PAUSE.format("1s") + ONLY_ONCE + 'after = "paused"\n')
        for words, message in (("--seeds 2..1", "A..B"), ("--seeds ''", "A..B"), ("--timeout nan", "30s"),
                               ("--timeout 0", "30s"), ("--no-fault", "--no-faults"), (f"--port {taken}", str(taken)),
                               (f"--port {taken} --jobs 2", "share"), ("--html no/file", "no/file"),
                               ("--record-size 0B", "100MB"), ("--max-time x", "30s"), ("--env =a", "name"),
                               (f"'{file}' --no-errors", "own faults"),
                               ("--junit .", "directory"), (f"--out '{file}'", "directory"),
                               (f"'{file}' --no-faults", "refer")):
            self.assertIn(message, self.serve(*shlex.split(words), "--", "touch", "ran", status=2))
        self.assertEqual(os.listdir(), [file])
        for words in ("go test", "pytest", "--seeds 1..2", "--"):
            self.assertRegex(self.serve(*words.split(), status=2), "(after|follow) --")

    def test_output_is_bounded_and_stays_text(self):
        script = r"echo first; yes | head -c 20000000; printf '\377\0\033]]>last'; false"
        text = self.serve("--no-faults", "--junit", "junit.xml", *shell(script), status=1)
        self.assertLess(len(text), 1_000_000)
        for shown in (text, ElementTree.parse("junit.xml").find("*/failure").text):
            self.assertIn("\ufffd" + r"\x00\x1b]]>last", shown)
        log = pathlib.Path("vesper-failures/serve_1.log").read_bytes()
        self.assertLess(len(log), 2_000_000)
        self.assertTrue(log.startswith(b"first") and b"left out" in log and log.endswith(b"last"))

    def test_no_process_outlives_the_command(self):
        self.serve("--no-faults", *shell("trap '' TERM; " + FAMILY + A))
        self.assertEqual(survivors(), [])

    def test_no_process_outlives_a_signal(self):
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL, signal.SIGPIPE):
            process = self.start("--no-faults", *shell(FAMILY + "yes"))  # nobody reads the output of `yes`
            self.wait_until(lambda: os.path.exists("pids"))
            if number == signal.SIGPIPE:
                process.stdout.close()
            else:
                os.killpg(process.pid, number)
            self.assertEqual(process.wait(60), -number)
            if number == signal.SIGKILL:
                self.wait_until(lambda: not survivors())
            self.assertEqual(survivors(), [])
            os.remove("pids")

    def test_a_crash_of_the_simulator_is_not_blamed_on_the_command(self):
        process = self.start("--seed", "3", *shell(FAMILY + "wait"))
        self.wait_until(lambda: os.path.exists("pids"))
        os.kill(int(subprocess.check_output(["pgrep", "-P", str(process.pid), "vesper-sim"])), signal.SIGKILL)
        self.assertRegex(process.stdout.read(), "(?s)not in the command: SIGKILL.*rerun: vesper-sim serve --seed 3 ")
        self.assertEqual((process.wait(), survivors()), (3, []))

    def test_without_a_command_it_serves_until_a_signal(self):
        process = self.start(scenario(lose_replies("a")), "--record", "run", "--html", "run.html")
        variables = "".join(process.stdout.readline() for _ in range(3))
        self.assertRegex(variables, r"^ETCD_ENDPOINTS=(.*)\nETCDCTL_ENDPOINTS=\1\nVESPER_ENDPOINTS=\1\n")
        subprocess.run(["sh", "-c", f"{variables}{PUT} ! {A} && {A}"], check=True)
        self.assertIn("was lost", process.stdout.readline())
        os.killpg(process.pid, signal.SIGINT)
        self.assert_replays("run", process.stdout.read())
        self.assertEqual(process.wait(), 0)
        self.assertIn("<html", read("run.html"))


def main():
    global PROGRAM
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--vesper-sim", required=True, type=os.path.abspath)
    arguments, rest = parser.parse_known_args()
    PROGRAM = arguments.vesper_sim
    unittest.main(argv=sys.argv[:1] + rest)


if __name__ == "__main__":
    main()
