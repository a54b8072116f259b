"""A planted bug is a file NAME.bug in this folder. It begins with a header, each line after "# ":

    what the bug is, in one or more lines
    kind: one of KINDS
    source: OWNER/NAME issue|pull request #N ...: what happened there    ("our own" or no line: not from a report)
            or URL: what happened there
    seeds: N         the hunt must find it within N seeds,
    or scenario: S   scenario S, written for the broken rule, must fail,
    or verify: S     two runs of scenario S must differ,
    or real: S       the bug is in .cc files of net, and tests/cluster/scenarios/S.toml must fail with --real,
    or test: T       the bug only moves a threshold, and the unit test tests/sim/T_test.cc must fail
    invariant: NAME  the violation that last found it, with `seeds` or `scenario`; `run --record` writes this line.
                     With `real`, the violation that each run must end with

One or more replacements follow. The old text must be in its file exactly once; line breaks and indentation do not count.

    @ core/raft/quorum.h
    -the old text, in one or more lines
    +the new text, in any number of lines

Only the core is compiled with the bug, so a bug in a header must not change the layout of a type that sim uses.
Anything else is an error, so that the table of all bugs is complete."""

import dataclasses
import pathlib
import re

KINDS = ("election", "replication", "commit", "persistence", "snapshot", "membership", "reads", "sessions", "liveness",
         "detection", "determinism", "store", "forwarding", "watches", "leases", "users", "service")
# A source begins with a report that anyone can look up.
REFERENCE = re.compile(r"[\w.-]+/[\w.-]+ (?:issue|pull request) #\d+|https://[^\s:]+")
FINDERS = ("seeds", "scenario", "verify", "test", "real")
KEYS = ("kind", "source", *FINDERS, "invariant")
# Matches a misspelled key.
LIKE_A_KEY = re.compile(r"#\s*(kind|source|seeds?|scenario|verify|test|real|invariant)s?\s*:", re.IGNORECASE)


class BadPatch(Exception):
    """Names the patch and the error in its header."""


@dataclasses.dataclass(frozen=True)
class Planted:
    path: pathlib.Path
    what: str
    kind: str
    source: str  # empty: our own
    seeds: int  # 0: found by a scenario or by verify
    scenario: str
    verify: str  # a scenario
    replacements: list  # of (file, old text, new text)
    test: str = ""
    invariant: str = ""  # empty: not recorded
    real: str = ""  # a scenario

    @property
    def name(self):
        return self.path.stem

    @property
    def ends_in_violation(self) -> bool:
        """Whether a hunt or a scenario finds it. Only those name a violation."""
        return not (self.verify or self.test)

    @property
    def reference(self):
        """The report, short enough for a table."""
        return REFERENCE.match(self.source).group() if self.source else ""


def head_of(text):
    return text.split("\n@ ", 1)[0].splitlines()


def replacements_in(name, text):
    for block in text.rstrip("\n").split("\n@ ")[1:]:
        file, *lines = block.split("\n")
        old, new = ("\n".join(line[1:] for line in lines if line.startswith(sign)) for sign in "-+")
        if not old.strip() or not all(line.startswith(("-", "+")) for line in lines):
            raise BadPatch(f"{name}: after '@ {file}' come the old text, each line after -, and the new one after +")
        yield file, old, new


def changed_files(planted, root):
    """The text of each file that the bug changes, with the bug. Raises BadPatch."""
    texts = {}
    for file, old, new in planted.replacements:
        if not (root / file).is_file():
            raise BadPatch(f"{planted.path.name}: {file} does not exist")
        pattern = r"\s+".join(map(re.escape, old.split()))
        texts[file], count = re.subn(pattern, lambda _: new.strip(), texts.get(file) or (root / file).read_text())
        if count != 1:
            raise BadPatch(f"{planted.path.name}: {file} has this text {count} times, not once:\n{old}")
    return texts


def planted_from(path, text):
    """Parses the patch's header. Raises BadPatch."""
    values, what = {}, []
    for line in head_of(text):
        if not line.startswith("# "):
            raise BadPatch(f"{path.name}: '{line}' is not a line of the header")
        key, _, value = line[2:].partition(": ")
        if key in KEYS:
            if key in values:
                raise BadPatch(f"{path.name} says '# {key}:' twice")
            values[key] = value.strip()
        elif LIKE_A_KEY.match(line):
            raise BadPatch(f"{path.name}: '{line}' is not '# KEY: VALUE' with KEY one of {', '.join(KEYS)}")
        else:
            what.append(line[2:])
    check_values(path.name, text, values, what)
    source = values.get("source", "our own")
    return Planted(path, " ".join(what), values["kind"], "" if source == "our own" else source,
                   int(values.get("seeds", 0)), values.get("scenario", ""), values.get("verify", ""),
                   list(replacements_in(path.name, text)), values.get("test", ""), values.get("invariant", ""),
                   values.get("real", ""))


def check_values(name, text, values, what):
    if "\n@ " not in text:
        raise BadPatch(f"{name} has no patch after its header")
    if not what:
        raise BadPatch(f"{name} does not say what the bug is")
    if values.get("kind") not in KINDS:
        raise BadPatch(f"{name} needs a line '# kind: K', K one of {', '.join(KINDS)}")
    if sum(key in values for key in FINDERS) != 1:
        raise BadPatch(f"{name} needs either a line '# seeds: N', '# scenario: NAME', '# verify: NAME', "
                       "'# real: NAME' or '# test: NAME'")
    if not re.fullmatch(r"[1-9]\d*", values.get("seeds", "1")):
        raise BadPatch(f"{name}: '{values['seeds']}' is not a number of seeds")
    for key in ("scenario", "verify", "real"):
        if not re.fullmatch(r"\w+", values.get(key, "some")):
            raise BadPatch(f"{name}: '{values[key]}' is not the name of a scenario")
    if "invariant" in values and ("verify" in values or "test" in values):
        raise BadPatch(f"{name}: only a bug with '# seeds:', '# scenario:' or '# real:' has an invariant")
    if "real" in values and "invariant" not in values:
        raise BadPatch(f"{name} needs a line '# invariant: NAME', because it has '# real:'")
    source = values.get("source", "our own")
    if source != "our own" and not (REFERENCE.match(source) and ": " in source):
        raise BadPatch(f"{name}: a source is 'OWNER/NAME issue #N: what happened there' (or pull request), or 'our own'")


def with_invariant(text: str, invariant: str) -> str:
    """The text of a patch whose header ends with this invariant, and names no other."""
    head = [line for line in head_of(text) if not line.startswith("# invariant: ")]
    return "\n".join([*head, f"# invariant: {invariant}"]) + text[text.index("\n@ "):]


def all_planted(folder):
    """All patches in the folder, by name. Raises BadPatch."""
    return [planted_from(path, path.read_text()) for path in sorted(folder.glob("*.bug"))]
