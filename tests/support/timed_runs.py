"""Runs a command, and measures its CPU time."""

import dataclasses
import os
import subprocess
import sys


@dataclasses.dataclass
class Done:
    output: str
    status: int
    cpu: float  # seconds, all processes together

    @property
    def failed(self):
        return self.status == 1


def run(command, **options):
    """The time is that of this command alone, even if other threads run commands too."""
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options) as process:
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    return Done(output, process.returncode, usage.ru_utime + usage.ru_stime)


def must(command, what, **options):
    done = run(command, **options)
    if done.status != 0:
        sys.exit(f"{what} failed:\n{done.output[-4000:]}")
    return done
