"""Plants bugs in net/, which the simulator does not run, and looks for each with `vesper-sim run --real`.

No single file of a unity build can be replaced. So the files that get a bug are compiled as one translation unit, again
for each bug, and the rest of their library only once. All other objects come from an ordinary build."""

import re
import shutil
import sys
import tempfile
from pathlib import Path

import planted_build
import planted_patches
import planted_table
from planted_patches import Planted
from planted_runs import REAL_SCENARIOS, ROOT, WORK
from support.linker import Linker
from support.timed_runs import Done, must, run

FOLDER = WORK / "real"
RUNS = 3  # no two real runs are the same, so a bug must fail in each of these


class ServerBuilder:
    def __init__(self, build: Path, bugs: list[Planted]) -> None:
        """Ensures: FOLDER has vesper-sim, which takes the vesperd beside it."""
        FOLDER.mkdir(parents=True, exist_ok=True)
        shutil.copy(build / "apps/vesper-sim", FOLDER)
        self.linker = Linker(build, FOLDER / "vesperd", "apps/vesperd", folder="net")
        self.files = sorted({file for planted in bugs for file, _, _ in planted.replacements})
        self.archives = [name for name, sources in self.linker.libraries.items() if set(sources) & set(self.files)]
        self.compile("rest", [source for name in self.archives for source in self.linker.libraries[name]
                              if source not in self.files])

    def compile(self, name: str, sources: list[str]) -> float:
        planted_build.write_includes(FOLDER / f"{name}.cc", sources)
        command = [*self.linker.commands[self.archives[0]], "-O0", "-w", "-c", f"{name}.cc"]
        return must(command, f"compiling {name}.cc", cwd=FOLDER).cpu

    def plant(self, planted: Planted | None) -> float:
        """Links vesperd with this bug, or with none. Returns the CPU seconds."""
        texts = planted_patches.changed_files(planted, ROOT) if planted else {}
        planted_build.write_texts(texts, FOLDER / "changed")
        # Not by the include path: ccache would not notice that a changed file hides the original.
        sources = [f"changed/{file}" if file in texts else file for file in self.files]
        return self.compile("unit", sources) + self.linker.link(
            [FOLDER / "unit.o", FOLDER / "rest.o"], *planted_build.QUICK_LINKER, replaced=self.archives)


def play(scenario: str, seed: int) -> Done:
    with tempfile.TemporaryDirectory() as kept:  # a failed run leaves its logs in TMPDIR
        return run(["env", f"TMPDIR={kept}", FOLDER / "vesper-sim", "run", REAL_SCENARIOS / f"{scenario}.toml",
                    "--real", "--seed", str(seed)])


def look_for(planted: Planted, builder: ServerBuilder) -> planted_table.Row:
    """The bug counts as found only if each run ends with the violation that the bug's file names."""
    row = planted_table.Row(planted, planted.invariant, "1", builder.plant(planted), 0, None)
    for seed in range(1, RUNS + 1):
        done = play(planted.real, seed)
        row.cpu += done.cpu
        if not done.failed or not re.search(rf"^FAIL .*\bviolation={planted.invariant} ", done.output, re.MULTILINE):
            print(f"{planted.path.name}: seed {seed} does not break {planted.invariant}:\n{done.output}",
                  file=sys.stderr)
            row.invariant = ""
    planted_table.print_line(row.cells(False))
    return row


def finds_all(chosen: list[Planted], patches: list[Planted], build: Path) -> bool:
    builder = ServerBuilder(build, [planted for planted in patches if planted.real])
    builder.plant(None)
    for scenario in sorted({planted.real for planted in chosen}):
        if (done := play(scenario, 1)).status != 0:
            sys.exit(f"vesperd without any planted bug fails:\n{done.output}")
        print(f"No bug planted: {scenario} passes", flush=True)
    planted_table.print_line(planted_table.heads(False))
    rows = [look_for(planted, builder) for planted in chosen]
    print(planted_table.totals(rows)[0])
    return all(row.invariant for row in rows)
