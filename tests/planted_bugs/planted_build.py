"""Links vesper-sim with one bug, and compiles as little as possible for it. All objects outside the core come from an
ordinary build. The optimiser copies functions between the files of a unity build, so no single file of such a build
can be replaced. There are two ways around that: LibraryBuilder is quicker for a few bugs, and Builder for many."""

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
PRECOMPILED = '#include <fmt/format.h>\n#include "core/node/context.h"\n'
# A bug whose limit is at most this many seeds is compiled without optimisation. Most such bugs are found within 100
# seeds, so optimising would take more time than it saves.
SHORT_SEARCH = 3000
QUICK_LINKER = [f"-fuse-ld={name}" for name in ("mold", "lld") if shutil.which(f"ld.{name}")][:1]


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


def write_bug(planted: planted_patches.Planted, changed: Path) -> set[str]:
    """Writes the files with the bug to `changed`, which must precede COPY on the include path. Returns their names."""
    return write_texts(planted_patches.changed_files(planted, COPY), changed)


def write_texts(texts: dict[str, str], changed: Path) -> set[str]:
    shutil.rmtree(changed, ignore_errors=True)
    for file, text in texts.items():
        (changed / file).parent.mkdir(parents=True, exist_ok=True)
        (changed / file).write_text(text)
    return set(texts)


def write_includes(unit: Path, sources: list[str]) -> None:
    unit.write_text("".join(f'#include "{source}"\n' for source in sources))


def compile_with(linker: Linker, flags: list[str], source: Path, output: Path) -> float:
    command = [linker.compiler, "-std=c++23", *flags, f"-I{COPY}", "-c", source, "-o", output]
    return float(must(command, f"compiling {source}", cwd=WORK).cpu)


def linker_for(planted: planted_patches.Planted, usual: Linker) -> Linker:
    return Linker(usual.build, usual.program, planted_runs.TESTS_TARGET) if planted.test else usual


class LibraryBuilder:
    """For each bug, compiles the libraries of the core that it affects. Needs no preparation."""

    def __init__(self, build: Path) -> None:
        """Ensures: PROGRAM has no bug."""
        self.linker = Linker(build, PROGRAM)
        shutil.copy(build / self.linker.target, PROGRAM)

    def plant(self, planted: planted_patches.Planted, program: Path = PROGRAM) -> float:
        """Like Builder.plant."""
        changed = program.parent / "changed"
        files = write_bug(planted, changed)
        affected = {archive: changed / f"{Path(archive).stem}.o" for archive, sources in self.linker.libraries.items()
                    if any(inputs_of(source) & files for source in sources)}

        def compile_library(archive: str) -> float:
            unit = affected[archive].with_suffix(".cc")
            write_includes(unit, self.linker.libraries[archive])
            level = "1" if planted.seeds > SHORT_SEARCH else "g"
            return compile_with(self.linker, [f"-O{level}", f"-I{changed}"], unit, affected[archive])

        with concurrent.futures.ThreadPoolExecutor(int(planted_runs.JOBS)) as pool:
            cpu = sum(pool.map(compile_library, affected))
        return cpu + linker_for(planted, self.linker).link(list(affected.values()), *QUICK_LINKER, output=program,
                                                           replaced=affected)


class Builder:
    """First compiles the whole core file by file, which takes minutes. For each bug, it then compiles only the affected
    files, as one translation unit that replaces their objects."""

    def __init__(self, build: Path) -> None:
        """Ensures: PROGRAM has no bug."""
        self.linker = Linker(build, PROGRAM)
        self.sources = sorted(path.relative_to(COPY).as_posix() for path in (COPY / "core").rglob("*.cc"))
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
        self.linker.link([object_of(source) for source in self.sources], *QUICK_LINKER)

    def compile(self, flags: list[str], source: Path, output: Path) -> float:
        return compile_with(self.linker, [f"-I{OBJECTS}", *flags], source, output)

    def write_unit(self, planted: planted_patches.Planted, changed: Path) -> tuple[Path, list[str]]:
        """Calls write_bug. Returns a file that includes all affected sources, and these sources."""
        files = write_bug(planted, changed)
        affected = [source for source in self.sources if inputs_of(source) & files]
        unit = changed / "unit.cc"
        write_includes(unit, affected)
        return unit, affected

    def plant(self, planted: planted_patches.Planted, program: Path = PROGRAM) -> float:
        """Builds `program` with the bug: vesper-sim, or the unit tests if one of them must find it. Returns the CPU
        seconds for compiling and linking. Threads may build programs in different folders at once."""
        changed = program.parent / "changed"
        unit, affected = self.write_unit(planted, changed)
        output = changed / "unit.o"
        kept = [object_of(source) for source in self.sources if source not in affected]
        linker = linker_for(planted, self.linker)
        level = 1 if planted.seeds > SHORT_SEARCH else 0
        flags = [f"-O{level}", f"-I{changed}"]
        # The linker keeps the first copy of an inline function. If the bug changes a header, the new object goes first,
        # so that the changed copy wins. Otherwise it goes last, so that an optimised copy from `kept` wins.
        if any(file.endswith(".h") for file, _, _ in planted.replacements):
            return self.compile(flags, unit, output) + linker.link([output, *kept], *QUICK_LINKER, output=program)
        return (self.compile([*flags, "-include", f"O{level}.h"], unit, output)
                + linker.link([*kept, output], *QUICK_LINKER, output=program))
