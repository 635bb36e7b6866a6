#!/usr/bin/env python3
"""Writes the commands in docs/reference/crema.1 anew, as `crema --help` and `crema COMMAND --help` tell them.

usage: cmake/package/manual.py [--check] [BINARY]      default: build/release/crema

With --check nothing is written, and the exit code is 1 if something would be. Only what stands between the two marks
in the page is generated; the rest is written by hand.
"""
from __future__ import annotations

import collections
import dataclasses
import pathlib
import re
import subprocess
import sys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "reference" / "crema.1"
MARKS = re.compile(r'(\.\\" Generated[^\n]*\n).*(\.\\" End of what is generated\.\n)', re.DOTALL)
# An entry of a help page (apps/usage/help.cpp). Its text follows two spaces or a line break, and may continue on indented lines.
ENTRY = re.compile(r"^  (\S+(?: \S+)*)(.*(?:\n   .*)*)", re.MULTILINE)
COMMON_MIN = 4  # An option that so many commands have is described once.


@dataclasses.dataclass
class Command:
    words: str  # "crema ctl status"
    summary: str
    arguments: str = ""  # "KEY VALUE"
    options: dict[str, str] = dataclasses.field(default_factory=dict)  # "--dir DIR" -> what it is for
    commands: dict[str, str] = dataclasses.field(default_factory=dict)  # "status" -> its summary


def entries(section: str) -> dict[str, str]:
    """The left side of each entry -> the text at its right."""
    return {name: " ".join(text.split()) for name, text in ENTRY.findall(section)}


def read_help(words: str, summary: str, said: str) -> Command:
    """The sections before the options list commands or arguments, and what follows the options is prose."""
    command = Command(words, summary)
    usage = re.search(rf"^Usage: {words} (COMMAND )?\[OPTIONS\] ?(.*)$", said, re.MULTILINE)
    if not usage:  # A shorthand prints the help of the command that it stands for.
        return command
    before, after = said[usage.end():].split("\nOptions:\n", 1)
    command.arguments = usage[2]
    command.commands = entries(before) if usage[1] else {}
    command.options = entries(after.split("\n\n", 1)[0])
    del command.options["-h, --help"]
    return command


def ask_all(binary: str, words: list[str], summary: str = "") -> list[Command]:
    """The command itself, and those below it."""
    if words == ["sim"]:  # The simulator would answer.
        return [Command("crema sim", "Run a simulated cluster. The simulator is part of the source tree, and is not installed")]
    said = subprocess.run([binary, *words, "--help"], stdout=subprocess.PIPE, text=True, check=True).stdout
    command = read_help(" ".join(["crema", *words]), summary, said)
    return [command, *(found for word, text in command.commands.items() for found in ask_all(binary, [*words, word], text))]


def escape(text: str) -> str:
    escaped = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + escaped if escaped.startswith((".", "'")) else escaped


def describe(options: dict[str, str]) -> str:
    return "".join(f".TP\n.B {escape(name)}\n{escape(text)}\n" for name, text in options.items())


def generate(binary: str) -> str:
    commands = [command for command in ask_all(binary, []) if command.words != "crema" and not command.commands]
    uses = collections.Counter(entry for command in commands for entry in command.options.items())
    common = {name: text for (name, text), count in uses.items() if count >= COMMON_MIN}
    page = ""
    for command in commands:
        page += f".SS {escape(command.words)} {command.arguments}".rstrip() + f"\n{escape(command.summary)}.\n"
        page += describe({name: text for name, text in command.options.items() if common.get(name) != text})
        if also := [name.split()[0] for name, text in command.options.items() if common.get(name) == text]:
            page += f".PP\nAlso {escape(', '.join(also))}.\n"
    return page + ".SS Options of several commands\n" + describe(common)


def main(arguments: list[str]) -> int:
    check = arguments[:1] == ["--check"]
    names = arguments[1:] if check else arguments
    if len(names) > 1 or any(name.startswith("-") for name in names):
        print(__doc__)
        return 0 if names[0] in ("-h", "--help") else 2
    generated = generate(names[0] if names else str(PAGE.parents[2] / "build/release/crema"))
    old = PAGE.read_text()
    new = MARKS.sub(lambda marks: marks[1] + generated + marks[2], old)
    if check and new != old:
        print("docs/reference/crema.1 does not say what `crema --help` says. To write it anew: cmake/package/manual.py")
        return 1
    if not check:
        PAGE.write_text(new)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
