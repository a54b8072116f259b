#!/usr/bin/env python3
"""Writes a manual page and a completion for bash from a program's --help: from_help.py PROGRAM VERSION PAGE COMPLETION [DATA].

DATA is the folder of the installed manual."""

import pathlib
import re
import subprocess
import sys

SUMMARIES = {"vesperd": "one node of a replicated key-value store", "vesperctl": "use and operate a vesper cluster",
             "vesper-sim": "run vesper clusters in a deterministic simulator"}
FILES = {"apps/manual/README.md": "The index of the manual.", "scenarios": "The scenarios and incidents.",
         "tests/property/examples": "Examples of property tests."}
SECTION = re.compile(r"^(?!Example:)([A-Z][\w ,-]*):\n((?:  .*\n)+)", re.MULTILINE)
# The text begins in the same line after two spaces, or in the next one, and continues in indented lines.
ITEM = re.compile(r"^  (\S+(?: \S+)*)(.*(?:\n {4,}.*)*)", re.MULTILINE)


def subcommands(sections):
    return [name for title, items in sections.items() if title.endswith("commands") for name, _ in items]


def commands(program, words=()):
    """Yields the words of each command, the free text of its help, and its items by section."""
    text = subprocess.run([program, *words, "--help"], check=True, capture_output=True, text=True).stdout
    sections = {title: [(item, " ".join(what.split())) for item, what in ITEM.findall(items)]
                for title, items in SECTION.findall(text)}
    yield words, SECTION.sub("", text).strip(), sections
    for name in subcommands(sections):
        yield from commands(program, (*words, name))


def roff(text):
    return "\n".join("\\&" + line for line in text.replace("\\", "\\e").replace("-", "\\-").splitlines())


def examples() -> list[str]:
    """The sections of the manual's page examples.md."""
    text = (pathlib.Path(__file__).parent / "../manual/simulate/examples.md").read_text()
    lines = [".SH EXAMPLES"]
    for part in text[text.index("## Replay an incident"):].split("\n\n"):
        if part.startswith("## "):
            lines += [".SS " + part[3:]]
        elif part.startswith("```"):
            lines += [".PP", ".nf", *map(roff, part.splitlines()[1:-1]), ".fi"]
        elif not part.startswith("<!--"):
            lines += [".PP", roff(re.sub(r"[`\[]|\]\(.*?\)", "", part))]
    return lines


def page(name, version, data, found):
    lines = [f'.TH {name.upper()} 1 "" "vesper {version}"', ".SH NAME", f"{name} \\- {SUMMARIES[name]}"]
    for words, text, sections in found:
        lines.append(f".SH {' '.join(words).upper() or 'DESCRIPTION'}")
        for paragraph in re.split(r"\n\n+", text):
            is_table = "  " in paragraph
            lines += [".PP", ".nf" if is_table else ".fi", roff(paragraph), ".fi"]
        for title, items in sections.items():
            entries = [f".TP\n.B {roff(item)}\n{roff(what)}" for item, what in items if not item.startswith("-h,")]
            lines += [f".SS {title}", *entries] if entries else []
    lines += examples() if name == "vesper-sim" else []
    lines += [".SH FILES", *(f".TP\n{roff(f'{data}/{path}')}\n{what}" for path, what in FILES.items())]
    return "\n".join([*lines, ".SH SEE ALSO", ", ".join(f"{other}(1)" for other in SUMMARIES if other != name), ""])


def scenario_completion(name: str, found: list) -> str:
    """Lines of bash that also offer the names of scenarios, where a command takes one."""
    cases = ""
    for words, _, sections in found:
        items = [item for each in sections.values() for item, _ in each]
        if "SCENARIO" in (item.split()[0] for item in items):
            with_value = [item.split()[0] for item in items if item.startswith("--") and " " in item]
            cases += f"    '{' '.join([name, *words])}') with_value='{' '.join(with_value)}' ;;\n"
    # The names come from the user's folder too, so they must not pass through compgen -W, which expands its words.
    return cases and f"""  local with_value
  case $command in
{cases}    *) return 0 ;;
  esac
  [[ $current != -* && " $with_value " != *" ${{COMP_WORDS[COMP_CWORD-1]}} "* ]] || return 0
  [[ " ${{COMP_WORDS[*]:0:COMP_CWORD}} " != *" -- "* ]] || return 0
  while read -r word _; do
    [[ $word != "$current"* ]] || COMPREPLY+=("$word")
  done < <("${{COMP_WORDS[0]}}" list --all 2>/dev/null)
  ((${{#COMPREPLY[@]}} > 0)) || return 0
  # Bash offers files by itself only if there is no other offer.
  compopt -o filenames 2>/dev/null
  mapfile -t -O "${{#COMPREPLY[@]}}" COMPREPLY < <(compgen -f -- "$current")
"""


def completion(name, found):
    def offers(sections):
        options = re.findall(r"--[\w-]+", " ".join(item for items in sections.values() for item, _ in items))
        return " ".join(subcommands(sections) + options)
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
{scenario_completion(name, found)}}}
complete -o default -F {function} {name}
"""


def main():
    program, version, page_file, completion_file, data = [*sys.argv, "/usr/share/vesper"][1:6]
    name, found = pathlib.Path(program).name, list(commands(program))
    pathlib.Path(page_file).write_text(page(name, version, data, found))
    pathlib.Path(completion_file).write_text(completion(name, found))


main()
