"""Links vesper-sim with one bug, and compiles as little as possible for it.

The core is compiled once, file by file, so no object has an inlined copy of another file's function. The files that a
bug affects are then compiled as one translation unit, which replaces their objects. All objects outside the core come
from an ordinary build."""

import concurrent.futures
import functools
import re
import shutil
from pathlib import Path

import planted_patches
import planted_runs
from planted_runs import COPY, PROGRAM, WORK
from support.linker import Linker
from support.timed_runs import must

OBJECTS = WORK / "objects"
CHANGED = WORK / "changed"  # holds the files with the planted bug; precedes COPY on the include path
PRECOMPILED = '#include <fmt/format.h>\n#include "core/node/node.h"\n'
# A bug whose limit is at most this many seeds is compiled without optimisation. Most such bugs are found within 100
# seeds, so optimising would take more time than it saves.
SHORT_SEARCH = 3000


@functools.cache
def inputs_of(file: str) -> frozenset[str]:
    """The file, and all of the project's headers that it reads."""
    included = re.findall(r'^#include "(.+)"', (COPY / file).read_text(), re.MULTILINE)
    return frozenset({file}).union(*map(inputs_of, included))


def object_of(source: str) -> Path:
    return OBJECTS / (source.replace("/", "_") + ".o")


def is_stale(output: Path, source: str) -> bool:
    return not output.exists() or any((COPY / each).stat().st_mtime > output.stat().st_mtime
                                      for each in inputs_of(source))


class Builder:
    def __init__(self, build: Path) -> None:
        """Ensures: PROGRAM has no bug."""
        self.linker = Linker(build, PROGRAM)
        self.sources = sorted(path.relative_to(COPY).as_posix() for path in (COPY / "core").rglob("*.cc"))
        shutil.rmtree(CHANGED, ignore_errors=True)
        OBJECTS.mkdir(exist_ok=True)
        early = ["-fpch-instantiate-templates"] if "clang" in self.linker.compiler else []
        for level in (0, 1):
            header = OBJECTS / f"O{level}.h"
            header.write_text(PRECOMPILED)
            self.compile([f"-O{level}", *early, "-x", "c++-header"], header, header.with_suffix(".h.gch"))
        stale = [source for source in self.sources if is_stale(object_of(source), source)]
        with concurrent.futures.ThreadPoolExecutor(int(planted_runs.JOBS)) as pool:
            list(pool.map(lambda source: self.compile(["-O1", "-include", "O1.h"], COPY / source, object_of(source)),
                          stale))
        self.linker.link([object_of(source) for source in self.sources])

    def compile(self, flags: list[str], source: Path, output: Path) -> float:
        command = [self.linker.compiler, "-std=c++20", f"-I{CHANGED}", f"-I{COPY}", *flags, "-c", source, "-o", output]
        return float(must(command, f"compiling {source}", cwd=OBJECTS).cpu)

    def plant(self, planted: planted_patches.Planted) -> float:
        """Builds the program with the bug `planted`. Returns the CPU seconds for compiling and linking."""
        texts = planted_patches.changed_files(planted, COPY)
        shutil.rmtree(CHANGED, ignore_errors=True)
        for file, text in texts.items():
            (CHANGED / file).parent.mkdir(parents=True, exist_ok=True)
            (CHANGED / file).write_text(text)
        affected = [source for source in self.sources if not inputs_of(source).isdisjoint(texts)]
        unit, output = CHANGED / "unit.cc", CHANGED / "unit.o"
        unit.write_text("".join(f'#include "{source}"\n' for source in affected))
        kept = [object_of(source) for source in self.sources if source not in affected]
        linker = self.linker
        if planted.test:
            linker = Linker(linker.build, planted_runs.TESTS, planted_runs.TESTS_TARGET)
        level = 1 if planted.seeds > SHORT_SEARCH else 0
        # The linker keeps the first copy of an inline function. If the bug changes a header, the new object goes first,
        # so that the changed copy wins. Otherwise it goes last, so that an optimised copy from `kept` wins.
        if any(file.endswith(".h") for file in texts):
            return self.compile([f"-O{level}"], unit, output) + linker.link([output, *kept])
        return self.compile([f"-O{level}", "-include", f"O{level}.h"], unit, output) + linker.link([*kept, output])
