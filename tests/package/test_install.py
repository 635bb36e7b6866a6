"""`cmake --install` into a temporary directory, as a distribution's packager does it; the manual and the completion."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).parents[2]
BUILD = pathlib.Path(os.environ.get("CREMA_BUILD", ROOT / "build/release"))
CMAKE = os.environ.get("CREMA_CMAKE", "cmake")
COMPLETE = """
source "$1"; shift
compopt() { echo FILES; }
COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMPREPLY=()
_crema
printf '%s\\n' "${COMPREPLY[@]}"
"""


def output_of(*words, code=0, **options):
    done = subprocess.run(list(map(str, words)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == code, f"{words}: exit code {done.returncode}\n{done.stdout}"
    return done.stdout


class Install(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory(prefix="crema-install-")
        cls.addClassCleanup(directory.cleanup)
        cls.root = pathlib.Path(directory.name)
        output_of(CMAKE, "--install", BUILD, "--prefix", "/usr", env={**os.environ, "DESTDIR": directory.name})
        cls.binary = cls.root / "usr/bin/crema"

    def test_files_are_where_debian_expects_them(self):
        examples = {f"usr/share/doc/crema/examples/{path.name}" for path in (ROOT / "config").glob("*.json")}
        pages = [path for folder in ("docs", "examples") for path in (ROOT / folder).rglob("*")
                 if path.is_file() and "node_modules" not in path.parts]
        examples |= {f"usr/share/doc/crema/{path.relative_to(ROOT)}" for path in pages if path.name != "crema.1"}
        installed = {str(path.relative_to(self.root)) for path in self.root.rglob("*") if path.is_file()}
        self.assertEqual(installed - {"usr/lib/crema/libstdc++.so.6", "usr/lib/crema/libgcc_s.so.1"}, examples | {
            "usr/bin/crema",
            "usr/lib/systemd/system/crema.service",
            "usr/lib/systemd/system/crema-serve.service",
            "usr/lib/systemd/system/crema-backup.service",
            "usr/lib/systemd/system/crema-backup-follow.service",
            "usr/lib/systemd/system/crema-backup.timer",
            "usr/share/bash-completion/completions/crema",
            "usr/share/doc/crema/changelog.gz",
            "usr/share/doc/crema/copyright",
            "usr/share/doc/crema/examples/monitoring/alerts.yml",
            "usr/share/doc/crema/examples/monitoring/dashboard.json",
            "usr/share/man/man1/crema.1.gz",
        })

    def test_the_program_needs_no_library_of_the_compilers_folder(self):
        libraries = re.findall(r"lib(?:stdc\+\+|gcc_s)\S* => (\S+)", output_of("ldd", self.binary))
        self.assertEqual(len(libraries), 2)
        for library in libraries:
            self.assertRegex(library, f"^({re.escape(str(self.root))}|/usr/lib|/lib)")

    def test_the_unit_starts_the_installed_binary(self):
        unit = (self.root / "usr/lib/systemd/system/crema.service").read_text()
        self.assertIn("=-/etc/default/crema\nExecStart=/usr/bin/crema node --config /etc/crema/crema.json $CREMA_OPTIONS\n", unit)
        self.assertIn("\nType=notify\n", unit)
        self.assertNotRegex(unit, "@[a-z]+@")
        unit = (self.root / "usr/lib/systemd/system/crema-serve.service").read_text()
        self.assertIn("=-/etc/default/crema-serve\nExecStart=/usr/bin/crema serve --dir /var/lib/crema/serve\n", unit)

    def test_the_timer_starts_a_backup_with_the_installed_binary(self):
        units = self.root / "usr/lib/systemd/system"
        unit = (units / "crema-backup.service").read_text()
        self.assertIn("=-/etc/default/crema-backup\nExecStart=/usr/bin/crema backup ${CREMA_BACKUP_TO} $CREMA_BACKUP_OPTIONS\n", unit)
        self.assertIn("CREMA_BACKUP_TO=/var/lib/" + re.search(r"StateDirectory=(\S+)", unit)[1] + " ", unit)
        self.assertRegex((units / "crema-backup.timer").read_text(), r"(?s)\nOnCalendar=.*\nWantedBy=timers.target\n")
        self.assertIn("/etc/default/crema-backup\n", (ROOT / "cmake/package/conffiles").read_text())

    def test_the_continuous_backup_can_be_enabled_and_restarts(self):
        unit = (self.root / "usr/lib/systemd/system/crema-backup-follow.service").read_text()
        self.assertIn("\nExecStart=/usr/bin/crema backup ${CREMA_BACKUP_TO} --follow $CREMA_FOLLOW_OPTIONS\n", unit)
        self.assertRegex(unit, r"(?s)\nRestart=on-failure\n.*\[Install]\nWantedBy=multi-user.target\n")
        self.assertNotIn("oneshot", unit)

    def test_the_packaged_configuration_is_accepted(self):
        said = output_of(self.binary, "config", "check", ROOT / "cmake/package/crema.json")
        self.assertIn('ok: cluster "crema", 1 nodes, 3 buckets', said)

    def test_the_installed_binary_says_where_the_simulator_is(self):
        self.assertIn("it is part of the source tree", output_of(self.binary, "sim", "--seed", 1, code=1))

    def test_the_manual_says_what_the_binary_says(self):
        output_of(ROOT / "cmake/package/manual.py", "--check", self.binary)

    def complete(self, *words):
        return set(output_of("bash", "-c", COMPLETE, "bash", ROOT / "cmake/package/completion.bash", self.binary, *words).split())

    def test_the_completion_knows_every_command_and_option_of_the_manual(self):
        manual = (ROOT / "docs/reference/crema.1").read_text().replace("\\-", "-")
        sections = re.findall(r"^\.SS crema ([a-z -]+?)(?= [^a-z]|$)(.*?)(?=^\.S)", manual, re.MULTILINE | re.DOTALL)
        self.assertGreater(len(sections), 20)
        for command, text in sections:
            *family, last = command.split()
            self.assertIn(last, self.complete(*family, ""))
            options = re.findall(r"^\.B (?:-\w, )?(-[\w-]+)", text, re.MULTILINE) + re.findall(r"^Also (.*)\.$", text, re.MULTILINE)
            named = {option for entry in options for option in entry.split(", ")}
            if command not in ("sim", "help", "status", "set"):
                self.assertEqual(self.complete(*family, last, "-"), named | {"--help"}, command)

    def test_the_completion_offers_files_only_for_a_path(self):
        for words in [("load", ""), ("ctl", "apply", ""), ("get", "--cacert", ""), ("import", "a.rdb", ""), ("dump", "--output", "=")]:
            self.assertEqual(self.complete(*words), {"FILES"}, words)
        for words in [("get", ""), ("ctl", "drain", ""), ("get", "--address", ""), ("load", "a.jsonl", ""), ("ctl", "bucket", "set", "")]:
            self.assertEqual(self.complete(*words), set(), words)

    def test_the_completion_offers_the_words_of_an_argument(self):
        for words, offered in [(("ctl", "bucket", "s"), {"set", "shard"}), (("ctl", "plan", "le"), {"leave"}),
                               (("ctl", "plan", "leave", "n1", "+", "j"), {"join"}), (("ctl", "events", "--kind", "fl"), {"flush"}),
                               (("dump", "--format", "=", "rd"), {"rdb", "rdb-valkey"}), (("serve", "--protected-mode", ""), {"yes", "no"}),
                               (("ctl", "--address", "a", ":", "1", "bucket", "c"), {"create"}), (("help", "ctl", "st"), {"status"})]:
            self.assertEqual(self.complete(*words), offered, words)


if __name__ == "__main__":
    unittest.main()
