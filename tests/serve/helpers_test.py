#!/usr/bin/python3
"""The helpers for pytest and Go that the manual shows are those of the examples, and work under vesper-sim serve."""

import argparse
import os
import pathlib
import sys
import tempfile

from support.harness import check_equal, run

EXAMPLES = pathlib.Path(__file__).resolve().parent / "examples"
PAGE = EXAMPLES.parents[2] / "apps/manual/simulate/serve-control.md"


def check_helper(file, language, tests, *command):
    """Checks that `file` contains the first code block in `language` from PAGE, and that the tests in `file`
    pass under `vesper-sim serve`. `tests` is their expected number."""
    assert PAGE.read_text().split(f"```{language}\n")[1].split("```")[0] in file.read_text()
    done = run([ARGUMENTS.vesper_sim, "serve", "--no-faults", "--strict", "--junit", "junit.xml", "--timeout", "4m",
                "--", *command, file], timeout=None)
    check_equal(done.returncode, 0, f"the exit status after\n{done.stdout}{done.stderr}")
    assert pathlib.Path("junit.xml").read_text().count('name="serve seed 1: ') == tests


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--vesper-sim", required=True, type=os.path.abspath)
ARGUMENTS = parser.parse_args()
with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    check_helper(EXAMPLES / "controlled_test.py", "python", 2, sys.executable, "-m", "pytest", "-p", "no:cacheprovider")
    check_helper(EXAMPLES / "control/control_test.go", "go", 1, "env", f"GOCACHE={folder}/go", "go", "test", "-vet=off")
