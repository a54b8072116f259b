"""Checks the links and paths in the pages of a source tree, or of an installation."""

import re


def anchors(page):
    """The names that GitHub gives to the headings of a page."""
    for heading in re.findall(r"^#+ (.+)$", page.read_text(), re.MULTILINE):
        yield re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def one_page(file):
    """Every link and image in the manual's HTML page has a target, and no two headings have the same id."""
    text = file.read_text()
    ids = re.findall(r'<\w+ id="([^"]*)"', text)
    complaints = [f"the id {each} is not unique" for each in sorted(set(ids)) if ids.count(each) > 1]
    for link in re.findall(r'<(?:a href|img src)="([^"]*)"', text):
        path, _, anchor = link.partition("#")
        if "://" not in link and not ((file.parent / path).exists() if path else anchor in ids):
            complaints.append(f"the link {link} has no target")
    return complaints


def documents(root):
    """Every link in a page has a target, and every source path in it exists."""
    complaints = []
    for page in sorted(root.rglob("*.md")):
        name = page.relative_to(root).as_posix()
        if name.startswith("build"):
            continue
        text = page.read_text()
        prose = re.sub(r"```cpp\n.*?```", "", text, flags=re.DOTALL)  # a lambda looks like a link
        for link in re.findall(r"\]\(([^)]+)\)", prose):
            if "://" in link:
                continue
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in anchors(target)):
                complaints.append(f"{name}: the link {link} has no target")
        for path in re.findall(r"`((?:core|sim|net|apps|tests|scenarios)/[^`\s]*)", text):
            if not (root / path).exists():
                complaints.append(f"{name}: {path} does not exist")
    return complaints
