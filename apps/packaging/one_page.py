#!/usr/bin/env python3
"""Writes the manual as one HTML page with a table of contents, which a browser can search.

cmark-gfm converts each page. Links between the pages become links within the result. Other links and images are
relative to the top of the source tree, so the result belongs at the top of an installed copy of that tree."""

import argparse
import html
import posixpath
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INDEX = "apps/manual/README.md"
PARTS = {"start": "Start", "concepts": "Concepts", "simulate": "Simulate", "operate": "Operate",
         "etcd": "Coming from etcd", "reference": "Reference"}
STYLE = """
:root { color-scheme: light dark; }
body { margin: 0; font: 16px/1.5 system-ui, sans-serif; }
nav, main { box-sizing: border-box; padding: .6rem 1rem; }
nav { font-size: 90%; }
#contents > summary { font-weight: bold; cursor: pointer; }
nav h2 { margin: 1em 0 .2em; font-size: 100%; }
nav ul { margin: 0; }
nav a { text-decoration: none; }
main { max-width: 56rem; overflow-wrap: break-word; }
section + section { margin-top: 4rem; border-top: 2px solid #8886; }
code { font-size: 90%; }
pre { padding: .7em; background: #8882; white-space: pre-wrap; }
table { display: block; border-collapse: collapse; overflow-x: auto; }
th, td { padding: .3em .6em; border: 1px solid #8886; text-align: left; vertical-align: top; }
img { max-width: 100%; }
@media screen {
  html { scroll-padding-top: 3rem; }
  nav { position: fixed; top: 0; width: 100%; max-height: 100%; overflow-y: auto; }
  nav { background: Canvas; box-shadow: 0 0 0 1px #8886; }
  main { margin-top: 2rem; }
}
@media screen and (min-width: 60rem) {
  html { scroll-padding-top: 0; }
  nav { width: 21rem; height: 100%; }
  main { margin: 0 0 0 21.5rem; }
}
"""
# On a narrow screen, the open table of contents covers the text. So it starts folded, and folds after a choice.
SCRIPT = """
const contents = document.getElementById("contents"), wide = matchMedia("(min-width: 60rem)");
const fit = () => { contents.open = wide.matches; };
wide.addEventListener("change", fit);
contents.addEventListener("click", event => { if (event.target.closest("a")) fit(); });
fit();
"""


def pages_by_part() -> dict[str, list[str]]:
    """Returns the paths of each part's pages, in the order in which the index first links to them."""
    links = re.findall(r"\]\(([^)#]+)", (ROOT / INDEX).read_text(encoding="utf-8"))
    parts = {"Introduction": ["README.md", INDEX]}
    for folder, title in PARTS.items():
        names = sorted(f"{folder}/{file.name}" for file in (ROOT / "apps/manual" / folder).glob("*.md"))
        names.sort(key=lambda name: links.index(name) if name in links else len(links))
        parts[title] = [f"apps/manual/{name}" for name in names]
    parts[PARTS["simulate"]].append("scenarios/INCIDENTS.md")
    parts[PARTS["reference"]].append("apps/manual/CHANGELOG.md")
    return parts


def id_of(page: str, anchor: str = "") -> str:
    name = "manual" if page == INDEX else page.removeprefix("apps/manual/").removesuffix(".md").lower()
    return f"{name}/{anchor}" if anchor else name


def convert(converter: str, page: str, pages: list[str]) -> str:
    """Returns the HTML of `page`, with an id for each heading, and with links that work in the one page."""
    def with_id(heading: re.Match[str]) -> str:
        text = html.unescape(re.sub(r"<[^>]*>", "", heading[2]))
        anchor = re.sub(r"[^\w\- ]", "", text.lower()).replace(" ", "-")  # as on GitHub
        return f'<h{heading[1]} id="{id_of(page, anchor)}">{heading[2]}</h{heading[1]}>'

    def with_new_target(link: re.Match[str]) -> str:
        if "://" in link[2]:
            return link[0]
        path, mark, anchor = link[2].partition("#")
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
        return link[1] + ("#" + id_of(target, anchor) if target in pages else target + mark + anchor)

    # The converter omits raw HTML, and with it the comments for tests.
    text = subprocess.check_output([converter, "--extension", "table", ROOT / page], encoding="utf-8")
    text = re.sub(r"<h(\d)>(.*?)</h\d>", with_id, text)
    return re.sub(r'(<a href="|<img src=")([^"]*)', with_new_target, text)


def contents_of(page: str, text: str) -> str:
    """Returns the entry of a converted page in the table of contents."""
    (_, title), *sections = re.findall(r'<h[12] id="([^"]*)">(.*?)</h', text)
    items = "".join(f'<li><a href="#{target}">{name}</a></li>' for target, name in sections)
    return f'<details><summary><a href="#{id_of(page)}">{title}</a></summary><ul>{items}</ul></details>'


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("converter", help="the program cmark-gfm")
    parser.add_argument("output", type=Path)
    parser.add_argument("--depfile", type=Path, help="also list the sources in this file, for ninja")
    arguments = parser.parse_args()
    parts = pages_by_part()
    pages = [page for part in parts.values() for page in part]
    texts = {page: convert(arguments.converter, page, pages) for page in pages}
    lines = ['<!doctype html>\n<html lang="en">\n<meta charset="utf-8">', "<title>The manual of vesper</title>",
             '<meta name="viewport" content="width=device-width, initial-scale=1">', f"<style>{STYLE}</style>",
             '<nav><details id="contents"><summary>Contents</summary>']
    for title, part in parts.items():
        lines += [f"<h2>{title}</h2>", *(contents_of(page, texts[page]) for page in part)]
    lines += [f"</details></nav>\n<script>{SCRIPT}</script>\n<main>"]
    lines += [f'<section id="{id_of(page)}">\n{texts[page]}</section>' for page in pages]
    arguments.output.write_text("\n".join([*lines, "</main>\n</html>\n"]), encoding="utf-8")
    if arguments.depfile:
        sources = (str(ROOT / page).replace(" ", "\\ ") for page in pages)
        arguments.depfile.write_text(f"{arguments.output}: {' '.join(sources)}\n", encoding="utf-8")


if __name__ == "__main__":
    main()
