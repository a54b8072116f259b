#!/usr/bin/env python3
"""The command line of vesper-sim: invalid input gives status 2 and a message, and an abort is reported like any other
failure."""

import argparse
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree

HEAD = 'version = 1\nname = "a"\nduration = "1s"\n'
# Names and contents.
FILES = {
    "good.toml": HEAD,
    "other.toml": HEAD,
    "endless.toml": 'version = 1\nname = "a"\nduration = "86400s"\n[[clients]]\nrate = "1000/s"\n',
    "cut.toml": HEAD + '[[step]]\nat = "0s"\ndo = "cut"\nfrom = "n0"\nto = "n1"\n[[step]]\nat = "900ms"\ndo = "heal"\n',
    "empty.toml": "",
    "older.toml": HEAD + 'written_by = "0.1.0"\n',
    "keepers.toml": HEAD + "[[clients]]\nkeepers = true\n",
    "calls.toml": HEAD.replace("1s", "3s") + "[[clients]]\ncalls = true\ncount = 4\n",
    "late.toml": HEAD + 'seed_dependent = true\n[[step]]\nwhen = "leader.term > 99"\ndo = "heal"\n',
    "long.toml": HEAD + "#" + "x" * 64 * 1024 * 1024,
    "dots.toml": HEAD + ".".join(["a"] * 200_000) + " = 1\n",
    "overflow.toml": HEAD + '[[clients]]\nkeys = 0\n',
    "brackets.json": "[" * 3_000_000 + "\n",
    # The expectation can never hold. The rest of the scenario does not matter for it.
    "broken.toml": HEAD.replace("1s", "20s") + """
[network]
drop = 0.02
[[clients]]
count = 3
[[step]]
at = "2s"
do = "crash"
node = "n0"
[[step]]
after = "1s"
do = "restart"
node = "n0"
[[step]]
name = "late"
at = "9s"
do = "note"
[[expect]]
after = "late"
within = "1s"
that = "leader.term >= 100"
""",
}
# Arguments, exit status, and a part of the output.
CASES = [
    (["run", "good.toml"], 0, "PASS scenario=good"),
    (["run", "broken.toml", "good.toml"], 1, "scenarios: 1 passed, 1 failed: broken\n"),
    (["run", "empty.toml", "good.toml", "--json"], 2, '{"passed": 1, "failed": ["empty"]}\n'),
    (["run", "good.toml", "--trace", "trace"], 0, "PASS scenario=good"),
    (["run", "good.toml", "--trace", "-"], 0, " VoteRequest term 1 "),
    (["run", "good.toml", "--trace", "-"], 0, " is leader in term "),
    (["run", "good.toml", "--trace", "-"], 0, " is candidate in term 1: won the pre-vote"),
    (["run", "older.toml"], 0, 'older.toml: warning: written by version "0.1.0", and this is "'),
    (["run", "keepers.toml"], 0, 'keepers.toml:5:11: warning: "keepers" has no effect'),
    (["run", "late.toml"], 1, "step: the step heal never ran (line 5)\nfound: it waits for \"leader.term > 99\""),
    (["run", "late.toml", "--seed", "2"], 1, "says that it depends on its own seed, 1"),
    (["words", "get"], 0, "keys of expect: error, may_fail, value"),
    (["words"], 0, "vesper-sim words VIOLATION says"),
    (["words", "read-confirmed"], 0, "violation read-confirmed: A read needs a leader that a quorum has confirmed"),
    (["words", "lose_reply"], 0, "the reply to the first Put on jobs/ was lost"),
    ([], 2, "Simulation commands:"),
    (["help", "hunt"], 0, "--max-time TIME"),
    (["hunt", "--max-time", "1s", "--seeds", "1..2"], 2, "excludes"),
    (["words", "crash"], 0, 'do = "crash"'),
    (["words", "crash"], 0, "\n\nviolation crash: A run must not end its process"),
    (["words", "read-confirm"], 2, "no action, fault or violation has this name; did you mean 'read-confirmed'?"),
    (["words", "partiton"], 2, "did you mean 'partition'?"),
    (["words", "xyzzy"], 2, "vesper-sim words lists the actions"),
    (["run", "late.toml"], 1, "\nrule: Each step that is not `optional` must run"),
    (["--version"], 0, "vesper-sim 0."),
    (["run", "--seed", "1"], 0, "PASS scenario=hunt seed=1 "),
    (["run"], 2, "no scenario: name one, or use --all, or --seed N for the random scenario that hunt draws"),
    (["run", "good.toml", "--trace", "/dev/full"], 2, "/dev/full: cannot be written"),
    (["run", "good.toml", "--trace", "none/trace"], 2, "none/trace: cannot be written"),
    (["run", "good.toml", "other.toml", "--trace", "trace"], 2, "--trace and --html take one scenario"),
    (["run", "empty.toml"], 2, "empty.toml:1:1: scenario: expected version = 1"),
    (["run", "long.toml"], 2, "long.toml:1:1: a text of 67108904 bytes: expected at most 67108864"),
    (["run", "dots.toml"], 2, "dots.toml:4:32: expected a key of at most 16 parts"),
    (["run", "overflow.toml"], 2, "overflow.toml:5:8: [[clients]]: keys: expected a whole number from 1 to"),
    (["check", "brackets.json"], 2, "brackets.json: line 1: column 3000001: Invalid value."),
    (["check", "empty.toml"], 2, "empty.toml: no operation: nothing was recorded"),
    (["check", "."], 2, ".: cannot be read"),
    (["explore", "--terms", "1", "--entries", "1"], 0, "PASS explore: the space is exhausted"),
    (["explore", "--terms", "1", "--order", "any", "--dfs"], 0, "PASS explore: the space is exhausted"),
    (["explore", "--max-time", "0"], 3, "UNDECIDED explore: NOT exhausted, stopped by its time limit"),
    (["explore", "--max-time", "1ns", "--memory-limit", "4GB"], 3, "stopped by its time limit"),
    (["explore", "--max-time", "1d", "--memory-limit", "1KiB"], 3, "stopped by its memory limit"),
    (["hunt", "--minutes", "600ms", "good.toml"], 0, "for 0.01 minutes"),
    (["shrink", "--max-time", "500ms"], 2, "not a multiple of 1s"),
    (["explore", "--memory-limit", "0"], 3, "UNDECIDED explore: NOT exhausted, stopped by its memory limit"),
    (["explore", "--help"], 0, "(any or link; default: link)"),
    (["explore", "--nodes", "6"], 2, "--nodes: '6' is not allowed; give a whole number from 1 to 5"),
    (["explore", "--terms", "61"], 2, "--terms: '61' is not allowed; give a whole number from 0 to 60"),
    (["explore", "--order", "all"], 2, "--order: "),
    (["shrink"], 2, "nothing to shrink: name a scenario, or use --seed N for"),
    (["shrink", "none"], 2, "none: neither a file nor a name in the folder scenarios"),
    (["shrink", "good.toml"], 2, "good.toml with seed 1 passes: there is nothing to shrink"),
    (["shrink", "--seed", "1"], 2, "hunt with seed 1 passes: there is nothing to shrink"),
    (["shrink", "broken.toml", "--out", "none/small.toml"], 2, "none/small.toml: cannot be written"),
    (["shrink", "broken.toml", "--out", "small.toml"], 1, "replay: vesper-sim run small.toml"),
    (["hunt", "--minutes", "1", "--seeds", "1..2"], 2, "--seeds excludes --minutes"),
    (["hunt", "--junit", "a.xml", "--shard", "0/2", "--out", "x"], 2, "--shard excludes --junit"),
    (["hunt", "--minutes", "0"], 2, "--minutes: '0' is not allowed; give a time from 0.01"),
    (["hunt", "--minutes", "1", "good.toml", "other.toml"], 2, "--minutes takes one scenario at most"),
    (["hunt", "broken.toml", "--seeds", "1..3"], 1, "expectation: seen in 3 of 3 seeds; 4 clean seeds make a fix 99 % sure"),
    (["hunt", "--known-failures", "none"], 2, "--known-failures: none is not a folder"),
    (["run", "good.toml", "--junit", "none/a.xml"], 2, "none/a.xml: cannot be written"),
    (["verify"], 2, "nothing to verify: name a scenario, or use --all, or --seeds for"),
    (["verify", "none"], 2, "none: neither a file nor a name in the folder scenarios"),
    (["verify", "--seeds", "2..1"], 2, '--seeds: expected A..B with A <= B, not "2..1"'),
    (["verify", "good.toml", "--against", "good.toml"], 2, "--against: good.toml is not a program"),
    (["verify", "good.toml", "--seeds", "1..2"], 0, "verified: 2 runs, each twice: 2 the same, 0 differ"),
    (["verify", "broken.toml"], 0, "SAME scenario=broken.toml FAIL events="),
    (["verify", "--seeds", "1..1"], 0, "SAME scenario=hunt seed=1 PASS events="),
    (["verify", "good.toml", "--against", "/bin/true"], 1, "ended unexpectedly"),
]
ABORTS = 10
program = None


def child_of(run):
    """The process that runs the scenario."""
    children = pathlib.Path(f"/proc/{run.pid}/task/{run.pid}/children")
    while not children.read_text():
        assert run.poll() is None
    return int(children.read_text())


class Commands(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        for name, content in FILES.items():
            (self.folder / name).write_text(content)

    def output_of(self, *arguments, status):
        done = subprocess.run([program, *arguments], cwd=self.folder, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def junit_of(self, *arguments, status):
        """The text of each case's failure, or None."""
        self.output_of(*arguments, "--junit", "results.xml", status=status)
        suite = xml.etree.ElementTree.parse(pathlib.Path(self.folder, "results.xml")).getroot()
        self.assertEqual((int(suite.get("tests")), int(suite.get("failures"))), (len(suite), len(suite.findall("*/failure"))))
        return {case.get("name"): case.findtext("failure") for case in suite}

    def test_list_shows_own_scenarios_then_lessons_then_incidents(self):
        def names(*arguments):
            return [line.split()[0] for line in self.output_of("list", *arguments, status=0).splitlines()]
        bundled = sorted(file.stem for file in pathlib.Path(__file__).resolve().parents[2].glob("scenarios/*.toml"))
        featured = [name for kind in ("lesson_", "split_vote", "incident_") for name in bundled if name.startswith(kind)]
        self.assertEqual(names(), featured)
        course = (pathlib.Path(__file__).resolve().parents[2] / "apps/manual/start/learn-raft.md").read_text()
        lessons = set(re.findall(r"(?m)^\| `(\w+)` \|", course)) & set(bundled)
        self.assertGreater(len(lessons), 10)
        self.assertLessEqual(lessons, set(featured))
        self.assertEqual(names("--all"), bundled)
        self.assertIn("leader_crash", names("LEADER_CR"))
        (self.folder / "scenarios").mkdir()
        for name in ("mine", "leader_crash"):
            (self.folder / f"scenarios/{name}.toml").write_text(FILES["good.toml"])
        self.assertEqual(names(), ["leader_crash", "mine", *featured])

    def test_words_for_contributors_are_listed_only_on_request(self):
        hidden = r"impostor|wait_hello|queue_overflows"
        self.assertEqual(len(set(re.findall(hidden, self.output_of("words", "--all", status=0)))), 3)
        self.assertNotRegex(self.output_of("words", status=0), hidden)
        for wrong, shown in (("cluster.zz = 1", "election_timeout_min"), ("final.that = 'zz == n0'", "successes"),
                             ("nemesis.kinds = ['zz']", "partition"), ("final.that = 'n0.zz == 1'", "commit")):
            (self.folder / "wrong.toml").write_text(f"version = 1\nname = 'a'\n{wrong}")
            done = subprocess.run([program, "run", "wrong.toml"], cwd=self.folder, capture_output=True, text=True)
            self.assertIn(shown, done.stderr)
            self.assertNotRegex(done.stderr, hidden + "|late-mount|torn")

    def test_junit_has_a_case_for_each_scenario(self):
        cases = self.junit_of("run", "good.toml", "broken.toml", "<&\x01", status=2)
        self.assertIsNone(cases["good"])
        self.assertRegex(cases["broken"], "(?s)leader.term >= 100.*replay: vesper-sim run broken.toml")
        self.assertIn("neither a file nor a name", cases["<&\\x01"])

    def test_a_failure_of_one_hunt_runs_first_in_the_next(self):
        options = ["--seeds", "1..1", "--known-failures", "found", "--write-failures", "found"]
        self.assertEqual(self.junit_of("hunt", "good.toml", *options, status=0)["1 seeds"], None)
        self.assertEqual(list(self.junit_of("hunt", "broken.toml", *options, status=1)), ["broken.toml seed 1"])
        self.assertEqual(list(self.junit_of("hunt", "good.toml", *options, status=1)), ["broken_1"])

    def test_a_frame_on_a_cut_link_is_not_told_as_lost_by_chance(self):
        trace = self.output_of("run", "cut.toml", "--trace", "-", status=0)
        self.assertIn("lost: the link is cut", trace)
        self.assertNotIn("lost on the way", trace)

    def test_a_hunt_prints_no_statistics_by_default(self):
        for hunt in ["hunt", "--seeds", "1..1"], ["hunt", "--seeds", "1..1", "good.toml"]:
            self.assertNotIn("what happened", self.output_of(*hunt, status=0))
            self.assertIn("what happened", self.output_of(*hunt, "--statistics", status=0))

    def test_a_hunt_of_a_file_only_counts_what_never_happened(self):
        counted = r"\nnever happened: \d+ others, which --json lists\n"
        self.assertRegex(self.output_of("hunt", "good.toml", "--seeds", "1..1", "--statistics", status=0), counted)
        self.assertNotRegex(self.output_of("hunt", "--seeds", "1..1", "--statistics", status=0), counted)

    def test_json_parses_although_a_name_is_not_utf8(self):
        name = os.fsdecode("größe".encode("latin-1") + "é.toml".encode())
        (self.folder / name).write_text(FILES["broken.toml"])
        for words in ([name, "--html", "a.html"], [name, "good.toml"]):
            done = subprocess.run([program, "run", *words, "--json"], cwd=self.folder, capture_output=True)
            self.assertIn("gr\ufffd\ufffdeé", str(json.loads(done.stdout.splitlines()[-1])))

    def test_a_verdict_that_cannot_be_written_is_no_success(self):
        for words in (["run", "good.toml", "--json"], ["run", "good.toml", "--trace", "-"], ["words"],
                      ["hunt", "--seeds", "1..2"]):
            read_end, write_end = os.pipe()
            os.close(read_end)
            for path in ("/dev/full", write_end):
                with open(path, "w") as broken:
                    done = subprocess.run([program, *words], cwd=self.folder, stdout=broken, stderr=subprocess.PIPE)
                self.assertEqual(done.returncode, 2, done)
                self.assertEqual(b"cannot be written" in done.stderr, path == "/dev/full", done)

    def test_a_long_command_ends_when_the_reader_of_both_its_outputs_has_gone(self):
        read_end, write_end = os.pipe()
        os.close(read_end)
        with open(write_end, "w") as broken:
            for words in (["hunt", "--minutes", "600"], ["trail", "good.toml"]):
                done = subprocess.run([program, *words], cwd=self.folder, stdout=broken, stderr=broken, timeout=300)
                self.assertEqual(done.returncode, 2, done)

    def test_the_summary_counts_calls(self):
        good, total = re.search(r"(\d+) of (\d+) operations succeeded", self.output_of("run", "calls.toml", status=0)).groups()
        self.assertGreater(int(good) * 2, int(total))

    def test_a_written_file_names_its_version_and_loads_without_a_warning(self):
        self.output_of("hunt", "late.toml", "--seeds", "1..1", "--write-failures", "saved", status=1)
        saved, = (self.folder / "saved").glob("*.toml")
        self.assertRegex(saved.read_text(), r'written_by = "[\d.]+\+\w{16}"')
        self.assertNotIn("warning", subprocess.run([program, "run", saved], capture_output=True, text=True).stderr)

    def test_statuses_and_messages(self):
        for arguments, status, text in CASES:
            with self.subTest(arguments=arguments):
                done = subprocess.run([program, *arguments], cwd=self.folder, capture_output=True, text=True,
                                      timeout=60, check=False)
                self.assertIn(text, done.stdout + done.stderr)
                self.assertEqual(done.returncode, status)

    def test_the_next_scenario_runs_though_one_ends_its_process(self):
        with subprocess.Popen([program, "run", "endless.toml", "good.toml"], cwd=self.folder, stdout=subprocess.PIPE,
                              text=True) as run:
            os.kill(child_of(run), signal.SIGKILL)
            out = run.communicate(timeout=60)[0]
        self.assertEqual(run.returncode, 3)
        self.assertIn("UNDECIDED scenario=endless seed=1 ", out)
        self.assertIn("PASS scenario=good", out)
        self.assertTrue(out.endswith("scenarios: 1 passed, 0 failed; 1 undecided: endless\n"), out)

    def test_a_hunt_reports_a_killed_worker_in_all_its_outputs(self):
        for arguments in (["--junit", "report"], ["--shard", "0/1", "--out", "shard"]):
            with subprocess.Popen([program, "hunt", "endless.toml", "--seeds", "7..7", "--json", *arguments],
                                  cwd=self.folder, stdout=subprocess.PIPE, text=True) as hunt:
                os.kill(child_of(hunt), signal.SIGKILL)
                out = hunt.communicate(timeout=60)[0]
            self.assertEqual(hunt.returncode, 3)
            self.assertEqual(json.loads(out.splitlines()[-1])["undecided_seeds"], [7])
            for text in (out, (self.folder / arguments[-1]).read_text()):
                self.assertIn("SIGKILL", text)
                self.assertIn("vesper-sim run endless.toml --seed 7", text)

    def test_what_was_made_small_fails_in_the_same_way(self):
        shrink = subprocess.run([program, "shrink", "broken.toml", "--jobs", "2", "--max-time", "600"], cwd=self.folder,
                                capture_output=True, text=True, check=False)
        self.assertEqual(shrink.returncode, 1, shrink.stderr)
        self.assertIn("before: steps=3 nodes=5 clients=3 duration=20.000s deliveries=", shrink.stdout)
        self.assertIn("after:  steps=1 nodes=5 clients=3 duration=20.00", shrink.stdout)
        again = subprocess.run([program, "run", "broken_1_small.toml"], cwd=self.folder, capture_output=True, text=True,
                               timeout=60, check=False)
        self.assertEqual(again.returncode, 1, again.stdout)
        rule = "expectation: within 1s: leader.term >= 100, after late"
        self.assertIn(rule, again.stdout)
        self.assertIn(rule, shrink.stdout)

    def test_a_hunt_makes_its_failures_small(self):
        hunt = subprocess.run([program, "hunt", "broken.toml", "--seeds", "1..2", "--shrink", "--write-failures", "found"],
                              cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(hunt.returncode, 1, hunt.stderr)
        self.assertEqual(sorted(path.name for path in (self.folder / "found").iterdir()),
                         [f"broken_{name}" for name in ("1.html", "1.toml", "1_small.html", "1_small.toml",
                                                   "2.html", "2.toml", "2_small.html", "2_small.toml")])

    def hunt_for_a_moment(self, *arguments):
        """Returns the totals of a short hunt on new seeds."""
        hunt = subprocess.run([program, "hunt", "--minutes", "0.01", "--jobs", "2", "--json", *arguments],
                              cwd=self.folder, capture_output=True, text=True, timeout=60, check=False)
        totals = json.loads(hunt.stdout.splitlines()[-1])
        first, last = map(int, totals["range"].split(".."))
        self.assertIn(f"hunt: seeds from {first} on, for 0.01 minutes\n", hunt.stdout)
        self.assertGreaterEqual(first, 1_000_000_000)
        self.assertEqual(last - first + 1, totals["seeds"])
        return totals

    def test_a_hunt_by_time_runs_new_seeds_and_names_all_of_them(self):
        totals = self.hunt_for_a_moment("good.toml")
        self.assertNotEqual(totals["range"], self.hunt_for_a_moment("good.toml")["range"])
        again = subprocess.run([program, "hunt", "good.toml", "--seeds", totals["range"], "--json"], cwd=self.folder,
                               capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(json.loads(again.stdout.splitlines()[-1])["hash"], totals["hash"])

    def test_a_hunt_by_time_that_stops_at_a_failure_names_what_it_ran(self):
        totals = self.hunt_for_a_moment("broken.toml", "--stop-at-first")
        self.assertEqual((totals["seeds"], totals["failures"]), (1, 1))
        self.assertEqual(totals["range"], "{0}..{0}".format(*totals["failed_seeds"]))

    def test_verify_names_the_first_event_that_two_builds_do_not_share(self):
        # The other build crashes the node half a second later.
        (self.folder / "other.toml").write_text(FILES["broken.toml"].replace('"2s"', '"2500ms"'))
        other = self.folder / "other-build"
        other.write_text(f'#!/bin/sh\nexec "{program}" $(echo "$@" | sed s/broken/other/)\n')
        other.chmod(0o755)
        done = subprocess.run([program, "verify", "broken.toml", "--against", "./other-build"], cwd=self.folder,
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("verified: 1 runs, each twice: 0 the same, 1 differ", done.stdout)
        event = int(re.search(r"DIFFER scenario=broken.toml event=(\d+): the first event", done.stdout).group(1))
        before, first, second = re.split(r"  (?:the event before it|in the first run|in the second run):\n",
                                         done.stdout)[1:]
        self.assertRegex(first, r"^ +\d+ +2\.000000000s fault crash n0\n")
        self.assertNotIn("crash", second + before)
        # The trails of both runs differ first at this event.
        events = [re.findall("^event .*", self.trail(name), re.MULTILINE) for name in ("broken.toml", "other.toml")]
        self.assertEqual([a == b for a, b in zip(*events)][:event], [True] * (event - 1) + [False])

    def trail(self, name):
        return subprocess.run([program, "trail", name], cwd=self.folder, capture_output=True, text=True, timeout=60,
                              check=False).stdout

    def abort(self, *arguments):
        """The output of a run that is aborted at any moment, even during an allocation."""
        (self.folder / "trace").unlink(missing_ok=True)
        with subprocess.Popen([program, "run", "endless.toml", "--trace", "trace", *arguments], cwd=self.folder,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as run:
            trace = self.folder / "trace"
            while not trace.exists() or trace.stat().st_size == 0:
                self.assertIsNone(run.poll())
            os.kill(child_of(run), signal.SIGABRT)
            try:
                out = run.communicate(timeout=60)[0]
            except subprocess.TimeoutExpired:
                run.kill()
                raise
            self.assertEqual(run.returncode, 1)
            return out

    def test_an_abort_is_told_as_json_where_json_is_asked_for(self):
        for _ in range(ABORTS):
            told = json.loads(self.abort("--json"))
            self.assertEqual((told["result"], told["violation"], told["scenario"]), ("FAIL", "check", "endless"))
            self.assertIn("FAIL scenario=endless seed=1 violation=check", self.abort())


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--vesper-sim", required=True)
    program = str(pathlib.Path(parser.parse_args().vesper_sim).resolve())
    unittest.main(argv=sys.argv[:1])
