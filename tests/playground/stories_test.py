#!/usr/bin/env python3
"""Runs the stories of the playground on the command line, and checks that what each scene says is true (its `holds`).
This needs neither emscripten nor a browser: stories_test.py VESPER-SIM."""

import json
import pathlib
import subprocess
import sys
import tempfile
import tomllib

STORIES = pathlib.Path(__file__).resolve().parents[2] / "apps" / "playground" / "stories"


def table(name, keys):
    return f"\n[[{name}]]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())


def scenario_of(story):
    text = story["start"]
    for number, scene in enumerate(story["scene"], 1):
        if "holds" in scene:
            text += table("step", {"name": f"scene {number}", "at": f"{scene['at'] * 1000 - 2}us", "do": "note"})
            text += table("expect", {"after": f"scene {number}", "within": "1us", "that": scene["holds"]})
        if "step" in scene:
            text += table("step", {"at": f"{scene['at']}ms", **scene["step"]})
        text += scene.get("adds", "")
    return text


def main():
    with tempfile.TemporaryDirectory() as folder:
        for story in STORIES.glob("*.toml"):
            pathlib.Path(folder, story.name).write_text(scenario_of(tomllib.loads(story.read_text())))
        files = sorted(pathlib.Path(folder).iterdir())
        return subprocess.run([sys.argv[1], "run", "--strict", *files], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
