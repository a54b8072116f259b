#!/usr/bin/env python3
"""Opens the failing pictures that tests/planted_bugs/lesson has written, and checks what figure 8 tells a student."""

import pathlib
import sys
import unittest

sys.dont_write_bytecode = True

from support import browser  # noqa: E402

PICTURES = pathlib.Path(__file__).resolve().parents[2] / "build-lessons"


@unittest.skipUnless(browser.PROGRAM, "there is no chromium: apps/install-packages browser")
class BrokenLessons(unittest.TestCase):
    def setUp(self) -> None:
        self.tab = self.enterContext(browser.Browser())

    def test_each_picture_names_its_violation_and_agrees_with_the_nodes(self) -> None:
        pages = sorted(PICTURES.glob("*-broken.html"))
        self.assertEqual(len(pages), 6)
        for page in pages:
            with self.subTest(page.name):
                self.tab.open(page)
                violation = page.stem.removesuffix("-broken").replace("figure-8", "leader-completeness")
                self.assertIn(violation, self.tab.text("#verdict"))
                self.assertGreater(browser.check_states(self.tab), 0)

    def test_figure_8_shows_the_commit_and_then_the_leader_that_lacks_the_entry(self) -> None:
        self.tab.open(PICTURES / "figure-8-broken.html")
        self.assertRegex(self.tab.text("#moments"),
                         r"(?s)n0, the leader of term 4, commits entry 2 of term 2\..*n4 is elected leader of term 5 "
                         r".*Its log lacks entry 2 of term 2, which n0 has committed\.")


if __name__ == "__main__":
    unittest.main()
