#!/usr/bin/env python3
"""Tests `vesper-sim shrink`: the file that it writes, the options --cure and --fixed-sim, and Ctrl-C.

Usage: shrink_command_test.py VESPER-SIM"""

import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

PROGRAM = pathlib.Path(sys.argv[1]).resolve()
SLOW = """version = 1
name = "failover takes at most two seconds"

[cluster]
nodes = 3
election_timeout_min = "3s"  # far too long
election_timeout_max = "4s"

# Noise.
[[step]]
name = "hiccup"
when = "leader exists"
do = "pause"
node = "follower[0]"
for = "100ms"

# The outage.
[[step]]
name = "outage"
after = "1s"
do = "crash"
node = "leader"

[[expect]]
after = "outage"
within = "2s"
that = "leader exists"
"""


class Shrink(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        (self.folder / "slow.toml").write_text(SLOW)

    def sim(self, *words, status=1):
        done = subprocess.run([PROGRAM, *words], cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def shrink(self, *words, status=1):
        # The result must not depend on the machine's speed, so only meson's timeout ends a slow shrink.
        return self.sim("shrink", "slow.toml", "--max-time", "3600", *words, status=status)

    def small(self):
        return (self.folder / "slow_1_small.toml").read_text()

    def test_the_small_file_keeps_the_comments_and_the_report_counts_its_lines(self):
        said = self.shrink()
        self.assertIn('election_timeout_min = "3s"  # far too long\n', self.small())
        self.assertIn('# The outage.\n[[step]]\nname = "outage"\n', self.small())
        self.assertNotIn("Noise", self.small())
        self.assertIn("both the original and the result pass: with more time", said)
        self.assertIn("FAIL scenario=slow_1_small seed=1 ", said)
        line = int(re.search(r"^expectation: .* \(line (\d+)\)$", said, re.MULTILINE).group(1))
        self.assertEqual(self.small().splitlines()[line - 1], "[[expect]]")

    def test_a_fault_that_lacks_its_expected_effect_stays(self):
        (self.folder / "slow.toml").write_text("""version = 1
name = "a short pause"
step = [{ name = "nap", at = "3s", do = "pause", node = "leader", as = "old", for = "10ms" }]
expect = [{ after = "nap", within = "2s", that = "leader exists and leader != old" }]
""")
        self.assertIn("no simple edit cures", self.shrink())
        self.assertIn('"pause"', self.small())

    def test_a_step_that_stays_only_for_its_name_becomes_optional(self):
        (self.folder / "slow.toml").write_text("""version = 1
name = "a follower behind a tunnel"
clients = [{ rate = "30/s", value_bytes = 2000 }]
step = [{ at = "2s", do = "note", node = "follower[0]", as = "far" },
        { after = "0s", do = "crash", node = "far" },
        { name = "tunnel", after = "0s", do = "link", from = "rest", to = "far", drop_above = "1400B" },
        { name = "back", after = "1s", do = "restart", node = "far" }]
expect = [{ after = "back", eventually = "far.applied >= leader.commit at back" }]
""")
        self.shrink()
        self.assertNotIn('"crash"', self.small())
        self.sim("run", "slow_1_small.toml", "--set", "tunnel.drop_above=10MB", status=0)

    def test_many_needless_steps_go_in_groups(self):
        puts = "".join(f'[[step]]\nat = "{9000 + n}ms"\ndo = "put"\nnode = "n0"\nkey = "k"\nvalue = "{n}"\n'
                       for n in range(500))
        (self.folder / "slow.toml").write_text(SLOW.replace("# The outage.", puts))
        said = self.shrink()
        self.assertLessEqual(self.small().count("[[step]]"), 3)
        self.assertLess(int(re.search(r"of (\d+) smaller ones", said)[1]), 100)

    def test_a_named_cure_keeps_the_step_that_it_edits(self):
        self.shrink("--cure", "hiccup.for=1ms", "--cure", "expect.within=20s")
        self.assertIn('name = "hiccup"', self.small())

    def test_an_edit_that_is_no_cure_is_refused(self):
        self.assertIn("so it is not a cure", self.shrink("--cure", "hiccup.for=1ms", status=2))
        self.assertIn('no step or table named "hicup"', self.shrink("--cure", "hicup.for=1ms", status=2))
        self.assertIn("so it is not a cure", self.shrink("--fixed-sim", PROGRAM, status=2))
        self.assertFalse((self.folder / "slow_1_small.toml").exists())

    def test_the_result_passes_with_the_fixed_program(self):
        fixed = self.folder / "fixed sim"
        fixed.write_text('#!/bin/sh\ntest "$1" = run && grep -q hiccup "$2"\n')
        fixed.chmod(0o755)
        self.shrink("--fixed-sim", fixed.name)
        self.assertIn('name = "hiccup"', self.small())

    def test_ctrl_c_leaves_the_smallest_scenario_so_far(self):
        busy = 'duration = "10m"\n' + SLOW + '[[clients]]\nrate = "500/s"\n'
        (self.folder / "slow.toml").write_text(busy)
        with subprocess.Popen([PROGRAM, "shrink", "slow.toml", "--max-time", "200"], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True,
                              preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as shrink:
            self.assertIn("Ctrl-C keeps the smallest", shrink.stderr.readline())
            os.killpg(shrink.pid, signal.SIGINT)
            self.assertIn("interrupted, so a smaller scenario may exist", shrink.communicate(timeout=100)[0])
        self.assertEqual(shrink.returncode, 1)
        self.assertIn("violation=expectation", self.sim("run", "slow_1_small.toml"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
