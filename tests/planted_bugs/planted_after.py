"""The search of `run --after EVENT`: each bug begins at the event, in one scenario that differs only in this event."""

import re
import sys
from pathlib import Path

import planted_runs
from planted_patches import Planted
from support.timed_runs import Done

SEEDS = 20
EVENT_SECOND = 3
# For each event, the steps that follow the backup in after.toml.
STEPS = {
    "restart": ['do = "crash"\nnode = ["n0", "n1", "n2"]\nfor = "100ms"'],
    "restore": ['do = "restore"\nnode = ["n0", "n1", "n2"]\nfrom = "backup"'],
    "force": ['do = "wipe"\nnode = ["n1", "n2"]',  # so that the old cluster cannot return and fork the history
              'after = "0s"\ndo = "force-new-cluster"\nnode = "n0"',
              'when = "leader exists"\ndo = "members"\nnode = ["n0", "n3", "n4"]']}


def why_not(planted: Planted) -> str:
    """Why this bug cannot be searched for after an event. Empty if it can."""
    if not planted.ends_in_violation:
        return "no checker is meant to find it"
    if any(file.endswith(".h") for file, _, _ in planted.replacements):
        return "it changes a header, whose inline functions cannot be switched"
    return ""


def scenario_file(event: str) -> Path:
    return planted_runs.WORK / f"after_{event}.toml"


def write_scenario(event: str) -> None:
    steps = "\n\n[[step]]\n".join(STEPS[event])
    common = Path(__file__).with_name("after.toml").read_text()
    scenario_file(event).write_text(f'{common}\n[[step]]\nat = "{EVENT_SECOND}s"\n{steps}\n')


def hunt(event: str, jobs: int, program: Path = planted_runs.PROGRAM) -> Done:
    """Exits if a run fails before the event, because the bug cannot be the cause."""
    done: Done = planted_runs.simulate("hunt", str(scenario_file(event)), "--seeds", f"1..{SEEDS}", "--jobs", str(jobs),
                                       "--stop-at-first", program=program)
    failure = re.search(r"^FAIL .*?\bat=(\d+)[\d.]*s\b", done.output, re.MULTILINE)
    if failure and int(failure.group(1)) < EVENT_SECOND:
        sys.exit(f"a run failed before the {event}:\n{done.output[-2000:]}")
    return done
