#!/usr/bin/env python3
"""Every error that reaches a client stands in docs/reference/errors.md, with its cause and its fix.

usage: check_errors.py ROOT

Errors are found as texts in the code that begin with their code ("ERR no such key"), and as the causes that operations
and replicas give with an errc. What is put together at run time is "…", which in the page stands for anything.
Errors that Redis has too are in redis_errors.txt instead, one per line.
"""
import pathlib
import re
import sys

PLACES = ["commands", "gateway", "protocol/modes/strong", "actors/modes", "actors/coordinator", "actors/replica/shard.cpp"]
CODES = ("BUSY|CAUSALLOST|CAUSALWAIT|CROSSSLOT|DENIED|DRAINED|ERR|EXECABORT|NOAUTH|NOPERM|NOPROTO|NOQUORUM|NOSCRIPT|NOSNAPSHOT"
         "|OOM|TIMEOUT|TOOBIG|UNKILLABLE|WRONGPASS|WRONGTYPE")
# As gateway/dispatch/errors.cpp says it; all others are ERR.
CODE_OF = {"timeout": "TIMEOUT", "unknown_outcome": "TIMEOUT", "no_quorum": "NOQUORUM", "incomplete": "NOQUORUM", "busy": "BUSY",
           "too_big": "TOOBIG", "unseen": "CAUSALWAIT", "no_space": "OOM", "not_allowed": "NOPERM"}
AMONG_NODES = {"behind", "late", "stale_epoch"}  # The coordinator asks another node then.
LITERAL = re.compile(r'"((?:[^"\\]|\\.)*)"')
FIRST = re.compile(rf"-?(?:{CODES}) ")
CAUSE = re.compile(r"errc::(\w+),\s*(?:std::string\(|fmt::format\()?\s*(?=\")")


def text_from(source, start):
    """-> the text that the expression beginning there puts together."""
    text = ""
    depth = 0
    at = start
    while at < len(source):
        literal = LITERAL.match(source, at)
        if literal and depth == 0:
            text += literal.group(1)
            at = literal.end()
            continue
        character = source[at]
        if literal:
            at = literal.end()
            continue
        if character in "([{":
            depth += 1
        elif character in ")]}":
            depth -= 1
        if source.startswith("::", at):
            at += 2
            continue
        if depth < 0 and re.match(r"[)}]\s*\+", source[at:]):  # std::string("ERR ") + …
            depth = 0
        elif depth < 0 or (depth == 0 and character in ",;:?"):
            break
        if not character.isspace() and character not in "+)}" and not text.endswith("…"):
            text += "…"
        at += 1
    text = text.replace("\\r\\n", "").replace("\\\\", "\\").replace('\\"', '"')
    return re.sub(r"…+", "…", re.sub(r"\{[^}]*\}|%s", "…", text)).strip()


def with_phrases(source, phrases):
    """-> the source with the constants of base/error_words.hpp written out, also where they are arguments of a format."""
    def fill(call):
        arguments = iter(call.group(2).split(",")[1:])
        return re.sub(r"\{\}", lambda hole: phrases.get(next(arguments, "").strip(" \n)"), hole.group()), call.group(1)) + call.group(2)

    source = re.sub(r'(fmt::format\(\s*"[^"]*")([^";]*)', fill, source)
    return re.sub(r"phrase::\w+", lambda name: f'"{phrases[name.group()]}"', source)


def errors_in(source):
    source = re.sub(r"(^|\s)//[/ ].*$", "", source, flags=re.MULTILINE)
    for literal in LITERAL.finditer(source):
        if FIRST.match(literal.group(1)):
            yield text_from(source, literal.start()).lstrip("-")
    for cause in CAUSE.finditer(source):
        if cause.group(1) not in AMONG_NODES:
            yield f"{CODE_OF.get(cause.group(1), 'ERR')} {text_from(source, cause.end())}"


def sources(root):
    for place in PLACES:
        yield from [root / place] if place.endswith("pp") else sorted((root / place).rglob("*.[ch]pp"))


def main(root):
    page = root / "docs/reference/errors.md"
    cells = re.findall(r"^\| (`.+?)(?<!\\) \| ", page.read_text(encoding="utf-8"), re.MULTILINE)
    errors = [error.replace("\\|", "|") for cell in cells for error in re.findall(r"`(.+?)`", cell)]
    errors += (root / "tests/docs/redis_errors.txt").read_text(encoding="utf-8").splitlines()
    known = [re.compile(".*".join(map(re.escape, error.split("…")))) for error in errors if FIRST.match(error)]
    words = (root / "base/error_words.hpp").read_text(encoding="utf-8")
    phrases = {f"phrase::{name}": text for name, text in re.findall(r'const char\* (\w+) = "(.*)";', words)}
    missing = {}
    for path in sources(root):
        for error in errors_in(with_phrases(path.read_text(encoding="utf-8"), phrases)):
            told = re.search("[a-z]", error)  # Else only a code stands there, and the words are elsewhere.
            as_in_redis = path.parent == root / "commands" and error.startswith("ERR ")  # The page does not list these.
            if told and not as_in_redis and not any(row.fullmatch(error) for row in known):
                missing.setdefault(error, path.relative_to(root))
    for error, path in missing.items():
        print(f"{path}: docs/reference/errors.md lacks: {error}")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
