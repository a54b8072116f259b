#!/usr/bin/env python3
"""A hunt names each property with a count of what has tested it, on one screen, and claims nothing that it has not
checked. Text, JSON and JUnit agree."""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

PROPERTIES = ["Election Safety", "Leader Append-Only", "Log Matching", "Leader Completeness", "State Machine Safety",
              "linearizability", "durability", "convergence"]
HEAD = 'version = 1\nname = "a"\nduration = "3s"\n'
FAILOVER = HEAD + 'cluster = {nodes = 3}\nstep = [{when = "leader.commit >= 1", do = "crash", node = "leader"}]\n'
JUNIT_TAGS = {"held": "system-out", "broken": "failure", "inconclusive": "skipped", "not tested": "skipped"}
program = pathlib.Path(sys.argv.pop(1)).resolve()


class Verdicts(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def sim(self, *words, status=0):
        done = subprocess.run([program, *words], cwd=self.folder, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def files(self, *scenarios):
        for number, text in enumerate(scenarios):
            (self.folder / f"{number}.toml").write_text(text)
        return [f"{number}.toml" for number in range(len(scenarios))]

    def hunt(self, *words, status=0):
        """Returns the text and each property's JSON, after comparing the three outputs."""
        words = ("hunt", *words, "--seeds", "1..3", "--jobs", "1")
        text = self.sim(*words, "--junit", "a.xml", status=status)
        rows = json.loads(self.sim(*words, "--json", status=status).splitlines()[-1])["verdict"]["properties"]
        self.assertEqual([row["name"] for row in rows], PROPERTIES)
        cases = {case.get("name"): case for case in ElementTree.parse(self.folder / "a.xml").getroot()}
        for row in rows:
            said = f"broken in {row['broken_in']}" if row["broken_in"] else row["verdict"]
            shown = f"held in {row['seeds']}" if said == "inconclusive" and row["seeds"] else said
            self.assertRegex(text, rf"(?m)^{row['name']} +{shown} +{row['seeds']} +{row['count']} {row['of']}$")
            element = cases[row["name"]][0]
            self.assertEqual(element.tag, JUNIT_TAGS[row["verdict"]])
            self.assertRegex(element.text, rf"(?s)\A{said}.*\s{row['count']} {row['of']} in {row['seeds']} passed")
        return text, {row["name"]: row for row in rows}

    def untested(self, scenario):
        text, rows = self.hunt(*self.files(scenario))
        for row in rows.values():
            self.assertEqual(row["verdict"], "held" if row["count"] else "not tested", text)
        return [name for name, row in rows.items() if not row["count"]]

    def test_a_failover_tests_every_property(self):
        text, rows = self.hunt(*self.files(FAILOVER))
        self.assertEqual({(row["verdict"], row["seeds"]) for row in rows.values()}, {("held", 3)})
        # Each seed has two leaders, and the put and the get of the final probe.
        counts = [rows[name]["count"] for name in ("Election Safety", "linearizability", "convergence")]
        self.assertEqual(counts, [6, 6, 3])
        self.assertEqual(len(text.splitlines()), 10, text)

    def test_what_never_happens_is_not_tested(self):
        self.assertEqual(self.untested(HEAD), ["Leader Completeness"])
        self.assertEqual(self.untested(HEAD + "cluster = {nodes = 1}\n"),
                         ["Log Matching", "Leader Completeness", "State Machine Safety"])

    def test_a_checker_that_is_off_tests_nothing(self):
        busy = FAILOVER + "[[clients]]\n[[clients]]\ncalls = true\n"
        self.assertEqual(self.untested(busy + "[final]\nlinearizable = false\n"), ["linearizability"])
        self.assertEqual(self.untested(busy + "[final]\nprogress = false\n"), ["convergence"])

    def test_a_run_without_a_quorum_does_not_test_convergence(self):
        lost = HEAD + 'step = [{at = "2s", do = "crash", node = "all"}]\n'
        text, rows = self.hunt(*self.files(lost))
        self.assertEqual(rows["convergence"]["verdict"], "not tested")
        self.assertIn("3 of 3 seeds were left without a quorum", text)
        self.assertNotRegex(text, "(?m)^stuck")
        self.assertIn("\nstuck scenario=0 seed=1: ", self.sim("hunt", "0.toml", "--seeds", "1..1", "--statistics"))

    def test_a_property_holds_only_in_the_seeds_that_pass(self):
        never_formed = HEAD + 'step = [{at = "0s", do = "crash", node = "n1"}]\n'
        text, rows = self.hunt(*self.files(FAILOVER, never_formed), status=1)
        self.assertEqual([row["verdict"] for row in rows.values()], ["inconclusive"] * 7 + ["broken"])
        self.assertEqual((rows["convergence"]["broken_in"], rows["Election Safety"]["count"]), (3, 6))
        self.assertIn("3 of 6 seeds did not pass", text)

    def test_only_time_that_the_checkers_cannot_follow_is_unchecked(self):
        scenarios = pathlib.Path(__file__).resolve().parents[2] / "scenarios"
        text, _ = self.hunt(scenarios / "restore_one_by_one.toml", scenarios / "late_volumes_at_two_boots.toml")
        self.assertIn("3 of 6 seeds had a timeline that the safety checkers could not follow", text)

    def test_a_second_cluster_is_allowed_only_while_all_volumes_are_missing(self):
        cluster = 'version = 1\nname = "a"\nduration = "30s"\n[cluster]\nnodes = 3\nspares = 1\npreformed = true\n'
        steps = ('at = "3s"\ndo = "late-mount"\nnode = "all"\nfor = "10ms"',
                 'at = "8s"\ndo = "members"\nnode = ["n0", "n1", "n2", "n3"]',
                 'at = "15s"\ndo = "partition"\ngroups = [["n3"], ["rest"]]',
                 'at = "15s"\ndo = "wipe"\nnode = ["n0", "n1", "n2"]',
                 'at = "15s"\ndo = "restart"\nnode = ["n0", "n1", "n2"]')
        files = self.files(cluster + "".join(f"[[step]]\n{each}\n" for each in steps))
        self.assertIn("violation=one-cluster", self.sim("run", *files, status=1))

    def test_a_hunt_without_failures_fits_one_screen(self):
        idle = HEAD + '[[step]]\nat = "1s"\ndo = "heal"\n' * 30
        for status, *words in (0, "--seeds", "1..10"), (3, *self.files(idle), "--seeds", "1..2"):
            lines = self.sim("hunt", *words, "--jobs", "1", status=status).splitlines()
            self.assertLessEqual(len(lines), 20, lines)
            self.assertLessEqual(max(map(len, lines)), 160, lines)
        self.assertEqual(lines[-4], "27 more remarks, which --statistics lists")
        self.assertEqual(len(re.findall("(?m)^no effect: ", self.sim("hunt", *words, "--statistics", status=3))), 30)

    def test_explore_names_what_it_checks(self):
        checked = ", ".join([*PROPERTIES[:5], "durability"])
        self.assertIn(f"checked after each step: {checked}\nnot checked: linearizability, convergence\n",
                      self.sim("explore", "--terms", "1", "--entries", "1"))


if __name__ == "__main__":
    unittest.main()
