#!/usr/bin/env python3
"""Pages that can be read, and links that lead somewhere: README.md, CHANGELOG.md, docs/, and what the code cites of them.

  check_docs.py ROOT         prints file:line and what is wrong; exit code 1 if there is anything
  check_docs.py --self-test  plants each kind of mistake in a temporary tree and checks that it is found
"""

import glob
import os
import re
import sys
import tempfile

LINE_MAX = 160  # Outside tables and code, where a line cannot be wrapped.
SOURCE_FOLDERS = ("actors", "apps", "base", "bench", "cmake", "commands", "config", "gateway", "messages", "protocol", "scripts",
                  "storage", "tests")
SOURCES = (".cpp", ".hpp", ".c", ".py", ".txt", ".cmake", "")

LINK = re.compile(r"\[[^\]]*\]\(([^()\s]+)\)")
# docs/page.md, "Heading": in comments of any kind, perhaps over two lines, and in strings.
BREAK = r'(?:\s*\n\s*(?://+|#)?\s*|\s+)'
CITATION = re.compile(rf'(?<!/)docs/([\w/-]+(?:\.md)?)(?:,{BREAK}\\?"([^"\\]+)\\?")?')


def visible(text):
    """(number, line) of all that is no code block."""
    code = False
    for number, line in enumerate(text.split("\n"), 1):
        if line.lstrip().startswith("```"):
            code = not code
        elif not code:
            yield number, line


def headings(text):
    return [line.lstrip("#").strip() for _, line in visible(text) if re.match(r"#+ ", line)]


def anchors(text):
    """As GitHub makes them of headings."""
    names = []
    for heading in headings(text):
        plain = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading).lower()
        name = re.sub(r"[^\w\- ]", "", plain).replace(" ", "-")
        names.append(name if name not in names else f"{name}-{names.count(name)}")
    return names


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def check_page(root, path):
    """Yields (line, what is wrong)."""
    for number, line in visible(read(os.path.join(root, path))):
        if len(line) > LINE_MAX and not line.lstrip().startswith("|") and path != "CHANGELOG.md":
            yield number, f"{len(line)} characters in a line: {LINE_MAX} at most outside tables and code"
        for target in LINK.findall(re.sub(r"`[^`]*`", "", line)):
            if re.match(r"[a-z]+:", target):
                continue
            file, _, anchor = target.partition("#")
            full = os.path.normpath(os.path.join(root, os.path.dirname(path), file)) if file else os.path.join(root, path)
            if not os.path.exists(full):
                yield number, f"{target}: there is no such file"
            elif anchor and anchor not in anchors(read(full)):
                yield number, f"{target}: there is no such heading"


def check_citations(root, path):
    text = read(os.path.join(root, path))
    for found in CITATION.finditer(text):
        page, heading = found.groups()
        line = text.count("\n", 0, found.start()) + 1
        pages = glob.glob(os.path.join(root, "docs", page + ("" if page.endswith(".md") else "*")))
        if not pages:
            yield line, f"docs/{page}: there is no such page"
        elif heading and " ".join(re.sub(r"\n\s*(?://+|#)", " ", heading).split()) not in headings(read(pages[0])):
            yield line, f"docs/{page} has no heading \"{heading}\""


def check(root):
    found, pages = [], [name for name in ("README.md", "CHANGELOG.md") if os.path.isfile(os.path.join(root, name))]
    for folder, _, files in os.walk(os.path.join(root, "docs")):
        pages += [os.path.relpath(os.path.join(folder, name), root) for name in files if name.endswith(".md")]
    for path in pages:
        found += [(path, line, what) for line, what in check_page(root, path)]
    for top in SOURCE_FOLDERS:
        for folder, _, files in os.walk(os.path.join(root, top)):
            for name in files:
                path = os.path.relpath(os.path.join(folder, name), root)
                if os.path.splitext(name)[1] in SOURCES and path != "tests/docs/check_docs.py":
                    found += [(path, line, what) for line, what in check_citations(root, path)]
    return sorted(found), len(pages)


CLEAN = {
    "README.md": "# a\n\n[page](docs/page.md), [part](docs/page.md#one-part-of-it), <https://example.org>, [x](https://example.org)\n",
    "docs/page.md": "# Page\n\n## One part, of `it`\n\n| " + "x" * 200 + " |\n\n```\n" + "x" * 200
                    + "\n# no heading\n```\n[up](../README.md) [here](#page) `[not](a link)`\n",
    "docs/adr/0001-why.md": "# Why\n",
    "actors/a.cpp": '// See docs/page.md, "One part, of\n// `it`", and docs/adr/0001.\nauto s = "(docs/page.md, \\"Page\\")";\n',
}
MISTAKES = [
    ("docs/v.md", "# V\n\n" + "x" * 161 + "\n", 3, "161 characters"),
    ("docs/v.md", "\n[a](missing.md)\n", 2, "no such file"),
    ("docs/v.md", "[a](page.md#missing)\n", 1, "no such heading"),
    ("docs/v.md", "[a](page.md#no-heading)\n", 1, "no such heading"),
    ("docs/adr/v.md", "[a](page.md)\n", 1, "no such file"),
    ("actors/v.hpp", "\n// docs/missing.md\n", 2, "no such page"),
    ("tests/v.py", '# (docs/page.md, "Missing")\n', 1, "no heading"),
]


def self_test():
    failures = []
    for case in [None] + MISTAKES:
        with tempfile.TemporaryDirectory() as root:
            for path, text in list(CLEAN.items()) + ([case[:2]] if case else []):
                os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                    file.write(text)
            found, _ = check(root)
            expected = [(case[0], case[2])] if case else []
            if [(path, line) for path, line, _ in found] != expected or (case and case[3] not in found[0][2]):
                failures.append(f"{case or 'the clean tree'}: reported {found}")
    for failure in failures:
        print(failure)
    print(f"self-test: {len(MISTAKES)} planted mistakes, {len(failures)} failures")
    return 1 if failures else 0


def main(arguments):
    if arguments == ["--self-test"]:
        return self_test()
    if len(arguments) != 1 or not os.path.isdir(arguments[0]):
        print(__doc__, file=sys.stderr)
        return 2
    found, pages = check(arguments[0])
    for path, line, what in found:
        print(f"{path}:{line}: {what}")
    if pages == 0:
        print(f"{arguments[0]} has no pages")
    return 1 if found or pages == 0 else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
