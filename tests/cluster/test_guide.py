"""Runs the commands of the README and of each page in docs/guide as a reader would paste them, and compares the output that is shown.

The blocks of a page run in order in one bash, in a network namespace and a fresh directory. `crema` is on the PATH, and the directory has
build/release/crema and copies of config/ and examples/. Everything that the page has started is killed at its end.

    ```console                  Each `$ command` is followed by its output. A command continues after a line that ends with a backslash,
                                `|` or `&&`, and through a here-document. It may fail only if the page shows some of its output.
    ```sh                       Every command must exit with 0. The output is not compared.
    <!-- not run: REASON -->    Before a block that needs systemd, several hosts, a build, a container engine or S3.
    <!-- output varies: WHY --> Before a console block that shows one outcome of a race, as the prose says. It runs like an sh block.
    <!-- file: NAME -->         Before a block of any language that the prose tells the reader to save under this name.
    <!-- setup: COMMANDS -->    Establishes a precondition that the prose states. It may have several lines, and runs like an sh block.

In shown output, `…` stands for any text within a line, and a line that is only `…` for any number of lines. Empty lines and the width of
white space are ignored. Times, durations, sizes, rates, percentages, ids, tokens, pids, epochs, clocks and releases are compared by
their form (guide.FORMS), so a page shows real ones. The fresh directory appears as /home/user.

No command is repeated: where a reader must wait, the page shows a command that waits. Background jobs must redirect their output.

To see the real output of a page, and with --update to write it into the page:

    python3 -B tests/cluster/guide.py docs/guide/quickstart.md [--update]
"""

import os
import pathlib
import re
import subprocess
import unittest

import guide
from network import require

PAGES = guide.ROOT / "docs/guide"


def is_overloaded():
    return os.getloadavg()[0] > len(os.sched_getaffinity(0))


class Guide(unittest.TestCase):
    TIMEOUT = 400

    def follow(self, text=None, modules=()):
        """Follows the page that the test is named after.

        Pages run with the default timeouts, so a node that an overloaded machine starves can lose its role, which changes the output.
        On such a machine, and only there, a page gets a second attempt from its start.
        """
        require(self, "redis-cli", "redis-server", "curl")
        for module in modules:
            if subprocess.run([guide.PYTHON, "-c", f"import {module}"], capture_output=True).returncode != 0:
                self.skipTest(f"no Python module {module} on this machine")
        text = text or (PAGES / f"{self._testMethodName.removeprefix('test_').replace('_', '-')}.md").read_text(encoding="utf-8")
        try:
            guide.follow(text)
        except AssertionError as error:
            if not is_overloaded():
                raise
            print(f"the machine is overloaded, and the first attempt has failed: {error}", flush=True)
            guide.follow(text)

    def test_readme(self):
        """The cluster runs on the JSON that the README shows, not on the file that it is an excerpt of."""
        page = (guide.ROOT / "README.md").read_text(encoding="utf-8")
        config = re.search(r"```json\n(.*?)```", page, re.DOTALL)[1].replace("\n", " ")
        self.follow(f"<!-- setup: echo '{config}' > config/three-nodes.json -->" + page.removeprefix("# crema"))

    def test_examples(self):
        self.follow((guide.ROOT / "examples/README.md").read_text(encoding="utf-8"), modules=["redis"])

    def test_install(self):
        self.follow()

    def test_quickstart(self):
        self.follow()

    def test_concepts(self):
        self.follow()

    def test_tour(self):
        self.follow()

    def test_consistency(self):
        self.follow()

    def test_applications(self):
        self.follow(modules=["redis"])

    def test_siblings_and_sessions(self):
        self.follow(modules=["redis"])

    def test_job_queues(self):
        self.follow(modules=["rq"])

    def test_cache(self):
        self.follow()

    def test_changes(self):
        self.follow(modules=["redis"])

    def test_coming_from_redis(self):
        self.follow()

    def test_replace_redis_server(self):
        self.follow()

    def test_import(self):
        self.follow()

    def test_back_to_redis(self):
        self.follow()

    def test_checklist(self):
        self.follow()

    def test_deploy(self):
        self.follow()

    def test_containers(self):
        self.follow()

    def test_security(self):
        self.follow()

    def test_tls(self):
        self.follow()

    def test_grow(self):
        self.follow()

    def test_sites(self):
        self.follow()

    def test_change_the_cluster(self):
        self.follow()

    def test_upgrade(self):
        self.follow()

    def test_backup(self):
        self.follow()

    def test_backup_to_s3(self):
        self.follow()

    def test_restore(self):
        self.follow()

    def test_dump(self):
        self.follow()

    def test_undo(self):
        self.follow()

    def test_monitor(self):
        self.follow()

    def test_alerts(self):
        self.follow()

    def test_troubleshooting(self):
        self.follow()


class Checker(unittest.TestCase):
    def test_every_page_has_a_test(self):
        tested = {name.removeprefix("test_").replace("_", "-") for name in vars(Guide) if name.startswith("test_")}
        self.assertEqual(tested - {"readme", "examples"}, {page.stem for page in PAGES.glob("*.md")})

    def test_only_what_varies_is_compared_by_form(self):
        for shown, output in [("took 19 ms", "took 1 min 2 s"), ("3.1 MiB, 5 %", "900 B, 12 %"), ("(pid 7)", "(pid 4711)"),
                              ("at 2027-01-06T05:51:36Z", "at 2028-11-30T23:00:01Z"), ("id 0a1b2c3d4e", "id ffee001122"),
                              ("node  pid\nn1  7", "node  pid\nn1    4711"), ("a … d", "a b c d"), ("a\n…\nd", "a\nb\nc\nd"),
                              ("a\n…", "a")]:
            self.assertTrue(guide.matches(shown.split("\n"), output.split("\n")), shown)
        for shown, output in [("(integer) 1", "(integer) 2"), ("took 19 ms", "took 19 MiB"), ("n1 down", "n2 down"), ("a", "a\nb"),
                              ("127.0.0.1:6401", "127.0.0.2:6401"), ("127.0.0.1:6401", "127.0.0.1:6402"), ("a …", "a b\nc"),
                              ("1000 keys", "999 keys"), ("a\n…\nb", "b\na"), ("", "a"), ("x\n…", "a")]:
            self.assertFalse(guide.matches(shown.split("\n"), output.split("\n")), shown)

    def test_a_right_page_passes_and_leaves_no_process(self):
        page = ("<!-- setup: word=one -->\n<!-- file: a.txt -->\n```text\ntwo\n```\n<!-- not run: it fails -->\n```sh\nfalse\n```\n"
                "```console\n$ echo $word \\\n  $(cat a.txt)\none two\n$ tr -d $ <<END\n$ x\nEND\nx\n$ echo no; false\nno\n```\n")
        guide.follow(page)
        shell = guide.Shell()
        try:
            _, [pid] = shell.run(guide.Step(1, "setsid -f sh -c 'echo $$; cd /; exec sleep 600 >&- 2>&-' | cat"))
        finally:
            shell.close()
        self.assertFalse(pathlib.Path(f"/proc/{pid}/cwd").exists())

    def test_each_kind_of_wrong_page_fails(self):
        for page, complaint in [("```console\n$ echo one\ntwo\n```", "line 2: the page shows other output"),
                                ("```console\n$ true\n$ echo one\n```", "line 3: the page shows other output"),
                                ("```console\n$ crema no-such-command\n…\n```", "exit code 2"),
                                ("```sh\nfalse\ntrue\n```", "exit code 1"),
                                ("```sh\nsudo true\n```", "mark this block as not run"),
                                ("```sh\nexit\n```", "does not return to the prompt"),
                                ("<!-- output varies: a race -->\n```console\n$ echo one; false\ntwo\n```", "exit code 1"),
                                ("<!-- setup: false -->", "exit code 1")]:
            with self.assertRaisesRegex(AssertionError, complaint):
                guide.follow(page)
