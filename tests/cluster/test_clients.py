"""The examples in examples/ go on while a node is killed."""

import os
import pathlib
import subprocess
import unittest

from harness import ClusterCase, child_setup
from test_applications import NODE, PYTHON

EXAMPLES = pathlib.Path(__file__).parents[2] / "examples"

# What is done with them: 300 writes and reads; a node is killed when it says `begun`.
PYTHON_USE = """
for number in range(300):
    assert client.set(f"k{number}", number) and client.get(f"k{number}") == str(number).encode()
    if number == 100:
        print("begun", flush=True)
print("done")
"""
JAVASCRIPT_USE = """
(async () => {
  for (let number = 0; number < 300; ++number) {
    await ask(node => node.set(`k${number}`, String(number)));
    if (await ask(node => node.get(`k${number}`)) !== String(number)) throw new Error(`k${number}`);
    if (number === 100) console.log('begun');
  }
  console.log('done');
  process.exit();
})();
"""
PHP_USE = """
for ($number = 0; $number < 300; $number++) {
    ask(fn($node) => $node->set("k$number", $number));
    if (ask(fn($node) => $node->get("k$number")) !== (string) $number) throw new Exception("k$number");
    if ($number == 100) echo "begun\\n";
}
echo "done\\n";
"""
RUBY_USE = """
300.times do |number|
  ask { |node| node.set("k#{number}", number) }
  raise "k#{number}" unless ask { |node| node.get("k#{number}") } == number.to_s
  (puts "begun"; $stdout.flush) if number == 100
end
puts "done"
"""


class Clients(ClusterCase):
    def example(self, language, cluster):
        """Its code, with the ports of the cluster."""
        code = (EXAMPLES / f"failover.{language}").read_text().removeprefix("<?php")
        for number, node in enumerate(cluster, 1):
            self.assertIn(f"640{number}", code)
            code = code.replace(f"640{number}", str(node.port))
        return code

    def goes_on(self, language, use, interpreter, option):
        environment = {**os.environ, "NODE_PATH": "/usr/share/nodejs"}
        for victim in ("n1", "n2"):  # The first of the list, and another one.
            cluster = self.cluster()
            with subprocess.Popen([interpreter, option, self.example(language, cluster) + use], stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, env=environment, preexec_fn=child_setup()) as program:
                said = program.stdout.readline()
                cluster[victim].kill()
                said += program.stdout.read()
            self.assertEqual((program.returncode, said), (0, "begun\ndone\n"))
            cluster.stop()

    def test_python(self):
        self.goes_on("py", PYTHON_USE, PYTHON, "-c")

    def test_javascript(self):
        self.goes_on("js", JAVASCRIPT_USE, NODE, "-e")

    def test_php(self):
        self.goes_on("php", PHP_USE, "php", "-r")

    def test_ruby(self):
        self.goes_on("rb", RUBY_USE, "ruby", "-e")


if __name__ == "__main__":
    unittest.main()
