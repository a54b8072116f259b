"""Runs a command, and measures its CPU time."""

import dataclasses
import resource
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
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = after.ru_utime - before.ru_utime + after.ru_stime - before.ru_stime
    return Done(done.stdout, done.returncode, cpu)


def must(command, what, **options):
    done = run(command, **options)
    if done.status != 0:
        sys.exit(f"{what} failed:\n{done.output[-4000:]}")
    return done
