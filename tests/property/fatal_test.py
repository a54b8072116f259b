"""Runs fatal.cc to check that a property test which kills its own process still prints the case's plan, where in the
case the process died, and a command that replays the case."""

import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
import unittest

PROGRAM = os.path.abspath(sys.argv.pop(1))
CLIENT = 'in client 3; its last call is put "k" = "v"'


def shell(command, seconds="0"):
    environment = {**os.environ, "RC_PARAMS": "seed=1 max_success=1", "VESPER_CPU_SECONDS": seconds}
    for name in "ASAN_OPTIONS", "UBSAN_OPTIONS":  # the crashes are intended, so write no sanitizer report files
        environment[name] = environment.get(name, "") + ":log_path=stderr"
    with tempfile.TemporaryDirectory() as folder:
        return subprocess.run(f"exec env {command}", shell=True, env=environment, cwd=folder, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def run(words, seconds="0"):
    return shell(f"'{PROGRAM}' {words}", seconds)


def line_of(done, start):
    (line,) = re.findall(f"^{start} (.*)$", done.stdout, re.MULTILINE)
    return line


class Fatal(unittest.TestCase):
    def reports(self, words, text, violation="crash", seconds="0"):
        first = run(words, seconds)
        for done in first, shell(line_of(first, "replay:"), seconds):
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(text, done.stdout)
            self.assertIn("{.client = 3, ", done.stdout)
            self.assertEqual(line_of(done, "FAIL"), f'property="fatal" violation={violation}')
            self.assertEqual(line_of(done, "replay:"), line_of(first, "replay:"))
        return first

    def test_each_cause_ends_the_process_as_it_does_outside_a_property(self):
        for what in "assert", "terminate", "exit", "segv", "overflow":
            with self.subTest(what):
                outside = run(f"{what} outside")
                self.assertNotIn("FAIL", outside.stdout)
                self.assertEqual(self.reports(f"{what} operation", CLIENT).returncode, outside.returncode)

    def test_each_place(self):
        for where, text in (("before", "before run()"), ("start", "client 3, before its first call"),
                            ("always", 'the condition "safe"'), ("eventually", 'the condition "live"'),
                            ("after", "after run()")):
            with self.subTest(where):
                self.reports(f"assert {where}", text)

    def test_the_failure_that_was_being_shrunk_is_kept(self):
        done = self.reports("assert shrinking", ".what = 1")
        self.assertIn("violation=assertion", shell(line_of(done, "while shrinking:")).stdout)

    def test_a_type_that_cannot_be_printed_gets_a_hint(self):
        self.assertIn("operator<<(std::ostream&, const YourType&)", line_of(run("opaque none"), "note:"))
        self.assertNotIn("operator<<", run("assert operation").stdout)

    def test_a_loop(self):
        done = self.reports("loop operation", f"an endless loop {CLIENT}", "loop", "1")
        self.assertEqual(done.returncode, -signal.SIGABRT)

    def test_only_cpu_time_without_a_call_counts(self):
        self.assertIn("violation=loop", run("compute operation", "1").stdout)
        self.assertRegex(run("compute after", "1").stdout, r"(?s)endless loop, in the property, after.*replay: .*PASS")
        for words, seconds in ("sleep operation", "1"), ("compute each_call", "1"), ("compute operation", "1m"):
            self.assertEqual(run(words, seconds).returncode, 0, words)
        for seconds in "-1", "3.5s", "soon", "99999999999":
            self.assertIn("VESPER_CPU_SECONDS is", line_of(run("none after", seconds), "ERROR"))

    def test_other_handlers_still_run(self):
        self.assertIn("test case CRASHED: SIGSEGV", self.reports("overflow operation doctest", CLIENT).stdout)
        self.assertEqual(self.reports("assert operation own", CLIENT).returncode, 42)
        for words in "assert outside own", "timer operation own":
            done = run(words, "60")
            self.assertEqual((done.returncode, "FAIL" in done.stdout), (42, False))
        recovered = run("segv operation own")
        self.assertEqual((recovered.returncode, "no failure" in recovered.stdout), (0, True))


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_STACK, (8 << 20, 8 << 20))
    unittest.main()
