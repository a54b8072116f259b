"""Copies the core and the scenarios, and runs vesper-sim beside them."""

import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import sys

from support import browser
from support.timed_runs import Done, run

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = ROOT / "build-quickstart"
WORK = BUILD / "planted"
COPY = WORK / "source"
PROGRAM = WORK / "vesper-sim"
CORRECT_PROGRAM = WORK / "vesper-sim-without-bug"
TESTS = WORK / "sim_test"
TESTS_TARGET = "tests/sim/sim_test"
REAL_SCENARIOS = ROOT / "tests/cluster/scenarios"
FOLDERS = ("core", "scenarios")
JOBS = str(os.cpu_count() or 1)
SEEDS_BETWEEN_LOOKS = 100  # how often a hunt with a limit looks at its CPU time
STEPS = re.compile(r"^(before|after): +steps=(\d+) ", re.MULTILINE)


@dataclasses.dataclass
class Shrunk:
    before: int  # steps
    after: int
    seconds: float
    is_same: bool  # it failed twice, with the same invariant as in the hunt
    is_cured: bool  # it passes without the bug


def sync_copy():
    """Makes the copy equal to the source. Writes only files that differ, so that little is built again."""
    wanted = set()
    for folder in FOLDERS:
        wanted |= {path.relative_to(ROOT) for path in (ROOT / folder).rglob("*") if path.is_file()}
    for path in wanted:
        to = COPY / path
        content = (ROOT / path).read_bytes()
        if to.exists() and to.read_bytes() == content:
            continue
        to.parent.mkdir(parents=True, exist_ok=True)
        to.write_bytes(content)
        shutil.copymode(ROOT / path, to)
    for path in COPY.rglob("*"):
        if path.is_file() and path.relative_to(COPY) not in wanted:
            path.unlink()


def build(*more_targets):
    """Brings the quickstart's build up to date, without a bug."""
    for command in (["apps/install-packages", "build"], ["apps/build", "apps/vesper-sim", *more_targets]):
        if subprocess.run(command, cwd=ROOT, stdout=sys.stderr, check=False).returncode != 0:
            sys.exit(1)


def simulate(*arguments, program=PROGRAM):
    """Runs vesper-sim. Exits if it neither passes nor finds a violation."""
    done = run([program, *arguments], cwd=COPY)
    if done.status not in (0, 1):
        sys.exit(f"vesper-sim {' '.join(arguments)} ended with status {done.status}:\n{done.output[-2000:]}")
    return done


def hunt(seeds: int, jobs: int, program: pathlib.Path = PROGRAM, cpu_limit: float | None = None) -> tuple[Done, bool]:
    """Hunts in seeds 1..`seeds`. Also returns whether it gave up early, because it had used `cpu_limit` seconds."""
    step = seeds if cpu_limit is None else SEEDS_BETWEEN_LOOKS
    cpu = 0.0
    for first in range(1, seeds + 1, step):
        last = min(first + step - 1, seeds)
        done = simulate("hunt", "--seeds", f"{first}..{last}", "--jobs", str(jobs), "--stop-at-first", program=program)
        cpu += done.cpu
        if done.failed or (cpu_limit is not None and cpu >= cpu_limit):
            break
    return dataclasses.replace(done, cpu=cpu), not done.failed and last < seeds


def play(scenario, program):
    return simulate("run", f"scenarios/{scenario}.toml", program=program)


def verify(scenario, program):
    return simulate("verify", f"scenarios/{scenario}.toml", program=program)


def broken_scenarios():
    """Returns the names of all scenarios, and of those that fail."""
    lines = re.findall(r"^(PASS|FAIL) scenario=(\w+)", simulate("run", "--all").output, re.MULTILINE)
    return {name for _, name in lines}, {name for word, name in lines if word == "FAIL"}


def check_picture(planted, seed, invariant):
    """Draws the failing run, and checks the page in a browser."""
    what = [f"scenarios/{planted.scenario}.toml"] if planted.scenario else ["--seed", seed]
    page = WORK / "found.html"
    simulate("run", *what, "--html", page)
    check_page(page, invariant)


def check_page(page, invariant):
    """Leaves a picture of its first screen beside it."""
    if browser.PROGRAM:
        with browser.Browser() as tab:
            tab.open(page)
            tab.screenshot(page.with_suffix(".png"))
            browser.check_picture(tab, page, invariant)


def shrink(planted, seed, invariant):
    """Shrinks the failing run. vesper-sim runs the result twice. None if it cannot."""
    what = [f"scenarios/{planted.scenario}.toml"] if planted.scenario else ["--seed", seed]
    done = run([PROGRAM, "shrink", *what, "--jobs", JOBS, "--out", WORK / f"{planted.name}.toml"], cwd=COPY)
    steps = dict(STEPS.findall(done.output))
    seconds = re.search(r"tried, in ([\d.]+) s\)", done.output)
    if not done.failed or len(steps) != 2 or not seconds:
        return None
    return Shrunk(int(steps["before"]), int(steps["after"]), float(seconds.group(1)),
                  f" violation={invariant} at=" in done.output,
                  run([CORRECT_PROGRAM, "run", WORK / f"{planted.name}.toml"]).status == 0)
