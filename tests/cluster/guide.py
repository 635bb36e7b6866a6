"""Reads the commands of a page of the manual, runs them in one shell, and compares their output. test_guide.py has the conventions.

guide.py PAGE.md            prints each command with its real output, and marks those for which the page shows something else
guide.py PAGE.md --update   also writes the real output of the marked commands into the page
"""

import contextlib
import dataclasses
import fcntl
import functools
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time
import unittest

from harness import BINARY, SLOWNESS, child_setup, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]
PATIENCE = 120 * SLOWNESS  # For one command.
PYTHON = "/usr/bin/python3"  # The one that Debian's packages are for.
ANY = "…"
SHOWN_HOME = "/home/user"
# These change the machine or reach other machines. A block that needs one of them must be marked as not run.
FORBIDDEN = ("sudo", "apt", "apt-get", "dpkg", "systemctl", "docker", "podman", "kubectl", "ssh", "scp", "cmake", "ninja")

NUMBER = r"\d[\d,]*(?:\.\d+)?"
SPAN = rf"{NUMBER} ?(?:[nuµm]?s|min|[mhd]|(?:second|minute|hour|day)s?)"
FORMS = [rf"(?<![\w.]){form}(?!\w|\.\d)" for form in (
    r"\d{4}-?\d\d-?\d\d[T _-]\d\d[:-]?\d\d(?:[:-]?\d\d(?:\.\d+)?)?Z?",  # A date with a time.
    r"\d{4}-\d\d-\d\d",
    r"\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?",
    rf"{SPAN}(?: {SPAN})*",
    rf"{NUMBER} ?(?:bytes?|[kKMGT]?i?B)",
    rf"{NUMBER} ?%",
    rf"{NUMBER}(?= ?(?:\w+)?/s| (?:\w+ )?(?:a|per) second)",
    r"(?:(?<=pid )|(?<=process )|(?<=epoch )|(?<=job )|(?<=commit ))\d+",
    r"c[a-z]\d[\w.-]{8,}",  # A context, a session token or a cursor.
    r"[0-9a-f]{8,}(?:-[0-9a-f]+)*",  # An id, a digest or a Unix time.
    r"v?\d\.\d+\.\d+(?:-\w+)?",  # A release.
    r"n\d:\d{1,3}(?: n\d:\d{1,3})*",  # The version and the clock of a replica.
    r"(?<=current )\d+\.\d+ \d+\.\d+",  # The version and the log position of a replica.
)]
VARYING = re.compile("|".join(f"({form})" for form in FORMS))
ESCAPE = re.compile(r"\x1b\[[\d;?]*[A-Za-z]")
# redis-cli prints the time of a slow reply, and the shell reports jobs that have ended.
NOISE = re.compile(r"\([\d.]+s\)|\[\d+\][+-]? +(Done|Exit|Killed|Terminated|Interrupt|Stopped).*|.*: line \d+: +\d+ (Killed|Terminated).*")
PART = re.compile(r"^<!-- setup:(?P<setup>.*?)-->"
                  r"|^(?:<!-- (?P<mark>not run|file|output varies): (?P<argument>[^\n]*\S) -->\s*?\n)?"
                  r"(?P<indent> *)```(?P<language>\w*)\n(?P<body>.*?)^ *```", re.DOTALL | re.MULTILINE)


@dataclasses.dataclass
class Step:
    line: int  # Of the command in the page, from 1.
    command: str
    shown: list | None = None  # The lines of output in the page. None for a script, of which only the exit codes count.
    indent: str = ""


def is_complete(command):
    here_document = re.search(r"(?<!<)<<-? *['\"]?(\w+)", command)
    return command.endswith(f"\n{here_document[1]}") if here_document else not command.endswith(("\\", "|", "&&"))


def prompts(lines, first, indent):
    found = []
    for number, line in enumerate(lines, first):
        if found and not is_complete(found[-1].command):
            found[-1].command += f"\n{line}"
        elif line.startswith("$ "):
            found.append(Step(number, line[2:], [], indent))
        elif found:
            found[-1].shown.append(line)
        else:
            raise ValueError(f"line {number}: a console block must begin with `$ `")
    return found


def steps(page):
    found = []
    for part in PART.finditer(page):
        first = page.count("\n", 0, part.start("setup" if part["setup"] else "body")) + 1
        lines = [line.removeprefix(part["indent"]) for line in (part["body"] or "").splitlines()]
        if part["setup"]:
            found.append(Step(first, part["setup"].strip()))
        elif part["mark"] == "file":
            found.append(Step(first, "\n".join([f"cat > {part['argument']} <<'END_OF_FILE'", *lines, "END_OF_FILE"])))
        elif not part["mark"] and part["language"] == "sh":
            found.append(Step(first, "\n".join(lines)))
        elif part["mark"] == "output varies":
            found += [Step(step.line, step.command) for step in prompts(lines, first, part["indent"])]
        elif not part["mark"] and part["language"] == "console":
            found += prompts(lines, first, part["indent"])
    return found


def line_pattern(shown):
    def by_form(text):
        pattern, end = "", 0
        for found in VARYING.finditer(text):
            pattern += re.escape(text[end:found.start()]) + f"(?:{FORMS[found.lastindex - 1]})"
            end = found.end()
        return pattern + re.escape(text[end:])
    return re.compile(".*".join(by_form(part.strip()) for part in shown.split(ANY)))


def comparable(lines):
    """Without empty lines and the width of white space. The numbers in a table's column `pid` get a form."""
    result, column = [], None
    for line in lines:
        cells = re.split(r"\s{2,}", line.strip())
        if "pid" in cells:
            column = cells.index("pid")
        elif column is not None and column < len(cells) and cells[column].isdigit():
            cells[column] = f"pid {cells[column]}"
        result.append(" ".join(" ".join(cells).split()))
    return [line for line in result if line]


def matches(shown, output):
    output = comparable(output)
    reached = {0}  # The numbers of output lines that the shown lines so far can account for.
    for line in comparable(shown):
        if line == ANY:
            reached = set(range(min(reached, default=len(output) + 1), len(output) + 1))
        else:
            pattern = line_pattern(line)
            reached = {at + 1 for at in reached if at < len(output) and pattern.fullmatch(output[at])}
    return len(output) in reached


def problem(step, code, output):
    """-> what is wrong with the result of a step, or None."""
    if step.shown is not None and not matches(step.shown, output):
        return "the page shows other output"
    if code != 0 and set(comparable(step.shown or [])) <= {ANY}:
        return f"exit code {code}, and the page shows no error"
    return None


@functools.cache
def isolation():
    """The command that gives a shell an empty network. Pages use well-known ports, where a real Redis may listen."""
    for command in (["unshare", "--net"], ["unshare", "--map-root-user", "--net"]):
        if subprocess.run(["sh", "-c", 'PATH=$PATH:/sbin:/usr/sbin; "$@" ip link set lo up', "-", *command],
                          capture_output=True).returncode == 0:
            return command
    raise unittest.SkipTest("network namespaces are not allowed here")


class Shell:
    """One bash in a fresh directory and network. It writes to a terminal, because redis-cli formats its replies only there."""

    def __init__(self):
        prefix = isolation()
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="crema-test-")).resolve()
        self.home = self.top / "home"
        self.furnish()
        self.screen, terminal = pty.openpty()
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 200, 0, 0))
        self.codes, codes = os.pipe()
        environment = {"PATH": f"{self.top}/bin:{os.environ['PATH']}:/sbin:/usr/sbin", "HOME": str(self.home), "TMPDIR": f"{self.top}/tmp",
                       "TERM": "dumb", "LANG": "C.UTF-8", "TZ": "UTC", "GUIDE_RUN": str(self.top),
                       **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}}
        self.process = subprocess.Popen([*prefix, "bash", "--norc"], cwd=self.home, env=environment, stdin=subprocess.PIPE, text=True,
                                        stdout=terminal, stderr=subprocess.DEVNULL, pass_fds=[codes], start_new_session=True,
                                        preexec_fn=child_setup())
        os.close(terminal)
        os.close(codes)
        # With job control, as in a terminal: `kill %1` works, and background jobs do not ignore SIGINT.
        print(f"ip link set lo up; set -m; shopt -s expand_aliases; exec 99>&{codes} {codes}>&-", file=self.process.stdin)

    def furnish(self):
        for folder in ("home/build/release", "bin", "tmp"):
            (self.top / folder).mkdir(parents=True)
        for name in ("bin/crema", "home/build/release/crema"):
            (self.top / name).symlink_to(BINARY)
        (self.top / "bin/python3").symlink_to(PYTHON)
        for name in FORBIDDEN:
            (self.top / "bin" / name).write_text(f"#!/bin/sh\necho '{name}: mark this block as not run'; exit 1\n")
            (self.top / "bin" / name).chmod(0o755)
        for folder in ("config", "examples"):
            shutil.copytree(ROOT / folder, self.home / folder, ignore=shutil.ignore_patterns("node_modules"))

    def run(self, step):
        """-> the exit code, and the lines on the screen. For a script, the code is that of the last command that has failed."""
        (self.top / "step").write_text(step.command + "\n")
        trap = "trap 'guide_code=$?' ERR;" if step.shown is None else ""
        print(f"guide_code=; {trap} . {self.top}/step </dev/null 2>&1 99>&-; echo ${{guide_code:-$?}} >&99; trap - ERR",
              file=self.process.stdin, flush=True)
        output, deadline = b"", time.monotonic() + PATIENCE
        while (ready := select.select([self.screen, self.codes], [], [], max(0, deadline - time.monotonic()))[0]) == [self.screen]:
            output += self.read_screen()
            if time.monotonic() > deadline:
                break
        code = os.read(self.codes, 16) if self.codes in ready else b""
        while code and select.select([self.screen], [], [], 0)[0] and (rest := self.read_screen()):
            output += rest
        text = ESCAPE.sub("", output.decode(errors="replace")).replace(str(self.home), SHOWN_HOME)
        lines = [line.rstrip("\r").rsplit("\r", 1)[-1].rstrip() for line in text.removesuffix("\n").split("\n")] if text else []
        if not code:
            raise AssertionError(f"line {step.line}: `{step.command}` does not return to the prompt:\n" + "\n".join(lines[-30:]))
        return int(code), [line for line in lines if not NOISE.fullmatch(line)]

    def read_screen(self):
        try:
            return os.read(self.screen, 65536)
        except OSError:  # A terminal reports its end as EIO.
            return b""

    def started(self):
        """The ids of the page's processes. Daemons leave the shell's session, and redis-server overwrites its environment."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (f"GUIDE_RUN={self.top}".encode() in (process / "environ").read_bytes().split(b"\0")
                        or (process / "cwd").readlink().is_relative_to(self.top) and self.has_other_network(process)):
                    found.append(int(process.name))
        return found

    @staticmethod
    def has_other_network(process):
        return (process / "ns/net").readlink() != pathlib.Path("/proc/self/ns/net").readlink()

    def kill_all(self):
        running = self.started()
        for pid in running:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return not running

    def log_tails(self):
        return "".join(f"\n--- end of {log.relative_to(self.home)}:\n" + "\n".join(log.read_text(errors="replace").splitlines()[-12:])
                       for log in sorted([*self.home.glob("*.log"), *self.home.glob("crema-run/*.log")]))

    def close(self):
        wait_until(self.kill_all, PATIENCE, "the processes of the page end")
        self.process.communicate()
        os.close(self.screen)
        os.close(self.codes)
        if not os.environ.get("CREMA_KEEP"):
            shutil.rmtree(self.top, ignore_errors=True)


def follow(page):
    """Raises an AssertionError at the first step that does not do what the page says."""
    with contextlib.closing(Shell()) as shell:
        for step in steps(page):
            code, output = shell.run(step)
            if wrong := problem(step, code, output):
                raise AssertionError("\n".join([f"line {step.line}: {wrong}", f"$ {step.command}", *output,
                                                "--- the page shows:", *(step.shown or [])]) + shell.log_tails())


def show(path, update):
    page, wrong_steps = path.read_text(encoding="utf-8"), []
    with contextlib.closing(Shell()) as shell:
        for step in steps(page):
            start = time.monotonic()
            code, output = shell.run(step)
            print(f"$ {step.command}", *output, sep="\n", flush=True)
            if (seconds := time.monotonic() - start) > 3:
                print(f"### took {seconds:.0f} s")
            if wrong := problem(step, code, output):
                print(f"### WRONG at line {step.line}: {wrong}")
                wrong_steps.append((step, output))
    if update and path.read_text(encoding="utf-8") == page:
        lines = page.split("\n")
        for step, output in reversed(wrong_steps):
            if step.shown is not None:
                first = step.line + step.command.count("\n")
                lines[first:first + len(step.shown)] = [(step.indent + line).rstrip() for line in output]
        path.write_text("\n".join(lines), encoding="utf-8")
    return 1 if wrong_steps else 0


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["--update"]):
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Stops the page's processes too.
    sys.exit(show(pathlib.Path(sys.argv[1]), update=len(sys.argv) == 3))
