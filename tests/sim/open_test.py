"""Each scenario in the folder `open` is a known failure, and still fails with the violation in its first line.

A scenario that passes shows that its cause is mended: move it to `scenarios`, where it guards the mend."""

import pathlib
import re
import subprocess
import sys
import unittest

VESPER_SIM = sys.argv.pop(1)
OPEN = pathlib.Path(__file__).resolve().parent / "open"


def verdict(file):
    """The name of the run's violation, or PASS."""
    done = subprocess.run([VESPER_SIM, "run", file], capture_output=True, text=True, check=False)
    found = re.search(r"^(?:(PASS) |FAIL .*\bviolation=(\S+))", done.stdout, re.MULTILINE)
    assert found, done.stdout + done.stderr
    return found[1] or found[2]


class KnownFailures(unittest.TestCase):
    def test_each_still_fails(self):
        for file in sorted(OPEN.glob("*.toml")):
            with self.subTest(file.name):
                expected = re.match(r"# violation: (\S+)\n", file.read_text())
                self.assertTrue(expected, "the first line must be '# violation: NAME'")
                self.assertEqual(verdict(file), expected[1], "if its cause is mended, move the file to scenarios")


if __name__ == "__main__":
    unittest.main()
