#!/usr/bin/env python3
"""Opens pictures of runs (vesper-sim run --html) in Chromium. tests/planted_bugs/run does the
same with runs that found a planted bug."""

import argparse
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from support import browser

BYTES_MOST = 2_200_000  # with 100,000 events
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
MARKUP = """
version = 1
name = "<img> in a name"
description = "<img> in a description</script>"

# Not about the step.

# <img> in a comment
#   of two lines.
[[step]]
name = "<img> in a step"
when = "leader exists"
do = "crash"
node = "followers"
for = "1s"

[[expect]]
after = "<img> in a step"
within = "5s"
that = "running == 5"
"""
ROUNDS = """
version = 1
name = "rounds"
duration = "40s"
step = [{ name = "nap", every = "1s", do = "pause", node = "follower[0]", for = "100ms" }]
expect = [{ after = "nap", within = "1s", that = "leader exists" }]
"""
COMMAS = """
version = 1
name = "commas"
step = [{ name = "a, until b", at = "2s", do = "put", node = "leader", key = "x, after y", value = '"Leslie"' }]
expect = [{ after = "a, until b", within = "1s", that = 'key("x, after y") exists' }]
"""
LONG_AGO = """
version = 1
name = "a crash long ago"
clients = [{ rate = "50/s" }]
step = [{ at = "1s", do = "pause", node = "n1", for = "100ms" }, { name = "crash", at = "3s", do = "crash", node = "n0" }]
expect = [{ after = "crash", within = "10s", that = "running == 5" }]
"""
# Takes over the browser's clock for animations. nextFrames(n) gives the page n frames, and returns what each has shown.
OWN_CLOCK = """{
  let waiting = null, now = 0;
  requestAnimationFrame = callback => { waiting = callback; };
  cancelAnimationFrame = () => { waiting = null; };
  window.nextFrames = count => {
    const shown = [];
    while (waiting && shown.length < count) {
      const callback = waiting, c = lanes.getContext("2d"), dots = [];
      waiting = null;
      c.arc = (x, y) => dots.push(y);
      callback(now += 100);
      delete c.arc;
      shown.push({place: $("place").textContent, entries: $("logs").querySelectorAll("i").length, dots});
    }
    return shown;
  };
}"""
LONG = """
version = 1
name = "a long run"
duration = "120s"
clients = [{ rate = "150/s" }]
step = [{ name = "early", at = "2s", do = "crash", node = "leader", for = "1s" }]
expect = [{ after = "early", within = "3s", that = "leader exists" }]
"""
KEYS = """
version = 1
name = "keys"
step = [{ at = "2s", do = "put", node = "leader", key = "ключ", value = "1" },
        { at = "3s", do = "put", node = "leader", key = "ключ", value = '"1"' }]
"""
HANDOVERS = """
version = 1
name = "handovers"
step = [{ at = "3s", do = "crash", node = "follower[0]", as = "dead" }, { at = "4s", do = "transfer", to = "dead" },
        { at = "6s", do = "transfer" }]
"""
SETTINGS = """
version = 1
name = "settings"
step = [{ at = "2s", do = "disk", node = "all", sync = "60ms" }, { at = "3s", do = "network", delay = "5ms" },
        { at = "4s", do = "disk-stall", node = "followers", for = "100ms" }]
"""
SPAN = "[view.from, view.to].map(x => run.times[Math.max(countWhile(xs, each => each <= x) - 1, 0)])"
SEEN = "[cursor, Math.round(view.from), Math.round(view.to), switchesOn(), $('only').value].join()"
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

    def draw_text(self, text):
        scenario = self.folder / "scenario.toml"
        scenario.write_text(text)
        return self.draw(scenario)

    def start_browser(self):
        if not browser.PROGRAM:
            self.skipTest("there is no chromium: apps/install-packages browser")
        if Pictures.tab is None:
            Pictures.tab = self.enterClassContext(browser.Browser())

    def open(self, page, link=""):
        self.start_browser()
        self.tab.open(page, link)

    def check(self, page, violation=None):
        self.start_browser()
        browser.check_picture(self.tab, page, violation)

    def second_entries(self):
        """The term of entry 2 in each node's log, as the page shows it."""
        return self.tab.value("[...$('logs').querySelectorAll('tr')].slice(1).map(row => row.cells[2].innerText.trim())")

    def test_tells_figure_8_moment_by_moment(self):
        page = self.draw("paper_figure_8")
        self.open(page)
        self.assertIn("Figure 8 of the Raft paper", self.tab.text("#description"))
        self.assertEqual(self.second_entries(), ["2", "2", "2", "", "3"], "it opens where the logs differ")
        self.assertIn("healed", browser.painted(self.tab))
        moments = browser.check_moments(self.tab)
        self.assertRegex("\n".join(moments), r"(?s)network splits.*n0 is elected leader of term 4.*three of five.*"
                         r"Step “n0 is dead”: n0 \(leader of term 4\) crashes.*stay false until step “n0 is dead”.*Held for.*"
                         r"n4 is elected.*n2 overwrites.*Met after.*passed")
        self.assertEqual(self.second_entries(), ["3"] * 5)
        number = next(place for place, text in enumerate(moments, 1) if "n2 overwrites" in text)
        self.tab.click(f".moment:nth-child({number})")
        self.assertEqual(self.second_entries()[2], "2 3", "the old term is struck out beside the new one")
        self.open(page, self.tab.value("location.hash"))
        self.assertIn("n2 overwrites", self.tab.text(".moment.current"))

    def test_tells_what_a_run_shows_by_itself(self):
        for scenario, wanted in (("split_vote", "term 1 is split: n0 and n1 for n0; n2 and n3 for n2"),
                                 ("snapshot_to_a_dead_follower", r"(?s)n\d installs a snapshot from n\d.*“lost” is n\d"),
                                 ("members_joint_leader_dies", "(?s)learner.*Joint consensus.*voters are now"),
                                 ("incident_paused_lock_holder_fenced", "(?s)alice is paused.*expires.*bob: lock")):
            with self.subTest(scenario):
                self.open(self.draw(scenario))
                self.assertRegex(self.tab.text("#moments"), wanted)

    def test_tells_two_requests_of_one_instant_apart(self):
        scenario = self.folder / "twins.toml"
        put = '[[step]]\nat = "2s"\ndo = "put"\nnode = "n0"\nkey = "{}"\nvalue = "1"\n'
        scenario.write_text('version = 1\nname = "twins"\nduration = "3s"\n' + put.format("a") + put.format("b"))
        self.open(self.draw(scenario))
        self.assertRegex(self.tab.text("#moments"), '(?s)put "a".*put "b"')

    def test_plays_a_lesson_from_its_start_to_its_end(self):
        page = self.draw("lesson_first_write")
        self.open(page)
        self.tab.open(page, self.tab.value("location.hash"))  # a reload
        self.tab.click("#player")
        browser.wait_until(lambda: self.tab.text("#place").startswith("at moment 1 "))
        self.tab.click("#player")
        self.assertIn("play", self.tab.text("#player"))
        self.tab.value(OWN_CLOCK + "document.activeElement.blur()")
        self.tab.press(" ")
        self.assertIn("pause", self.tab.text("#player"))
        shown = self.tab.value("nextFrames(100)")
        self.tab.press(" ")
        self.assertEqual(self.tab.value("nextFrames(1)"), [], "a paused picture stands still")
        self.tab.press(" ")
        shown += self.tab.value("nextFrames(5000)")
        count = self.tab.value("run.moments.length")
        rests = [frame["place"] for frame in shown if frame["place"].startswith("at ")]
        self.assertEqual(list(dict.fromkeys(rests)), [f"at moment {n} of {count}" for n in range(1, count + 1)])
        entries = [frame["entries"] for frame in shown]
        self.assertEqual((entries, entries[0]), (sorted(entries), 0), "the logs grow")
        self.assertLessEqual({1, 3, 4, 6}, set(entries), "the leader has each entry first")
        heights = [frame["dots"][0] for frame in shown if frame["dots"]][:3]
        self.assertTrue(self.tab.value("laneY(0)") < heights[0] < heights[1] < heights[2], "a message travels from n0")
        self.assertIn("play", self.tab.text("#player"))

    def test_plays_a_failure_from_its_cause_and_stops_when_the_reader_moves(self):
        scenario = self.folder / "answer.toml"
        scenario.write_text(WRONG_ANSWER)
        self.open(self.draw(scenario, status=1))
        self.tab.value(OWN_CLOCK)
        self.tab.click("#player")
        self.assertTrue(self.tab.value("cursor === causes.first && cursor < causes.last"))
        self.tab.value("nextFrames(5000)")
        self.assertTrue(self.tab.value("cursor === causes.last"))
        self.tab.click("#player")
        self.tab.click("#go")
        self.assertIn("play", self.tab.text("#player"))
        self.assertTrue(self.tab.value("nextFrames(5000).length < 2 && cursor === causes.last"))

    def test_shows_a_scenario_s_own_words_and_hides_the_simulator_s(self):
        self.open(self.draw_text(COMMAS))
        told = self.tab.text("#moments")
        self.assertIn('put "x, after y" = "Leslie" → success', told)
        self.assertIn('within 1s after step “a, until b”: key("x, after y") exists. Met', told)
        lines = "run.lines.filter(isLineShown).map(line => run.text(line)).join()"
        self.assertNotRegex(self.tab.value(lines) + "".join(browser.painted(self.tab)), "Hello|progress")
        self.tab.press("h")
        self.assertRegex(self.tab.value(lines), 'Hello.*put "progress" = "1"')

    def test_opens_a_failed_expectation_with_its_fault_in_view(self):
        scenario = self.folder / "long_ago.toml"
        scenario.write_text(LONG_AGO)
        self.open(self.draw(scenario, status=1))
        self.assertIn("⚡ crash n0", browser.painted(self.tab))
        self.assertIn("Failed", self.tab.text(".moment.current"))

    def test_names_the_properties_that_the_run_has_tested(self):
        self.open(self.draw_text('version = 1\nname = "calm"\nduration = "2s"\n[final]\nlinearizable = false\n'))
        self.assertIn("Checked: Election Safety, Leader Append-Only, Log Matching, State Machine Safety, durability and "
                      "convergence. Not tested: Leader Completeness and linearizability.", self.tab.text("#moments"))
        self.open(self.draw("late_volumes_at_two_boots"))
        self.assertIn("Safety was not checked for", self.tab.text("#moments"))

    def test_shows_the_words_of_a_scenario_as_text(self):
        self.open(self.draw_text(MARKUP))
        self.assertEqual(self.tab.text("#description"), "<img> in a description</script>")
        told = "\n".join(browser.check_moments(self.tab))
        self.assertRegex(told, "(?s)<img> in a step”: .*quorum is lost.*<img> in a comment of two lines.*connected again")
        self.assertNotIn("Not about", told)
        self.assertNotIn("never lost", told)
        self.assertEqual(self.tab.value("document.images.length"), 0)

    def test_folds_the_rounds_of_a_repeated_step(self):
        self.open(self.draw_text(ROUNDS))
        self.assertLess(self.tab.value("$('moments').children.length"), 12)
        self.assertRegex(self.tab.text(".fold"), r"“nap” (3\d) more times \(\1 × pause\)\. \1 of \1 expectations met")
        self.assertRegex(self.tab.text(".fold"), r"At [\d.]+\ss: pause n\d; .*and \d+ more\. A quorum remained")
        self.assertGreater(len(browser.check_moments(self.tab)), 70)

    def test_draws_dense_traffic_as_a_band_until_the_reader_zooms_in(self):
        self.open(self.draw("leader_crash"))
        self.assertRegex("\n".join(browser.painted(self.tab)), r"[\d,]+ messages")
        self.assertLess(self.tab.value("arrows.length"), 500)
        self.tab.value("for (let i = 0; i < 25; ++i) zoom(0.7, px(cursor))")
        self.assertNotRegex("\n".join(browser.painted(self.tab)), r"\d messages")
        self.assertGreater(self.tab.value("arrows.length"), 0)

    def touch(self, kind, *points):
        box = self.tab.value("lanes.getBoundingClientRect().toJSON()")
        self.tab.call("Input.dispatchTouchEvent", type=kind,
                      touchPoints=[{"x": box["x"] + x, "y": box["y"] + y, "id": i} for i, (x, y) in enumerate(points)])

    def test_a_tap_selects_its_message_and_a_pinch_zooms(self):
        self.open(self.draw("lesson_first_write"))
        middles = self.tab.value("""arrows.filter(each => each.end >= 0 && each.to + each.from === 1).map(
            each => [each.end, (px(each.sent) + px(each.end)) / 2, (laneY(0) + laneY(1)) / 2])""")
        for end, x, y in (middles[0], middles[-1]):
            self.touch("touchStart", (x, y))
            self.touch("touchEnd")
            browser.wait_until(lambda end=end: self.tab.value("cursor") == end)
        size = self.tab.value("view.to - view.from")
        self.touch("touchStart", (300, 150), (400, 150))
        self.touch("touchMove", (200, 150), (500, 150))
        self.touch("touchEnd")
        browser.wait_until(lambda: self.tab.value("view.to - view.from") < size / 2)

    def test_a_link_shows_what_its_sender_saw(self):
        page = self.draw("lesson_figure_8")
        self.open(page)
        # A browser ignores an address that changes too often, so this keeps the address itself.
        wrong = self.tab.value("""(() => {
          let link;
          history.replaceState = (state, title, given) => { link = given; };
          run.opening = undefined;
          return [...run.events.keys()].filter(m => {
            select(m);
            const sent = link;
            select(m ? 0 : 1);
            openLink(sent);
            return cursor !== m;
          });
        })()""")
        self.assertEqual(wrong, [])
        self.open(page)
        for key in "+++h.":
            self.tab.press(key)
        self.tab.value("$('only').value = 1; $('only').onchange()")
        seen = self.tab.value(SEEN)
        self.open(page, self.tab.value("location.hash"))
        self.assertEqual(self.tab.value(SEEN), seen)

    def test_search_finds_moments_and_commits_and_zoom_keeps_the_cursor(self):
        self.open(self.draw("lesson_figure_8"))
        for words, wanted in (("has committed up", "committed"), ("elected", "is elected"), ("overwritten", "overwrites")):
            self.assertTrue(self.tab.value(f"$('search').value = {words!r}; search(true)"))
            self.assertIn(wanted, self.tab.value("run.text(found)"))
        x = self.tab.value("px(cursor)")
        for _ in range(10):
            self.tab.press("+")
        self.assertAlmostEqual(self.tab.value("px(cursor)"), x, delta=1)
        self.tab.click("[data-key=ArrowUp]")
        self.tab.press(" ")
        self.assertIn("pause", self.tab.text("#player"))

    def test_shows_the_keys_of_each_moment_with_their_types(self):
        self.open(self.draw_text(KEYS))
        self.assertRegex(self.tab.text("#moments"), '(?s)put "ключ" = 1\\..*= 1 → success.*put "ключ" = "1"\\.')
        self.tab.click("#key-count")
        for seconds, wanted in ((1.9, ""), (2.9, '"ключ" = 1 (revision 2, version 1)'),
                                (3.9, '"ключ" = "1" (revision 3, version 2)')):
            self.tab.value(f"select(run.momentAtTime({seconds} * 1e6))")
            self.assertEqual(self.tab.text("#keys"), wanted)

    def test_a_long_run_keeps_its_moments_and_plots_its_latency(self):
        self.check(self.draw_text(LONG))
        self.assertGreater(self.tab.value("run.thinned"), 20_000)
        self.assertRegex(self.tab.text("#moments"), "(?s)An outage begins.*Step “early”.*is elected.*Met after.*outage ends")
        self.assertLess(self.tab.value("run.frames.filter(each => run.events[each.sent] < run.thinned).length"), 3000)
        self.assertRegex("\n".join(browser.painted(self.tab)), r"latency\np50 .*\np99 ")

    def point_at(self, x, y):
        box = self.tab.value("lanes.getBoundingClientRect().toJSON()")
        self.tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=box["x"] + x, y=box["y"] + y)

    def test_the_plot_has_a_scale_and_a_tip_and_no_line_through_an_outage(self):
        self.open(self.draw("leader_crash"))
        self.assertGreaterEqual(len([text for text in browser.painted(self.tab) if re.fullmatch("10* (µ|m)s", text)]), 2)
        left, right, top, later = self.tab.value(
            "[pxAtTime(run.story.outages[0].from), pxAtTime(run.story.outages[0].to), latencyRow.top, pxAtTime(10.1e6)]")
        lines = self.tab.value("""(() => {
          const c = lanes.getContext("2d"), lines = [];
          c.fillRect = (x, y, wide) => LATENCY_LINES.some(([, paint]) => paint === c.fillStyle) && lines.push([x, x + wide]);
          drawLatency(c, latencyRow.top);
          delete c.fillRect;
          return lines;
        })()""")
        self.assertGreater(len(lines), 200)
        self.assertEqual([line for line in lines if line[0] < right - 1 and line[1] > left + 1], [])
        self.point_at((left + right) / 2, top + 40)
        browser.wait_until(lambda: self.tab.text("#tip").startswith("Outage from"))
        self.point_at(later, top + 40)
        browser.wait_until(lambda: self.tab.text("#tip").startswith("10.000 s to 10.200 s"))
        self.assertRegex(self.tab.text("#tip"), r"\d+ succeeded\nLatency: p50 [\d.]+ ms, p99 [\d.]+ ms, max [\d.]+ ms")

    def test_a_request_to_hand_over_and_its_outcome_are_two_moments(self):
        self.open(self.draw_text(HANDOVERS))
        self.assertRegex("\n".join(text.replace("\n", " ") for text in browser.check_moments(self.tab)),
                         r"An operator asks (n\d) to hand over its leadership to n\d\.(.*\n)+"
                         r".*\1 has not completed the handover in time\. \1 still leads term \d(.*\n)+"
                         r".*An operator asks \1 to hand over its leadership\.(.*\n)+.*\1 tells the operator that n\d leads now")

    def test_a_step_for_several_nodes_is_one_sentence_with_the_new_settings(self):
        self.open(self.draw_text(SETTINGS))
        told = self.tab.text("#moments")
        self.assertIn("The disk of each of n0, n1, n2, n3 and n4 changes its speed. Now a sync takes 60ms.", told)
        self.assertIn("The quality of all links changes. Now a message takes 5ms.", told)
        self.assertEqual(told.count("stalls"), 1)

    def test_cuts_each_time_off_as_the_command_does(self):
        scenario = self.folder / "answer.toml"
        scenario.write_text(LONG_AGO.replace('"3s"', '"3060900us"'))
        self.open(self.draw(scenario, status=1))
        times = self.tab.value("run.moments.map(each => [run.times[each.m], each.item.querySelector('time').textContent])")
        self.assertIn([3060900, "3.060 s"], times)
        self.assertIn("3.060", self.tab.text("#explanation"))

    def test_strikes_an_entry_that_is_cut_off(self):
        self.open(self.draw("lesson_figure_8"))
        self.tab.value("goToMoment(run.moments.find(each => each.facts.some(fact => fact.topic === 'overwrite')))")
        self.assertEqual(self.tab.value("[...$('logs').querySelectorAll('tr')[2].querySelectorAll('s')].map(s => s.innerText)"),
                         ["2", "4"])

    def test_a_filter_and_a_link_keep_the_span_of_time(self):
        scenario = self.folder / "long_ago.toml"
        scenario.write_text(LONG_AGO)
        page = self.draw(scenario, status=1)
        self.open(page)
        span = self.tab.value(SPAN)
        self.tab.value("$('only').onpointerdown(); $('only').focus(); $('only').value = 2; $('only').onchange()")
        self.assertEqual(self.tab.value(SPAN), span)
        link, cursor = self.tab.value("[location.hash, cursor]")
        self.tab.press("ArrowUp")
        self.assertEqual(self.tab.value(f"[$('only').value, cursor < {cursor}]"), ["2", True], "the keys are the page's")
        self.open(page, link)
        self.assertEqual(self.tab.value(SPAN), span)

    def test_a_link_keeps_the_zoom_of_a_paused_player(self):
        page = self.draw("lesson_first_write")
        self.open(page)
        self.tab.value(OWN_CLOCK)
        self.tab.press(" ")
        self.tab.value("nextFrames(100)")
        self.tab.press(" ")
        link = self.tab.value("location.hash")
        self.tab.press("+")
        browser.wait_until(lambda: self.tab.value("location.hash") != link)
        seen = self.tab.value(SEEN)
        self.open(page, self.tab.value("location.hash"))
        self.assertEqual(self.tab.value(SEEN), seen)

    def test_the_search_box_is_red_only_while_its_words_are_not_found(self):
        self.open(self.draw("lesson_first_write"))
        colour = "getComputedStyle($('search')).backgroundColor"
        plain = self.tab.value(colour)
        self.tab.press("/")
        self.tab.call("Input.insertText", text="nowhere")
        self.tab.press("Enter")
        self.assertNotEqual(self.tab.value(colour), plain)
        self.tab.value("$('search').select(); document.execCommand('delete')")
        self.assertEqual(self.tab.value(colour), plain)
        self.tab.press("Enter")
        self.assertEqual(self.tab.value(colour), plain)

    def test_lanes_are_readable_in_a_low_window(self):
        self.start_browser()
        self.tab.resize(1366, 640)
        self.addCleanup(self.tab.resize, 1600, 860)
        scenario = self.folder / "long_ago.toml"
        scenario.write_text(LONG_AGO)
        for arguments, status in ((("leader_crash",), 0), ((scenario,), 1)):
            self.open(self.draw(*arguments, status=status))
            self.assertGreaterEqual(self.tab.value("laneHeight()"), 24)
            self.assertLessEqual({"n4", "clients"}, set(browser.painted(self.tab)))

    def test_on_a_phone_a_tap_shows_words_and_the_lanes_stay_in_place(self):
        self.start_browser()
        self.tab.resize(390, 800)
        self.addCleanup(self.tab.resize, 1600, 860)
        self.open(self.draw("lesson_first_write"), "#moment=1")
        x, y = self.tab.value("[(px(arrows[0].sent) + px(arrows[0].end)) / 2, (laneY(arrows[0].from) + laneY(arrows[0].to)) / 2]")
        self.touch("touchStart", (x, y))
        self.touch("touchEnd")
        browser.wait_until(lambda: self.tab.value("$('tip').offsetWidth"))
        self.assertRegex(self.tab.text("#tip"), r"^n\d → n\d #\d+ \w+ term 1")
        box = self.tab.value("$('tip').getBoundingClientRect().toJSON()")
        self.assertTrue(0 <= box["left"] < box["right"] <= 390 and 0 <= box["top"] < box["bottom"] <= 800, box)
        tops = self.tab.value("[...run.times.keys()].map(m => (select(m), lanes.getBoundingClientRect().top + laneY(2)))")
        self.assertEqual(len(set(tops)), 1, set(tops))

    def test_fits_a_phone(self):
        self.start_browser()
        self.tab.resize(390, 800)
        self.addCleanup(self.tab.resize, 1600, 860)
        self.open(self.draw("leader_crash"))
        self.assertLessEqual(self.tab.value("document.documentElement.scrollWidth"), 390)
        self.assertGreater(self.tab.value("lanes.clientWidth"), 360)
        self.tab.click(".moment:nth-child(2)")
        self.assertLess(self.tab.value("lanes.getBoundingClientRect().bottom"), 800, "a tap brings the time line into view")
        self.tab.click("[data-key=ArrowDown]")
        self.assertRegex(self.tab.text("#place"), "^at moment 3 of")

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
        self.open(page)
        self.assertTrue(self.tab.value("cursor === run.lastMoment"))
        self.assertRegex(self.tab.text(".moment.current"), "(?s)leader.term >= 100.*Failed.*The run fails")
        self.check(page, "expectation")

    def test_has_rows_for_revisions_locks_watchers_leases_and_clients(self):
        scenario = self.folder / "service.toml"
        scenario.write_text(SERVICE)
        self.check(self.draw(scenario))
        self.tab.press("0")
        texts = set()
        for _ in range(self.tab.value("run.rows.length")):
            texts.update(browser.painted(self.tab))
            self.tab.press("PageDown")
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
