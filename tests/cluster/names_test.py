"""Checks that the documentation and the programs' messages mention only commands, flags and messages that exist.

A flag after one of our commands must belong to that command. A flag after one of OTHER_PROGRAMS is not checked. Any
other flag must belong to one of our programs, or to another program that the same file mentions: either a script of
this repository, or a program in OTHER_FLAGS."""

import difflib
import os
import pathlib
import re

from support.harness import check, check_equal, main
from support.help_texts import help_as_etcd, help_texts, listed_flags

ROOT = pathlib.Path(__file__).resolve().parents[2]
OTHER_PROGRAMS = ("chown cmake ctr curl docker etcdctl etcdutl gdb git kubectl meson pkg-config "
                  "sha256sum systemctl tar").split()
# Flags of other programs that appear apart from the program's name.
OTHER_FLAGS = {"etcdctl": "--endpoints --learner --no-password --peer-urls --lease --ignore-value --ignore-lease "
                          "--prev-kv --from-key --range --sort-by", "meson": "--libdir",
               "curl": "--data-binary --data-urlencode", "jq": "--arg", "cargo": "--test-threads"}
# Scripts that pass their arguments on to another file.
WRAPPERS = {"tests/run": "tests/suite.py"}
# Phrases that only look like commands. The last one names a file format.
NOT_COMMANDS = ("vesper-sim of", "vesperctl reads", "vesperctl uses", "vesperctl member changes", "vesper-sim wrote",
                "vesper-sim shard")

FLAG = r"(?<![\w#-])--[a-z][a-z0-9-]*"
PROGRAM = rf"(?<![\w.-])(vesperd|vesperctl|vesper-sim|{'|'.join(OTHER_PROGRAMS)}) "
STRING = r'"(?:\\.|[^"\\\n])*"'


def pieces_of_page(text):
    """Yields each piece of code or prose, and whether it is prose."""
    for number, part in enumerate(re.split(r"^ *```.*$", text.replace("\\\n", " "), flags=re.MULTILINE)):
        if number % 2:
            is_diagram_or_session = re.search(r"^ *\$ |-->|─|\+--", part, re.MULTILINE)
            for line in part.splitlines():
                code, _, comment = line.partition("# ")
                yield code, bool(is_diagram_or_session) and not code.lstrip().startswith("$ ")
                yield comment, True
            continue
        for inner, piece in enumerate(part.split("`")):
            if inner % 2:
                yield " ".join(piece.split()), False
            else:
                yield from ((line, not line.startswith("    ")) for line in piece.splitlines())


def pieces_of_source(text):
    """Yields the lines of the string literals. It joins adjacent literals as the compiler does."""
    for raw, literals in re.findall(rf"""//.*|'(?:\\.|[^'\\])'|R"\(((?s:.*?))\)"|((?:{STRING}\s*)+)""", text):
        message = raw or "".join(each[1:-1] for each in re.findall(STRING, literals))
        yield from ((line, False) for line in message.split("\\n"))


def flags_of_others(text):
    flags = {flag for program, own in OTHER_FLAGS.items() if program in text for flag in own.split()}
    for example in re.findall(r"```(?:cpp|python)\n(.*?)```", text, re.DOTALL):
        flags.update(re.findall(f'"({FLAG})"', example))
    for name in set(re.findall(r"\b(?:apps|tests)/[\w/.-]*\w", text)):
        file = ROOT / WRAPPERS.get(name, name)
        if file.is_file() and (os.access(file, os.X_OK) or name in WRAPPERS or "examples" in file.parts):
            flags.update(re.findall(FLAG, file.read_text()))
    return flags


class Names:
    def __init__(self, programs):
        texts = help_texts(programs)
        self.flags = {command: listed_flags(text) | {"--help"} for command, text in texts.items()}
        of_etcd = re.findall(r"^  --.*", help_as_etcd(programs), re.MULTILINE)
        self.flags["vesperd"].update(" ".join(of_etcd).split())
        self.credentials = re.findall(r"^--\w+", texts["vesperctl"], re.MULTILINE)
        self.flags["vesperctl"].update(self.credentials, self.flags["vesperctl put"])
        self.all_flags = set().union(*self.flags.values())

    def resolve(self, command, rest, is_prose):
        """Extends the program name `command` with the subcommands at the start of `rest`. If a subcommand does not
        exist, the result is not a key of self.flags."""
        for word in rest.split():
            inner = [name.split()[-1] for name in self.flags if name.rpartition(" ")[0] == command]
            word = word.rstrip(".,:'\"")
            if not inner or not re.fullmatch(r"[a-z][a-z-]*", word) or f"{command} {word}" in NOT_COMMANDS:
                break
            if is_prose and word not in inner:
                # Any verb may follow here, so only a word that resembles a command counts.
                is_near = difflib.get_close_matches(word, inner, cutoff=0.8) or f" {word}-" in " ".join(["", *inner])
                if not is_near or word.removesuffix("s") in inner:
                    break
            command += " " + word
        return command

    def wrong_in_clause(self, clause, is_prose, anywhere):
        def unknown(text, known):
            for flag in re.findall(FLAG, text):
                name = flag.replace("--experimental-", "--")
                if name not in known and not (name.endswith("-") and any(each.startswith(name) for each in known)):
                    yield flag

        before, *parts = re.split(PROGRAM, clause)
        yield from unknown(before, anywhere)
        for program, rest in zip(parts[::2], parts[1::2]):
            if program in OTHER_PROGRAMS:
                continue
            if program == "vesperctl":
                rest = re.sub(rf"^((?:{'|'.join(self.credentials)})[ =]\S+ +)+", "", rest)
            command = self.resolve(program, rest, is_prose)
            if command not in self.flags:
                yield command
            else:
                is_hidden = rest.startswith(("$", '"$'))  # a variable may hold the command
                known = anywhere if is_prose or is_hidden else self.flags[command]
                known = known | set(self.credentials) if program == "vesperctl" else known
                yield from (f"{command} {flag}" for flag in unknown(rest, known))

    def wrong_in(self, text, pieces_of):
        anywhere = self.all_flags | flags_of_others(text) | {"--flag"}  # a placeholder
        # A page may show a mistake together with the program's answer.
        shown = re.findall(r"unknown (?:command|option) '([\w-]+)'", text)
        return [name for piece, is_prose in pieces_of(text) for clause in re.split(r"[;,.] | \| |&&| -- ", piece)
                for name in self.wrong_in_clause(clause, is_prose, anywhere) if name.split()[-1] not in shown]


def check_files(programs, files, pieces_of):
    names = Names(programs)
    check(len(files) > 20, f"too few files were found: {files}")
    wrong = [f"{file.relative_to(ROOT)}: {name}" for file in sorted(files)
             for name in names.wrong_in(file.read_text(), pieces_of)]
    check(not wrong, "\n".join(["these do not exist (for another program, see OTHER_FLAGS):", *wrong]))


def pages_name_only_what_exists(programs):
    folders = ("apps", "core", "net", "scenarios", "sim", "tests")
    pages = [page for folder in folders for page in (ROOT / folder).rglob("*.md")]
    check_files(programs, [ROOT / "README.md", *pages], pieces_of_page)


def sources():
    return [file for folder in ("apps", "core", "net", "sim") for file in (ROOT / folder).rglob("*")
            if file.suffix in (".cc", ".h")]


def messages_name_only_what_exists(programs):
    check_files(programs, sources(), pieces_of_source)


def quoted_messages_exist(_):
    """Each message in the first column of the troubleshooting page is in a string of the source. In a message, ...
    stands for any text."""
    strings = "\n".join(line for file in sources() for line, _ in pieces_of_source(file.read_text()))

    def missing(table):
        cells = re.findall(r"^\| (`.*?) \|", table, re.MULTILINE)
        check(cells, "the table quotes no message")
        return [message for message in re.findall(r"`([^`]+)`", " ".join(cells))
                if not re.search(".*".join(map(re.escape, message.split("..."))), strings)]

    check_equal(missing((ROOT / "apps/manual/operate/troubleshooting.md").read_text()), [], "outdated messages")
    check_equal(missing("| `no leader`, `no leader ... zebra` | `zebra` |"), ["no leader ... zebra"], "a wrong message")


def wrong_names_are_found(programs):
    names = Names(programs)
    for text, *wrong in [
        ("Run `vesperctl\nrecover`.", "vesperctl recover"),
        ("Run vesperctl recover, and vesperctl restores it.", "vesperctl recover"),
        ("| `vesperctl member expel 1` | with --data-dri |", "vesperctl member expel", "--data-dri"),
        ("```console\n$ vesperctl --user a status \\\n --prefix\n```", "vesperctl status --prefix"),
        ("    build/apps/vesper-sim search", "vesper-sim search"),
        ("`curl --silent | vesperd --silent`", "vesperd --silent"),
        ("`docker run --rm image vesperd --name a --rm`", "vesperd --rm"),
        ("`--learner`", "--learner"),
        ("etcdctl has `--learner`, not `--voter`", "--voter"),
        ("`tests/lint --jobs 1 --gone`", "--gone"),
        ("`--initial-*` and `--final-*`", "--final-"),
    ]:
        check_equal(names.wrong_in(text, pieces_of_page), wrong, text)
    source = '--left; f(\'"\', "see vesperctl "\n  "recover", R"(use "--gone")");  // "--comment"'
    check_equal(names.wrong_in(source, pieces_of_source), ["vesperctl recover", "--gone"], source)


if __name__ == "__main__":
    main([pages_name_only_what_exists, messages_name_only_what_exists, quoted_messages_exist, wrong_names_are_found])
