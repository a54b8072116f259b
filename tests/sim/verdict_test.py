#!/usr/bin/env python3
"""Tests that vesper-sim names the lines of a scenario that tested nothing, so that no scenario passes by accident.

Usage: verdict_test.py VESPER-SIM"""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

PROGRAM = pathlib.Path(sys.argv[1]).resolve()
ROOT = pathlib.Path(__file__).resolve().parents[2]
FIRST_LINE = 6  # the line of a.toml on which Verdicts.write() puts a test's first step


def step(action, keys="", trigger="after='100ms'"):
    return ", ".join(filter(None, [trigger, f"do='{action}'", keys]))


def on(action, keys=""):
    return step(action, ", ".join(filter(None, ["node='n1'", keys])))


def link(action, keys=""):
    return step(action, ", ".join(filter(None, ["from='n0', to='n1'", keys])))


def client(verb, keys=""):
    return step(verb, keys, "client='a'")


def message(action, match, keys=""):
    return step(action, keys, f"on_message={{{match}}}")


def twice(one):
    return [one, one]


def shadowed(action, keys=""):
    """Returns steps of which the last has no effect, because the first already acts on the same message."""
    return [message(action, "type='HeartbeatRequest', count=9", keys), step("note", trigger="after='1ms'"),
            message(action, "type='HeartbeatRequest'", keys)]


def never_hit(fault):
    return [fault, PUT, PUT.replace("1'", "2'"), on("crash"), fault]


PUT = step("put", "node='leader', key='k', value='1'")
GRANT = client("grant", "lease='l', ttl='9s', keep_alive=true")
# In each row, the last step has no effect, and every other step has an effect.
IDLE = [
    [on("crash"), on("clone")],
    twice(on("move")),
    twice(on("late-mount")),
    twice(on("wrong-directory")),
    twice(step("partition", "groups=[['n1'], ['rest']]")),
    twice(link("cut")),
    twice(link("clog")),
    twice(link("link", "drop=0.1")),
    twice(step("network", "drop=0.1")),
    [link("cut"), *twice(link("mend"))],
    [link("clog"), *twice(link("unclog"))],
    [link("cut"), *twice(step("heal"))],
    [link("cut"), *twice(step("calm"))],
    [link("cut", "for='1s'"), link("cut", "for='2s'"), *twice(link("cut"))],
    [link("replay"), link("replay", "type='TimeoutNow'")],
    [link("stray"), on("crash"), link("stray")],
    [message("hold", ""), *twice(step("release"))],
    shadowed("hold"),
    shadowed("drop"),
    shadowed("duplicate"),
    shadowed("delay", "delay='1ms'"),
    [message("delay", "", "delay='0s'")],
    twice(on("crash")),
    twice(on("wipe")),
    twice(on("pause")),
    twice(on("unplug")),
    twice(on("slow", "delay='5ms'")),
    [on("crash"), *twice(on("restart"))],
    [on("pause"), *twice(on("resume"))],
    [on("stop"), step("stop", "node='n1'", "when='n1.up == 0'")],
    [step("rolling-restart", "node='down'")],
    [on("timeout"), on("pause"), on("timeout")],
    [*twice(on("clock", "jump='1ms'")), *twice(on("clock", "drift_ppm=50"))],
    [on("clock", "stands_still=false")],
    twice(step("transfer", "to='n1'")),
    twice(step("members", "node=['n0', 'n1']", "after='400ms'")),
    [step("members", "node='n0'"), step("transfer", trigger="when='n0.members == 1'")],
    [step("raise-version", trigger="after='400ms'")],
    twice(on("disk", "sync='20ms'")),
    twice(on("disk-full")),
    [on("disk-full"), *twice(on("disk-room"))],
    [on("disk-stall", "lane='log'"), *twice(on("disk-stall"))],
    [on("disk-stall"), *twice(on("disk-mend"))],
    [on("fail-sync"), PUT, step("fail-sync", "node='n2'", "after='1200ms'")],
    never_hit(on("disk-error", "operation='write'")),
    never_hit(on("damage", "part='lost-write'")),
    [on("damage", "part='record'"), on("damage", "part='snapshot'")],
    [step("alter", "node='down', key='k'")],
    [on("snapshot", "name='b'"), step("restore", "node='down', from='b'")],
    [step("copy-volume", "node='down'")],
    [on("get", "key='k'"), step("get", "node='down', key='k'")],
    [step("note", "node='down', as='x'")],
    [step("clients", "rate='5/s'")],
    [GRANT, *twice(client("let-expire", "lease='l'"))],
    [GRANT, *twice(client("pause"))],
    [GRANT, client("pause"), *twice(client("resume"))],
    [GRANT, client("progress")],
    [client("watch", "key='w'"), client("progress"), *twice(client("cancel"))],
]
# Maps each expectation to whether it passes only because a value in it is undefined, which must cause a remark. n1 is
# down from the step "down" on.
EXPECTATIONS = {
    "never='leader.term > leader.term at start'": True,
    "never='leader.term > leader.term at down'": False,
    "never='n1.term > 9', after='down'": True,
    "never='n1.term > 9'": False,
    "never='n0.term > 9 or n1.term > 9', after='down'": True,
    "never='n0.term > 9 and value(x) > 1'": True,
    "never='n1.term > 9 or n0.term at later > 9'": True,
    "never='key(x) exists'": False,
    "never='leader == n1', until='elect'": True,
    "never='n2.vote == n1', until='elect'": False,
    "never='n1.vote == n2', after='down'": True,
    "always='not version(x) > 1'": True,
    "always='n1.up == 0 or n1.term > 9', after='down'": True,
    "eventually='not leader.term > 0'": True,
    "eventually='not leader.term > 9'": False,
    "eventually='leader exists or value(x) == 1'": False,
    "eventually='not (running == 9 and value(x) == 1)'": False,
    "within='1ms', that='not leader.term > 9'": True,
}


class Verdicts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def sim(self, *arguments, status=0):
        done = subprocess.run([PROGRAM, *arguments], cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def write(self, steps, expectations=(), final=""):
        """Writes a.toml, with one line for each step and each expectation. `steps` begin after n0 has become leader."""
        (self.folder / "a.toml").write_text(
            "version = 1\nname = 'a'\nduration = '2s'\nstep = [{at='0s', do='note', name='start'},\n"
            "{at='50ms', do='timeout', node='n0', name='elect'}, {at='200ms', do='note'},\n"
            + "".join(f"{{{each}}},\n" for each in steps) + "]\n"
            + ("expect = [" + "".join(f"{{{each}}},\n" for each in expectations) + "]\n" if expectations else "")
            + f"[final]\nprogress = false\n{final}\n[cluster]\nnodes = 3\npreformed = true\n")

    def result(self, *scenario, status=0):
        self.write(*scenario)
        return json.loads(self.sim("run", "a.toml", "--json", status=status))

    def remarks(self, *scenario):
        """Also checks that a run has no verdict exactly if it has a remark."""
        self.write(*scenario)
        done = subprocess.run([PROGRAM, "run", "a.toml", "--json"], cwd=self.folder, capture_output=True, check=False)
        said = json.loads(done.stdout)
        self.assertEqual((done.returncode, said["result"]), (3, "UNDECIDED") if said["remarks"] else (0, "PASS"))
        return [(each["kind"], each["line"] - FIRST_LINE) for each in said["remarks"]]

    def test_an_optional_line_may_test_nothing(self):
        misspelt = "never='value(balanse) < 0'"
        self.assertEqual(self.remarks([], [misspelt]), [("undefined", 1)])
        self.assertEqual(self.remarks([], [misspelt + ", optional=true"]), [])
        for key, status in ("", 3), ("optional = true", 0):
            self.write([], [], f"[[fault]]\non_call = {{method = 'Put', key = 'none'}}\ndo = 'reset'\n{key}")
            self.assertEqual("add `optional = true`" in self.sim("run", "a.toml", status=status), not key)

    def test_a_hunt_needs_only_one_seed_that_tests_a_line(self):
        self.write([step("crash", "node='n1'"), step("restart", "node='random'")])
        self.assertRegex(self.sim("hunt", "a.toml", "--seeds", "1..20"), r"\(line 7\) in 1?[0-9] of 20 seeds")

    def test_only_merge_judges_the_lines_of_a_hunt_in_shards(self):
        self.write([step("heal")])
        for shard in "0/2", "1/2":
            self.sim("hunt", "a.toml", "--seeds", "1..3", "--out", "shards/", "--shard", shard)
        self.assertEqual(json.loads(self.sim("merge", "shards", "--json", status=3))["untested"], ["a.toml:6"])

    def test_known_failures_are_read_from_subfolders(self):
        self.write([], ["never='leader exists'"])
        for folder, status in ("poorly-served", 0), ("elections/old", 1):
            (self.folder / "known" / folder).mkdir(parents=True)
            (self.folder / "known" / folder / "a.toml").write_text((self.folder / "a.toml").read_text())
            self.sim("hunt", "--seeds", "1..1", "--known-failures", "known", status=status)
        self.write([step("heal")])
        (self.folder / "a.toml").rename(self.folder / "known/a.toml")
        self.sim("hunt", "--seeds", "1..1", "--known-failures", "known", "--shard", "0/1", "--out", "out/", status=1)
        (self.folder / "known/elections/old/a.toml").unlink()
        self.assertIn("seeds=1 ", self.sim("hunt", "--seeds", "1..1", "--known-failures", "known", status=3))

    def test_a_hunt_explains_a_cause_once(self):
        self.write([], ["never='leader exists'"])
        said = self.sim("hunt", "a.toml", "--seeds", "1..3", status=1)
        self.assertEqual([said.count(each) for each in ("\nfound: ", "\nFAIL ", "\nreplay: ")], [1, 1, 1])
        self.assertIn("\nthe same cause as seed 1: seeds 2, 3\n", said)

    def test_a_hunt_saves_and_counts_the_seeds_that_it_does_not_explain(self):
        self.write([], ["never='leader exists'"])
        said = self.sim("hunt", "a.toml", "--seeds", "1..2", "--write-failures", "found", status=1)
        self.assertEqual([said.count(each) for each in ("\nscenario: ", "\npicture: ")], [1, 1])
        self.assertIn("as seed 1: seed 2; saved in found\n", said)
        self.assertEqual(sorted(file.name for file in self.folder.glob("found/*")),
                         ["a_1.html", "a_1.toml", "a_2.html", "a_2.toml"])
        hunt = ["hunt", "a.toml", "--seeds", "1..23"]
        self.assertIn(", 20, 21, and 2 more, which --statistics lists\n", self.sim(*hunt, status=1))
        self.assertIn(", 20, 21, 22, 23\n", self.sim(*hunt, "--statistics", status=1))

    def test_each_action_is_named_when_it_changes_nothing(self):
        for steps in IDLE:
            with self.subTest(steps):
                self.assertEqual(self.remarks(steps), [("no effect", len(steps) - 1)])

    def test_the_table_has_each_action_that_can_be_idle(self):
        listed = self.sim("words", "--all").partition("\n\n")[0]
        actions = set(re.findall(r"^([a-z-]+) +(?! |a named client)", listed, re.MULTILINE))
        tried = {re.search("do='(.*?)'", steps[-1])[1] for steps in IDLE}
        self.assertEqual(actions - tried, {"put", "snapshot", "force-new-cluster", "lose-volume", "impostor", "init",
                                           "roll-back"})

    def test_undefined_expectations(self):
        found = self.remarks([on("crash", "name='down'"), step("note", "name='later'")], EXPECTATIONS)
        self.assertEqual([(kind, list(EXPECTATIONS)[line - 3]) for kind, line in found],
                         [("undefined", text) for text, is_named in EXPECTATIONS.items() if is_named])

    def test_undefined_triggers_and_final_values(self):
        steps = [on("crash"), step("note", trigger="when='not n1.term > 0'")]
        self.assertEqual(self.remarks(steps, [], "that = 'not n1.term > 0'"), [("undefined", 1), ("undefined", 3)])
        self.assertEqual(self.remarks([step("crash", "node='all'")], [], "value = {k = '1'}"), [("undefined", 2)])

    def test_expectations_see_the_state_that_a_step_ends_at_once(self):
        steps = [step("transfer", "to='n1'"), step("crash", "node='n1', name='end'", "when='leader == n1'")]
        self.assertEqual(self.remarks(steps, ["never='leader == n1', until='end'", "eventually='leader == n1'"]), [])
        self.write(steps, ["never='leader == n1'"])
        self.assertRegex(self.sim("run", "a.toml", status=1),
                         "(?s)leader is n1.*until a step ran at the same instant.*violation=expectation")

    def test_a_step_sees_what_the_previous_one_sends(self):
        transfer = step("transfer", "to='n1'")
        for action, keys in ("drop", ""), ("hold", ""), ("delay", "delay='5s'"), ("crash", "node='receiver'"):
            with self.subTest(action):
                hit = message(action, "type='TimeoutNow', same_instant=true", keys + ", " * bool(keys) + "name='hit'")
                steps = [transfer, hit, step("note", "name='end'", "after='30ms'")]
                self.assertEqual(self.remarks(steps, ["never='n0.term > n0.term at hit', until='end'"]), [])
        first = message("drop", "type='PreVoteRequest', to='n0', same_instant=true")
        second = message("drop", "type='PreVoteRequest', from='sender', to='n2', same_instant=true")
        self.assertEqual(self.remarks([on("timeout"), first, second]), [])

    def test_a_missed_step_advises_same_instant_unless_it_has_the_key(self):
        for key in "", ", same_instant=false":
            self.write([step("transfer", "to='n1'"), message("drop", "type='TimeoutNow'" + key)])
            said = self.sim("run", "a.toml", status=1)
            self.assertIn("violation=step", said)
            self.assertEqual("set same_instant = true" in said, not key)

    def test_a_run_does_not_depend_on_an_expectation(self):
        steps = [step("transfer"), message("drop", "type='TimeoutNow'"), step("transfer", "name='late'", "at='1s'")]
        self.result(steps, ["eventually='transfers >= 1', until='late'"], status=3)
        self.result(steps, ["never='transfers >= 1', until='late'"], status=1)

    def test_a_step_without_same_instant_takes_a_later_message_and_says_so(self):
        unsaid, later, at_once = (
            self.result([step("transfer"), message("drop", "type='TimeoutNow'" + key), step("transfer", "", "at='1s'")],
                        status=0 if key else 3)
            for key in ("", ", same_instant=false", ", same_instant=true"))
        self.assertEqual(unsaid["hash"], later["hash"])
        self.assertNotEqual(unsaid["hash"], at_once["hash"])
        self.assertEqual([each["kind"] for each in unsaid["remarks"]], ["same instant"])
        self.assertEqual(later["remarks"] + at_once["remarks"], [])

    def test_the_ends_of_a_message_take_lists(self):
        self.result([message("drop", "from=['n1', 'n2'], to=['n1', 'n0'], count=1000", "name='deaf'")],
                    ["eventually='role(n0) != leader', after='deaf'"])
        self.result([message("drop", "from=['n1', 'n2'], to=['n1', 'n2']")], status=1)

    def test_every_output_names_the_lines(self):
        self.write([step("heal"), step("heal", "optional=true"), on("resume")])
        named = ["the step heal at 300ms changed nothing (line 6)", "the step resume at 500ms changed nothing (line 8)"]
        for command in ["run"], ["hunt", "--seeds", "1..3", "--jobs", "2"]:
            for status, strict in (3, []), (1, ["--strict"]):
                text = self.sim(*command, "a.toml", *strict, "--junit", "a.xml", status=status)
                for output in text, "".join(ElementTree.parse(self.folder / "a.xml").getroot().itertext()):
                    self.assertEqual(sorted(set(re.findall(r"the step .*\)", output))), named)
                    self.assertEqual("replay: vesper-sim run a.toml --seed 1 --strict" in output, bool(strict))
        self.assertIn("(line 6) in 3 of 3 seeds", text)

    def test_shards_keep_remarks_and_strictness(self):
        self.write([step("heal")])
        hunt = ["hunt", "a.toml", "--seeds", "1..3", "--out", "shards/", "--shard"]
        for shard in "0/2", "1/2":
            self.sim(*hunt, shard, "--strict", status=1)
        self.sim(*hunt, "0/2", status=2)
        merged = self.sim("merge", "shards", "--json", status=1)
        self.assertRegex(merged, r"(?s)--seed 1 --strict\n.*the same cause as seed 1: seeds 2, 3\b")
        self.assertEqual(json.loads(merged.splitlines()[-1])["remarks"], [
            {"scenario": "a.toml", "kind": "no effect", "line": 6, "text": "the step heal at 300ms changed nothing",
             "seeds": 3, "first_seed": 1}])

    def test_random_scenarios_have_no_remarks(self):
        self.assertEqual(json.loads(self.sim("hunt", "--seeds", "1..2", "--strict", "--json"))["remarks"], [])

    def test_the_examples_of_the_manual_are_strict(self):
        for name in "start/scenario", "simulate/scenarios", "simulate/random-faults", "simulate/clients":
            page = f"apps/manual/{name}.md"
            examples = re.findall(r"^```toml\n(version = 1\n.*?)^```", (ROOT / page).read_text(),
                                  re.MULTILINE | re.DOTALL)
            self.assertTrue(examples, page)
            for example in examples:
                (self.folder / "a.toml").write_text(example)
                self.sim("run", "--strict", "a.toml")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
