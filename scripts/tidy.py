"""Runs clang-tidy, with its static analyzer, on the added lines of C++ files. It is the check `tidy` of scripts/lint.

Much of the time goes into library headers, so the files of one library are read together, in a few units. Clean files are
remembered in build/lint until their code changes, or that of a header which they include directly.
"""
from __future__ import annotations

import concurrent.futures
import functools
import hashlib
import json
import math
import pathlib
import re
import shutil
import subprocess
import tempfile

from changes import CPP, JOBS, ROOT, Added, direct_includes, sources, with_includes

CLANG_TIDY = "clang-tidy-22"
UNIT_SOURCES_MAX = 40
SAMPLES = 10
CLEAN = ROOT / "build" / "lint"
# Clang follows paths only in the main file, and in the .cpp files that a main file of this name includes.
UNIT_NAME = "UnifiedSource.cpp"
FLAGS = ["-x", "c++", "-std=c++23", "-Wno-everything", "-Wreserved-identifier", '-DCREMA_VERSION=""', '-DCREMA_SOURCE_DIR=""',
         '-DCREMA_BINARY_DIR=""', "-DCREMA_FAST_PATH", "-DFMT_SHARED", "-DSPDLOG_COMPILED_LIB", "-DSPDLOG_FMT_EXTERNAL",
         "-DSPDLOG_SHARED_LIB"]
# The compiler's warning replaces the slowest check. The last check looks only at the main file, which has no code here.
CHECKS = "-bugprone-reserved-identifier,clang-diagnostic-reserved-*identifier,-misc-unused-using-decls"
# An analyzer that follows calls into the standard library spends its budget there: it takes longer, and finds half as many
# planted mistakes. The default budget, ten times this one, takes three times as long.
ANALYZER = "c++-stdlib-inlining=false,max-nodes=20000"
# Each expectation doubles the paths through a test, so tests use up any budget.
ANALYZER_IN_TESTS = "c++-stdlib-inlining=false,max-nodes=5000"
ENTRY_POINT = re.compile(r"\bint (main|LLVMFuzzerTestOneInput)\(")
FUNCTION_BODY = re.compile(r"[)\]][^;(){}]*\{")
NO_CODE = re.compile(r'\s*($|//|#include ")')
STRING_OR_COMMENT = re.compile(r'("(?:\\.|[^"\\\n])*")|//(?!.*NOLINT).*')
Unit = list[str]  # The sources and headers of one run of clang-tidy.


@functools.cache
def rules() -> bytes:
    version = subprocess.run([CLANG_TIDY, "--version"], stdout=subprocess.PIPE, check=True).stdout
    return version + (ROOT / ".clang-tidy").read_bytes() + pathlib.Path(__file__).read_bytes()


@functools.cache
def standard_library() -> str:
    """The option with which clang reads the headers of the GCC that builds crema."""
    gcc = shutil.which("g++", path=ROOT / "build" / "toolchain" / "bin") or "g++"
    libgcc = subprocess.run([gcc, "-print-libgcc-file-name"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return f"--gcc-install-dir={pathlib.Path(libgcc).parent}"


def without_comments(text: str) -> str:
    return "\n".join(line.rstrip() for line in STRING_OR_COMMENT.sub(r"\1", text).split("\n") if line.strip())


@functools.cache
def text_of(name: str) -> str:
    """Read once, so that an edit during a run is not remembered as clean."""
    return (ROOT / name).read_text()


@functools.cache
def code_of(name: str) -> str:
    return without_comments(text_of(name))


def added_code(name: str, added: Added) -> str:
    """Empty if the added lines are only comments and includes of the project, as after a move of other files."""
    lines = text_of(name).split("\n")
    return without_comments("\n".join(x for first, last in added.get(name, []) for x in lines[first - 1:last] if not NO_CODE.match(x)))


def clean_mark(name: str, added: Added) -> pathlib.Path:
    inputs = [name, added_code(name, added), code_of(name), *map(code_of, direct_includes(name))]
    return CLEAN / hashlib.sha256(rules() + repr(inputs).encode()).hexdigest()


def copy_unit(unit: Unit, directory: pathlib.Path) -> dict[str, str]:
    """Writes the main file and all that it includes, and returns the names of the unit's files there.

    A header with functions becomes NAME.hpp.cpp, so that the analyzer follows its paths. The main file includes it before its users.
    """
    headers = [name for name in unit if name.endswith(".hpp") and FUNCTION_BODY.search(code_of(name))]
    renamed = {name: name + ".cpp" for name in sorted(headers, key=lambda name: len(with_includes(name)))}
    for name in with_includes(*unit):
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).touch()
        (directory / renamed.get(name, name)).write_text(text_of(name))
    copies = renamed | {name: name for name in unit if name not in renamed}
    (directory / UNIT_NAME).write_text("".join(f'#include "{name}"\n' for name in copies.values()))
    return copies


def clang_tidy(unit: Unit, added: Added) -> str:
    """The findings in the added lines of the unit's files, with their notes."""
    with tempfile.TemporaryDirectory(prefix="crema-lint-") as directory:
        copies = copy_unit(unit, pathlib.Path(directory))
        lines = [{"name": UNIT_NAME}, *({"name": f"{directory}/{copies[name]}", "lines": added[name]} for name in unit if name in added)]
        analyzer = ANALYZER_IN_TESTS if unit[0].startswith("tests/") else ANALYZER
        done = subprocess.run([CLANG_TIDY, "--quiet", f"--config-file={ROOT}/.clang-tidy", f"--checks={CHECKS}",
                               f"--line-filter={json.dumps(lines)}", f"{directory}/{UNIT_NAME}", "--", *FLAGS, f"-I{directory}",
                               standard_library(), "-Xclang", "-analyzer-config", "-Xclang", analyzer], capture_output=True, text=True)
    if done.returncode != 0 and "error: " not in done.stdout:
        return f"error: clang-tidy ended with code {done.returncode} on {' '.join(unit)}: {done.stderr!r}"
    return done.stdout.replace(f"{directory}/", "").replace(".hpp.cpp", ".hpp")


def check_unit(unit: Unit, added: Added) -> list[str]:
    report = clang_tidy(unit, added)
    findings: list[str] = re.findall(r"^(?:\S+: )?error: .*$", report, re.MULTILINE)
    broken = {finding.split(":")[0] for finding in findings if finding.endswith("[clang-diagnostic-error]")}
    # The analyzer does not run after a compiler error, and files that are read together may define the same name.
    if broken and len(unit) > 1:
        apart = [name for name in unit if name in broken]
        apart = apart if 0 < len(apart) < len(unit) else unit[:len(unit) // 2]
        print(f"tidy: reading {' '.join(apart)} separately, after a compiler error", flush=True)
        return check_unit(apart, added) + check_unit([name for name in unit if name not in apart], added)
    named = set(re.findall(r"^(\S+?):\d+:\d+: ", report, re.MULTILINE)).intersection(unit)
    if named or not findings:
        CLEAN.mkdir(parents=True, exist_ok=True)
        for name in unit:
            if named.isdisjoint([name, *direct_includes(name)]):
                clean_mark(name, added).touch()
    return findings


def group_of(name: str) -> str:
    """Files of one group use the same libraries, and can be read together."""
    if ENTRY_POINT.search(code_of(name)):
        return name
    return "/".join(name.split("/")[:-1][:2 if name.startswith(("tests/", "apps/simulation/")) else 1])


def with_users_of_templates(unit: Unit) -> Unit:
    """Adds a source of the same group for each header with templates, because many checks see only instantiations."""
    for header in [name for name in unit if name.endswith(".hpp") and "template <" in code_of(name)]:
        users = [name for name in sources() if header in direct_includes(name) and group_of(name) == group_of(header)]
        if set(users).isdisjoint(unit):
            unit = unit + users[:1]
    return unit


def units(names: list[str]) -> list[Unit]:
    """The largest units come first, so that none of them runs alone at the end."""
    groups: dict[str, list[str]] = {}
    for name in sorted(names):
        groups.setdefault(group_of(name), []).append(name)
    parts = []
    for group in groups.values():
        count = math.ceil(sum(name.endswith(".cpp") for name in group) / UNIT_SOURCES_MAX) or 1
        parts += [group[len(group) * at // count:len(group) * (at + 1) // count] for at in range(count)]
    return sorted(map(with_users_of_templates, parts), key=len, reverse=True)


def check(added: Added, sample: int | None = None) -> list[str]:
    """With `sample`, checks the tenth of the units that this number selects, even if they are remembered as clean."""
    changed = [name for name in added if name.endswith(CPP) and added_code(name, added)]
    if sample is None:
        work = units([name for name in changed if not clean_mark(name, added).exists()])
    else:
        work = units(changed)[sample % SAMPLES::SAMPLES]
    findings: set[str] = set()
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        for number, (unit, found) in enumerate(zip(work, pool.map(lambda unit: check_unit(unit, added), work)), 1):
            print(f"tidy [{number}/{len(work)}] {len(unit)} files from {unit[0]}: {len(found)} findings", *found, sep="\n  ", flush=True)
            findings.update(found)
    return sorted(findings)
