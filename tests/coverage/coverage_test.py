"""Tests the logic of tests/coverage/run and tests/coverage/mutants, without a compiler."""

import pathlib
import tempfile
import unittest

import coverage_report as report
import mutations

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCE = """int used(int a, std::pair<int, int>&& b) {
  VESPER_CHECK(a > 0);
  if (a < 9 && is("x == y")) note(a);  // a != 1
  const int c = a;
  return c;
}
void tool() {
  ++count;
}
"""


class Report(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        file = self.root / "core/node/a.cc"
        file.parent.mkdir(parents=True)
        file.write_text(SOURCE)

        def instance(if_true, if_false):
            return {"name": "used", "count": 1, "filenames": [str(file)],
                    "regions": [[1, 42, 6, 2, 1, 0, 0, 0], [2, 3, 2, 15, 1, 0, 1, 1]],
                    "branches": [[15, 4, 15, 32, 1, 0, 1, 0, 4], [3, 7, 3, 12, if_true, if_false, 0, 0, 4],
                                 [3, 16, 3, 28, 1, 0, 0, 0, 4]]}

        tool = {"name": "tool", "count": 0, "filenames": [str(file)], "regions": [[7, 13, 9, 2, 0, 0, 0, 0]],
                "branches": []}
        lcov = f"SF:{file}\n" + "".join(f"DA:{line},{int(line < 7)}\n" for line in range(1, 10)) + "end_of_record"
        self.reached = report.read(self.root, [instance(1, 0), instance(0, 1), tool], lcov, {"used", "tool"})

    def test_instances_count_together_and_assertions_have_no_branches(self):
        self.assertEqual(report.unreached(self.reached), ['core/node/a.cc:3: never false: is("x == y")',
                                                          "core/node/a.cc:7: never called: void tool() {"])
        self.assertRegex(report.table("", self.reached), r"core/node +71.4 % of +7 +75.0 % of +4 +50.0 % of +2")

    def test_an_entry_covers_its_block_and_is_stale_if_that_is_reached_or_gone(self):
        excuses = report.read_excuses(self.root, "# Why.\ncore/node/a.cc: tool( | return | gone\ncore/b.cc")
        self.assertRegex(report.table("", report.without(self.reached, excuses)), r"100.0 % of +5 +75.0 %")
        self.assertEqual(report.stale(self.reached, excuses),
                         ["core/node/a.cc: return", "core/node/a.cc: gone", "core/b.cc: "])

    def test_an_entry_needs_a_reason(self):
        self.assertRaises(ValueError, report.read_excuses, self.root, "core/node/a.cc")

    def test_each_entry_of_the_project_names_code(self):
        excuses = report.read_excuses(ROOT, (ROOT / "tests/coverage/unreachable.txt").read_text())
        self.assertEqual([excuse.entry for excuse in excuses if not excuse.places], [])


class Mutations(unittest.TestCase):
    mutants = list(mutations.mutants_of("a.cc", SOURCE))

    def test_assertions_comments_strings_and_declarations_stay(self):
        self.assertEqual([mutant.after or mutant.before for mutant in self.mutants],
                         ['!(a < 9 && is("x == y"))', 'a <= 9 && is("x == y")', 'a < 9 || is("x == y")',
                          "note(a);", "++count;"])

    def test_names_outlast_a_move_and_an_edit(self):
        later = mutations.mutants_of("moved/a.cc", "void more() {\n  other();\n}\n" + SOURCE)
        self.assertLess({mutant.name for mutant in self.mutants}, {mutant.name for mutant in later})

    def test_each_mutant_gets_its_own_switch(self):
        self.assertIn('if ((is_mutant(0) ? bool(a < 9 || is("x == y")) : bool(a < 9 && is("x == y")))) '
                      "{ if (!is_mutant(1)) note(a); }", mutations.with_switches("a.cc", SOURCE, self.mutants[2:4]))


if __name__ == "__main__":
    unittest.main()
