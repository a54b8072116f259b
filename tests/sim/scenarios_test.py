"""Every bundled scenario passes with --strict. The files are divided into parts, so that several cores can run them."""

import argparse
import pathlib
import re
import subprocess
import sys

SCENARIOS = pathlib.Path(__file__).resolve().parents[2] / "scenarios"

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--vesper-sim", required=True)
parser.add_argument("--part", type=int, default=0, help="which part to run, counted from 0")
parser.add_argument("--parts", type=int, default=1)
arguments = parser.parse_args()

files = sorted(SCENARIOS.glob("*.toml"))[arguments.part::arguments.parts]
done = subprocess.run([arguments.vesper_sim, "run", "--strict", *files], stdout=subprocess.PIPE, text=True, check=False)
passed = re.findall(r"^PASS scenario=(\S+)", done.stdout, re.MULTILINE)
print(re.sub(r"^PASS .*\n", "", done.stdout, flags=re.MULTILINE))
print(f"counts: scenarios: {len(passed)}")
sys.exit(0 if done.returncode == 0 and passed == [file.stem for file in files] else 1)
