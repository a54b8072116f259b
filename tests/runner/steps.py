"""Runs the commands of tests/run, and keeps the report of what has passed."""

import dataclasses
import os
import pathlib
import re
import subprocess
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Report:
    def __init__(self):
        self.passed = 0
        self.failed = 0
        self.lines = []
        self.failures = []

    def add(self, text):
        self.lines.append(text)

    def count(self, passed, failed):
        self.passed += passed
        self.failed += failed


@dataclasses.dataclass(frozen=True)
class Done:
    returncode: int
    stdout: str
    seconds: float
    cpu_seconds: float  # including the command's children


def say(is_good, text, done):
    print(f"{'ok    ' if is_good else 'FAILED'} {text} ({done.seconds:.0f} s; CPU {done.cpu_seconds:.0f} s)",
          flush=True)


def watch(command, environment, progress):
    """Runs a command, and keeps its output. Shows a line that matches `progress` every ten seconds at most."""
    lines = []
    began = shown = time.monotonic()
    with subprocess.Popen(command, env=environment, cwd=ROOT, text=True, errors="replace", stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        for line in process.stdout:
            lines.append(line)
            if progress and re.match(progress, line) and time.monotonic() - shown > 10:
                shown = time.monotonic()
                print("       " + " ".join(line.split())[:110], flush=True)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    return Done(process.returncode, "".join(lines), time.monotonic() - began, usage.ru_utime + usage.ru_stime)


def run(command, what, environment=None, progress=None):
    """Runs a command. Prints the end of its output if it fails."""
    done = watch(command, environment, progress)
    say(done.returncode == 0, what, done)
    if done.returncode != 0:
        print(done.stdout[-6000:], flush=True)
    return (done.stdout or " ") if done.returncode == 0 else None


def step(report, result):
    report.count(1 if result else 0, 0 if result else 1)
    return result
