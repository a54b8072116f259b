#!/usr/bin/env python3
"""Compares the picture of a run with the command: the clients' figures with the line `clients:`, and each moment with
`run --until`. With --all, it does so for every lesson and incident; otherwise for a sample."""

import argparse
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True

from support import browser  # noqa: E402

SCENARIOS = pathlib.Path(__file__).resolve().parents[2] / "scenarios"
SAMPLE = ("lesson_first_write", "lesson_stale_read", "incident_restore_under_watcher", "service_leader_stops")
# In these, a store changes without a write, nodes start without their logs, and two clusters run at once.
DISASTERS = ("altered_memory", "late_volumes_at_two_boots", "restore_one_by_one")
LONG_RUN = ("leader_crash", "--set", "duration=200s")
THINNED_MOMENTS = 6  # of that run, at least
# What the tables beside the time line show at a moment.
STATE_AT = """(place => {
  $("store").open = true;
  goToMoment(run.moments[place]);
  const rows = [...$("nodes").rows].map(row => [...row.cells].map(cell => cell.textContent.trim()));
  return {nodes: rows.filter(row => /^n\\d+$/.test(row[0])), store: $("key-count").textContent,
          keys: [...$("keys").children].map(key => key.textContent)};
})"""
# The last entry that was committed before the last election: as the moment says it, and as the table has it.
COMMITTED_AT_ELECTION = """{
  const {m, text} = run.moments.flatMap(each => each.facts).findLast(fact => fact.topic === "election");
  [Number(/up to (\\d+)/.exec(text)[1]), Math.max(...statesAt(run, m).map(state => state.commit))];
}"""
KEYS_SHOWN = 100


@unittest.skipUnless(browser.PROGRAM, "there is no chromium: apps/install-packages browser")
class Agreement(unittest.TestCase):
    program = ""
    takes_all = False
    tab: browser.Browser

    @classmethod
    def setUpClass(cls) -> None:
        cls.tab = cls.enterClassContext(browser.Browser())

    def setUp(self) -> None:
        self.page = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "run.html")

    def output(self, *arguments: str) -> str:
        done = subprocess.run([self.program, "run", *arguments], text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def result(self, *arguments: str) -> dict:
        return json.loads(self.output(*arguments, "--json").splitlines()[-1])

    def open_and_check_figures(self, *arguments: str) -> dict:
        """Returns the command's result."""
        line = "".join(re.findall(r"(?m)^clients: .*", self.output(*arguments, "--html", str(self.page))))
        result = self.result(*arguments)
        self.tab.open(self.page)
        last = self.tab.value("goToMoment(run.moments.at(-1)); document.querySelector('.moment.current').textContent")
        self.assertEqual(" succeeded" in last, bool(line), last)
        if not result["latency"]:
            return result
        counts = result["latency"]
        [share] = re.findall(r"[\d.]+%", line)
        all_ended = counts["successes"] + counts["failures"]
        self.assertRegex(last, rf"(?<![\d,]){counts['successes']:,} of {all_ended:,} operations? succeeded \({share}\)")
        latencies = [" ".join(each) for each in re.findall(r"(p50|p99|max)=([\d.]+)(m?s)", line)]
        self.assertIn(f"Latency: {', '.join(latencies)}.", last)
        if self.tab.value("latencyHeight()"):
            self.assertLessEqual({*latencies, f"{share} succeeded"}, set(browser.painted(self.tab)))
        [(length, unit, start)] = re.findall(r"longest outage ([\d.]+)(m?s) from (\d+\.\d{3})", line)
        if float(length):
            self.assertIn(f"The longest outage lasts {length} {unit}, from {start} s.", last)
        if result["outage"]["longest"] >= 0.2:
            told = self.tab.value("run.moments.map(each => momentWords(each).map(words => words.textContent).join(''))")
            self.assertRegex("\n".join(told), rf"(?m)^{start} s.*An outage begins: .* for {length} {unit}")
        return result

    def check_state(self, place: int, state: str) -> None:
        shown = self.tab.value(f"{STATE_AT}({place})")
        said = [line.replace(" - ", " – ").split() for line in state.splitlines() if re.match(r"n\d", line)]
        # The page also shows what a node that is down had last.
        self.assertEqual([row[:2 if row[1] in ("down", "stopped") else 7] for row in shown["nodes"]
                          if row[1] != "unused"], said)
        store = re.search(r"(?ms)^keys: (\d+) (at revision \d+, on n\d+)\n(.*)^leases:", state)
        if not store:
            self.assertEqual((shown["store"], shown["keys"]), ("no running node has a store", []))
            return
        self.assertRegex(shown["store"], f"^{int(store[1]):,} keys? {store[2]}$")
        self.assertCountEqual(shown["keys"], [line.strip() for line in store[3].splitlines()[:KEYS_SHOWN]])

    def check_run(self, *arguments: str, moments: int | None = None) -> None:
        """Checks the figures, and the state at so many moments."""
        events = self.open_and_check_figures(*arguments)["event"]
        times = self.tab.value("run.moments.map(each => run.times[each.m])")
        # The page's times are whole microseconds. A run has no time after its last event.
        stops = [*(f"{time}999ns" for time in times[:-1]), str(events)]
        for place, stop in enumerate(stops[:moments]):
            with self.subTest(arguments, moment=place + 1, until=stop):
                self.check_state(place, self.result(*arguments, "--until", stop)["state"])

    def test_lessons_and_incidents(self) -> None:
        bundled = [path.stem for kind in ("lesson", "incident") for path in sorted(SCENARIOS.glob(f"{kind}_*.toml"))]
        for name in sorted({*SAMPLE, *([*bundled, *DISASTERS] if self.takes_all else ())}):
            with self.subTest(name):
                self.check_run(name)

    def test_a_run_whose_beginning_is_thinned_out(self) -> None:
        self.check_run(*LONG_RUN, moments=None if self.takes_all else THINNED_MOMENTS)
        self.assertGreater(*self.tab.value(f"[run.thinned, run.events[run.moments[{THINNED_MOMENTS - 1}].m]]"))
        self.assertEqual(*self.tab.value(COMMITTED_AT_ELECTION))

    def test_a_run_that_is_stopped_during_an_outage(self) -> None:
        outage = self.result("leader_crash")["outage"]
        stop = f"{round((outage['from'] + outage['longest']) * 1e6) - 1000}us"
        result = self.open_and_check_figures("leader_crash", "--until", stop)
        self.assertIn("the outage still lasts when the run is stopped", self.tab.text("#moments"))
        self.check_state(self.tab.value("run.moments.length") - 1, result["state"])


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--vesper-sim", required=True)
    parser.add_argument("--all", action="store_true")
    options = parser.parse_args()
    Agreement.program, Agreement.takes_all = options.vesper_sim, options.all
    unittest.main(argv=sys.argv[:1], verbosity=2)
