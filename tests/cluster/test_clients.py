"""The examples in examples/ go on while the node that they use is killed."""

import os
import pathlib
import re
import subprocess
import unittest

from harness import ClusterCase, child_setup
from test_applications import NODE, PYTHON
from test_job_queues import bullmq_example
from test_sentinel import agreed_master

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
    await client.set(`k${number}`, String(number));
    if (await client.get(`k${number}`) !== String(number)) throw new Error(`k${number}`);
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
  client.set("k#{number}", number)
  raise "k#{number}" unless client.get("k#{number}") == number.to_s
  (puts "begun"; $stdout.flush) if number == 100
end
puts "done"
"""


class Clients(ClusterCase):
    def example(self, language, nodes):
        """Its code, with the ports of these nodes."""
        code = (EXAMPLES / f"failover.{language}").read_text().removeprefix("<?php")
        code, count = re.subn(r"\b640([123])\b", lambda match: str(nodes[int(match[1]) - 1].port), code)
        self.assertEqual(count, 3)
        return code

    def goes_on(self, language, use, interpreter, option, **variables):
        """The victim is both the master and the first address that the example has."""
        cluster = self.cluster()
        victim = agreed_master(cluster)
        nodes = sorted(cluster, key=lambda node: node is not victim)
        with subprocess.Popen([interpreter, option, self.example(language, nodes) + use], stdout=subprocess.PIPE,
                              text=True, env={**os.environ, **variables}, preexec_fn=child_setup()) as program:
            said = program.stdout.readline()
            victim.kill()
            said += program.stdout.read()
        self.assertEqual((program.returncode, said), (0, "begun\ndone\n"))

    def test_python(self):
        self.goes_on("py", PYTHON_USE, PYTHON, "-c")

    def test_javascript(self):
        self.goes_on("js", JAVASCRIPT_USE, NODE, "-e", NODE_PATH=str(bullmq_example(self) / "node_modules"))

    def test_php(self):
        self.goes_on("php", PHP_USE, "php", "-r")

    def test_ruby(self):
        self.goes_on("rb", RUBY_USE, "ruby", "-e")


if __name__ == "__main__":
    unittest.main()
