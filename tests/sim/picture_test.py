#!/usr/bin/env python3
"""Opens pictures of runs (vesper-sim run --html) in Chromium. tests/planted_bugs/run does the
same with runs that found a planted bug."""

import argparse
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

from support import browser

BYTES_MOST = 2_000_000  # with 100,000 events
BUSY = """
version = 1
name = "a busy cluster"
duration = "53s"
[cluster]
nodes = 5
[[clients]]
count = 8
rate = "150/s"
keys = 20
"""
# From the whole run down to single messages. Reading a pixel waits until the frame is painted.
SLOWEST_FRAME = """Math.max(...Array.from({length: 12}, () => {
  const begin = performance.now();
  zoom(0.5);
  lanes.getContext("2d").getImageData(0, 0, 1, 1);
  return performance.now() - begin;
}))"""
SERVICE = """
version = 1
name = "clients of the service"
duration = "5s"
cluster = { nodes = 3 }
service = { writers = 1, watchers = 3, lease_holders = 1, candidates = 2 }
final = { progress = false }
"""
REFUSED = """version = 1
name = "refused"
[[step]]
at = "3s"
client = "bob"
do = "get"
key = "<img>"
revision = 99
"""
WRONG_ANSWER = """
version = 1
name = "a wrong answer"
step = [{ client = "ann", do = "put", key = "<img>", value = "1", at = "3s" },
        { client = "bob", do = "get", key = "<img>", expect = { value = "2" } }]
"""
RULE = """
[[expect]]
that = "leader.term >= 100"
within = "10s"
"""


class Pictures(unittest.TestCase):
    program = None
    tab = None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def draw(self, *arguments, status=0):
        page = self.folder / "run.html"
        done = subprocess.run([self.program, "run", *arguments, "--html", page], text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertIn(f"picture: {page}", done.stdout)
        self.assertNotIn("://", page.read_text(), "the page needs no network")
        return page

    def check(self, page, violation=None):
        if not browser.PROGRAM:
            self.skipTest("there is no chromium: apps/install-packages browser")
        if Pictures.tab is None:
            Pictures.tab = self.enterClassContext(browser.Browser())
        browser.check_picture(self.tab, page, violation)

    def test_shows_the_state_of_each_node_as_the_node_said_it(self):
        for scenario in ("uncommitted_tail_returns", "snapshot_not_yet_in_log", "members_removed_leader",
                         "restore_stale_member", "forced_cluster_regrows"):
            with self.subTest(scenario):
                self.check(self.draw(scenario))

    def test_shows_what_an_input_has_changed_before_the_turn_of_its_node(self):
        late = self.folder / "late.toml"
        late.write_text(BUSY.replace("53s", "3s").replace("nodes = 5", 'turn_delay_max = "20ms"'))
        self.check(self.draw(late))

    def test_shows_a_run_that_breaks_its_own_rule(self):
        scenario = pathlib.Path(__file__).parents[2] / "scenarios" / "uncommitted_tail_returns.toml"
        broken = self.folder / "broken.toml"
        broken.write_text(scenario.read_text() + RULE)
        page = self.draw(broken, status=1)
        self.check(page, "expectation")

    def test_has_rows_for_revisions_locks_watchers_leases_and_clients(self):
        scenario = self.folder / "service.toml"
        scenario.write_text(SERVICE)
        self.check(self.draw(scenario))
        self.tab.press("0")
        texts = set()
        for _ in range(self.tab.value("run.rows.length")):
            texts.update(browser.painted(self.tab))
            self.tab.press("ArrowDown")
        for wanted in (r"\d\.\d+ s", "revisions", r"r\d+", "lock s/vote", r"candidate 40\d holds it", "watch .*",
                       r"lease L\d", r"granted for \d s.*", "writer 100"):
            self.assertRegex("\n".join(texts), f"(?m)^{wanted}$")

    def test_opens_on_the_witness_and_shows_its_key_as_text(self):
        scenario = self.folder / "answer.toml"
        scenario.write_text(WRONG_ANSWER)
        self.check(self.draw(scenario, status=1), "answer")
        self.assertRegex(self.tab.text("#why"), r'bob at n\d: get "<img>"')
        done = subprocess.run([self.program, "run", scenario], text=True, capture_output=True, check=False)
        self.assertRegex(done.stdout, r'(?m)^witness: 3\.\d+s bob at n\d: get "<img>" -> "<img>" = "1" at revision 2')

    def test_shows_the_explanation_of_a_failure_as_text(self):
        scenario = self.folder / "refused.toml"
        scenario.write_text(REFUSED)
        done = subprocess.run([self.program, "run", scenario, "--json"], text=True, capture_output=True, check=False)
        explanation = json.loads(done.stdout.splitlines()[0])["explanation"].splitlines()
        self.assertRegex(explanation[-1], r"^refused: .*'<img>'.* future revision")
        self.check(self.draw(scenario, status=1), "answer")
        self.assertEqual(self.tab.value("[...$('explanation').children].map(line => line.textContent)"), explanation)
        self.assertEqual(self.tab.value("document.images.length"), 0)
        self.assertGreater(self.tab.value("$('explanation').clientHeight"), 0)
        self.check(self.draw("leader_crash"))
        self.assertEqual(self.tab.value("$('explanation').clientHeight"), 0)

    def test_a_run_of_100000_events_is_a_small_page(self):
        busy = self.folder / "busy.toml"
        busy.write_text(BUSY)
        page = self.draw(busy)
        self.assertLess(page.stat().st_size, BYTES_MOST)
        self.check(page)
        opened = self.tab.open(page)
        events = self.tab.value("run.events.at(-1)")
        print(f"counts: picture events: {events} in {page.stat().st_size} bytes, open after {opened:.0f} ms, "
              f"the slowest frame in {self.tab.value(SLOWEST_FRAME):.0f} ms")
        self.assertGreater(events, 100_000)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--vesper-sim", required=True)
    Pictures.program = parser.parse_args().vesper_sim
    sys.exit(not unittest.TextTestRunner(verbosity=2).run(
        unittest.defaultTestLoader.loadTestsFromTestCase(Pictures)).wasSuccessful())


if __name__ == "__main__":
    main()
