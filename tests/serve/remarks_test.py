#!/usr/bin/python3
"""The remarks of vesper-sim serve on each API, --allow-remarks and --run-for."""

import os
import re
import shlex
import sys
from xml.etree import ElementTree

from command_test import A, ServeCase, main, read, shell

DAEMONS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "daemons.py")
# Each row has a program of daemons.py, its remark, and the APIs that have the program's calls. /request names
# neither leases nor revisions.
MISTAKES = [("watches_with_old_token", "refused token", "grpc v3 kv"),
            ("reads_with_old_token", "refused token", "grpc v3 kv request"),
            ("stops_after_compaction", "abandoned watch", "grpc v3 kv"),
            ("watches_from_now_after_compaction", "skipped events", "grpc v3 kv"),
            ("watches_from_now_after_break", "skipped events", "grpc v3 kv"),
            ("takes_redirect_for_read", "skipped events", "request"),
            ("watches_from_now_after_read", "late watch", "grpc v3 kv request"),
            ("repeats_compacted_watch", "compaction loop", "grpc v3 kv"),
            ("repeats_compacted_read", "compaction loop", "grpc v3 kv"),
            ("keeps_revision_after_restore", "lost revision", "grpc v3 kv"),
            ("renews_ended_lease", "dead lease", "grpc v3 kv"),
            ("stops_after_end_of_lease", "lost registration", "grpc v3 kv")]
REMARK = r'(?m)^remark: abandoned watch at \d+\.\d{3}s \(connection \d+\): the watch of the key "k" was cancelled'


def daemon(*words):
    return ["--no-faults", "--shrink-seconds", "0", "--", sys.executable, DAEMONS, *words]


DAEMON = daemon("stops_after_compaction", "v3")


class Remarks(ServeCase):
    def test_each_mistake_gets_its_remark_on_each_api_and_its_fix_gets_none(self):
        # A remark needs 15 s, so all runs overlap. They start one by one, so that none has to wait for the CPU.
        runs = []
        for is_fixed in False, True:
            for program, remark, apis in MISTAKES:
                for api in apis.split():
                    words, junit = [program, api] + ["--fixed"] * is_fixed, f"{len(runs)}.xml"
                    process = self.start("--run-for", "5", "--strict", "--allow-remarks", "--junit", junit,
                                         *daemon(*words))
                    self.assertEqual(process.stdout.readline(), "started\n")
                    # On /kv, an expiry always has a key, which is lost with it.
                    also = {"lost registration"} if (remark, api) == ("dead lease", "kv") else set()
                    runs.append((words, process, junit, set() if is_fixed else {remark} | also))
        for words, process, junit, remarks in runs:
            with self.subTest(" ".join(words)):
                text = process.stdout.read()
                self.assertEqual(process.wait(), 0, text)
                self.assertIn("\nfired: ", text)
                for report in text, read(junit):
                    self.assertEqual(set(re.findall(r"remark: ([a-z ]+) at \d", report)), remarks, text)

    def test_a_daemon_fails_by_its_remark_and_the_rerun_line_keeps_the_options(self):
        text = self.serve("--run-for", "1", "--junit", "junit.xml", *DAEMON, status=1)
        self.assertIn(" violation=remark ", text)
        self.assertRegex(text, REMARK)
        self.assertRegex(ElementTree.parse("junit.xml").find(".//failure").text, REMARK)
        rerun = shlex.split(re.search("(?m)^rerun: (.*)", text)[1])
        self.assertEqual(rerun[3:6], ["--no-faults", "--run-for", "1"])

    def test_a_remark_explains_a_hang(self):
        text = self.serve("--timeout", "25", *DAEMON, status=1)
        self.assertRegex(text, "remark: the command still ran .* see the remark\n")
        self.assertRegex(text, REMARK)
        self.assertNotIn("raise --timeout", text)

    def test_an_early_failure_gets_only_a_suspicion(self):
        text = self.serve("--timeout", "8", "--fail-on-remarks", *DAEMON, status=1)
        self.assertIn(" violation=timeout ", text)
        self.assertIn("\nsuspicion: abandoned watch", text)
        self.assertNotIn("remark: ", text)

    def test_a_daemon_may_not_fail_or_stay_away(self):
        failing = shell(A + "; exit 3")
        self.assertIn("exited with status 3", self.serve("--no-faults", "--run-for", "1m", *failing, status=1))
        self.assertIn("never connected", self.serve("--no-faults", "--run-for", "100ms", "--", "sleep", "99", status=2))

    def test_bad_options_are_refused(self):
        for words, error in ((["--run-for", "1"], "needs a command"), (["--accept", "17", "--", "true"], "a word"),
                             (["--run-for", "0", "--", "true"], "needs a time"),
                             (["--run-for", "1", "--timeout", "2", "--", "true"], "excludes")):
            self.assertIn(error, self.serve(*words, status=2))


if __name__ == "__main__":
    main()
