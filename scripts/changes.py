"""The lines that git reports as added to the checkout, and the includes between its C++ files. Used by scripts/lint."""
from __future__ import annotations

import functools
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parent.parent
WHOLE_FILE = 1_000_000
Ranges = list[tuple[int, int]]
Added = dict[str, Ranges]


def git(*words: str) -> str:
    return subprocess.run(["git", "-c", "core.quotePath=false", *words], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True,
                          errors="replace").stdout


def in_history(commit: str) -> bool:
    """True if HEAD is this commit or descends from it."""
    return subprocess.run(["git", "merge-base", "--is-ancestor", commit, "HEAD"], cwd=ROOT, capture_output=True).returncode == 0


def untracked_files() -> list[str]:
    return git("ls-files", "--others", "--exclude-standard").splitlines()


def added_lines(base: str) -> Added:
    """Maps each file to the runs of lines (first, last) that the work tree has and `base` does not."""
    added: Added = {name: [(1, WHOLE_FILE)] for name in untracked_files()}
    name = ""
    for line in git("diff", "--unified=0", "--no-color", "--no-ext-diff", "--no-prefix", "--find-renames", "--diff-filter=d",
                    "--output-indicator-new=>", base).split("\n"):
        if line.startswith("+++ "):
            name = line[len("+++ "):].removesuffix("\t")
        elif found := re.match(r"@@ -\S+ \+(\d+)(?:,(\d+))? @@", line):
            first, count = int(found[1]), int(found[2] or 1)
            if count > 0:
                added.setdefault(name, []).append((first, first + count - 1))
    return added


@functools.cache
def sources() -> list[str]:
    """All .cpp files of the checkout."""
    names = {*git("ls-files").splitlines(), *untracked_files()}
    return sorted(name for name in names if name.endswith(".cpp") and (ROOT / name).is_file())


@functools.cache
def direct_includes(name: str) -> list[str]:
    path = ROOT / name
    candidates = [folder / header for header in re.findall(r'^\s*#\s*include\s*"([^"]+)"', path.read_text(), re.MULTILINE)
                  for folder in (path.parent, ROOT)]
    return [str(header.resolve().relative_to(ROOT)) for header in candidates if header.is_file()]


def with_includes(*names: str) -> set[str]:
    """These files, and the project's headers that they include, directly or not."""
    found, pending = set(), list(names)
    while pending:
        if (name := pending.pop()) not in found:
            found.add(name)
            pending += direct_includes(name)
    return found
