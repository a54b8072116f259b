"""Which invariants have shown that they can fail: by a planted bug that they find, or in a test.

A test counts for an invariant only if it demands that violation, so the name alone is not enough. In a C++ test
case, the name must be in one of these places:

    CHECK(invariant(violations) == "vote-once");   compared with a violation, also as a branch of `?:`
    expected = "vote-once";                        assigned, in a case that compares a violation with a variable
    {2, "vote-once", "why"}                        in a row of such a case; a list of only strings is no row

In Python, `assertIn` must look for `violation=vote-once`. A test that demands a violation in another way is not seen,
so the rule errs towards asking for one more test."""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from planted_patches import BadPatch, Planted

MEANINGS = "sim/check/meanings.cc"
# The violations of these areas are verdicts on a scenario, a process or a user's program.
OTHER_AREAS = ("Scenario", "Process", "Property", "Serve")

STRING = r'"(?:\\.|[^"\\\n])*"'
NAME = r'"([a-z]+(?:-[a-z]+)*)"'
COMMENT_OR_STRING = re.compile(rf'//[^\n]*|R"(\w*)\(.*?\)\1"|{STRING}', re.DOTALL)
# Its group is the right side. With `||`, the assertion could hold without the violation.
COMPARISON = re.compile(r"\b(?:CHECK|REQUIRE)\([^;|]*?(?:invariant|violation|verdict|broken)[^;|=]*==([^;|]*);")
INNERMOST_BRACES = re.compile(r"\{([^{};]*)\}")


def areas(root: Path) -> dict[str, str]:
    """The area of each violation, by its name."""
    return {name: area for area, name in re.findall(rf"\{{Area::k(\w+),\s+{NAME}", (root / MEANINGS).read_text())}


def only_names(code: str) -> str:
    """Removes the comments, and empties each string that cannot be the name of a violation."""
    def kept(found: re.Match[str]) -> str:
        text = found.group()
        return "" if text.startswith("//") else text if re.fullmatch(NAME, text) else '""'

    return COMMENT_OR_STRING.sub(kept, code)


def row_cells(case: str) -> Iterator[str]:
    """The cells of each row of a table, without what is nested in them."""
    count = 1
    while count:
        for inside in INNERMOST_BRACES.findall(case):
            cells = [cell.strip() for cell in re.sub(r"\([^()]*\)", "()", inside).split(",") if cell.strip()]
            if not all(re.fullmatch(STRING, cell) for cell in cells):
                yield from cells
        case, count = INNERMOST_BRACES.subn("nested", case)


def demanded_in_cpp(code: str) -> set[str]:
    names = set()
    for case in only_names(code).split("TEST_CASE")[1:]:
        for right in COMPARISON.findall(case):
            names.update(re.findall(rf"(?:^|[?:])\s*{NAME}", right))
            if '"' not in right:
                names.update(re.findall(rf"\b(?:expected|rule|invariant) = {NAME};", case))
                names.update(cell.strip('"') for cell in row_cells(case) if re.fullmatch(NAME, cell))
    return names


def demanded_in_python(code: str) -> set[str]:
    return set(re.findall(r'^\s*self\.assertIn\("[^"]*\bviolation=([a-z-]+)', code, re.MULTILINE))


def failing_in_tests(root: Path) -> set[str]:
    folder = root / "tests/sim"
    return set().union(*(demanded_in_cpp(path.read_text()) for path in folder.glob("*_test.cc")),
                       *(demanded_in_python(path.read_text()) for path in folder.glob("*_test.py")))


def check_names(patches: Iterable[Planted], root: Path) -> None:
    """Raises BadPatch if a bug names a violation that does not exist."""
    known = areas(root)
    for planted in patches:
        if planted.invariant and planted.invariant not in known:
            raise BadPatch(f"{planted.path.name}: {MEANINGS} has no violation '{planted.invariant}'")


def unproven(patches: Iterable[Planted], root: Path) -> list[str]:
    """The invariants with neither a planted bug nor a test in which they fail."""
    proven = {planted.invariant for planted in patches} | failing_in_tests(root)
    return [name for name, area in areas(root).items() if area not in OTHER_AREAS and name not in proven]
