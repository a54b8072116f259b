"""The table of the planted bugs: printed while they are searched for, and written to a Markdown file."""

import dataclasses
import statistics
import typing

import planted_patches
import planted_runs


@dataclasses.dataclass
class Row:
    planted: planted_patches.Planted
    invariant: str  # empty: not found
    seed: str
    build_cpu: float
    cpu: float
    shrunk: typing.Optional[planted_runs.Shrunk]
    why_missed: str = "NOT FOUND"

    @property
    def finder(self):
        planted = self.planted
        named = planted.scenario or planted.real or planted.test
        return named or (f"verify {planted.verify}" if planted.verify else str(planted.seeds))

    def small(self):
        """Steps before and after, and the seconds that it took."""
        if self.shrunk is None:
            return "-"
        end = "" if self.shrunk.is_same else ", ANOTHER INVARIANT"
        end += "" if self.shrunk.is_cured else ", FAILS WITHOUT THE BUG"
        return f"{self.shrunk.before} -> {self.shrunk.after} in {self.shrunk.seconds:.1f} s{end}"

    def cells(self, with_shrink):
        found = "found" if self.invariant else self.why_missed
        cells = [self.planted.name, self.planted.kind, self.planted.reference or "our own", found, self.invariant or "-",
                 self.seed if self.invariant else "-", self.finder, f"{self.build_cpu:.2f}", f"{self.cpu:.2f}"]
        return cells + [self.small()] if with_shrink else cells


HEADS = ("bug", "kind", "source", "found", "invariant", "first seed", "seeds", "build s", "search s")
SHRINK_HEAD = "steps made fewer"
WIDTHS = (36, 12, 38, 10, 26, 10, 26, 7, 8, 0)


def heads(with_shrink):
    return HEADS + (SHRINK_HEAD,) if with_shrink else HEADS


def print_line(cells):
    print(" ".join(f"{cell:{width}}" for cell, width in zip(cells, WIDTHS)).rstrip(), flush=True)


def totals(rows):
    """Sentences that summarise the table."""
    found = [row for row in rows if row.invariant]
    sourced = [row for row in rows if row.planted.reference]
    threads = {row.planted.reference for row in sourced}
    lines = [f"planted bugs: found {len(found)} of {len(rows)}",
             f"of other implementations: found {sum(1 for row in sourced if row.invariant)} of {len(sourced)}, "
             f"from {len(threads)} reports"]
    if found:
        lines.append(f"median CPU seconds of the hunts that found one: {statistics.median(r.cpu for r in found):.2f}")
    small = [row.shrunk for row in rows if row.shrunk]
    if small:
        lines.append(f"median steps: {statistics.median(s.before for s in small):g} before, "
                     f"{statistics.median(s.after for s in small):g} after; median seconds to make them small: "
                     f"{statistics.median(s.seconds for s in small):.1f}; failed again twice by the same invariant: "
                     f"{sum(s.is_same for s in small)} of {len([row for row in found if not row.planted.verify])}")
    return lines


def kinds(rows):
    counts = []
    for kind in planted_patches.KINDS:
        of_kind = [row for row in rows if row.planted.kind == kind]
        if of_kind:
            counts.append(f"{kind} {sum(1 for row in of_kind if row.invariant)}/{len(of_kind)}")
    return "by kind: " + ", ".join(counts)


def markdown(bugs):
    """The whole page."""
    def row(name, some):
        counts = (len(some), sum(bool(bug.reference) for bug in some), sum(bug.seeds > 0 for bug in some),
                  sum(bug.seeds == 0 for bug in some))
        return f"| {name} | {' | '.join(map(str, counts))} |"

    return "\n".join([
        "# Planted bugs", "",
        "Planted bugs test the simulator: each `.bug` file here is a patch that a hunt or a scenario must detect.",
        "A unit test detects one that only moves a threshold.",
        "The bugs `net_*` are in code that the simulator does not run, so a scenario on real processes must detect them.",
        "[Plant a bug](../../core/CONTRIBUTING.md#plant-a-bug) shows how to write and run one, and how to generate this page.",
        "A bug from another implementation names its report. [Some known bugs are not planted](EQUIVALENT.md).", "",
        "| kind | bugs | of other implementations | for the hunt to find | for a scenario or test |",
        "|---|---|---|---|---|",
        *(row(kind, [bug for bug in bugs if bug.kind == kind]) for kind in planted_patches.KINDS), row("all", bugs), ""])
