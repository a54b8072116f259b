#!/usr/bin/env python3
"""Checks that the violations in the source are exactly those that have a meaning in sim/check/meanings.cc.

The test finds violations with patterns for the code that reports them. If no pattern matches a new way of reporting
a violation, the test fails because that violation's meaning seems unused. In that case, add a pattern here."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE = ROOT / "sim/check/meanings.cc"
FOLDERS = ("sim/check", "sim/scenario", "sim/run", "sim/shrink", "sim/explore", "sim/serve", "sim/property",
           "apps/vesper-sim", "apps/property")
# These files are skipped, because their fail() reports bad input and not a violation.
READERS = ("sim/check/clients/history.cc", "sim/check/clients/json_members.cc",
           "sim/check/coverage/coverage.cc", "sim/check/liveness/recovery.cc",
           "apps/vesper-sim/hunt/shard_file.cc")

NAME = r'"([a-z]+(?:-[a-z]+)*)"'
TOKEN = re.compile(r'''"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'|//[^\n]*|.''', re.DOTALL)
# In these calls, the first argument that matches NAME is the violation's name.
CALL = re.compile(r"\b(?:report|report_within|report_end|blame|require|fail)\(|\bOverdue(?: \w+)?[({]|\bViolation\{")
# In a call of expect(), the violation's name is the fourth argument.
EXPECT = re.compile(r"\bexpect\(")
ELSEWHERE = (rf"\.(?:invariant|violation) = {NAME}", rf"\brule = {NAME}", r" violation=([a-z-]+)",
             rf'\? {NAME} : "linearizability"')
# Additional patterns for the names of violations. Each pattern applies to one file only.
BY_FILE = {
    "sim/property/case.cc": rf"(?:return |,\s+)\{{{NAME},",
    "sim/run/remark.h": rf"kStrict = {NAME}",
    "apps/vesper-sim/watch.h": rf"string_view k\w+ = {NAME}",
    "apps/vesper-sim/serve/trial.h": rf"string_view k\w+ = {NAME}",
}


def arguments(code, begin):
    """Returns the arguments of the call whose bracket opens just before `begin`."""
    found, depth = [""], 0
    for token in TOKEN.finditer(code, begin):
        text = token.group()
        depth += (text in "({[") - (text in ")}]")
        if depth < 0:
            break
        if text == "," and depth == 0:
            found.append("")
        else:
            found[-1] += text
    return [each.strip() for each in found]


def first_name(candidates):
    return [found.group(1) for each in candidates if (found := re.fullmatch(NAME, each))][:1]


def violations_in(text, file=""):
    code = "".join(token for token in TOKEN.findall(text) if not token.startswith("//"))
    names = set()
    for call in CALL.finditer(code):
        names.update(first_name(arguments(code, call.end())))
    for call in EXPECT.finditer(code):
        names.update(first_name(arguments(code, call.end())[3:]))
    for pattern in (*ELSEWHERE, *([BY_FILE[file]] if file in BY_FILE else [])):
        names.update(re.findall(pattern, code))
    return names


class Violations(unittest.TestCase):
    def test_finds_each_form_of_a_report(self):
        for code in ('violations_.report(\n  "a-b", "text");', 'v.blame({id, f(1, 2)}, "a-b", " waits");',
                     'facts_.require(c == \',\', "a-b", "waits");', 'Overdue due_{facts_, "a-b", "work"};',
                     'expect(false, reply, "unasked", "a-b");', 'return Violation{.invariant = "a-b"};',
                     'fail("a-b", "why");  // fail("other")'):
            self.assertEqual(violations_in(code), {"a-b"}, code)

    def test_each_violation_has_a_meaning_and_each_meaning_a_violation(self):
        meant = set(re.findall(rf"\{{Area::k\w+,\s+{NAME}", TABLE.read_text()))
        reported = {}
        for path in (path for folder in FOLDERS for path in sorted((ROOT / folder).rglob("*"))):
            file = path.relative_to(ROOT).as_posix()
            if path.suffix in (".h", ".cc") and file not in READERS:
                reported.update(dict.fromkeys(violations_in(path.read_text(), file), file))
        self.assertEqual({name: file for name, file in reported.items() if name not in meant}, {},
                         "give these violations a meaning in sim/check/meanings.cc")
        self.assertEqual(meant - set(reported), set(), "nothing seems to report these violations")


if __name__ == "__main__":
    unittest.main()
