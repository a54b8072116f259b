"""Builds vesper in several configurations and runs every test. tests/run installs missing packages and then calls this.

    --quick      only the usual build and its tests
    --engines    also the tests that start GNU parallel, Slurm and etcd
    --each-file  the build without optimisation compiles each file alone, and so finds missing includes
    --jobs N     how many compilers and tests run at once

If a test fails, the others still run, but the exit status is 1. The report before the last line lists what the tests
have counted; a count that is missing or zero is a failure too."""

import argparse
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
HUNT_SEEDS = "1..300"
# The hunt's hash over these seeds is compared between all builds. They contain each kind of fault.
COMPARED_SEEDS = "1..100"
PLANTED = ("two_grants_in_one_term", "reply_before_sync", "local_read_without_round", "peers_in_hash_order")
# A compromise between build time and run time. -g1 gives line numbers in reports.
SANITIZED = ("-Doptimization=1", "-Db_lundef=false", "-Dcpp_args=-g1")
ADDRESS_SANITIZED = ("core", "raft", "storage", "sim", "net")
# Compiles several files as one, in a third of the time. As in planted_runs.py, where a bug changes one such group.
UNITY = ("-Dunity=on", "-Dunity_size=13")
# As in apps/quickstart. It is faster still, and finds files that use the same name for different things.
WIDE_UNITY = ("-Dunity=on", "-Dunity_size=52")
# Counts that the report must contain. Tests print them as lines `counts: <label>: <number> ...`.
LABELS = ("rule tables", "paper sentences", "properties", "log cuts", "log flips", "torn tails", "raw-socket probes",
          "idle connections", "real-cluster tests", "shard files refused", "include arrows")

# A line in the output of a failed test that tells where or why it failed.
CAUSE = r'^(?:FAIL.*|ERROR.*|SUMMARY.*|  File ".*_test.py".*|[\w.]*(?:Error|Failure|Expired)\b.*|.*: (?:FATAL )?ERROR: .*)$'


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


class Build:
    """One configuration in its own build folder, and the tests that run in it."""

    def __init__(self, name, options, programs=(), suites=(), compiler="g++", environment=None, patience=2):
        """It makes `programs` and what `suites` need; without both, everything."""
        self.name = name
        self.programs = [f"apps/{program}" for program in programs]
        self.suites = suites
        self.patience = patience
        self.folder = ROOT / f"build-{name}"
        self.compiler = compiler
        self.options = ["-Ddebug=false", *options]
        self.environment = {**os.environ, "CCACHE_BASEDIR": str(ROOT), **(environment or {})}

    def configure(self):
        """A folder that was made with other options is made anew."""
        cache = "ccache " if shutil.which("ccache") else ""
        wanted, used = " ".join([cache + self.compiler, *self.options]), self.folder / "options.txt"
        if used.exists() and used.read_text() == wanted:
            return True
        shutil.rmtree(self.folder, ignore_errors=True)
        environment = {**self.environment, "CXX": cache + self.compiler}
        done = run(["meson", "setup", self.folder, ROOT, *self.options], f"{self.name}: configure", environment)
        return done and used.write_text(wanted)

    def tests_of(self, suites):
        """The targets of all programs that these suites run, directly or from a test."""
        asked = subprocess.run(["meson", "introspect", "--tests", "--targets", self.folder], text=True,
                               stdout=subprocess.PIPE, check=True)
        listed = json.loads(asked.stdout)
        chosen = {target for test in listed["tests"] for target in test["depends"]
                  if {suite.split(":")[-1] for suite in test["suite"]} & set(suites)}
        return sorted(str(pathlib.Path(target["filename"][0]).relative_to(self.folder))
                      for target in listed["targets"] if target["id"] in chosen)

    def command(self, jobs):
        return ["ninja", "-C", self.folder, f"-j{jobs}", *self.programs, *self.tests_of(self.suites)]

    def make(self, jobs):
        return self.configure() and run(self.command(jobs), f"{self.name}: build", self.environment)

    def program(self, name):
        return self.folder / "apps" / name

    def test(self, suites, jobs, report, only=()):
        """Runs suites, or the tests in `only`, and counts the test programs."""
        command = ["meson", "test", "-C", self.folder, "--no-rebuild", "--print-errorlogs", f"--num-processes={jobs}",
                   f"--timeout-multiplier={self.patience}"]
        for suite in suites:
            command += ["--suite", suite]
        began = time.monotonic()
        done = subprocess.run([*command, *only], env=self.environment, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)
        tally = {name: int(number) for name, number in
                 re.findall(r"^(Ok|Expected Fail|Fail|Unexpected Pass|Skipped|Timeout): +(\d+)", done.stdout,
                            re.MULTILINE)}
        passed = tally.get("Ok", 0)
        failed = sum(tally.get(kind, 0) for kind in ("Fail", "Unexpected Pass", "Timeout", "Skipped"))
        # A suite without a test is a mistyped name, not a success.
        if passed + failed == 0 or (done.returncode != 0 and failed == 0):
            failed += 1
        report.count(passed, failed)
        say(failed == 0, f"{self.name}: {passed} test programs of {', '.join(suites or only)}", began)
        if failed:
            print(done.stdout[-6000:], flush=True)
            report.failures += self.failures()
        return failed == 0

    def failures(self):
        """For each failed test program, its name and the last lines that tell why."""
        for line in (self.folder / "meson-logs" / "testlog.json").read_text(errors="replace").splitlines():
            test = json.loads(line)
            if test["result"] != "OK":
                causes = re.findall(CAUSE, test["stdout"] + test.get("stderr", ""), re.MULTILINE)[-6:]
                yield "\n    ".join([f"{self.name}: {test['name']}: {test['result']}", *(each[:300] for each in causes)])

    def counts(self):
        log = (self.folder / "meson-logs" / "testlog.txt").read_text(errors="replace")
        return re.findall(r"^counts: ([^:]+): (\d+)(.*)$", log, re.MULTILINE)


class IdleBuilder:
    """Makes builds, one after another, with idle CPU time. There is a lot of it while tests wait for the timers of a
    cluster, or use one core."""

    PATIENCE = 400  # seconds; a busy machine may have no idle time at all
    # Linux first shares the CPUs between sessions (sched(7), "autogroup"), and each test is one. So without an idle
    # session of its own, the builder would get as much as a whole cluster.
    IDLY = ("setsid", "setpriv", "--pdeathsig", "INT", "sh", "-c",
            'echo 19 >/proc/self/autogroup; exec chrt --idle 0 "$@"', "sh")

    def __init__(self, builds, jobs):
        self.jobs = jobs
        self.over = {build: threading.Event() for build in builds}
        self.lock = threading.Lock()
        self.ninja = None
        self.is_stopped = False
        commands = {build: build.configure() and build.command(jobs) for build in builds}
        threading.Thread(target=self.work, args=[commands], daemon=True).start()

    def work(self, commands):
        for build, command in commands.items():
            with self.lock:
                if command and not self.is_stopped:
                    self.ninja = subprocess.Popen([*self.IDLY, *command], env=build.environment,
                                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            if self.ninja:
                self.ninja.wait()
            self.over[build].set()

    def stop(self):
        with self.lock:
            self.is_stopped = True
            if self.ninja:
                self.ninja.send_signal(signal.SIGINT)
                self.ninja.wait()

    def finish(self, build):
        """Builds the rest, and shows errors."""
        began = time.monotonic()
        if not self.over[build].wait(self.PATIENCE):
            self.stop()
        return build.configure() and run(build.command(self.jobs), f"{build.name}: rest of the build",
                                         build.environment, began)


def say(is_good, text, began):
    print(f"{'ok    ' if is_good else 'FAILED'} {text} ({time.monotonic() - began:.0f} s)", flush=True)


def run(command, what, environment=None, began=None):
    """Runs a command. Prints the end of its output if it fails."""
    began = began or time.monotonic()
    done = subprocess.run(command, env=environment, cwd=ROOT, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False)
    say(done.returncode == 0, what, began)
    if done.returncode != 0:
        print(done.stdout[-6000:], flush=True)
    return (done.stdout or " ") if done.returncode == 0 else None


def step(report, result):
    report.count(1 if result else 0, 0 if result else 1)
    return result


def scenarios(build, report):
    """Every scenario passes. verify() checks that it runs identically in every build."""
    output = step(report, run([build.program("vesper-sim"), "run", "--all"], "every scenario"))
    passed = len(re.findall(r"^PASS scenario=", output or "", re.MULTILINE))
    wanted = len(list((ROOT / "scenarios").glob("*.toml")))
    step(report, passed == wanted)
    report.add(f"scenarios: {passed} of {wanted} pass")


def hunt_hash(build, jobs, report):
    output = step(report, run([build.program("vesper-sim"), "hunt", "--seeds", COMPARED_SEEDS, "--jobs", str(jobs)],
                              f"{build.name}: hunt over seeds {COMPARED_SEEDS}"))
    found = re.search(r" hash=([0-9a-f]{16})$", output.strip()) if output else None
    return found.group(1) if found else None


def compare_hunts(builds, jobs, report):
    hashes = {build.name: hunt_hash(build, jobs, report) for build in builds}
    same = len(set(hashes.values())) == 1 and None not in hashes.values()
    if not same:
        print(f"the hunts differ: {hashes}")
    step(report, same)
    report.add(f"hunts: seeds {COMPARED_SEEDS} have {'the same hash' if same else 'DIFFERENT hashes'} over "
               f"{len(builds)} builds")


def verify(builds, report):
    """Compares the events of each scenario between two runs of one build, and with each other build."""
    program = builds[0].program("vesper-sim")
    said = []
    for other in builds:
        against = [] if other is builds[0] else ["--against", other.program("vesper-sim")]
        output = step(report, run([program, "verify", "--all", *against], f"{other.name}: verify every scenario"))
        said.append(f"{other.name}: {output.strip().splitlines()[-1] if output else 'FAILED'}")
    report.add("event by event: " + "; ".join(said))


def report_counts(counts, report, labels):
    found = {}
    for label, number, rest in counts:
        found.setdefault(label, []).append((int(number), rest.strip(" ,")))
    for label in [*labels, *sorted(set(found) - set(labels))]:
        numbers = found.get(label, [])
        total = sum(number for number, _ in numbers)
        details = "; ".join(sorted({rest for _, rest in numbers if rest}))
        report.add(f"{label}: {total}{' (' + details + ')' if details else ''}")
        if label in labels and total == 0:
            step(report, False)
            print(f"FAILED no test has counted any {label}", flush=True)


def usual(build, jobs, report, engines):
    build.test(["house", "core", "raft", "storage", "sim", "net"], jobs, report)
    counts = build.counts()
    build.test(["cluster", "engines"] if engines else ["cluster"], 1, report)
    report_counts(counts + build.counts(), report, [*LABELS, "hunt engines"] if engines else LABELS)
    if not engines:
        report.add("hunt engines, import from etcd: skipped; tests/run --engines runs them")
    scenarios(build, report)
    hunt(build, jobs, report)


def hunt(build, jobs, report):
    output = step(report, run([build.program("vesper-sim"), "hunt", "--seeds", HUNT_SEEDS, "--jobs", str(jobs)],
                              f"hunt over seeds {HUNT_SEEDS}"))
    report.add(f"hunt: {output.strip().splitlines()[-1] if output else 'FAILED'}")


def planted(report):
    output = step(report, run([ROOT / "tests" / "planted_bugs" / "run", "--unity", "--pictures", *PLANTED],
                              "planted bugs"))
    found = re.search(r"^planted bugs: (.*)$", output or "", re.MULTILINE)
    report.add(f"planted bugs: {found.group(1) if found else 'FAILED'}")
    report.add(f"pictures of runs: {'opened in Chromium' if shutil.which('chromium') else 'NOT opened: no chromium'}")


def other_builds(each_file):
    """In the order in which their tests run."""
    everything = ("vesper-sim", "vesperd", "vesperctl")
    undefined = f"halt_on_error=1:print_stacktrace=1:suppressions={ROOT}/tests/ubsan.supp"
    return [
        Build("o0", ["-Doptimization=0", *(() if each_file else WIDE_UNITY)], everything),
        Build("o3", ["-Doptimization=3", *WIDE_UNITY], ["vesper-sim"]),
        Build("clang-o3", ["-Doptimization=3", *WIDE_UNITY], everything, compiler="clang++"),
        # clang++ needs half of g++'s time for this, and so a second compiler checks the tests.
        Build("asan", ["-Db_sanitize=address,undefined", *SANITIZED, *WIDE_UNITY], suites=ADDRESS_SANITIZED,
              compiler="clang++", patience=5,
              environment={"UBSAN_OPTIONS": undefined, "VESPER_FLIP_STEP": "11", "VESPER_SCENARIO_STEP": "4"}),
        Build("tsan", ["-Db_sanitize=thread", *SANITIZED, *WIDE_UNITY], ["vesperd", "vesperctl"], ["net"], patience=5,
              environment={"TSAN_OPTIONS": f"halt_on_error=1:suppressions={ROOT}/tests/tsan.supp"}),
    ]


def thread_sanitizer(build, usual_build, report):
    # vesper-sim has no threads, so the usual build is enough.
    build.program("vesper-sim").unlink(missing_ok=True)
    build.program("vesper-sim").symlink_to(usual_build.program("vesper-sim"))
    return build.test(["net"], 1, report) and build.test([], 1, report, only=["cluster_document"])


def in_all_builds(build, arguments, report):
    jobs, others = arguments.jobs, other_builds(arguments.each_file)
    *compared, address, thread = others
    builder = IdleBuilder(others, jobs)
    try:
        usual(build, jobs, report, arguments.engines)
        planted(report)
        if all([step(report, builder.finish(other)) for other in compared]):
            verify([build, *compared], report)
            compare_hunts([build, *compared], jobs, report)
        good = step(report, builder.finish(address)) and address.test(address.suites, jobs, report)
        report.add(f"ASan+UBSan: {'clean' if good else 'FAILED'} over {', '.join(address.suites)}")
        good = step(report, builder.finish(thread)) and thread_sanitizer(thread, build, report)
        report.add(f"TSan: {'clean' if good else 'FAILED'} over net and a cluster of five")
    finally:
        builder.stop()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--engines", action="store_true")
    parser.add_argument("--each-file", action="store_true")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    arguments = parser.parse_args()
    report, began = Report(), time.monotonic()

    build = Build("test", UNITY)
    if not step(report, build.make(arguments.jobs)):
        report.add("no test has run, because the usual build failed")
    elif arguments.quick:
        usual(build, arguments.jobs, report, arguments.engines)
    else:
        in_all_builds(build, arguments, report)

    print(f"\nreport ({time.monotonic() - began:.0f} s)")
    for line in report.lines:
        print(f"  {line}")
    for failure in report.failures:
        print(f"  FAILED {failure}")
    print(f"{report.passed} passed, {report.failed} failed", flush=True)
    return 0 if report.failed == 0 and report.passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
