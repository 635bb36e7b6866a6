"""scripts/quick builds and runs the unit tests of the changed folders, and no others."""

import unittest

from checkout import CheckoutCase

TESTS = {"protocol": "protocol", "storage": "storage", "actors": "actors", "slow": "protocol;long"}


class Quick(CheckoutCase):
    COPIED = ["scripts/quick"]

    def setUp(self):
        super().setUp()
        # The build and each test leave a file that says that they ran. A test fails if the file `failing` exists.
        self.write("scripts/build", '#!/bin/sh\nshift\nfor target; do touch "build/built-${target%%/*}"; done\n').chmod(0o755)
        self.write("build/release/CTestTestfile.cmake", "".join(
            f'add_test({name} sh -c "touch ../ran-{name} && test ! -e ../failing")\n'
            f'set_tests_properties({name} PROPERTIES LABELS "{labels}")\n' for name, labels in TESTS.items()))
        self.write("protocol/ring/ring.cpp", "")
        self.write("storage/store.cpp", "")
        self.commit()

    def done(self):
        return sorted(path.name for path in (self.root / "build").glob("*-*"))

    def test_an_edit_runs_the_tests_of_its_folder_without_the_long_ones(self):
        self.write("protocol/ring/ring.cpp", "int changed;\n")
        self.expect(0, "scripts/quick")
        self.assertEqual(self.done(), ["built-test_protocol", "ran-protocol"])

    def test_new_and_deleted_files_count_as_changed(self):
        self.write("messages/new.hpp", "")
        self.git("rm", "--quiet", "storage/store.cpp")
        self.expect(0, "scripts/quick")
        self.assertEqual(self.done(), ["built-test_actors", "built-test_storage", "ran-actors", "ran-storage"])

    def test_a_failing_test_of_a_named_folder_fails_the_command(self):
        self.write("build/failing", "")
        self.assertIn("1 tests failed out of 1", self.expect(8, "scripts/quick", "storage/"))

    def test_code_without_unit_tests_is_compiled_and_named(self):
        self.write("apps/main.cpp", "")
        self.assertIn("No unit tests cover apps/main.cpp", self.expect(0, "scripts/quick"))
        self.assertEqual(self.done(), ["built-crema"])

    def test_nothing_runs_without_a_change_or_with_a_wrong_path(self):
        self.assertIn("No C++ file differs", self.expect(0, "scripts/quick"))
        self.assertIn("neither an option nor a path", self.expect(2, "scripts/quick", "protocl"))
        self.assertEqual(self.done(), [])


if __name__ == "__main__":
    unittest.main()
