#!/usr/bin/env python3
"""Writes a manual page and a completion for bash from a program's --help: from_help.py PROGRAM VERSION PAGE COMPLETION."""

import pathlib
import re
import subprocess
import sys

SUMMARIES = {"vesperd": "one node of a replicated key-value store", "vesperctl": "use and operate a vesper cluster",
             "vesper-sim": "run vesper clusters in a deterministic simulator"}
SECTION = re.compile(r"^(Positionals|Options|Subcommands):\n((?:  .*\n)+)", re.MULTILINE)
# The text is in the same line after two spaces, or in the next one.
ITEM = re.compile(r"^  (\S.*?)(?:(?: {2,}|\n {4,})(.*))?$", re.MULTILINE)


def commands(program, words=()):
    """Yields the words of each command, the free text of its help, and its items by section."""
    text = subprocess.run([program, *words, "--help"], check=True, capture_output=True, text=True).stdout
    sections = {title: ITEM.findall(items) for title, items in SECTION.findall(text)}
    yield words, SECTION.sub("", text).replace(program, pathlib.Path(program).name).strip(), sections
    for name, _ in sections.get("Subcommands", []):
        yield from commands(program, (*words, name))


def roff(text):
    return "\n".join("\\&" + line for line in text.replace("\\", "\\e").replace("-", "\\-").splitlines())


def page(name, version, found):
    lines = [f'.TH {name.upper()} 1 "" "vesper {version}"', ".SH NAME", f"{name} \\- {SUMMARIES[name]}"]
    for words, text, sections in found:
        lines.append(f".SH {' '.join(words).upper() or 'DESCRIPTION'}")
        for paragraph in re.split(r"\n\n+|\n(?=Usage:)", text):
            is_table = "  " in paragraph
            lines += [".PP", ".nf" if is_table else ".fi", roff(paragraph), ".fi"]
        for item, what in (each for items in sections.values() for each in items if not each[0].startswith("-h,")):
            lines += [".TP", ".B " + roff(item), roff(what)]
    return "\n".join([*lines, ".SH SEE ALSO", ", ".join(f"{other}(1)" for other in SUMMARIES if other != name), ""])


def completion(name, found):
    def offers(sections):
        options = [option for item, _ in sections.get("Options", []) for option in re.findall(r"--[\w-]+", item.split()[0])]
        return " ".join([each for each, _ in sections.get("Subcommands", [])] + options)
    table = "".join(f"    ['{' '.join([name, *words])}']='{offers(sections)}'\n" for words, _, sections in found)
    function = "_" + name.replace("-", "_")
    return f"""{function}() {{
  local -A offers=(
{table}  )
  local command={name} word current=${{COMP_WORDS[COMP_CWORD]}}
  for word in "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"; do
    [[ -z ${{offers[$command $word]+known}} ]] || command+=" $word"
  done
  mapfile -t COMPREPLY < <(compgen -W "${{offers[$command]}}" -- "$current" | if [[ $current == -* ]]; then cat; else grep -v '^-'; fi)
}}
complete -o default -F {function} {name}
"""


def main():
    program, version, page_file, completion_file = sys.argv[1:]
    name, found = pathlib.Path(program).name, list(commands(program))
    pathlib.Path(page_file).write_text(page(name, version, found))
    pathlib.Path(completion_file).write_text(completion(name, found))


main()
