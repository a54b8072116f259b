"""Installs missing packages, builds vesper and runs its tests. Each level includes the one before it.

    tests/run          one build: unit and property tests, all scenarios, a short hunt, real clusters over each API
    tests/run --ci     all cluster tests, the engines, linters, a second compiler, real clusters under ASan and UBSan,
                       a share of the planted bugs
    tests/run --full   exhaustive unit tests, these under ASan too, TSan, other optimisation levels, planted bugs,
                       Kubernetes and etcd 3.5 (as root)

If a test fails, the others still run, but the exit status is 1. The report before the last line lists what the tests
have counted; a count that is missing or zero is a failure too."""

import argparse
import json
import multiprocessing.pool
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
WHEN_IDLE = ROOT / "tests" / "when-idle"
LONG_HUNT_SEEDS = "101..1000"
# The hunt's hash over these seeds is compared between all builds.
COMPARED_SEEDS = "1..100"
PLANTED = ("two_grants_in_one_term", "reply_before_sync", "local_read_without_round", "peers_in_hash_order")
UNIT_SUITES = ("core", "raft", "storage", "sim", "net")
PROGRAMS = ("vesperd", "vesperctl", "vesper-sim")
# Most of a file's time goes into its headers, so several files are compiled as one.
UNITY = ("-Dunity=on", "-Dunity_size=128")
# -g1 gives line numbers in reports.
SANITIZED = ("-Doptimization=1", "-Db_lundef=false", "-Dcpp_args=-g1", *UNITY)
# Every so many bit flips, and variants of a scenario.
SAMPLED = {"VESPER_FLIP_STEP": "11", "VESPER_SCENARIO_STEP": "7"}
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

    def __init__(self, name, options, programs=(), suites=(), compiler="clang++", environment=None, patience=4):
        """It makes `programs` and what `suites` need; without both, everything."""
        self.name = name
        self.programs = [f"apps/{program}" for program in programs]
        self.suites = suites
        self.patience = patience
        self.folder = ROOT / f"build-{name}"
        self.compiler = compiler
        self.options = ["-Ddebug=false", "-Dwerror=true", "-Db_staticpic=false", *options]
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
        return self.configure() and run(self.command(jobs), f"{self.name}: build", self.environment,
                                        progress=r" *(\[\d+/\d+\] |still )[Cc]ompil")

    def make_when_idle(self, jobs):
        """Requires: configure() has succeeded."""
        return run([WHEN_IDLE, *self.command(jobs)], f"{self.name}: build", self.environment)

    def program(self, name):
        return self.folder / "apps" / name

    def test(self, suites, jobs, report, only=(), without=()):
        """Runs suites, or the tests in `only`, and counts the test programs."""
        command = ["meson", "test", "-C", self.folder, "--no-rebuild", "--print-errorlogs", f"--num-processes={jobs}",
                   f"--timeout-multiplier={self.patience}"]
        for suite in suites:
            command += ["--suite", suite]
        command += [f"--no-suite={suite}" for suite in without]
        began = time.monotonic()
        done = watch([*command, *only], self.environment, progress=r" *\d+/\d+ ")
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


class SharedBuild(Build):
    """The build that apps/quickstart uses too. apps/build configures it, so neither command compiles anything again."""

    def __init__(self, is_strict, environment):
        super().__init__("quickstart", [], environment={**environment, **({"CXX": ""} if is_strict else {})})
        self.name = "main"
        self.options = ["--werror"] * is_strict

    def configure(self):
        """Scripts for earlier releases look for the programs in build-test."""
        if not os.path.lexists(ROOT / "build-test"):
            (ROOT / "build-test").symlink_to(self.folder.name)
        return True

    def command(self, jobs):
        return [ROOT / "apps" / "build", *self.options, f"-j{jobs}"]


class SanitizedBuild(Build):
    """A build with sanitizers, and the suites that run in it.

    A node that is killed has no exit status to check. So sanitizers write to files, and any such file is a failure."""

    def __init__(self, name, sanitizers, suites):
        self.sanitizers = sanitizers
        self.suites_to_run = suites
        suites_to_compile = [suite for suite in suites if suite in UNIT_SUITES]
        self.findings = ROOT / f"build-{name}" / "findings"
        options = f"halt_on_error=1:log_path={self.findings}/report"
        environment = {**SAMPLED, "VESPER_PASSING_CASES": "25", "VESPER_IO_THREADS": "2", "ASAN_OPTIONS": options,
                       "UBSAN_OPTIONS": f"{options}:print_stacktrace=1:suppressions={ROOT}/tests/ubsan.supp",
                       "TSAN_OPTIONS": f"{options}:suppressions={ROOT}/tests/tsan.supp"}
        super().__init__(name, [f"-Db_sanitize={sanitizers}", *SANITIZED], ["vesperd", "vesperctl"],
                         suites_to_compile, environment=environment, patience=8)

    def configure(self):
        if self.program("vesper-sim").is_symlink():
            self.program("vesper-sim").unlink()
        return super().configure()

    def is_clean(self, usual_build, jobs, report):
        """Runs the suites. Returns whether they passed without a finding."""
        if "sim" not in self.suites:  # the cluster tests use vesper-sim only to check their histories
            self.program("vesper-sim").unlink(missing_ok=True)
            self.program("vesper-sim").symlink_to(usual_build.program("vesper-sim"))
        shutil.rmtree(self.findings, ignore_errors=True)
        self.findings.mkdir()
        good = self.test(self.suites_to_run, jobs, report)
        for path in sorted(self.findings.iterdir()):
            report.failures.append(f"{path}:\n{path.read_text(errors='replace')[:3000]}")
            good = step(report, False)
        return good


class Background:
    """Compiles builds, and then runs the linters, in the CPU time that the tests leave unused.

    Tests of real clusters mostly wait, and several other tests use only one core. No test runs in the background,
    because a test that gets no CPU time would exceed its timeout."""

    def __init__(self, builds, usual_build, jobs):
        # This pool has a daemon thread, so Ctrl-C ends the program without waiting for a build.
        self.worker = multiprocessing.pool.ThreadPool(1)
        # Configuring removes folders, so it must end before any test walks the tree.
        self.builds = {build: self.worker.apply_async(build.make_when_idle, [jobs])
                       for build in builds if build.configure()}
        self.linters = self.worker.apply_async(run, [[WHEN_IDLE, ROOT / "tests/lint", usual_build.folder], "linters"])
        self.worker.close()

    def has_built(self, build):
        return build in self.builds and result_of(self.builds[build], f"the build {build.name}")

    def linters_pass(self):
        return result_of(self.linters, "the linters")


def result_of(task, what):
    while True:
        try:
            return task.get(timeout=60)
        except multiprocessing.TimeoutError:
            print(f"       waiting for {what}, at the lowest priority", flush=True)


def say(is_good, text, began):
    print(f"{'ok    ' if is_good else 'FAILED'} {text} ({time.monotonic() - began:.0f} s)", flush=True)


def watch(command, environment, progress):
    """Runs a command, and keeps its output. Shows a line that matches `progress` every ten seconds at most."""
    lines, shown = [], time.monotonic()
    with subprocess.Popen(command, env=environment, cwd=ROOT, text=True, errors="replace", stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        for line in process.stdout:
            lines.append(line)
            if progress and re.match(progress, line) and time.monotonic() - shown > 10:
                shown = time.monotonic()
                print("       " + " ".join(line.split())[:110], flush=True)
    return subprocess.CompletedProcess(command, process.returncode, "".join(lines))


def run(command, what, environment=None, progress=None):
    """Runs a command. Prints the end of its output if it fails."""
    began = time.monotonic()
    done = watch(command, environment, progress)
    say(done.returncode == 0, what, began)
    if done.returncode != 0:
        print(done.stdout[-6000:], flush=True)
    return (done.stdout or " ") if done.returncode == 0 else None


def step(report, result):
    report.count(1 if result else 0, 0 if result else 1)
    return result


def scenarios(build, report):
    """Every scenario passes. verify() checks that it runs identically in every build."""
    output = step(report, run([build.program("vesper-sim"), "run", "--all", "--strict"], "every scenario"))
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


def hunt(build, seeds, jobs, report):
    output = step(report, run([build.program("vesper-sim"), "hunt", "--seeds", seeds, "--jobs", str(jobs)],
                              f"hunt over seeds {seeds}"))
    report.add(f"hunt: {output.strip().splitlines()[-1] if output else 'FAILED'}")


def plant(report, *arguments):
    output = step(report, run([ROOT / "tests" / "planted_bugs" / "run", *arguments], "planted bugs"))
    found = re.search(r"^planted bugs: (.*)$", output or "", re.MULTILINE)
    report.add(f"planted bugs: {found.group(1) if found else 'FAILED'}")


def planted(build, report):
    plant(report, "--build", build.folder, "--pictures", *PLANTED)
    output = step(report, run([ROOT / "tests" / "planted_bugs" / "run", "--build", build.folder, "--incidents"],
                              "incidents"))
    report.add(output.splitlines()[-1] if output else "incidents: FAILED")
    report.add(f"pictures of runs: {'opened in Chromium' if shutil.which('chromium') else 'NOT opened: no chromium'}")


def deployment(build, report):
    output = step(report, run([ROOT / "tests" / "deployment" / "run", build.folder / "apps"], "deployments",
                              progress="ok |FAIL |installing "))
    report.add(f"deployments: {output.splitlines()[-1] if output else 'FAILED'}")


def usual(build, arguments, report):
    clusters = ["cluster"] if arguments.quick else ["api", "failover"]
    suites = ["house", *UNIT_SUITES, *clusters, *["engines"] * arguments.engines]
    # The tests of the first level mostly wait. The other cluster tests include heavy loads.
    build.test(suites, arguments.jobs * (1 if arguments.quick else 2), report, without=[] if arguments.ci else ["repeats"])
    report_counts(build.counts(), report, [*LABELS, "hunt engines"] if arguments.engines else LABELS)
    scenarios(build, report)
    hunt(build, COMPARED_SEEDS, arguments.jobs, report)


def compare(build, others, background, jobs, report):
    if all([step(report, background.has_built(other)) for other in others]):
        verify([build, *others], report)
        compare_hunts([build, *others], jobs, report)


def sanitize(build, usual_build, background, jobs, report):
    good = step(report, background.has_built(build)) and build.is_clean(usual_build, jobs, report)
    report.add(f"sanitizers {build.sanitizers}: {'clean' if good else 'FAILED'} over {', '.join(build.suites_to_run)}")


def usual_and_beyond(build, arguments, report):
    """Runs --ci or --full. The tests that mostly wait come first, so that the background builds get CPU time."""
    jobs, is_full = arguments.jobs, arguments.full
    gcc = Build("gcc", UNITY, PROGRAMS, compiler="g++")  # as the Debian package is built
    tsan = SanitizedBuild("tsan", "thread", ["net", "threads"])
    asan = SanitizedBuild("asan", "address,undefined", ["api", *UNIT_SUITES] if is_full else ["api"])
    other_levels = [Build("o0", ["-Doptimization=0", *UNITY], compiler="g++"),
                    Build("o3", ["-Doptimization=3", *UNITY], ["vesper-sim"], compiler="g++"),
                    Build("clang-o3", ["-Doptimization=3", *UNITY], ["vesper-sim"])] if is_full else []
    in_order_of_use = [gcc, tsan, asan, *other_levels] if is_full else [gcc, asan]
    background = Background(in_order_of_use, build, jobs)
    usual(build, arguments, report)
    hunt(build, LONG_HUNT_SEEDS, jobs, report)
    plant(report, "--build", build.folder, "--minutes", "6")
    if is_full:
        planted(build, report)
        if background.has_built(gcc):
            deployment(gcc, report)
        else:  # compare() counts the failure
            report.add("deployments: not run, because the build gcc failed")
        sanitize(tsan, build, background, jobs, report)
    sanitize(asan, build, background, jobs, report)
    compare(build, [gcc, *other_levels], background, jobs, report)
    step(report, background.linters_pass())


def left_out(arguments):
    parts = [(arguments.quick, "--ci or --cluster: the other cluster tests"),
             (arguments.engines, "--ci or --engines: hunts with GNU parallel and Slurm, and import from etcd"),
             (arguments.ci, "--ci: warnings as errors, linters, a second compiler, real clusters under ASan and UBSan"),
             (arguments.ci, "--ci: each scenario again with another seed, and with wrong expectations"),
             (arguments.full, "--full: every bit flip and variant of a scenario, unit tests under ASan, TSan, other "
                              "optimisation levels, planted bugs, tests/deployment/run"),
             (arguments.each_file, "--each-file: the search for missing includes"),
             (arguments.portability, "--portability: the archives, arm64 and other toolchains"),
             (shutil.which("chromium"), "apps/install-packages browser: pages in Chromium"),
             (False, "commands of their own: tests/{clients,fuzz,packaging,playground}/run")]
    return [what for has_run, what in parts if not has_run]


def parsed_arguments():
    parser = argparse.ArgumentParser("tests/run", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ci", action="store_true", help="what CI runs")
    parser.add_argument("--full", action="store_true", help="the highest level")
    parser.add_argument("--cluster", "--quick", dest="quick", action="store_true", help="also all other cluster tests")
    parser.add_argument("--engines", action="store_true", help="also the tests that start GNU parallel, Slurm and etcd")
    parser.add_argument("--each-file", action="store_true", help="also compile each file alone, to find missing includes")
    parser.add_argument("--portability", action="store_true", help="also the archives, arm64 and other toolchains")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="cores to use")
    arguments = parser.parse_args()
    arguments.ci |= arguments.full
    arguments.quick |= arguments.ci
    arguments.engines |= arguments.ci
    return arguments


def main():
    arguments = parsed_arguments()
    report, began = Report(), time.monotonic()
    groups = ["build", "test", *["engines"] * arguments.engines, *["browser", "lint", "sanitizers"] * arguments.ci]
    if subprocess.run([ROOT / "apps" / "install-packages", *groups], check=False).returncode != 0:
        return 1

    os.environ.setdefault("VESPER_IO_THREADS", "0")  # on any machine; the builds with sanitizers have threads
    build = SharedBuild(arguments.ci, {} if arguments.full else SAMPLED)
    if not step(report, build.make(arguments.jobs)):
        report.add("no test has run, because the usual build failed")
    else:
        if arguments.ci:
            usual_and_beyond(build, arguments, report)
        else:
            usual(build, arguments, report)
        if arguments.portability:
            step(report, run([ROOT / "tests" / "packaging" / "portability"], "portability", progress="ok "))
        if arguments.each_file:
            step(report, Build("each-file", ["-Doptimization=0"], PROGRAMS, compiler="g++").make(arguments.jobs))

    print(f"\nreport ({time.monotonic() - began:.0f} s)")
    for line in report.lines:
        print(f"  {line}")
    for what in left_out(arguments):
        print(f"  left out; {what}")
    for failure in report.failures:
        print(f"  FAILED {failure}")
    print(f"{report.passed} passed, {report.failed} failed", flush=True)
    return 0 if report.failed == 0 and report.passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
