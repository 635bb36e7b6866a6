"""cmake/package/manual.py finds the argument and the default of an option in the parser's help."""

import pathlib
import runpy
import unittest

option = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "cmake/package/manual.py"))["option"]


class Options(unittest.TestCase):
    def test_an_argument_and_its_default_are_found(self):
        self.assertEqual(option("--timeout UINT:INT in [1 - 3600]=30"), ("--timeout UINT", "30"))
        self.assertEqual(option("-d,--dir TEXT [data]"), ("-d, --dir TEXT", "data"))

    def test_related_options_are_not_an_argument(self):
        self.assertEqual(option("--verify Excludes: --flush --once"), ("--verify", ""))
        self.assertEqual(option("--wait Needs: --commit"), ("--wait", ""))

    def test_related_options_do_not_hide_a_default(self):
        self.assertEqual(option("--keep UINT=3 Needs: --dir Excludes: --check"), ("--keep UINT", "3"))


if __name__ == "__main__":
    unittest.main()
