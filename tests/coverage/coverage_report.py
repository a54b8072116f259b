"""Reads what llvm-cov measured, applies the reasons of unreachable.txt, and formats the result."""

import collections
import dataclasses
import itertools
import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

KINDS = ("lines", "branches", "functions")
ASSERTION = re.compile(r"\s*VESPER_(CHECK|UNREACHABLE)\b")
# Branches on these lines are not counted. A constant condition always goes the same way. A switch never takes its
# implicit default, because the compiler demands a case for each value of an enum.
ONE_SIDED = re.compile(r"\b(switch \(|if constexpr |while \(true\))")

Place = tuple[str, int]  # a file and a line


@dataclasses.dataclass(frozen=True, order=True)
class Item:
    """A line, a function, or one side of a branch. All instances of a template share one Item."""
    file: str
    line: int
    kind: str
    column: int = 0
    text: str = ""


Reached = dict[Item, bool]


@dataclasses.dataclass
class Excuse:
    entry: str
    places: set[Place]
    is_outside_node: bool


def items_of(function: dict[str, Any], file: str, source: list[str]) -> Iterator[tuple[Item, int]]:
    """Yields an Item for the function and for each side of its branches, with the number of times that it ran."""
    line, column = function["regions"][0][:2]
    yield Item(file, line, "functions", column, "never called: " + source[line - 1].strip()), function["count"]
    macros = {region[6]: region[:4] for region in function["regions"] if region[5] == 0 and region[6] != 0}
    # Clang sometimes counts all of `a && b` besides its parts, so only the shortest span at each place stays.
    branches = {(*each[:2], each[6]): each for each in sorted(function["branches"], reverse=True)}
    for *span, if_true, if_false, macro, _, _ in branches.values():
        if macro != 0 and macro not in macros:
            continue
        line, column, last_line, end = macros.get(macro, span)
        text = source[line - 1][column - 1:end - 1 if last_line == line and macro == 0 else None]
        if ASSERTION.match(text) or ONE_SIDED.search(source[line - 1]):
            continue
        yield Item(file, line, "branches", column, f"never true: {text}"), if_true
        if not text.startswith(("case ", "default:")):
            yield Item(file, line, "branches", column, f"never false: {text}"), if_false


def read(root: Path, functions: list[dict[str, Any]], lcov: str, counted: set[str]) -> Reached:
    """Returns whether each Item of core was reached. Only the functions in `counted`, which have profile counters, are
    included. An inline function that core itself never uses has no counters."""
    sources = {path: path.read_text().splitlines() for path in (root / "core").rglob("*") if path.is_file()}
    reached: Reached = collections.defaultdict(bool)
    measured: set[Place] = set()
    for function in functions:
        path = Path(function["filenames"][0])
        if path in sources and function["name"] in counted:
            file = path.relative_to(root).as_posix()
            first, _, last = function["regions"][0][:3]
            measured.update((file, line) for line in range(first, last + 1))
            for item, count in items_of(function, file, sources[path]):
                reached[item] |= count > 0
    for name, record in re.findall(r"^SF:(.*?)\n(.*?)^end_of_record", lcov, re.MULTILINE | re.DOTALL):
        file = Path(name).relative_to(root).as_posix()
        for line, times in re.findall(r"^DA:(\d+),(\d+)", record, re.MULTILINE):
            text = sources[Path(name)][int(line) - 1]
            if (file, int(line)) in measured and re.search(r"\w", text) and "VESPER_UNREACHABLE" not in text:
                reached[Item(file, int(line), "lines")] = times != "0"
    return reached


def block_at(source: list[str], line: int) -> range:
    """The line, and the deeper indented lines that follow it."""
    deeper = " " * (len(source[line - 1]) - len(source[line - 1].lstrip()) + 1)
    inner = itertools.takewhile(lambda text: not text or text.startswith(deeper), source[line:])
    return range(line, line + 1 + len(list(inner)))


def read_excuses(root: Path, text: str) -> list[Excuse]:
    """See unreachable.txt for the format."""
    excuses = []
    for paragraph in text.strip().split("\n\n"):
        if not paragraph.startswith("#"):
            raise ValueError(f"no reason is given for: {paragraph}")
        for entry in re.findall(r"^[^#\n].*", paragraph, re.MULTILINE):
            file, _, fragments = entry.partition(": ")
            source = (root / file).read_text().splitlines() if (root / file).exists() else []
            for fragment in fragments.split(" | "):
                places = {(file, each) for line, code in enumerate(source, 1) if fragment in code
                          for each in block_at(source, line)}
                excuses.append(Excuse(f"{file}: {fragment}", places, paragraph.startswith("# Outside a node:")))
    return excuses


def stale(reached: Reached, excuses: Iterable[Excuse]) -> list[str]:
    missed = {(item.file, item.line) for item in reached if not reached[item]}
    return [excuse.entry for excuse in excuses if excuse.places.isdisjoint(missed)]


def without(reached: Reached, excuses: Iterable[Excuse]) -> Reached:
    excused = {place for excuse in excuses for place in excuse.places}
    return {item: was for item, was in reached.items() if was or (item.file, item.line) not in excused}


def share(reached: Reached, belongs: Callable[[Item], bool]) -> str:
    chosen = [was for item, was in reached.items() if belongs(item)]
    return f"{100 * sum(chosen) / len(chosen):.1f} % of {len(chosen):>5}" if chosen else "-"


def table(title: str, reached: Reached) -> str:
    rows = [[title, *KINDS]]
    for folder in [*sorted({"/".join(item.file.split("/")[:2]) for item in reached}), "core"]:
        rows.append([folder, *(share(reached, lambda item: item.kind == kind and item.file.startswith(folder + "/"))
                               for kind in KINDS)])
    return "\n".join("{:24}{:>20}{:>20}{:>20}".format(*row) for row in rows)


def tables(reached: Reached, excuses: list[Excuse]) -> str:
    in_node = without(reached, [excuse for excuse in excuses if excuse.is_outside_node])
    return "\n\n".join([table("all code", reached), table("what a node runs", in_node),
                        table("what a seed can reach", without(reached, excuses))])


def unreached(reached: Reached) -> list[str]:
    """Lists the functions and branches that were never reached. Omits a branch whose whole line never ran, because the
    list already has the function or the earlier branch that leads to that line."""
    return [f"{item.file}:{item.line}: {item.text}" for item in sorted(reached) if item.text and not reached[item]
            and (item.kind == "functions" or reached.get(Item(item.file, item.line, "lines")))]
