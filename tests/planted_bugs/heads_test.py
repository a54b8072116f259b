#!/usr/bin/env python3
"""Checks the header of every planted bug's patch, and that invalid headers are refused with a clear error."""

import pathlib
import re
import runpy
import sys
import tempfile

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent

import planted_incidents
import planted_invariants
import planted_patches
import planted_table

BODY = "@ a.cc\n-if (a &&\n-    b)\n+if (a)\n"
GOOD = "# What it is,\n# in two lines.\n# kind: election\n# source: a/b issue #1: what happened\n# seeds: 20\n" + BODY
# A text in GOOD, its replacement, and a part of the expected error.
BROKEN = [
    ("# What it is,\n# in two lines.\n", "", "does not say what the bug is"),
    ("# What it is,", "What it is,", "is not a line of the header"),
    ("# kind: election\n", "", "needs a line '# kind: K'"),
    ("# kind: election", "# kind: bad luck", "needs a line '# kind: K'"),
    ("# kind: election", "# Kind: election", "is not '# KEY: VALUE'"),
    ("# kind: election\n", "# kind: election\n# kind: reads\n", "says '# kind:' twice"),
    ("# source: a/b issue #1: what happened", "# source: a/b, somewhere: what happened", "a source is"),
    ("# source: a/b issue #1: what happened", "# source: a/b issue #1", "a source is"),
    ("# source:", "# sources:", "is not '# KEY: VALUE'"),
    ("# seeds: 20\n", "", "needs either"),
    ("# seeds: 20", "# seeds: 20\n# scenario: some", "needs either"),
    ("# seeds: 20", "# seeds: 20\n# verify: some", "needs either"),
    ("# seeds: 20", "# verify: some.toml", "is not the name of a scenario"),
    ("# seeds: 20", "# seeds: 0", "is not a number of seeds"),
    ("# seeds: 20", "# seeds: many", "is not a number of seeds"),
    ("# seeds: 20", "# scenario: some.toml", "is not the name of a scenario"),
    ("# seeds: 20", "# seeds: 20\n# invariants: progress", "is not '# KEY: VALUE'"),
    ("# seeds: 20", "# test: some\n# invariant: progress", "only a bug with"),
    ("# seeds: 20", "# verify: some\n# invariant: progress", "only a bug with"),
    ("# seeds: 20", "# real: some", "needs a line '# invariant: NAME'"),
    (BODY, "", "has no patch after its header"),
    ("-    b)", "     b)", "come the old text"),
]
# The body of a test case, and whether it demands the violation a-b.
CASES = [
    ('CHECK(invariant(violations) == "a-b");', True),
    ('REQUIRE(checker.violation()->invariant ==\n  (is_late ? "a-b" : "none"));', True),
    ('expected = "a-b"; CHECK(broken() == expected);', True),
    ('rows[] = {{{1, 2}, f(3, 4), "a-b", "why; or why not"}}; CHECK(result.violation == row.rule);', True),
    ('rows[] = {{1, "a-b"}}; CHECK(name_of(row.number) == row.name);', False),
    ('rows[] = {{1, "a-b"}}; CHECK(result.violation == "none");', False),
    ('rows[] = {{1, step("a-b", 2)}}; CHECK(result.violation == row.rule);', False),
    ('rows[] = {{1, "a-b"}}; } TEST_CASE("next") { CHECK(result.violation == row.rule);', False),
    ('names[] = {"a-b", "c-d"}; CHECK(result.violation == other.violation);', False),
    ('run(R"(rule = "a-b";)"); CHECK(result.violation == expected);', False),
    ('CHECK(result.violation != "a-b");', False),
    ('CHECK_FALSE(result.violation == "a-b");', False),
    ('CHECK((result.passed || result.violation == "a-b"));', False),
    ('// CHECK(result.violation == "a-b");', False),
]


def planted_in(bug, source):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "a.cc").write_text(source)
        try:
            return planted_patches.changed_files(bug, pathlib.Path(folder))["a.cc"]
        except planted_patches.BadPatch as problem:
            return str(problem)


def check_invariants() -> None:
    root = HERE.parents[1]
    once = planted_patches.with_invariant(GOOD, "no-such-rule")
    twice = planted_patches.with_invariant(once, "way-out")
    assert twice == GOOD.replace(BODY, "# invariant: way-out\n" + BODY)
    unknown, known = (planted_patches.planted_from(pathlib.Path("some.bug"), text) for text in (once, twice))
    planted_invariants.check_names([known], root)
    try:
        planted_invariants.check_names([unknown], root)
    except planted_patches.BadPatch as problem:
        assert "has no violation 'no-such-rule'" in str(problem)
    else:
        raise AssertionError("an unknown invariant is not refused")
    assert set(planted_invariants.unproven([], root)) - set(planted_invariants.unproven([known], root)) == {"way-out"}
    for body, is_demanded in CASES:
        demanded = planted_invariants.demanded_in_cpp(f'TEST_CASE("some") {{\n{body}\n}}')
        assert ("a-b" in demanded) == is_demanded, body
    assert planted_invariants.demanded_in_python('self.assertIn("FAIL violation=a-b at=", text)') == {"a-b"}
    assert not planted_invariants.demanded_in_python('self.assertNotIn("violation=a-b", text)')


def check_lessons(patches):
    """The manual's tables agree with the script `lesson`, and the script's bugs exist."""
    lessons = runpy.run_path(str(HERE / "lesson"))["LESSONS"]
    assert {each.bug for each in lessons.values()} <= {planted.name for planted in patches}
    manual = HERE.parents[1] / "apps" / "manual"
    rows = re.findall(r"\| `([\w-]+)` \| `(\w+)` \| `(\w+)`", (manual / "concepts/safety.md").read_text())
    assert len(rows) == 5, rows
    assert rows == [(name, each.scenario, each.bug) for name, each in lessons.items() if name == each.invariant], rows
    rows = re.findall(r"\| `(\w+)` \|.*\| `([\w-]+)` \|", (manual / "start/learn-raft.md").read_text())
    assert set(rows) == {(each.scenario, name) for name, each in lessons.items()}, rows


def main():
    check_invariants()
    here = pathlib.Path("some.patch")
    good = planted_patches.planted_from(here, GOOD)
    assert (good.name, good.what, good.kind) == ("some", "What it is, in two lines.", "election")
    assert (good.reference, good.seeds, good.scenario) == ("a/b issue #1", 20, "")
    own = planted_patches.planted_from(here, GOOD.replace("a/b issue #1: what happened", "our own"))
    assert own.reference == "" and own.source == ""
    for old, new, words in BROKEN:
        assert old in GOOD, old
        try:
            planted_patches.planted_from(here, GOOD.replace(old, new))
        except planted_patches.BadPatch as problem:
            assert words in str(problem), f"{new!r}: {problem}"
        else:
            raise AssertionError(f"{new!r} in place of {old!r} is not refused")
    patches = planted_patches.all_planted(HERE)
    assert len(patches) >= 73
    check_lessons(patches)
    assert len({planted.name for _, planted in planted_incidents.gallery(patches)}) >= 12
    assert planted_in(good, "  if (a && b) f();") == "  if (a) f();"
    assert "0 times" in planted_in(good, "if (b)") and "2 times" in planted_in(good, "if (a && b) if (a && b)")
    for planted in patches:
        planted_patches.changed_files(planted, HERE.parents[1])
    assert (HERE / "README.md").read_text() == planted_table.markdown(patches), \
        "run tests/planted_bugs/run --check --markdown tests/planted_bugs/README.md"
    print(f"counts: planted bugs: {len(patches)} patches, "
          f"{sum(1 for planted in patches if planted.reference)} of other implementations")


if __name__ == "__main__":
    main()
