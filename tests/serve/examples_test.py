#!/usr/bin/python3
"""vesper-sim serve finds the bug of each example with its default options, and passes the corrected example."""

import argparse
import os
import pathlib
import subprocess
import tempfile
import tomllib

EXAMPLES = pathlib.Path(__file__).resolve().parent / "examples"
ROOT = EXAMPLES.parents[2]
SYMPTOMS = {"retry": "the balance is", "lock": "the counter is", "cache": "the cache lacks"}


def simulate(*words, status=0):
    done = subprocess.run([ARGUMENTS.vesper_sim, *words], capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{words}: status {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def check_example(name, *command):
    out = pathlib.Path(tempfile.mkdtemp(dir="."))
    report = simulate("serve", "--out", out, "--", *command, status=1)
    assert SYMPTOMS[name] in report, report
    [smallest] = out.glob("*.toml")
    scenario = tomllib.loads(smallest.read_text())
    assert 1 <= len(scenario.get("fault", []) + scenario.get("step", [])) <= 2, report
    assert simulate("replay", smallest.with_suffix(".rec")).split("hash=")[1][:16] in report
    simulate("serve", smallest, "--", *command, "--fixed")
    fixed = simulate("serve", "--seeds", "1..50" if ARGUMENTS.all else "1..2", "--jobs", "4", "--fail-on-remarks",
                     "--", *command, "--fixed")
    assert "\nfired: " in fixed, fixed
    print(f"ok {command[-1]}\n   broken: {report.splitlines()[-1]}\n   fixed: {fixed.splitlines()[-1]}", flush=True)


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--vesper-sim", required=True, type=os.path.abspath)
parser.add_argument("--all", action="store_true", help="all six examples, and 50 seeds; otherwise the README's")
ARGUMENTS = parser.parse_args()
with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    for example in SYMPTOMS if ARGUMENTS.all else ["retry"]:
        check_example(example, EXAMPLES / f"{example}.py")
    if ARGUMENTS.all:
        subprocess.run([ROOT / "apps/install-packages", "clients"], check=True)
        subprocess.run(["go", "build", "-o", "examples", *EXAMPLES.glob("*.go")], check=True,
                       env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode"})
        for example in SYMPTOMS:
            check_example(example, "./examples", example)
