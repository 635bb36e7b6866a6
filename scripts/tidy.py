"""Runs clang-tidy, with its static analyzer, on the added lines of C++ files. It is the check `tidy` of scripts/lint.

Most of the time goes into library headers, so the sources of one folder are read together, as one unit. Units that
were clean are remembered in build/lint, and are read again only after a change to what they include.
"""
from __future__ import annotations

import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
from typing import NamedTuple

from changes import ROOT, Added, Ranges, direct_includes, sources, with_includes

UNIT_FILES_MAX = 16
CLEAN = ROOT / "build" / "lint"
# Clang follows paths only in the main file, and in the .cpp files that a main file of this name includes.
UNIT_NAME = "UnifiedSource.cpp"
FLAGS = ["-x", "c++", "-std=c++17", "-w", f"-I{ROOT}", '-DCREMA_VERSION=""', '-DCREMA_SOURCE_DIR=""', '-DCREMA_BINARY_DIR=""',
         "-DCREMA_FAST_PATH", "-DFMT_SHARED", "-DSPDLOG_COMPILED_LIB", "-DSPDLOG_FMT_EXTERNAL", "-DSPDLOG_SHARED_LIB",
         # An analyzer that follows calls into the standard library spends its budget there: it takes longer, and finds
         # half as many planted mistakes. The default budget, ten times this one, takes three times as long.
         "-Xclang", "-analyzer-config", "-Xclang", "c++-stdlib-inlining=false,max-nodes=20000"]
FUNCTION_BODY = re.compile(r"[)\]][^;(){}]*\{")
NO_CODE = re.compile(r'\s*($|//|#include ")')
COMMENT = re.compile(r"//.*")


class Unit(NamedTuple):
    """The files of one run of clang-tidy."""
    names: list[str]
    analyzer_only: bool = False  # One header as the main file, so that the analyzer follows paths in its functions.


@functools.cache
def rules() -> bytes:
    version = subprocess.run(["clang-tidy", "--version"], stdout=subprocess.PIPE, check=True).stdout
    return version + (ROOT / ".clang-tidy").read_bytes() + pathlib.Path(__file__).read_bytes()


def clang_tidy(unit: Unit, added: Added) -> list[str]:
    read = sorted(with_includes(*unit.names))
    lines = json.dumps([{"name": str(ROOT / name), "lines": added[name]} for name in read if name in added])
    digest = hashlib.sha256(rules() + repr(unit).encode() + lines.encode())
    for name in read:
        digest.update((ROOT / name).read_bytes())
    clean = CLEAN / digest.hexdigest()
    if clean.exists():
        return []
    with tempfile.TemporaryDirectory(prefix="crema-lint-") as directory:
        if unit.analyzer_only:
            main, options = ROOT / unit.names[0], ["--checks=" + analyzer_checks()]
        else:
            main, options = pathlib.Path(directory) / UNIT_NAME, []
            main.write_text("".join(f'#include "{name}"\n' for name in unit.names))
        done = subprocess.run(["clang-tidy", "--quiet", f"--config-file={ROOT}/.clang-tidy", f"--line-filter={lines}", *options,
                               str(main), "--", *FLAGS], cwd=ROOT, capture_output=True, text=True)
    if done.returncode == 0:
        CLEAN.mkdir(parents=True, exist_ok=True)
        clean.touch()
        return []
    findings: list[str] = re.findall(r"^.*\berror: .*$", done.stdout.replace(f"{ROOT}/", ""), re.MULTILINE)
    return findings or [f"clang-tidy failed on {' '.join(unit.names)}: {done.stderr}"]


@functools.cache
def analyzer_checks() -> str:
    """Turns off all checks but the analyzer's. The others see a header through the sources that include it."""
    listed = subprocess.run(["clang-tidy", f"--config-file={ROOT}/.clang-tidy", "--list-checks"], stdout=subprocess.PIPE, text=True,
                            check=True).stdout
    return ",".join(["-*", *re.findall(r"clang-analyzer-\S+", listed)])


def check_unit(unit: Unit, added: Added) -> list[str]:
    findings = clang_tidy(unit, added)
    # The analyzer does not run after a compiler error, and files that are read together may define the same name.
    if len(unit.names) > 1 and any(finding.endswith("[clang-diagnostic-error]") for finding in findings):
        half = len(unit.names) // 2
        return check_unit(Unit(unit.names[:half]), added) + check_unit(Unit(unit.names[half:]), added)
    return findings


def source_for(header: str) -> str:
    """A source that includes the header, preferably its own one; the header itself if there is none."""
    users = [name for name in sources() if header in with_includes(name)]
    own = header.removesuffix(".hpp") + ".cpp"
    return min(users, key=lambda name: (name != own, header not in direct_includes(name), name), default=header)


def has_functions(header: str) -> bool:
    return FUNCTION_BODY.search(COMMENT.sub("", (ROOT / header).read_text())) is not None


def has_code(name: str, ranges: Ranges) -> bool:
    """False if the added lines are only comments and includes of the project, as after a move of other files."""
    lines = (ROOT / name).read_text().split("\n")
    return any(not NO_CODE.match(line) for first, last in ranges for line in lines[first - 1:last])


def units(added: Added) -> list[Unit]:
    changed = [name for name, ranges in added.items() if name.endswith((".cpp", ".hpp")) and has_code(name, ranges)]
    chosen = [name for name in changed if name.endswith(".cpp")]
    headers = [name for name in changed if name.endswith(".hpp")]
    for header in headers:
        if header not in with_includes(*chosen):
            chosen.append(source_for(header))
    folders: dict[str, list[str]] = {}
    for name in sorted(chosen):
        folders.setdefault(os.path.dirname(name), []).append(name)
    together = [Unit(names[at:at + UNIT_FILES_MAX]) for names in folders.values() for at in range(0, len(names), UNIT_FILES_MAX)]
    return together + [Unit([name], analyzer_only=True) for name in headers if has_functions(name)]


def check(added: Added) -> list[str]:
    work = units(added)
    findings: set[str] = set()
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("CREMA_JOBS") or len(os.sched_getaffinity(0)))) as pool:
        for number, (unit, found) in enumerate(zip(work, pool.map(lambda unit: check_unit(unit, added), work)), 1):
            print(f"tidy [{number}/{len(work)}] {unit.names[0]}: {len(found)} findings", flush=True)
            findings.update(found)
    return sorted(findings)
