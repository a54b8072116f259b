#!/usr/bin/python3
"""What vesper-sim serve offers to test suites: the control URL, its faults, the stand-in for etcd, and limits."""

import json
import os
import re
import shlex
import subprocess
from xml.etree import ElementTree

from command_test import A, B, ServeCase, lose_replies, main, read, scenario, shell

# `at N WORDS` runs etcdctl at the Nth member. `start FLAGS` starts the stand-in, and sets pid and url.
TOOLS = """at() { n=$1; shift
  ETCDCTL_ENDPOINTS=$(echo $ETCD_ENDPOINTS | cut -d, -f$n) etcdctl --command-timeout 60s "$@"; }
start() { : >log; etcd "$@" 2>log & pid=$!; until [ -s log ]; do sleep 0.01; done
  url=$(sed -n 's/.* listens at //p' log); }
"""


def control(path, body="", *options):
    text = body if isinstance(body, str) else json.dumps(body)
    return f"curl -s --noproxy '*' $VESPER_CONTROL/{path} {shlex.join(['--data-binary', text, *options])}; echo; "


def fault(do, method, **more):
    return control("fault", {"do": do, "on_call": {"method": method}, **more})


class Suites(ServeCase):
    def controlled(self, script, *options, status=0):
        text = self.serve("--no-faults", "--record", "run", *options, *shell(TOOLS + script), status=status)
        self.assert_replays("run", text)
        return text

    def test_a_step_acts_before_its_reply_and_a_calm_ends_it(self):
        text = self.controlled("set -e; " + control("step", {"do": "crash", "node": "leader", "as": "old"})
                               + f"{A} && exit 1; " + control("step", {"do": "restart", "node": "old"})
                               + control("step", {"do": "partition", "groups": [["n0"], ["rest"]]})
                               + control("step", {"after": "1h", "do": "pause", "node": "n0"})
                               + fault("error", "Put") + control("calm") + A, status=3)
        self.assertEqual(text.count('"success"'), 6)
        self.assertIn("never fired: error at the first Put\n", text)
        self.assertIn("never fired: the step pause\n", text)
        self.assertIn("fired: crash 1, partition 1\n", text)

    def test_a_cluster_without_a_command_can_be_controlled(self):
        process = self.start("--control")
        variables = "".join(process.stdout.readline() for _ in range(4))
        subprocess.run(["sh", "-c", variables + control("step", {"do": "pause", "node": "n1"})], check=True)
        self.assertIn("pause n1", process.stdout.readline())
        process.terminate()
        self.assertEqual(process.wait(), 0)

    def test_bad_requests_change_nothing(self):
        cases = [(control("step", {"do": "crush"}), "[[step]]: do: \\\"crush\\\" is not an action"),
                 (control("step", {"do": "crash", "node": "n7"}), "node: "),
                 (control("step", {"do": "heal", "a\n[[step]]\nb": 1}), "unknown"),
                 (control("step", {"do": "heal", "when": "count(a) > 1"}), "need a scenario file"),
                 (control("step", {"do": "replay", "from": "n0", "to": "n1"}), "need a scenario file"),
                 (control("fail"), "no test has begun"),
                 (control("step", "[" * 9000), "JSON object"), (control("fault", "{} {}"), "JSON object"),
                 (fault("compact", "Put"), "compact needs"), (control("test"), "name"), (control("nope"), "/calm"),
                 (control("test", "x" * 70_000), "65536"), (control("calm", "", "-XGET"), "POST"),
                 (control("step", {"do": "crash", "node": "all"}, "-HOrigin: http://example.com"), "fail")]
        text = self.controlled("".join(request for request, _ in cases) + A)
        for (_, words), line in zip(cases, text.splitlines()):
            self.assertIn(words, line)
        self.assertIn(" faults=0 ", text)

    def test_results_go_by_test(self):
        script = (control("test", "<one>") + control("calm") + f"{A} || exit 9; " + control("test", "two")
                  + f"{A} || {{ {control('fail', 'the job is lost')} }}")
        text = self.serve("--junit", "junit.xml", *shell(script), status=1)
        self.assertRegex(text, r"test two fails\n  \| the job is lost\nat .*the first Put on a in two was lost")
        self.assertIn("failed in 3 of 3 reruns", text)
        cases = {each.get("name"): each.find("failure") is None for each in ElementTree.parse("junit.xml").getroot()}
        self.assertEqual(cases, {"serve seed 1: <one>": True, "serve seed 1: two": False, "serve seed 1": False})

    def test_a_failure_keeps_only_the_faults_of_its_test(self):
        script = f"{control('test', 'one')} {A}; {control('calm')} {control('test', 'two')} {A}"
        text = self.serve("--faults", "lose_reply", "--shrink-seconds", "0", *shell(TOOLS + script), status=1)
        self.assertRegex(text, r"(?s)faults=2 .*test two fails\nat [^\n]*\nrerun: ")
        self.assertEqual(re.findall(r'test = "(\w+)"', read("vesper-failures/serve_1.toml")), ["two"])

    def test_no_test_is_blamed_if_the_suite_does_not_say_which_one_failed(self):
        script = f"{control('test', 'one')} {A}; status=$?; {control('test', 'two')} {A} || {A}; exit $status"
        text = self.serve("--faults", "lose_reply", "--shrink-seconds", "0", *shell(TOOLS + script), status=1)
        self.assertNotIn("test two fails", text)
        self.serve("--known-failures", "vesper-failures", "--no-faults", *shell(TOOLS + script), status=1)

    def test_a_fault_ends_with_its_test_only_if_it_says_so(self):
        outage = '[[fault]]\non_call = { method = "Put", test = "one" }\ndo = "outage"\nfor = "1h"\n'
        first, second = f"{TOOLS}{control('test', 'one')} {A};", control("test", "two")
        self.serve(scenario(outage), *shell(f"{first} {second} ! etcdctl --command-timeout 1s put a b"))
        asked = f"{first} {fault('error', 'Put')} {second} ! {A} && {A}"
        self.serve(scenario(outage + "ends_with_test = true\n"), *shell(asked))

    def test_errors_with_and_without_effect(self):
        text = self.controlled(fault("error", "Put", error="too_many_requests") + "at 1 put a 1; "
                               + fault("error_reply", "Put") + "at 1 put b 2; echo keys $(at 1 get '' --prefix); "
                               + fault("compact", "Range") + "! at 1 get b --rev 2")
        self.assertEqual(re.findall("Error: etcdserver: (.*)", text),
                         ["too many requests", "request timed out", "mvcc: required revision has been compacted"])
        self.assertIn("keys b 2\n", text)

    def test_a_lagging_member_never_goes_back(self):
        text = self.controlled("at 2 put a 1; at 1 put a 2; " + fault("lag_member", "Range", **{"for": "1h"})
                               + "echo got $(for how in s s l s; do at 2 get a --consistency $how; done)", "--strict")
        self.assertIn("got a 1 a 1 a 2 a 2\n", text)

    def test_a_lease_ends_now_and_a_fault_without_effect_does_not_count(self):
        text = self.controlled("at 1 put a 1 --lease $(at 1 lease grant 600 | cut -d' ' -f2); "
                               + fault("withhold_keep_alives", "Range") + "echo first $(at 1 get a); "
                               + fault("end_lease", "Range") + "echo then $(at 1 get a)", status=3)
        self.assertRegex(text, "(?s)first a 1\n.*then\n.*without effect: withhold_keep_alives.*fired: end_lease 1\n")

    def test_a_restore_takes_keys_leases_and_the_revision_back(self):
        state = "echo state $(at 2 get '' --prefix --keys-only) $(at 2 lease list | head -1) $(at 2 get a -w json); "
        text = self.controlled("at 1 put a 1; at 1 put b 1; "
                               + "at 1 put c 1 --lease $(at 1 lease grant 600 | cut -d' ' -f2); "
                               + fault("restore", "Put", **{"for": "1s"}) + "at 1 put d 1; at 1 put e 1; " + state)
        self.assertRegex(text, 'state a e found 0 leases .*"revision":3,')
        self.assertIn("fired: restore 1\n", text)

    def test_an_invalid_token_stays_invalid_whoever_logs_in(self):
        tools = """post() { curl -s --noproxy '*' \\
              $(echo $ETCD_ENDPOINTS | cut -d, -f$1)/v3/$2 -d "$3" -H "Authorization: $4"; }
            login() { post 1 auth/authenticate '{"name":"root","password":"pw"}' |
              sed 's/.*"token":"\\([^"]*\\).*/\\1/'; }
            put() { post $1 kv/put '{"key":"YQ=="}' $2 | grep -o 'invalid auth token\\|revision' | sed 's/^/got /;q'; }
            at 1 user add root:pw; at 1 user grant-role root root; at 1 auth enable; old=$(login); """
        end = fault("error", "Put", error="invalid_token")
        text = self.controlled(tools + "put 1 $old; " + end + "put 1 $old; put 1 $old; new=$(login); "
                               + "put 2 $old; put 3 $new; " + end + "put 1 $new; put 2 $new; put 2 $(login)")
        self.assertEqual([each == "revision" for each in re.findall("got (.*)", text)],
                         [True, False, False, False, True, False, False, True])

    def test_a_served_program_may_have_users(self):
        self.assertNotIn("no effect", self.serve(scenario("[service]\ntoken_seconds = 2\n"), "--no-faults",
                                                 *shell(A)))

    def test_strict_fails_a_scenario_that_tests_nothing(self):
        self.assertIn("violation=strict", self.serve(scenario(lose_replies("b")), "--strict", *shell(A), status=1))
        self.serve(scenario(lose_replies("b")), "--strict", *shell(f"! {B}"))

    def test_a_suite_without_retries(self):
        command = ["--shrink-seconds", "0", *shell(TOOLS + "at 1 put a 1 && at 1 get a")]
        self.assertRegex(self.serve(*command, status=1), "(?s)tried: 1 of .*pass --no-errors.*repeated_errors=1")
        self.assertRegex(self.serve("--no-errors", "--seeds", "1..2", *command), "(?s)tried: 2 of 2 .*without_faults=0")

    def test_the_fault_model_comes_from_options_a_file_and_the_control_url(self):
        script = f"{A}; {B}; true"
        only = ["--faults", "lose_reply,lose_request"]
        ways = [[*only, "--without", "lose_request", *shell(script)],
                [scenario("[fault_model]\nkinds = ['lose_reply']\n"), *shell(script)],
                [*only, *shell(control("model", {"without": ["lose_request"]}) + script)]]
        for words in ways:
            self.assertRegex(self.serve("--seeds", "1..3", *words), r"\nfired: lose_reply \d+\n")
        self.assertIn('never plans "reset"', self.serve("--faults", "reset", *shell(A), status=2))
        self.assertIn("did you mean 'outage'?", self.serve("--without", "outtage", *shell(A), status=2))
        self.assertIn("is not a kind of fault", self.controlled(control("model", {"with": ["x"]}) + A))

    def test_a_command_that_only_gives_up_during_an_outage_is_no_finding(self):
        command = ["--faults", "outage", "--seeds", "1..2", "--jobs", "2", "--shrink-seconds", "0"]
        script = "timeout {} sh -c 'until etcdctl --command-timeout 1s put a 1; do :; done' && sleep 1"
        text = self.serve(*command, *shell(script.format(9)))
        self.assertRegex(text, r"(?s)gave up [\d.]+ s into the fault outage .* pass --with outage\n.* gave_up=[12] ")
        self.assertIn("gave up while the fault outage still lasted. If it need not wait so long, bound the faults with "
                      "--longest-fault", self.serve(*command, "--with", "outage", *shell(script.format(2)), status=1))
        self.assertIn("fired: outage", self.serve(*command, "--longest-fault", "1s", *shell(script.format(60))))

    def test_a_command_that_fails_in_a_short_outage_too_is_a_finding(self):
        text = self.serve("--faults", "outage", "--seeds", "1..2", "--shrink-seconds", "0",
                          *shell(f"{A} && {B} && sleep 2"), status=1)
        self.assertNotIn("gave_up=", text)

    def test_a_planned_cut_lasts_until_the_test_ends_if_the_command_knows_other_members(self):
        script = ("for n in 1 2 3; do ETCDCTL_ENDPOINTS=$(echo $ETCD_ENDPOINTS | cut -d, -f$n) "
                  "etcdctl --command-timeout 2s put a 1; done; sleep 1; " + control("test", "next")
                  + control("model", {"without": ["cut_member"]}) + "at 1 get a && at 2 get a && at 3 get a")
        text = self.serve("--faults", "cut_member", "--seed", "1", *shell(TOOLS + control("test", "first") + script))
        self.assertIn("was cut off from the others for up to 180 s\n", text)

    def test_a_report_names_the_leases_that_have_expired(self):
        script = "etcdctl put locks/a me --lease $(etcdctl lease grant 2 | cut -d' ' -f2); sleep 4; exit 1"
        self.assertRegex(self.serve("--no-faults", *shell(script), status=1),
                         r"note: at [\d.]+s, the lease \d+ of 2 s expired, with the key .locks/a.\n")

    def test_faults_at_kv_and_watch_are_named_as_the_program_sent_them(self):
        example = os.path.join(os.path.dirname(__file__), "examples", "flags.py")
        broken = scenario('[[fault]]\non_call = { method = "WatchEvents", nth = 2 }\ndo = "lose_reply"\n')
        text = self.serve(broken, "--shrink-seconds", "0", "--", example, status=1)
        self.assertRegex(text, r"(?s)an event of GET /watch\?prefix=flags/ was lost.*the service lacks flags/b")
        self.serve(broken, "--", example, "--fixed")
        put = """curl -s --noproxy '*' -X PUT -H 'If-None-Match: *' "${ETCD_ENDPOINTS%%,*}/kv/a%20b?ttl=5" -d 1; true"""
        text = self.serve(scenario('[[fault]]\non_call = { method = "Txn" }\ndo = "error_reply"\n'), *shell(put))
        self.assertRegex(text, r"s: PUT /kv/a%20b\?ttl=5 failed after its commit")
        self.assertIn("the write may still take effect", text)

    def test_variables_and_advice(self):
        command = shell("etcdctl --endpoints $ALL put a 1 && [ $MINE = etcd3://$ETCD_HOST:$ETCD_PORT ]")
        options = ["--no-faults", "--env", "ALL", "--env", "MINE=etcd3://{host}:{port}"]
        self.assertRegex(self.serve(*options, *command, status=1), "(?s)--unset ETCDCTL_ENDPOINTS.*rerun: .*--env ALL")
        self.serve(*options, "--unset", "ETCDCTL_ENDPOINTS", *command)
        curl = "curl -m 2 --noproxy '*' https://$ETCD_HOST:$ETCD_PORT"
        self.assertIn("It spoke TLS", self.serve(*shell(curl), status=1))

    def test_a_mistyped_placeholder_gets_a_warning(self):
        said = self.serve("--no-faults", "--env", "A={host}:{prot}", "--env", 'B={"a":{},"b":"{url}"}{',
                          *shell("etcdctl put a 1"))
        self.assertIn("{prot} is not replaced; did you mean '{port}'?", said)
        self.assertEqual(said.count("unknown placeholder"), 1)

    def test_grpc_for_python_polls_often_unless_told_otherwise(self):
        name = "GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS"
        self.serve("--no-faults", *shell(f"etcdctl put a 1 && [ ${name} = 100 ]"))
        self.serve("--no-faults", "--env", f"{name}=5000", *shell(f"etcdctl put a 1 && [ ${name} = 5000 ]"))

    def test_the_stand_in_has_tls_and_a_store_for_each_data_directory(self):
        subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -addext subjectAltName=IP:127.0.0.1 "
                       "-keyout key -out cert".split(), check=True, capture_output=True)
        text = self.controlled("""etcd --version; etcd --nope; command -v etcd >path
            for folder in one one two; do
              start --data-dir $folder --listen-client-urls https://127.0.0.1:0 --cert-file cert --key-file key
              export ETCDCTL_ENDPOINTS=$url ETCDCTL_CACERT=cert
              echo "<$(etcdctl get a --print-value-only)>"; etcdctl put a 1
              etcd --listen-client-urls http://127.0.0.1:0; kill $pid; wait
            done""", "--etcd")
        self.assertRegex(text, "(?s)^etcd Version: .*--nope.*another etcd uses it")
        self.assertEqual(re.findall("<(.*)>", text), ["", "1", ""])
        self.assertFalse(os.path.exists(read("path").strip()))

    def test_the_stand_in_refuses_a_directory_whose_keys_it_lacks(self):
        text = self.controlled("""use() { start --data-dir $1 --listen-client-urls http://127.0.0.1:0; cat log
              [ -z "$url" ] || { etcdctl --endpoints $url put a 1; kill $pid; }; wait; }
            unset ETCDCTL_ENDPOINTS; mkdir -p restored/member/snap; : >restored/member/snap/db
            use one; cp -r one copy; mv one moved; use moved; use copy; use restored; use two; use moved""", "--etcd")
        self.assertEqual(re.findall("cannot serve the data directory (\\w+)", text), ["copy", "restored", "moved"])
        self.assertEqual(text.count("OK\n"), 3)
        self.controlled("start --data-dir moved --listen-client-urls http://127.0.0.1:0; "
                        "ETCDCTL_ENDPOINTS=$url etcdctl put a 1", "--etcd")

    def test_a_stand_in_with_a_new_directory_has_no_users(self):
        text = self.controlled("""for folder in one two; do
              start --data-dir $folder --listen-client-urls http://127.0.0.1:0; export ETCDCTL_ENDPOINTS=$url
              for words in 'put a 1' 'user add root:pw' 'role add root' 'user grant-role root root' 'auth enable'; do
                etcdctl $words || exit 1
              done; kill $pid; wait
            done""", "--etcd")
        self.assertEqual(text.count("Authentication Enabled"), 2)

    def test_a_long_failure_keeps_its_beginning_and_its_end(self):
        with open("message", "w", encoding="utf-8") as file:
            file.write("expected " + "é" * 5_000_000 + " but got less")
        text = self.serve("--no-faults", *shell(control("test", "long") + A + "; " + control("fail", "@message")),
                          status=1)
        self.assertRegex(text, r"test long fails\n  \| expected é+ \[\d+ bytes are left out\] é+ but got less\n")

    def test_later_steps_know_the_names_of_earlier_ones(self):
        steps = [{"do": "note", "node": "n1", "as": "one", "name": "first"}, {"do": "note", "node": "one", "as": "two"},
                 {"do": "snapshot", "node": "two", "name": "backup"}, {"do": "pause", "node": "two", "for": "1ms"},
                 {"after": "1h", "do": "restore", "node": "all", "from": "backup"},
                 {"do": "note", "name": "first"}, {"do": "crash", "node": "three"}]
        text = self.controlled("".join(control("step", each) for each in steps) + A, status=3)
        self.assertRegex(text, "(?s)pause n1.*a name that no other step has.*three")
        self.assertEqual(text.count('"success"'), 5)

    def test_the_first_run_may_use_the_time_of_the_search(self):
        process = self.start("--max-time", "10m", *shell("sleep 999"))
        self.assertIn("has 595 s in all", process.stdout.readline())
        process.terminate()
        process.wait()

    def test_faults_end_when_the_calls_have_stopped_and_then_it_hangs(self):
        script = f"{A} || {{ {control('step', {'do': 'pause', 'node': 'n2'})} sleep 999; }}"
        # The lease's TTL extends the command's overall timeout, so that the check for a command that has stopped
        # calling fires first.
        lease = "at 1 put b 1 --lease $(at 1 lease grant 60 | cut -d' ' -f2); "
        text = self.serve("--shrink-seconds", "0",
                          *shell(TOOLS + control("calm") + lease + control("test", "a") + script),
                          status=1)
        self.assertRegex(text, "(?s)had long stopped calling.*resume n2")

    def test_the_whole_search_has_a_limit(self):
        self.assertIn("over after 0 of 20 seeds", self.serve("--max-time", "1s", *shell(f"{A}; sleep 999"), status=3))

    def test_a_full_recording_replays_its_start(self):
        text = self.serve("--no-faults", "--record", "run", "--record-size", "1kB", "--html", "run.html",
                          *shell(f"for i in $(seq 40); do {A}; done"))
        self.assertRegex(text, "(?s)calls=40 .*only the start of the run.*picture: run.html")
        self.assertLess(os.path.getsize("run"), 1200)


if __name__ == "__main__":
    main()
