#!/usr/bin/env python3
"""Hunts in shards: merge prints the same as a single hunt. A shard that was interrupted continues, and a complete one
is not run again. merge reports unfinished shards, refuses files that are not of one hunt, and names file and line."""

import argparse
import json
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

SMALL = 'version = 1\nname = "small"\nduration = "2s"\n[cluster]\nnodes = 3\n'
# Some seeds fail, because n0 does not always win the election.
LUCK = SMALL.replace("small", "luck") + '[[expect]]\nwithin = "2s"\nthat = "role(n0) == leader"\n'
BROKEN = SMALL + '[[expect]]\nalways = "1 == 2"\n'
ENDLESS = 'version = 1\nname = "endless"\nduration = "86400s"\n[[clients]]\nrate = "1000/s"\n'
CUT_STEP = 83
# A shard file is cut here, in its second run.
SMALL_FILE = 2500
program = None


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def sealed(line, old, new):
    """The line with `new` in place of `old` and a correct checksum."""
    assert old in line, (old, line)
    body = line.rsplit(',"crc"', 1)[0].replace(old, new)
    return f'{body},"crc":"{crc32c(body.encode()):08x}"}}'


def without_times(text):
    """The report without durations."""
    return re.sub(r'events/s=\d+ wall=[\d.]+s|"events_per_second": \d+|"wall": [\d.]+|wall=[\d.]+s', "TIME", text)


def failed_seeds_in(output):
    lists = re.findall(r"^(?:FAIL scenario=luck seed=|the same cause as seed \d+: seeds? )(\d+(?:, \d+)*)", output,
                       re.MULTILINE)
    return sorted(int(seed) for seeds in lists for seed in seeds.split(", "))


class Shards(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        for name, content in {"small": SMALL, "luck": LUCK, "endless": ENDLESS}.items():
            (self.folder / f"{name}.toml").write_text(content)

    def sim(self, *arguments):
        return subprocess.run([program, *arguments], cwd=self.folder, capture_output=True, text=True, timeout=120,
                              check=False)

    def expect(self, status, text, *arguments):
        done = self.sim(*arguments)
        self.assertIn(text, done.stdout + done.stderr)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done

    def shards(self, folder, count, *hunt):
        for shard in range(count):
            done = self.sim("hunt", *hunt, "--shard", f"{shard}/{count}", "--out", f"{folder}/")
            self.assertLess(done.returncode, 2, done.stderr)

    def lines(self, path):
        return (self.folder / path).read_text().splitlines()

    def write(self, path, lines, end="\n"):
        (self.folder / path).write_text("\n".join(lines) + end)

    def junit(self):
        """The cases of a.xml, each with "passed", "failure" or "error"."""
        return {case.get("name"): next((each.tag for each in case if each.tag != "system-out"), "passed")
                for case in ElementTree.parse(self.folder / "a.xml").iter("testcase")}

    def records(self, folder, field):
        """The lines with this field in all files of the folder."""
        lines = [json.loads(line) for path in sorted((self.folder / folder).iterdir()) for line in self.lines(path)]
        return [line for line in lines if field in line and "end" not in line]

    def add_known(self, **scenarios):
        (self.folder / "known").mkdir(exist_ok=True)
        for name, content in scenarios.items():
            (self.folder / f"known/{name}.toml").write_text(content)

    def test_merged_shards_print_what_one_hunt_prints(self):
        hunts = [(["--seeds", "1..9"], 2), (["luck.toml", "small.toml", "--seeds", "3..19"], 3),
                 (["luck.toml", "--seeds", "7..8"], 5)]
        for number, (hunt, count) in enumerate(hunts):
            with self.subTest(hunt=hunt):
                self.shards(f"r{number}", count, *hunt)
                for extra in ([], ["--json"], ["--statistics"], ["--write-failures", "found"]):
                    whole = self.sim("hunt", *hunt, *extra)
                    merged = self.sim("merge", f"r{number}", *extra)
                    self.assertEqual(without_times(merged.stdout), without_times(whole.stdout))
                    self.assertEqual((merged.returncode, merged.stderr), (whole.returncode, ""))

    def test_merge_writes_the_junit_of_one_hunt(self):
        hunt = ["luck.toml", "--seeds", "1..12"]
        self.expect(1, "FAIL", "hunt", *hunt, "--junit", "a.xml")
        single = self.junit()
        self.assertEqual(set(single.values()), {"passed", "failure", "skipped"})
        (self.folder / "a.xml").unlink()
        self.shards("r", 3, *hunt)
        self.expect(1, "FAIL", "merge", "r", "--junit", "a.xml")
        self.assertEqual(self.junit(), single)
        self.expect(2, "none/a.xml: cannot be written", "merge", "r", "--junit", "none/a.xml")

    def test_merge_names_unfinished_shards_and_reports_the_results_so_far(self):
        self.write("broken.toml", [BROKEN])
        self.shards("r", 5, "broken.toml", "--seeds", "1..10")
        cut, empty, missing = (f"r/shard_{shard}_of_5.jsonl" for shard in (1, 2, 4))
        self.write(cut, self.lines(cut)[:2])
        self.write(empty, [], end="")
        (self.folder / missing).unlink()
        done = self.expect(2, "interrupted after 5 of 10 seeds. 2 of 5 shards are complete\n", "merge", "r",
                           "--junit", "a.xml", "--write-failures", "found")
        self.assertEqual(done.stderr.splitlines(), [
            f"{cut}:3: unfinished: 1 of 2 runs; run shard 1/5 again to continue",
            f"{empty}:1: unfinished: the shard has not begun", "missing: shard 2, 4 of 5"])
        self.assertRegex(done.stdout.splitlines()[-1], "^seeds=5 failures=5 interrupted=true ")
        self.assertEqual(self.junit(), {cut: "error", empty: "error", "missing shards": "error", "interrupted": "error",
                                        **{f"broken.toml seed {seed}": "failure" for seed in (1, 3, 5, 8, 10)}})
        self.assertEqual(len(list(self.folder.glob("found/*.toml"))), 5)
        self.expect(2, "none.jsonl: cannot be read", "merge", "none.jsonl", "--junit", "a.xml")
        self.assertEqual(self.junit(), {"none.jsonl": "error"})

    def test_shards_by_time_run_different_seeds_that_merge_combines(self):
        hunt = ["luck.toml", "--max-time", "0.6", "--jobs", "1"]
        self.shards("r", 3, *hunt)
        runs = self.records("r", "run")
        self.assertEqual(len({run["seed"] for run in runs}), len(runs))
        self.assertEqual({run["seed"] % 3 for run in runs}, {0, 1, 2})
        failed = sorted(run["seed"] for run in runs if not run["passed"])
        merged = self.expect(1 if failed else 0, f"seeds={len(runs)} failures={len(failed)} ", "merge", "r",
                             "--statistics")
        self.assertEqual(failed_seeds_in(merged.stdout), failed)

        again = self.sim("hunt", *hunt, "--shard", "1/3", "--out", "r/")
        self.assertIn("complete, not run again", again.stderr)
        seeds, its_hash = re.search(r"range=(\S+) .* (hash=\w+)", again.stdout).groups()
        self.expect(again.returncode, its_hash, "hunt", "luck.toml", "--seeds", seeds, "--shard", "1/3", "--out", "a")
        self.expect(2, "seeds for 0.6 s, not for 60 s", "hunt", "luck.toml", "--minutes", "1", "--shard", "1/3",
                    "--out", "r/")
        self.expect(2, f"seeds {seeds}, not for 0.6 s", "merge", "r/shard_0_of_3.jsonl", "a")

    def test_a_shard_by_time_continues_its_own_seeds_for_the_time_that_is_left(self):
        hunt = ["hunt", "small.toml", "--max-time", "0.6", "--jobs", "1", "--shard", "1/2", "--out", "r/"]
        path = "r/shard_1_of_2.jsonl"
        self.expect(0, "failures=0", *hunt)
        header, run, *_ = self.lines(path)
        seed, wall = json.loads(run)["seed"], re.search(r'"wall":[\d.]+', run)[0]

        self.write(path, [header, sealed(run, wall, '"wall":0.6')])
        self.expect(0, f"seeds=1 range={seed}..{seed} ", *hunt)

        self.write(path, [header, sealed(run, wall, '"wall":0.4')])
        done = self.expect(2, "unfinished: 1 runs in 0 of 0.6 s; run shard 1/2 again", "merge", "r")
        self.assertIn("interrupted after 1 seeds. 0 of 2 shards", done.stdout)
        self.expect(0, "has 1 runs in 0 of 0.6 s, continues", *hunt)
        first, second, *_ = self.records("r", "run")
        self.assertEqual((first["seed"], second["seed"]), (seed, seed + 2))
        self.assertGreaterEqual(second["wall"], 0.4)

        self.write(path, [header[:header.index("max_time_ms")]], end="")  # torn, and with another first seed
        self.expect(0, "failures=0", *hunt)

    def test_each_known_failure_runs_in_one_shard_and_shows_in_the_report(self):
        names = [f"fixed_{number}" for number in range(6)]
        self.add_known(**dict.fromkeys(names, SMALL))
        hunt = ["small.toml", "--seeds", "1..6", "--known-failures", "known"]
        self.shards("r", 3, *hunt)
        self.assertEqual(sorted(run["known"] for run in self.records("r", "known")),
                         [f"known/{name}.toml" for name in names])
        for extra in ([], ["--json"]):
            merged = self.expect(0, "fixed_5", "merge", "r", *extra)
            self.assertEqual(without_times(merged.stdout), without_times(self.sim("hunt", *hunt, *extra).stdout))

        self.add_known(back=BROKEN)
        statuses = [self.sim("hunt", *hunt, "--shard", f"{shard}/3", "--out", "s/").returncode for shard in range(3)]
        self.assertEqual(sorted(statuses), [0, 0, 1])
        merged = self.expect(1, "replay: vesper-sim run known/back.toml --seed 1\n", "merge", "s", "--junit", "a.xml")
        self.assertIn("\nseeds=6 failures=0 ", merged.stdout)
        self.assertEqual(merged.stdout.splitlines()[-1], "scenarios: 6 passed, 1 failed: back")
        self.assertLessEqual({"back": "failure", **dict.fromkeys(names, "passed")}.items(), self.junit().items())

        self.shards("without", 3, *hunt[:-2])
        self.expect(2, "without --known-failures, not with it", "merge", "r/shard_0_of_3.jsonl",
                    "without/shard_1_of_3.jsonl")
        self.expect(2, "--known-failures: none is not a folder", "hunt", *hunt[:-1], "none", "--shard", "0/1",
                    "--out", "a")

    def test_a_shard_continues_among_its_known_failures(self):
        self.add_known(a=BROKEN, b="[")
        hunt = ["hunt", "small.toml", "--seeds", "1..2", "--known-failures", "known", "--shard", "0/1", "--out", "r/"]
        self.expect(2, "known/b.toml:1:", *hunt)
        self.expect(2, "FAIL scenario=a ", "merge", "r")
        self.add_known(b=SMALL)
        self.expect(1, "scenarios: 1 passed, 1 failed: a", *hunt)
        self.assertEqual([run["known"] for run in self.records("r", "known")], ["known/a.toml", "known/b.toml"])
        self.expect(1, "complete, not run again", *hunt)

        header, a, b, first, *rest = self.lines("r/shard_0_of_1.jsonl")
        for lines, message in (([header, b, first, *rest], "m.jsonl:5: the last line does not match"),
                               ([header, a, first, b, *rest], "m.jsonl:4: a known failure after the first seed")):
            self.write("m.jsonl", lines)
            self.expect(2, message, "merge", "m.jsonl")

    def test_poorly_served_seeds_fail_a_random_hunt_only_if_they_are_many(self):
        hunt = ["hunt", "--seeds", "1..5", "--shard", "0/1", "--out", "a.jsonl"]
        self.expect(0, "failures=0", *hunt)
        header, *runs, end = self.lines("a.jsonl")
        verdict = '"passed":false,"violation":"worse-than-dead","detail":"slow","found":""'
        poor = [sealed(run, '"passed":true', verdict) for run in runs]

        self.write("a.jsonl", [header, runs[0], *poor[1:], end])
        done = self.expect(0, ": 2, 3, 4, 5; saved in found/poorly-served\n", "merge", "a.jsonl",
                           "--write-failures", "found")
        self.assertNotIn("FAIL", done.stdout)
        saved = sorted(str(path.relative_to(self.folder)) for path in self.folder.glob("found/**/*.toml"))
        self.assertEqual(saved, [f"found/poorly-served/hunt_{seed}.toml" for seed in range(2, 6)])
        self.expect(0, "poorly served: 4 of ", *hunt)

        self.write("a.jsonl", [header, *poor, end])
        self.expect(1, "FAIL scenario=hunt seed=1 violation=worse-than-dead ", *hunt)
        done = self.expect(1, "5 of 5 compared seeds are poorly served", "merge", "a.jsonl", "--json")
        told = json.loads(done.stdout.splitlines()[-1])
        self.assertEqual((told["failures"], told["failed_seeds"]), (1, [1]))
        self.assertEqual(told["poorly_served"],
                         {"runs": 5, "compared": 5, "too_many": True, "seeds": [1, 2, 3, 4, 5], "files": []})

    def test_worse_than_dead_fails_the_hunt_of_a_scenario_at_once(self):
        self.shards("r", 1, "small.toml", "--seeds", "1..1")
        header, run, end = self.lines("r/shard_0_of_1.jsonl")
        verdict = '"passed":false,"violation":"worse-than-dead","detail":"slow","found":""'
        self.write("a.jsonl", [header, sealed(run, '"passed":true', verdict),
                               sealed(end, '"failures":0', '"failures":1')])
        self.expect(1, "FAIL scenario=small seed=1 violation=worse-than-dead ", "merge", "a.jsonl")

    def test_failures_are_told_by_every_shard_and_by_merge(self):
        self.shards("r", 2, "luck.toml", "--seeds", "1..12")
        merged = self.expect(1, "replay: vesper-sim run luck.toml --seed ", "merge", "r")
        failed = failed_seeds_in(merged.stdout)
        self.assertTrue(0 < len(failed) < 12, failed)
        runs = [json.loads(line) for shard in range(2) for line in self.lines(f"r/shard_{shard}_of_2.jsonl")[1:-1]]
        self.assertEqual({run["seed"] for run in runs if not run["passed"]}, set(failed))
        self.assertTrue(all("replay" in run for run in runs if not run["passed"]))

    def test_a_finished_shard_is_not_run_again(self):
        for scenario, status in (("small.toml", 0), ("luck.toml", 1)):
            hunt = ["hunt", scenario, "--seeds", "1..12", "--shard", "0/2", "--out", f"{scenario}.jsonl"]
            first = self.sim(*hunt)
            self.assertEqual(first.returncode, status)
            written = (self.folder / f"{scenario}.jsonl").read_bytes()
            again = self.expect(status, f"{scenario}.jsonl: complete, not run again", *hunt)
            self.assertEqual(without_times(again.stdout), without_times(first.stdout))
            self.assertEqual((self.folder / f"{scenario}.jsonl").read_bytes(), written)

    def test_a_shard_that_was_killed_goes_on(self):
        hunt = ["hunt", "--seeds", "1..16", "--shard", "1/2", "--out", "r/"]
        self.shards("r", 2, "--seeds", "1..16")
        path = self.folder / "r/shard_1_of_2.jsonl"
        finished = self.lines(path)
        path.unlink()
        with subprocess.Popen([program, *hunt], cwd=self.folder, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as run:
            while not path.exists() or path.read_bytes().count(b"\n") < 3:
                self.assertIsNone(run.poll(), "too fast to be killed")
            run.send_signal(signal.SIGKILL)
        left = self.lines(path)
        self.expect(2, f"r/shard_1_of_2.jsonl:{len(left) + 1}: unfinished: {len(left) - 1} of 8 runs", "merge", "r")
        self.expect(0, f"has {len(left) - 1} of 8 runs, continues", *hunt)
        self.assertEqual(self.lines(path)[:len(left)], left)
        self.assertEqual(self.results(path), [re.sub(r'"wall":.*', "", line) for line in finished])
        whole = self.sim("hunt", "--seeds", "1..16")
        self.assertEqual(without_times(self.sim("merge", "r").stdout), without_times(whole.stdout))

    def results(self, path):
        """The lines of the file without durations."""
        return [re.sub(r'"wall":.*', "", line) for line in self.lines(path)]

    def test_a_file_that_ends_anywhere_is_completed(self):
        hunt = ["hunt", "luck.toml", "--seeds", "1..6", "--shard", "0/2", "--out", "a.jsonl"]
        whole = self.sim(*hunt)
        path = self.folder / "a.jsonl"
        written, results = path.read_bytes(), self.results(path)
        ends = range(0, len(written), CUT_STEP)
        for end in ends:
            with self.subTest(end=end):
                path.write_bytes(written[:end])
                done = self.sim(*hunt)
                self.assertEqual((done.returncode, without_times(done.stdout)),
                                 (whole.returncode, without_times(whole.stdout)), done.stderr)
                self.assertEqual(self.results(path), results)
                kept = written[:end].rfind(b"\n") + 1
                self.assertEqual(path.read_bytes()[:kept], written[:kept])
        print(f"counts: shard files cut: {len(ends)}")

    def test_merge_refuses_what_is_not_one_whole_hunt(self):
        self.shards("r", 2, "small.toml", "--seeds", "1..8")
        self.shards("seeds", 2, "small.toml", "--seeds", "1..9")
        self.shards("three", 3, "small.toml", "--seeds", "1..8")
        self.shards("luck", 2, "luck.toml", "--seeds", "1..8")
        one, two = "r/shard_0_of_2.jsonl", "r/shard_1_of_2.jsonl"
        good = self.lines(two)
        mutants = [
            ("the end is missing", good[:-1], "m.jsonl:6: unfinished: 4 of 4 runs; run shard 1/2 again to continue"),
            ("runs are missing", good[:3], "m.jsonl:4: unfinished: 2 of 4 runs"),
            ("only the header", good[:1], "m.jsonl:2: unfinished: 0 of 4 runs"),
            ("nothing", [], "m.jsonl:2: unfinished"),
            ("a digit", [*good[:2], good[2].replace('"faults":0', '"faults":1'), *good[3:]], "m.jsonl:3: damaged"),
            ("a digit in the header", [good[0].replace("1..8", "1..7"), *good[1:]], "m.jsonl:1: damaged"),
            ("half a line", [*good[:2], good[2][:40], *good[3:]], "m.jsonl:3: damaged"),
            ("a run is lost", [*good[:2], *good[3:]], "m.jsonl:3: run 2 of seed 5, but expected run 1 of seed 3"),
            ("a run comes twice", [*good[:3], *good[2:]], "m.jsonl:4: run 1 of seed 3, but expected run 2 of seed 5"),
            ("a run too many", [*good[:-1], sealed(good[-2], '"run":3', '"run":4'), good[-1]], "m.jsonl:6: more runs"),
            ("ended early", [*good[:3], good[-1]], "m.jsonl:4: the shard ends after 2 of 4 runs"),
            ("another type", [*good[:2], sealed(good[2], '"passed":true', '"passed":1'), *good[3:]],
             'm.jsonl:3: "passed" must be true or false'),
            ("another hash", [*good[:2], sealed(good[2], json.loads(good[2])["hash"], "0" * 16), *good[3:]],
             "m.jsonl:6: the last line does not match the runs before it"),
            ("more behind the end", [*good, good[1]], "m.jsonl:7: a line after the end"),
            ("another format", [sealed(good[0], 'shard":3,"p', 'shard":2,"p'), *good[1:]],
             'm.jsonl:1: "vesper-sim shard" must be 3, the format that this program reads'),
            ("another version", [sealed(good[0], '"program":"', '"program":"9'), *good[1:]],
             "m.jsonl:1: results of another hunt or program: version 9"),
            ("other sources", [sealed(good[0], json.loads(good[0])["source"], "f" * 16), *good[1:]],
             "m.jsonl:1: results of another hunt or program: source ffffffffffffffff, not "),
            ("a scenario's other content", [sealed(good[0], json.loads(good[0])["scenarios"][0]["hash"], "f" * 16),
                                            *good[1:]], "another hunt or program: scenarios small.toml (hash ffff"),
        ]
        for why, lines, message in mutants:
            with self.subTest(why):
                self.write("m.jsonl", lines)
                self.expect(2, message, "merge", one, "m.jsonl")
        files = [
            ([one, two, one], f"{one}:1: shard 0 is also in {one}"),
            ([one, "seeds/shard_1_of_2.jsonl"], "seeds 1..9, not 1..8 as in r/shard_0_of_2.jsonl"),
            ([one, "three/shard_1_of_3.jsonl"], "shard_1_of_3.jsonl:1: results of another hunt or program: shards 3"),
            ([one, "luck/shard_1_of_2.jsonl"], "scenarios luck.toml"),
            ([one, "none.jsonl"], "none.jsonl: cannot be read"),
            ([one, "small.toml"], "small.toml:1: damaged"),
            (["."], ".: the folder has no *.jsonl file"),
        ]
        (self.folder / "m.jsonl").unlink()
        for arguments, message in files:
            with self.subTest(files=arguments):
                self.assertEqual(self.expect(2, message, "merge", *arguments).stdout, "")
        self.write("m.jsonl", [sealed(good[0], json.loads(good[0])["source"], "f" * 16), *good[1:]])
        self.expect(2, "m.jsonl:1: results of another program: source ffffffffffffffff, not ", "merge", "m.jsonl", one)
        (self.folder / "small.toml").write_text(SMALL.replace("2s", "3s"))
        self.expect(2, "the scenarios have changed since they were run", "merge", "r", "--write-failures", "found")
        print(f"counts: shard files refused: {len(mutants) + len(files) + 2}")

    def test_a_shard_goes_on_in_no_other_file_than_its_own(self):
        hunt = ["hunt", "small.toml", "--seeds", "1..8", "--shard", "0/2", "--out", "a.jsonl"]
        self.expect(0, "seeds=4 failures=0", *hunt)
        lines = self.lines("a.jsonl")
        others = [("--seeds", "1..9", "a.jsonl:1: results of another hunt or program: seeds 1..8, not 1..9"),
                  ("--shard", "1/2", "a.jsonl:1: results of shard 0, not 1"),
                  ("--shard", "0/3", "results of another hunt or program: shards 2, not 3"),
                  ("--shard", "2/2", "--shard: expected I/N with I < N <= 100000, not \"2/2\""),
                  ("--shard", "1", "--shard: expected I/N"),
                  ("--out", "none/a.jsonl", "none/a.jsonl: cannot be written"),
                  ("--out", "small.toml", "small.toml:1: damaged")]
        for option, value, message in others:
            with self.subTest(option=option, value=value):
                changed = list(hunt)
                changed[changed.index(option) + 1] = value
                self.expect(2, message, *changed)
                self.assertEqual(self.lines("a.jsonl"), lines)
        self.assertEqual((self.folder / "small.toml").read_text(), SMALL)
        self.write("a.jsonl", [*lines[:2], lines[2].replace('"faults":0', '"faults":1')])
        self.expect(2, "a.jsonl:3: damaged: the line does not match its checksum", *hunt)
        self.write("a.jsonl", [*lines, "x"], end="")
        self.expect(2, "a.jsonl:7: unexpected data after the end", *hunt)
        for arguments, message in ((["--shard", "0/2"], "--shard works only with --out"),
                                   (["--out", "a"], "--out works only with --shard"),
                                   (["--shard", "0/2", "--out", "a", "--shrink"], "--shard")):
            self.expect(2, message, "hunt", *arguments)

    def test_a_disk_that_takes_no_more_is_told_and_the_shard_goes_on_later(self):
        hunt = ["hunt", "small.toml", "--seeds", "1..8", "--shard", "0/2", "--out", "a.jsonl"]
        done = subprocess.run([program, *hunt], cwd=self.folder, capture_output=True, text=True, timeout=120, check=False,
                              preexec_fn=small_files_only)
        self.assertEqual((done.returncode, done.stderr), (2, "a.jsonl: cannot be written\n"))
        self.assertEqual((self.folder / "a.jsonl").stat().st_size, SMALL_FILE)
        self.expect(0, "seeds=4 failures=0", *hunt)
        self.assertEqual(len(self.lines("a.jsonl")), 6)

    def test_two_processes_do_not_run_one_shard_at_once(self):
        hunt = ["hunt", "endless.toml", "--seeds", "1", "--shard", "0/1", "--out", "a.jsonl"]
        with subprocess.Popen([program, *hunt], cwd=self.folder, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL, start_new_session=True) as run:
            try:
                path = self.folder / "a.jsonl"
                while not path.exists() or path.stat().st_size == 0:
                    self.assertIsNone(run.poll())
                self.expect(2, "a.jsonl: another process is running this shard", *hunt)
            finally:
                end_group(run)


def small_files_only():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (SMALL_FILE, SMALL_FILE))


def end_group(run):
    """Also ends the process that runs the seed, which would otherwise continue alone."""
    os.killpg(run.pid, signal.SIGKILL)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--vesper-sim", required=True)
    program = str(pathlib.Path(parser.parse_args().vesper_sim).resolve())
    unittest.main(argv=sys.argv[:1])
