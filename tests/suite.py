"""Installs missing packages, builds vesper and runs its tests.

    tests/run          a few minutes: most unit tests, all scenarios, a short hunt, one example each of a property test
                       and of `serve`, and five real nodes through a failover
    tests/run --ci     all of that, and the stages of --ci below
    tests/run --full   the stages of --ci and of --full

If a test fails, the others still run, but the exit status is 1. The report before the last line lists what the tests
have counted; a count that is missing or zero is a failure too."""

import argparse
import dataclasses
import os
import shutil
import subprocess
import sys
import time

from runner.stages import SHORT, STAGES, TESTS, Runner
from runner.steps import ROOT, Report


def chosen_stages(arguments):
    levels = {"--ci": arguments.ci or arguments.full, "--full": arguments.full,
              "--portability": arguments.portability, "--each-file": arguments.each_file}
    stages = [stage for stage in STAGES if levels[stage.level] or stage.name in arguments.stage]
    more = ("cluster",) * arguments.quick + ("engines",) * arguments.engines
    if TESTS in stages or (arguments.stage and not more):
        return stages
    return [dataclasses.replace(SHORT, suites=SHORT.suites + more, packages=("engines",) * arguments.engines), *stages]


def left_out(stages):
    names = {}
    for stage in STAGES:
        if stage not in stages:
            names.setdefault(stage.level, []).append(stage.name)
    if TESTS not in stages:
        suites = [suite for stage in stages for suite in stage.suites]
        if "cluster" not in suites:
            yield "--ci or --cluster: most tests of real clusters"
        if "engines" not in suites:
            yield "--ci or --engines: hunts with GNU parallel and Slurm, and import from etcd"
        yield "--ci: some unit tests, and most tests of vesper-sim's commands, of serve and of the property library"
    for level, missing in names.items():
        yield f"{level} or --stage: {', '.join(missing)}"
    if not shutil.which("chromium"):
        yield "apps/install-packages browser: pages in Chromium"
    yield "commands of their own: tests/{clients,fuzz,packaging,playground}/run"


def parsed_arguments():
    table = "".join(f"\n  {stage.name:<15}{stage.level:<15}{stage.what}" for stage in STAGES)
    parser = argparse.ArgumentParser("tests/run", description=__doc__, epilog="stages:" + table,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ci", action="store_true", help="what CI runs")
    parser.add_argument("--full", action="store_true", help="the highest level")
    parser.add_argument("--stage", metavar="NAME", nargs="+", action="extend", default=[],
                        choices=[stage.name for stage in STAGES], help="only these stages")
    parser.add_argument("--cluster", "--quick", dest="quick", action="store_true", help="also all other cluster tests")
    parser.add_argument("--engines", action="store_true", help="also the tests that start GNU parallel, Slurm and etcd")
    parser.add_argument("--each-file", action="store_true", help="also compile each file alone, to find missing includes")
    parser.add_argument("--portability", action="store_true", help="also the archives, arm64 and other toolchains")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="cores to use")
    return parser.parse_args()


def main():
    arguments = parsed_arguments()
    stages = chosen_stages(arguments)
    report, began = Report(), time.monotonic()
    groups = dict.fromkeys(["build", "test", *(group for stage in stages for group in stage.packages)])
    if subprocess.run([ROOT / "apps" / "install-packages", *groups], check=False).returncode != 0:
        return 1

    os.environ.setdefault("VESPER_IO_THREADS", "0")  # on any machine; the builds with sanitizers have threads
    Runner(stages, TESTS in stages, arguments.jobs, report).run()

    print(f"\nreport ({time.monotonic() - began:.0f} s)")
    for line in report.lines:
        print(f"  {line}")
    for what in left_out(stages):
        print(f"  left out; {what}")
    for failure in report.failures:
        print(f"  FAILED {failure}")
    print(f"{report.passed} passed, {report.failed} failed", flush=True)
    return 0 if report.failed == 0 and report.passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
