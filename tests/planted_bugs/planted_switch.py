"""Links vesper-sim with a bug that is off when a simulated world begins, and on after an event.

Neither core nor sim has a switch. The program holds each function of the patched files twice, as NAME.correct and
NAME.planted. NAME itself becomes a few instructions, which test one flag and jump to either copy. In the same way, the
world's constructor first clears that flag, and the function that carries out the event first sets it."""

import copy
import platform
import re
import sys
import typing
from pathlib import Path

import planted_build
import planted_patches
from support.linker import Linker
from support.timed_runs import must

# These match the demangled names of functions that are not inline, whatever their parameters are.
NEW_WORLD = r"vesper::sim::(World|WorldImpl)::\1\("
EVENTS = {"restart": r"vesper::sim::(World|WorldImpl)::crash\(",
          "restore": r"vesper::node::restoration_of_member\(",
          "force": r"vesper::node::read_survivor\("}


class Instructions(typing.NamedTuple):
    """None of them changes a register that holds an argument."""
    store: str  # sets the flag to {value}
    jump_if_on: str
    jump: str


PROCESSORS = {
    "x86_64": Instructions("movb ${value}, bug_is_on(%rip)", "cmpb $0, bug_is_on(%rip); jne {to}", "jmp {to}"),
    "aarch64": Instructions("adrp x16, bug_is_on; mov w17, {value}; strb w17, [x16, :lo12:bug_is_on]",
                            "adrp x16, bug_is_on; ldrb w16, [x16, :lo12:bug_is_on]; cbz w16, 1f; b {to}; 1:", "b {to}")}


class Symbol(typing.NamedTuple):
    name: str
    kind: str  # as nm prints it: T is a function that is not inline, W an inline function
    place: str  # SECTION:OFFSET


def symbols_in(file: Path, *flags: str) -> list[Symbol]:
    """The global symbols that this object defines, in the order of its table."""
    output = must(["nm", "--format=sysv", "--defined-only", "--extern-only", "--no-sort", *flags, file], "nm").output
    rows = ([cell.strip() for cell in line.rsplit("|", 6)] for line in output.splitlines() if "|" in line)
    return [Symbol(name, kind, f"{section}:0x{offset}") for name, offset, kind, *_, section in rows]


def functions_in(file: Path) -> list[Symbol]:
    return [symbol for symbol in symbols_in(file) if symbol.kind == "T"]


def objcopy(file: Path, options: list[str], output: Path) -> float:
    listed = output.with_suffix(".options")  # too long for a command line
    listed.write_text("\n".join(options))
    return float(must(["objcopy", f"@{listed}", file, output], f"objcopy of {file}").cpu)


def diverting(functions: list[Symbol], suffix: str) -> list[str]:
    """Options of objcopy that add the name NAME.suffix, and let another object take over every call of NAME."""
    return [option for name, _, place in functions
            for option in (f"--weaken-symbol={name}", f"--add-symbol={name}.{suffix}={place},global,function")]


def isolating(file: Path) -> list[str]:
    """Options of objcopy that keep the linker from giving this object's inline functions and vtables to any other."""
    return ["--remove-section=.group", *(
        f"--localize-symbol={name}" if kind == "W" or name.startswith("_ZTV") else f"--weaken-symbol={name}"
        for name, kind, _ in symbols_in(file) if kind != "T")]


def switches(stores: dict[str, int], doubled: set[str]) -> str:
    """Assembly for the functions that store a value in the flag, and for those that exist twice."""
    processor = PROCESSORS[platform.machine()]
    lines = ['.section .note.GNU-stack, "", %progbits', ".lcomm bug_is_on, 1", ".text"]
    for name in sorted({*stores, *doubled}):
        lines += [".balign 16", f".globl {name}", f".type {name}, %function", f"{name}:"]
        if name in stores:
            lines.append(processor.store.format(value=stores[name]))
        if name in doubled:
            lines.append(processor.jump_if_on.format(to=f"{name}.planted"))
        lines.append(processor.jump.format(to=f"{name}.correct"))
    return "\n".join([*lines, ""])


def with_objects_of_sim(linker: Linker) -> Linker:
    """A linker that names the objects of sim instead of their thin archives, so that each can be replaced."""
    def members(archive: str) -> list[str]:
        listed = must(["ar", "t", archive], "ar", cwd=linker.build).output
        return [str(linker.build.resolve() / name) for name in listed.splitlines()]

    result = copy.copy(linker)
    result.words = []
    for place, word in enumerate(linker.words):
        if not re.fullmatch(r"sim/.*\.a", word):
            result.words.append(word)
        elif word not in linker.words[:place]:
            result.words += members(word)
    return result


class SwitchingBuilder:
    def __init__(self, builder: planted_build.Builder, event: str) -> None:
        if platform.machine() not in PROCESSORS:
            sys.exit(f"--after needs one of these processors: {', '.join(PROCESSORS)}")
        self.builder = builder
        self.linker = with_objects_of_sim(builder.linker)
        self.core = [planted_build.object_of(source) for source in builder.sources]
        self.stores: dict[str, int] = {}  # the value that each function stores in the flag
        self.storing: dict[Path, list[Symbol]] = {}  # these functions, by object
        sim = [Path(word) for word in self.linker.words if word.endswith(".o") and Path(word).is_absolute()]
        named = [(file, symbol, readable.name) for file in (*self.core, *sim)
                 for symbol, readable in zip(symbols_in(file), symbols_in(file, "--demangle")) if symbol.kind == "T"]
        for value, pattern in enumerate((NEW_WORLD, EVENTS[event])):
            found = [(file, symbol) for file, symbol, readable in named if re.match(pattern, readable)]
            if not found:
                sys.exit(f"no function of core or sim matches {pattern}: correct this name in {__file__}")
            for file, symbol in found:
                self.stores[symbol.name] = value
                self.storing.setdefault(file, []).append(symbol)

    def plant(self, planted: planted_patches.Planted, program: Path) -> float:
        """Like Builder.plant. Requires: the bug changes no header."""
        folder = program.parent / "changed"
        unit, affected = self.builder.write_unit(planted, folder)
        with_bug, assembly = folder / "unit.o", folder / "switches.s"
        cpu = self.builder.compile(["-O0", f"-I{folder}", "-include", "O0.h"], unit, with_bug)
        correct = {file: functions_in(file) for file in map(planted_build.object_of, affected)}
        doubled = {symbol.name for functions in correct.values() for symbol in functions}
        cpu += objcopy(with_bug, diverting(functions_in(with_bug), "planted") + isolating(with_bug), with_bug)
        instead = {}
        for number, (file, functions) in enumerate({**self.storing, **correct}.items()):
            instead[str(file)] = output = folder / f"correct{number}.o"
            cpu += objcopy(file, diverting(functions, "correct"), output)
        assembly.write_text(switches(self.stores, doubled))
        linker = copy.copy(self.linker)
        linker.words = [str(instead.get(word, word)) for word in linker.words]
        core = [instead.get(str(file), file) for file in self.core]
        return cpu + linker.link([*core, with_bug, assembly], *planted_build.QUICK_LINKER, output=program)
