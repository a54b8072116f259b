#!/usr/bin/env python3
"""Writes a C++ file that contains a page with all its parts. The build calls it: embed.py PAGE OUTPUT."""

import pathlib
import re
import sys

PIECE = 16_000  # characters; compilers limit the length of a string


def assemble(page):
    """The text of a page, in which each line `@include FILE` is replaced by that file."""
    return re.sub(r"^@include (\S+)\n", lambda line: assemble(page.parent / line[1]), page.read_text(encoding="utf-8"),
                  flags=re.MULTILINE)


def appends(text):
    return "".join(f'  page += R"page({text[at:at + PIECE]})page";\n' for at in range(0, len(text), PIECE))


def main():
    page, output = map(pathlib.Path, sys.argv[1:])
    before, after = assemble(page).split("DATA OF THE RUN")
    output.write_text(f"""#include "sim/picture/page.h"

std::string vesper::sim::page_with(std::string_view data) {{
  std::string page;
{appends(before)}  page += data;
{appends(after)}  return page;
}}
""", encoding="utf-8")


if __name__ == "__main__":
    main()
