"""cmake/package/manual.py finds the commands, arguments and options of a help page."""

import pathlib
import runpy
import unittest

read_help = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "cmake/package/manual.py"))["read_help"]

PUT = """Write a value
Usage: crema put [OPTIONS] KEY [VALUE...]

Arguments:
  KEY  The key

Options:
  -v, --verbose  Say more
  --ttl NUMBER   Milliseconds after which
                 the value expires (default: 5)
  -w all|quorum|local|one|NUMBER
                 Replicas
  -h, --help     Print this help

Example:
  crema put greeting hello
"""
CTL = """Administer
Usage: crema ctl COMMAND [OPTIONS]

Inspect:
  status  Show the cluster

Change:
  plan    Preview a change

Options:
  -h, --help  Print this help
"""


class Pages(unittest.TestCase):
    def test_the_text_of_an_option_may_continue_or_begin_on_the_next_line(self):
        command = read_help("crema put", "", PUT)
        self.assertEqual((command.arguments, command.commands), ("KEY [VALUE...]", {}))
        self.assertEqual(command.options, {"-v, --verbose": "Say more", "-w all|quorum|local|one|NUMBER": "Replicas",
                                           "--ttl NUMBER": "Milliseconds after which the value expires (default: 5)"})

    def test_the_commands_of_all_groups_are_found(self):
        self.assertEqual(read_help("crema ctl", "", CTL).commands, {"status": "Show the cluster", "plan": "Preview a change"})

    def test_a_shorthand_does_not_repeat_the_options_of_its_command(self):
        self.assertEqual(read_help("crema set", "The same as put", PUT).options, {})


if __name__ == "__main__":
    unittest.main()
