"""Prints what runs of ctest came to, from their JUnit files: names of skipped and failed tests, then one line that counts.

A test counts as skipped only if it said so itself (exit code 77, or GoogleTest's GTEST_SKIP); one that could not be
started counts as failed.
"""

import re
import sys
import xml.etree.ElementTree as xml

CAUSE = re.compile(r"^\s*File .*/test_|Error\b|Failure|failed at|error:|again:| critical |crema[ a-z]*: ")


def outcome(case):
    if case.get("status") == "run" and case.find("failure") is None:
        return "passed"
    skipped = case.find("skipped")
    if skipped is not None and "SKIP_" in skipped.get("message", ""):
        return "skipped"
    if case.get("status") == "disabled":
        return "skipped"
    return "failed"


def reason(case):
    """The line in which a skipped test says why."""
    for line in (case.findtext("system-out") or "").splitlines():
        if "skip" in line.lower():
            return line.strip().removeprefix("skipped: ")
    return ""


def main(paths):
    try:
        cases = [case for path in paths for case in xml.parse(path).getroot().iter("testcase")]
    except (OSError, xml.ParseError) as error:
        print(f"no test results: {error}", file=sys.stderr)
        cases = []
    names = {"passed": [], "failed": [], "skipped": []}
    for case in cases:
        names[outcome(case)].append((case.get("name"), reason(case)))
    for case in cases:
        if outcome(case) == "failed":  # A log that is cut short keeps its end, so the cause is repeated here.
            errors = [line for line in (case.findtext("system-out") or "").splitlines() if CAUSE.search(line)]
            print(f"{case.get('name')}:", *(line[:300] for line in errors[:12]), sep="\n  ")
    for name, why in names["skipped"]:
        print(f"skipped: {name} {why}")
    for name, _ in names["failed"]:
        print(f"failed: {name}")
    print(f"{len(names['passed'])} passed, {len(names['failed'])} failed, {len(names['skipped'])} skipped")
    return 0 if names["passed"] and not names["failed"] else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
