#!/usr/bin/python3
"""Checks the documents without a server: their links, what they name, their form and their size.

    docs_test.py SOURCE_DIRECTORY

redis-tests/documents/ compares the reference with the binary, and runs the pages' commands.
"""

import pathlib
import re
import sys

FOLDERS = ("base protocol storage values migration commands search cluster legacy io server tests "
           "redis-tests bench console ctl deploy examples docs scripts .ci").split()
MOST_LINES = 400
MOST_COLUMNS = 120
# The words of each folder's pages, as `wc -w` counts them. A budget may only shrink: to make room
# for a new page, cut a topic or a repeat.
MOST_WORDS = {"docs": 27_000, "docs/reference": 49_000, "docs/internals": 58_000}
GENERATED = "<!-- The table of"
# This page tells the released commits apart.
NAMES_COMMITS = "upgrading.md"
BENCHMARKS = "bench/README.md"


def read(path):
    return path.read_text(encoding="utf-8", errors="replace")


def prose(text):
    """The text without its fenced blocks."""
    return re.sub(r"^```.*?^```", "", text, flags=re.M | re.S)


def commands(root):
    families = [*sorted((root / "commands").rglob("*.cc")),
                *sorted((root / "server/commands").glob("*.cc"))]
    return [name for family in families
            for name in re.findall(r'^    \{"([a-z._]+)",\s+-?\d', read(family), re.M)]


def missing_commands(root):
    """Both ways: rows that the document lacks, and names in its table that have no row."""
    page = "docs/reference/commands.md"
    known = set(commands(root))
    present = read(root / page).partition("\n### ")[2].partition("\n### Missing")[0]
    without_notes = re.sub(r"^(\|.*?) \| .*", r"\1", present, flags=re.M)
    listed = {name.lower() for name in re.findall(r"`([A-Z._]+)`", without_notes)}
    for name in sorted(known - listed):
        yield f"{page} does not name {name.upper()}"
    for name in sorted(listed - known):
        yield f"{page} names {name.upper()}, which is not in the command table"


def missing_benchmarks(root):
    """Both ways: scripts that the index lacks, and lines of it that have no script."""
    scripts = {path.name for path in root.glob("bench/run_*")}
    listed = set(re.findall(r"^\| `(run_\w+)` \|", read(root / BENCHMARKS), re.M))
    for name in sorted(scripts - listed):
        yield f"{BENCHMARKS} has no line for {name}"
    for name in sorted(listed - scripts):
        yield f"{BENCHMARKS} names {name}, which is not there"


def anchors(page):
    """The anchors of a page's headings, as GitHub makes them."""
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
            for heading in re.findall(r"^#+ (.*)", prose(read(page)), re.M)}


def links(page):
    """Yields the file and the anchor of each link within the repository."""
    for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", prose(read(page))):
        yield (page.parent / path).resolve() if path else page, anchor


def broken_references(root, page):
    text = read(page)
    for target, anchor in links(page):
        if not target.exists():
            yield f"links to {target}, which is not there"
        elif anchor and anchor not in anchors(target):
            yield f"links to {target.name}#{anchor}, which has no such heading"
    # Paths in backquotes, such as `cluster/ring/ring.h`.
    for path in re.findall(r"`((?:%s)/[\w./-]*)[` ]" % "|".join(FOLDERS), text):
        if not (root / path).exists():
            yield f"names {path}, which is not there"
    targets = re.findall(r"^([a-z0-9-]+):", read(root / "Makefile"), re.M)
    for name in re.findall(r"(?:`|^    )make ([a-z0-9-]+)", text, re.M):
        if name not in targets:
            yield f"names `make {name}`, which is not in the Makefile"


def bad_form(root, page):
    text = read(page)
    if text.count("\n") > MOST_LINES and GENERATED not in text:
        yield f"has more than {MOST_LINES} lines"
    for number, line in enumerate(text.splitlines(), 1):
        if len(line) > MOST_COLUMNS and not line.startswith("|"):
            yield f"has more than {MOST_COLUMNS} columns in line {number}"
    for date in re.findall(r"\b20\d\d-\d\d-\d\d\b", text):
        yield f"has the date {date}"
    if page.name != NAMES_COMMITS:
        released = "".join(map(read, root.glob("docs/" + NAMES_COMMITS)))
        for commit in re.findall(r"(?<![\w/,.])(?=[a-f]*\d)[0-9a-f]{7}(?![\w/])", prose(text)):
            if not commit.isdigit() or commit in released:
                yield f"names the commit {commit}"


def over_budget(root):
    for folder, most in MOST_WORDS.items():
        words = sum(len(read(page).split()) for page in (root / folder).glob("*.md"))
        if words > most:
            yield f"{folder}/*.md has {words} words, and its budget is {most}"


def unreachable(root, pages):
    """Pages to which no chain of links leads from the README."""
    reached, todo = set(), [root / "README.md"]
    while todo:
        page = todo.pop()
        if page in pages and page not in reached:
            reached.add(page)
            todo += [target for target, _ in links(page)]
    for page in sorted(set(pages) - reached):
        yield f"no link leads from README.md to {page.relative_to(root)}"


def citations(root, pages):
    """Source files must cite pages that exist. A page with commands needs a test that cites it."""
    tested = set()
    for folder in set(FOLDERS) - {"docs"}:
        for file in (root / folder).rglob("*"):
            if not file.is_file() or "corpus" in file.parts or file.suffix == ".pyc":
                continue
            for cited in re.findall(r"(?<![\w/])(?:docs/[\w/-]+|README)\.md", read(file)):
                if not (root / cited).exists():
                    yield f"{file.relative_to(root)} cites {cited}, which is not there"
                elif folder == "redis-tests":
                    tested.add(root / cited)
    for page in set(pages) - tested:
        if re.search(r"^    \w*\$ ", read(page), re.M):
            yield f"no test runs the commands of {page.relative_to(root)}"


def main():
    root = pathlib.Path(sys.argv[1]).resolve()
    pages = sorted([*root.glob("*.md"), *root.glob("docs/**/*.md"), root / BENCHMARKS])
    findings = [*missing_commands(root), *unreachable(root, pages), *citations(root, pages)]
    findings += [*missing_benchmarks(root), *over_budget(root)]
    findings += [f"{page.relative_to(root)} {finding}" for page in pages
                 for finding in (*broken_references(root, page), *bad_form(root, page))]
    for finding in findings:
        print(finding)
    print(f"{len(pages)} pages, {len(commands(root))} commands, {len(findings)} findings")
    sys.exit(1 if findings or len(commands(root)) < 10 else 0)


if __name__ == "__main__":
    main()
