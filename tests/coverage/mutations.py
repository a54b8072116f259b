"""Finds the mechanical mutants of a C++ file, and writes them behind the switch `is_mutant(number)`.

The search uses regular expressions, not a parser. It relies on clang-format, which puts spaces around binary
operators but not around the angle brackets of templates."""

import collections
import dataclasses
import hashlib
import re
from collections.abc import Iterator
from pathlib import PurePath

OPERATORS = {"<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "==", "&&": "||", "||": "&&"}
LITERAL = r"""//.*|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\])+'"""
# Matches assertions, compile-time expressions and template arguments.
NOT_MUTATED = (r"\b(VESPER_CHECK|static_assert|requires)\b[^;]*|\bif constexpr .*|\bconstexpr\b[^;]*"
               r"|(?<=\w)<[\w:, *&]+>")
# Matches the tokens that delimit a condition, because they bind less tightly than ||.
SEPARATOR = r"[,;]|\s[-+|&]?=\s|\s[?:]\s|\breturn\s"
# A call, an assignment or a jump. A declaration has a space after its type, and so does not match.
STATEMENT = (r"(?:[;{}]\s*\n +|\)\s+|\belse )(?!(?:if|for|while|switch|const|noexcept|override)\b)"
             r"(?=(?:return|continue|break);|\+\+|--|[a-z][\w.:>\[\]-]*(?:\(| [-+|&^]?=\s))")


@dataclasses.dataclass(frozen=True)
class Mutant:
    name: str  # depends on the mutated text but not on its line, so it outlasts edits elsewhere
    file: str
    line: int
    begin: int
    end: int
    before: str
    after: str  # empty: the statement is dropped

    def overlaps(self, other: "Mutant") -> bool:
        return self.file == other.file and self.begin < other.end and other.begin < self.end


def covered(pattern: str, filler: str, text: str) -> str:
    return re.sub(pattern, lambda found: (" " if found[0].startswith("//") else filler) * len(found[0]), text)


def on_one_line(text: str) -> str:
    return re.sub(r"\s*( //.*)?\n\s*(//.*\n\s*)*", " ", text)


def edge(code: str, at: int, step: int) -> int:
    """Walks from `at` to the nearest semicolon or unmatched bracket."""
    depth = 0
    while depth > 0 or code[at] != ";":
        depth += step * ((code[at] in "([{") - (code[at] in ")]}"))
        if depth < 0:
            break
        at += step
    return at


def changes(text: str) -> Iterator[tuple[int, int, str]]:
    code = covered(NOT_MUTATED, "_", covered(LITERAL, "_", text))
    parts = covered(SEPARATOR, ";", code)
    for found in re.finditer(r"\b(?:if|while) \(", code):
        begin, end = found.end(), edge(parts, found.end(), 1)
        if code[end] == ")":
            yield begin, end, f"!({text[begin:end]})"
    for found in re.finditer(r"(?<= )([<>]=?|[=!]=|&&|\|\|)(?=\s+[^\s{.])", code):
        begin, end = edge(parts, found.start(), -1) + 1, edge(parts, found.end(), 1)
        begin = end - len(code[begin:end].lstrip())
        yield begin, end, text[begin:found.start()] + OPERATORS[found[0]] + text[found.end():end]
    for found in re.finditer(STATEMENT, code):
        end = edge(code, found.end(), 1)
        if code[end] == ";":
            yield found.end(), end + 1, ""


def mutants_of(file: str, text: str) -> Iterator[Mutant]:
    seen: collections.Counter[tuple[str, str]] = collections.Counter()
    for begin, end, after in changes(text):
        change = on_one_line(text[begin:end]), on_one_line(after)
        seen[change] += 1
        digest = hashlib.sha256(f"{PurePath(file).name} {change} {seen[change]}".encode()).hexdigest()
        yield Mutant(f"{PurePath(file).stem}-{digest[:6]}", file, text.count("\n", 0, begin) + 1, begin, end, *change)


def with_switches(file: str, text: str, mutants: list[Mutant]) -> str:
    """Returns `text` with each mutant of `file` behind `is_mutant(N)`, where N is the mutant's index in `mutants`.
    Requires: no two mutants overlap. Ensures: the lines keep their numbers."""
    for number, mutant in sorted(enumerate(mutants), key=lambda pair: -pair[1].begin):
        if mutant.file == file:
            old = text[mutant.begin:mutant.end]
            new = (f"(is_mutant({number}) ? bool({mutant.after}) : bool({old}))" if mutant.after
                   else f"{{ if (!is_mutant({number})) {old} }}")
            text = text[:mutant.begin] + new + text[mutant.end:]
    return text
