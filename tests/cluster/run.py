"""Runs one test, or lists all for CMake.

run.py MODULE.CLASS.TEST...   exit code 0: passed, 1: failed, 77: skipped (the reason is printed)
run.py --list                 "NAME;SERIAL;TIMEOUT;LONG" a line, from the classes' SERIAL and TIMEOUT and the decorator
                              harness.long (without running the tests). harness.shortened adds a line for NAME.short
"""

import ast
import pathlib
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
SKIPPED = 77


def class_constant(node, name, default):
    for statement in node.body:
        if isinstance(statement, ast.Assign) and any(getattr(t, "id", None) == name for t in statement.targets):
            return ast.literal_eval(statement.value)
    return default


def covered_by(method):
    """The argument of the decorator harness.long, or None for a test without it."""
    for decorator in method.decorator_list:
        if isinstance(decorator, ast.Call) and getattr(decorator.func, "id", None) == "long":
            return ast.literal_eval(decorator.keywords[0].value)
    return None


def list_tests():
    tests = [(path.stem, node, item) for path in sorted(HERE.glob("test_*.py"))
             for node in ast.parse(path.read_text()).body if isinstance(node, ast.ClassDef)
             for item in node.body if isinstance(item, ast.FunctionDef) and item.name.startswith("test_")]
    short = {item.name for _, _, item in tests if not covered_by(item)}
    for module, node, item in tests:
        name, cover = f"{module}.{node.name}.{item.name}", covered_by(item)
        if cover and cover not in short:
            sys.exit(f"{name} is said to be covered by {cover}, which scripts/test does not run")
        serial, timeout = class_constant(node, "SERIAL", False), class_constant(node, "TIMEOUT", 120)
        shortened = any(getattr(x, "id", None) == "shortened" for x in node.decorator_list + item.decorator_list)
        properties = f"{'TRUE' if serial else 'FALSE'};{timeout}"
        print(f"{name};{properties};{'TRUE' if cover or shortened else 'FALSE'}")
        if shortened:
            print(f"{name}.short;{properties};FALSE")


def main(names):
    sys.path.insert(0, str(HERE))
    sys.pycache_prefix, sys.dont_write_bytecode = str(HERE.parents[1] / "build/pycache"), False  # Each test is a process of its own.
    result = unittest.TextTestRunner(verbosity=2).run(unittest.defaultTestLoader.loadTestsFromNames(names))
    for _, why in result.skipped:
        print(f"skipped: {why}")
    if not result.wasSuccessful():
        return 1
    return SKIPPED if result.testsRun == len(result.skipped) else 0


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        list_tests()
    else:
        sys.exit(main(sys.argv[1:]))
