"""Tests latency and outages, --set, diff, --until and --skip-invariant. The argument is the path of vesper-sim."""

import json
import math
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

SLOW = """version = 1
name = "slow disks"
duration = "8s"
clients = [{ count = 8, rate = "50/s", put = 1, timeout = "5s" }]
step = [{ name = "slow", at = "3s", do = "disk", node = "all", sync = "100ms" },
        { name = "crash", at = "5s", do = "crash", node = "leader", for = "1s" }]
"""
ALL_DOWN = """version = 1
name = "all down"
duration = "6s"
clients = [{ rate = "50/s", calls = true }]
step = [{ at = "2s", do = "crash", node = "all", for = "2s" }]
"""
REFUSING = SLOW.replace('"100ms"', '"600ms"').replace('do = "crash", node = "leader", for = "1s"', 'do = "note"')


def figures_in(trace, end):
    """The sorted latencies of the successes, and the longest outage, in nanoseconds."""
    began, latencies, since, outage = {}, [], None, 0
    for seconds, nanoseconds, text in re.findall(r"(?m)^ *\d+ +(\d+)\.(\d{9})s (.*)", trace):
        now = int(seconds + nanoseconds)
        if now > end:
            break
        if asked := re.fullmatch(r"c\d+ asks .* \(operation (\d+)\)", text):
            began[asked[1]] = now
            since = now if since is None else since
        elif ended := re.fullmatch(r"operation (\d+) (\S+).*", text):
            if ended[2] == "follows":
                continue
            start = began.pop(ended[1])
            if ended[2] == "success":
                outage = max(outage, now - since if latencies else 0)
                latencies.append(now - start)
                since = now if began else None
    return sorted(latencies), outage


class WhatIf(unittest.TestCase):
    program = ""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write(SLOW)

    def write(self, text, name="a.toml"):
        (self.folder / name).write_text(text)

    def sim(self, *words, status=0):
        done = subprocess.run([self.program, *words], cwd=self.folder, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, status, done.stdout[-3000:])
        return done.stdout

    def json(self, *words, status=0):
        return json.loads(self.sim(*words, "--json", status=status).splitlines()[-1])

    def trace(self, *words):
        self.sim("run", "a.toml", "--trace", "trace.txt", *words)
        return (self.folder / "trace.txt").read_text()

    def test_the_figures_are_those_of_the_trace(self):
        result = self.json("run", "a.toml")
        latencies, outage = figures_in(self.trace(), 8 * 10**9)
        self.assertEqual(result["latency"]["successes"], len(latencies))
        self.assertEqual(round(result["outage"]["longest"] * 1e6), outage // 1000)
        self.assertGreater(result["outage"]["from"], 4.5)
        # Without a crash nothing fails, and with so many clients at most one turn is skipped, which moves a rank.
        calm = ("--set", "crash.do=note", "--set", "clients.count=10000")
        result = self.json("run", "a.toml", *calm)
        latencies, _ = figures_in(self.trace(*calm), 8 * 10**9)
        for name, share in (("p50", 0.5), ("p99", 0.99), ("max", 1)):
            rank = math.ceil(share * len(latencies))
            self.assertIn(round(result["latency"][name] * 1e6), [each // 1000 for each in latencies[rank - 2:rank + 1]])

    def test_a_healthy_cluster_serves_every_operation(self):
        for tables in ("clients = [{ count = 4 }]", "clients = [{ count = 4, calls = true }, { expiring = true }]",
                       "clients = [{ count = 4, stray = 1 }]\ncluster.spares = 2"):
            with self.subTest(tables):
                self.write(f'version = 1\nname = "healthy"\nduration = "3s"\n{tables}')
                [row] = self.json("hunt", "a.toml", "--seeds", "1..10")["clients"]
                self.assertEqual(row["successes"], row["operations"])
                self.assertLess(row["p99"], 0.05)

    def test_a_slower_disk_never_looks_faster(self):
        for share_of_puts, clients in ((0.2, 8), (1, 8), (0.5, 1000)):
            rows = self.json("hunt", "a.toml", "--seeds", "1..3", "--set", "crash.do=note",
                             "--set", f"clients.put={share_of_puts}", "--set", f"clients.count={clients}",
                             "--set", "slow.at=2s", "--set", "clients.timeout=2s",
                             "--set", "final.progress=false", "--set", "slow.sync=1ms,100ms,1s,10s")["clients"]
            for name in ("p50", "p99"):
                self.assertEqual([row[name] for row in rows], sorted(row[name] for row in rows))
            self.assertEqual(rows[-1]["p99"], 2)

    def test_refused_connections_are_an_outage(self):
        self.write(ALL_DOWN)
        result = self.json("run", "a.toml")
        self.assertGreater(result["outage"]["longest"], 2)
        self.assertGreater(result["latency"]["failures"], 50)

    def test_conditions_compare_times(self):
        for table, status, said in (
                ('[[expect]]\nalways = "latency.p50 < 50ms"\nuntil = "slow"', 0, "PASS"),
                ('[[expect]]\nalways = "latency.p50 < 50ms"', 1, r"latency.p50 is \d+\.\d+ms"),
                ('[[expect]]\nafter = "crash"\nwithin = "1s"\nthat = "outage > 0.4s"', 0, "PASS"),
                ('[[expect]]\neventually = "latency.p99 < 1us"', 1, "latency.p99 is"),
                ('[final]\nthat = "outage < 200ms"', 1, "outage is"),
                ('[final]\nthat = "latency.max < 300"', 2, "needs a unit"),
                ('[final]\nthat = "latency.p90 < 1s"', 2, "latency.p50, latency.p99 or latency.max")):
            with self.subTest(table):
                self.write(SLOW + table)
                self.assertRegex(self.sim("run", "a.toml", status=status), said)
        self.write('version = 1\nname = "idle"\nexpect = [{ always = "outage < 1s" }]')
        self.assertIn("never measured", self.sim("run", "a.toml", status=3))
        self.write(REFUSING.replace("600ms", "2s") + '[[expect]]\nafter = "slow"\nalways = "latency.p99 < 100ms"')
        self.assertRegex(self.sim("run", "a.toml", status=1), r"latency.p99 is 80\d\.\d+ms")
        self.assertIn("never measured", self.sim("run", "a.toml", "--set", "expect.always=latency.p99 < 9s", status=3))
        self.write('version = 1\nname = "idle"\n')
        self.assertIn("never measured", self.sim("run", "a.toml", "--set", "final.that=latency.max < 1s", status=3))

    def test_the_probe_is_not_counted_and_backs_off(self):
        self.write(REFUSING)
        trace, result = self.trace(), self.json("run", "a.toml")
        probes = len(re.findall(r"asks n\d: (?:put|get) progress", trace))
        self.assertEqual(result["operations"], len(re.findall(r"asks n\d: put k", trace)))
        self.assertLess(probes, 50 + 10 * result["simulated"])
        self.assertGreater(probes, 50)

    def test_only_set_changes_the_hash(self):
        usual = self.json("run", "a.toml")["hash"]
        for options in (["--skip-invariant", "commit-durable"], ["--html", "a.html"], ["--set", "slow.sync=100ms"]):
            self.assertIn(f"hash={usual}", self.sim("run", "a.toml", *options))
        self.write(ALL_DOWN + "[final]\nrecovery = true", "b.toml")
        for name in ("progress", "service-rate", "lease-late"):
            self.assertEqual(self.json("run", "b.toml", "--skip-invariant", name)["hash"],
                             self.json("run", "b.toml")["hash"])
        self.write(SLOW.replace("100ms", "50ms"), "b.toml")
        changed = self.json("run", "a.toml", "--set", "slow.sync=50ms")["hash"]
        self.assertEqual(changed, self.json("run", "b.toml")["hash"])
        self.assertNotEqual(changed, usual)

    def test_a_hunt_has_a_row_for_each_value(self):
        self.write(SLOW + '[final]\nthat = "latency.max < 150ms"')
        words = ("hunt", "a.toml", "--seeds", "1..3", "--set", "crash.do=note")
        fast, slow = self.json(*words, "--set", "slow.sync=1ms,200ms", status=1)["clients"]
        self.assertEqual((fast["failures"], slow["failures"]), (0, 3))
        self.assertLess(fast["p99"] * 10, slow["p99"])
        said = self.sim(*words, "--set", "slow.sync=1ms", "--set", "slow.sync=200ms", status=1)
        self.assertRegex(said, r"(?m)^1ms +3 +0 .*\n200ms +3 +3 ")
        self.assertRegex(said, r"replay: .* --set \S*slow.sync=200ms")

    def test_bad_options_are_refused(self):
        for words, said in ((["run", "a.toml", "--set", "nothing.x=1"], "no step or table"),
                            (["run", "a.toml", "--set", "slow.sinc=1s"], "sinc"),
                            (["run", "a.toml", "--set", "slow"], "WHERE.KEY=VALUE"),
                            (["run", "a.toml", "--set", "slow.sync=1s,2s"], "only hunt"),
                            (["hunt", "--set", "cluster.nodes=3"], "needs a scenario"),
                            (["hunt", "a.toml", "--set", "slow.sync=1s,2s", "--set", "cluster.nodes=1,3,5"],
                             "together"),
                            (["run", "a.toml", "--until", "slo"], "no step"),
                            (["run", "a.toml", "--skip-invariant", "commit"], "no invariant"),
                            (["explore", "--skip-invariant", "expectation"], "cannot be skipped"),
                            (["diff", "a.toml"], "nothing to compare")):
            with self.subTest(words):
                self.assertIn(said, self.sim(*words, status=2))

    def test_diff_fits_a_screen(self):
        self.assertIn("changed lines: none\nno event differs\n", self.sim("diff", "a.toml", "a.toml"))
        said = self.sim("diff", "a.toml", "--set", "crash.at=6s")
        self.assertIn('  - [[step]] "crash" at = "5s"\n  + [[step]] "crash" at = "6s"\nthe first', said)
        self.assertRegex(said, r"A: +\d+ +5\.0+s .*crash")
        self.assertRegex(said, r"(?s)5\.000s crash: crash n\d.*6\.000s restart n\d.*\nA: PASS.*\nB: PASS")
        self.write(SLOW + '[nemesis]\nkinds = ["pause"]\nevery = "100ms"', "b.toml")
        lines = self.sim("diff", "a.toml", "b.toml").splitlines()
        self.assertLessEqual(len(lines), 32)
        self.assertLessEqual(max(map(len, lines)), 120)

    def test_until_stops_at_a_time_an_event_or_a_step(self):
        whole = self.trace()
        at_time = self.json("run", "a.toml", "--until", "2.5s")
        self.assertEqual((at_time["result"], at_time["at"]), ("STOPPED", 2.5))
        at_event = self.json("run", "a.toml", "--until", str(at_time["event"]))
        self.assertEqual((at_event["hash"], at_event["state"]), (at_time["hash"], at_time["state"]))
        part = self.trace("--until", "2.5s")
        self.assertTrue(whole.startswith(part))
        self.assertGreater(float(re.search(r"([\d.]+)s", whole[len(part):])[1]), 2.5)
        key, value = re.search(r'"(k\d+)" = (\S+)', at_time["state"]).groups()
        self.assertIn(f"put {key} {value}", part)
        self.assertRegex(self.sim("run", "a.toml", "--until", "crash"), r"(?s)n\d +down\n.*STOPPED .* at=5\.0+s")
        self.assertIn("ended before", self.sim("run", "a.toml", "--until", "1000s", status=3))
        self.write('version = 1\nname = "down"\nstep = [{ name = "x", at = "2s", do = "crash", node = "all" }]\n'
                   'expect = [{ after = "x", within = "1s", that = "leader exists" }]')
        self.assertIn("violation=expectation", self.sim("run", "a.toml", "--until", "4s", status=1))

    def test_a_skipped_invariant_is_never_called_held(self):
        skip = ("--skip-invariant", "commit-durable")
        verdict = self.json("hunt", "a.toml", "--seeds", "1..2", *skip)["verdict"]
        words = {each["name"]: each["verdict"] for each in verdict["properties"]}
        self.assertEqual((words["durability"], words["Log Matching"]), ("skipped", "held"))
        self.assertRegex(self.sim("hunt", "--seeds", "1..2", *skip),
                         r"(?s)durability +skipped.*skipped: commit-durable")
        said = self.sim("explore", "--terms", "1", "--entries", "1", "--crashes", "0", "--losses", "0", *skip)
        self.assertRegex(said, "not checked: .*durability")
        self.write(SLOW + '[final]\nthat = "leaders == 2"')
        self.sim("shrink", "a.toml", "--out", "small.toml", "--max-time", "1", *skip, status=1)
        self.assertIn("skipped: commit-durable", self.sim("run", "small.toml", status=1))


if __name__ == "__main__":
    WhatIf.program = str(pathlib.Path(sys.argv[1]).resolve())
    unittest.main(argv=sys.argv[:1], verbosity=2)
