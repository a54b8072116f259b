#!/usr/bin/env python3
"""Runs the stories of the playground on the command line. Their expectations check that what their comments say is true.
This needs neither emscripten nor a browser: stories_test.py VESPER-SIM."""

import pathlib
import subprocess
import sys
import tomllib

STORIES = sorted((pathlib.Path(__file__).resolve().parents[2] / "apps" / "playground" / "stories").glob("*.toml"))


def main():
    for story in STORIES:
        # After a click, the playground cuts a story off at its first later step.
        times = [int(step["at"].removesuffix("ms")) for step in tomllib.loads(story.read_text())["step"] if "at" in step]
        assert times == sorted(times), f"{story.name}: the steps must be in the order of their times"
    return subprocess.run([sys.argv[1], "run", "--strict", *STORIES], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
