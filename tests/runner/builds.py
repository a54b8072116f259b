"""The builds of tests/run: how each is configured and compiled, and how meson runs its tests."""

import json
import multiprocessing.pool
import os
import pathlib
import re
import shutil
import subprocess

from runner.steps import ROOT, run, say, step, watch

CLANG = str(ROOT / "apps" / "clang++")
WHEN_IDLE = ROOT / "tests" / "when-idle"
# The suites that test vesper-sim itself, or its library.
SIMULATOR_SUITES = ("sim", "property", "serve")
# Most of a file's time goes into its headers, so several files are compiled as one.
UNITY = ("-Dunity=on", "-Dunity_size=128")
# -g1 gives line numbers in reports.
SANITIZED = ("-Db_lundef=false", "-Dcpp_args=-g1", *UNITY)
# Every so many bit flips, and variants of a scenario.
SAMPLED = {"VESPER_FLIP_STEP": "11", "VESPER_SCENARIO_STEP": "7"}

# A line in the output of a failed test that tells where or why it failed.
CAUSE = (r'^(?:FAIL.*|ERROR.*|SUMMARY.*|  File ".*_test.py".*|[\w.]*(?:Error|Failure|Expired)\b.*'
         r'|.*: (?:FATAL )?ERROR: .*)$')


class Build:
    """One configuration in its own build folder, and the tests that run in it."""

    def __init__(self, name, options, programs=(), suites=(), compiler="g++", environment=None, patience=4):
        """The build makes `programs` and what `suites` need; without both, everything."""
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

    def targets(self):
        return [*self.programs, *(self.tests_of(self.suites) if self.suites else ())]

    def command(self, jobs):
        return ["ninja", "-C", self.folder, f"-j{jobs}", *self.targets()]

    def make(self, jobs):
        return self.configure() and run(self.command(jobs), f"{self.name}: build", self.environment,
                                        progress=r" *(\[\d+/\d+\] |still )[Cc]ompil")

    def make_when_idle(self, jobs):
        """Requires: configure() has succeeded."""
        return run([WHEN_IDLE, *self.command(jobs)], f"{self.name}: build", self.environment)

    def program(self, name):
        return self.folder / "apps" / name

    def test(self, suites, jobs, report, environment=SAMPLED):
        """Runs the suites, or without any all tests, and counts the test programs."""
        command = ["meson", "test", "-C", self.folder, "--no-rebuild", "--print-errorlogs", f"--num-processes={jobs}",
                   f"--timeout-multiplier={self.patience}"]
        for suite in suites:
            command += ["--suite", suite]
        done = watch(command, {**self.environment, **environment}, progress=r" *\d+/\d+ ")
        tally = {name: int(number) for name, number in
                 re.findall(r"^(Ok|Expected Fail|Fail|Unexpected Pass|Skipped|Timeout): +(\d+)", done.stdout,
                            re.MULTILINE)}
        passed = tally.get("Ok", 0)
        failed = sum(tally.get(kind, 0) for kind in ("Fail", "Unexpected Pass", "Timeout", "Skipped"))
        # A suite without a test is a mistyped name, not a success.
        if passed + failed == 0 or (done.returncode != 0 and failed == 0):
            failed += 1
        report.count(passed, failed)
        say(failed == 0, f"{self.name}: {passed} test programs of {', '.join(suites) or 'all suites'}", done)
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
                title = f"{self.name}: {test['name']}: {test['result']}"
                yield "\n    ".join([title, *(each[:300] for each in causes)])

    def counts(self):
        log = (self.folder / "meson-logs" / "testlog.txt").read_text(errors="replace")
        return re.findall(r"^counts: ([^:]+): (\d+)(.*)$", log, re.MULTILINE)


class SharedBuild(Build):
    """The build that apps/quickstart uses too. apps/build configures it, so neither command compiles anything twice."""

    def __init__(self, is_strict, programs, suites):
        super().__init__("quickstart", [], programs, suites, environment={"CXX": ""} if is_strict else {})
        self.name = "main"
        self.options = ["--werror"] * is_strict

    def configure(self):
        return run([ROOT / "apps" / "build", *self.options, "build.ninja"], "main: configure", self.environment)

    def command(self, jobs):
        return [ROOT / "apps" / "build", f"-j{jobs}", *self.targets()]


class SanitizedBuild(Build):
    """A build with sanitizers, for the programs and the suites that will run in it.

    A node that is killed has no exit status to check. So sanitizers write to files, and any such file is a failure."""

    def __init__(self, name, sanitizers, suites):
        # The cluster tests use vesper-sim only to check their histories, so they can borrow the usual build's.
        self.borrows_simulator = not set(suites) & set(SIMULATOR_SUITES)
        suites_to_compile = [suite for suite in suites if suite not in ("api", "threads")]
        self.findings = ROOT / f"build-{name}" / "findings"
        options = f"halt_on_error=1:log_path={self.findings}/report"
        # A node that stops too slowly calls _exit, and joins no thread. Destroying an unjoined thread aborts anyway.
        exits_at_once = "report_thread_leaks=0"
        environment = {"VESPER_PASSING_CASES": "25", "VESPER_RESEEDED_STEP": "7", "VESPER_IO_THREADS": "2",
                       "ASAN_OPTIONS": options,
                       "UBSAN_OPTIONS": f"{options}:print_stacktrace=1:suppressions={ROOT}/tests/ubsan.supp",
                       "TSAN_OPTIONS": f"{options}:{exits_at_once}:suppressions={ROOT}/tests/tsan.supp"}
        # -Og halves the compiler's time. The tests of the API mostly wait, but the other suites need faster code.
        level = "g" if set(suites) == {"api"} else "1"
        super().__init__(name, [f"-Db_sanitize={sanitizers}", f"-Doptimization={level}", *SANITIZED],
                         ["vesperd", "vesperctl"], suites_to_compile, environment=environment, patience=8)

    def configure(self):
        if self.program("vesper-sim").is_symlink():
            self.program("vesper-sim").unlink()
        return super().configure()

    def is_clean(self, suites, usual_build, jobs, report):
        """Runs the suites. Returns whether they passed without a finding."""
        if self.borrows_simulator:
            self.program("vesper-sim").unlink(missing_ok=True)
            self.program("vesper-sim").symlink_to(usual_build.program("vesper-sim"))
        shutil.rmtree(self.findings, ignore_errors=True)
        self.findings.mkdir()
        good = self.test(suites, jobs, report)
        for path in sorted(self.findings.iterdir()):
            report.failures.append(f"{path}:\n{path.read_text(errors='replace')[:3000]}")
            good = step(report, False)
        return good


class Background:
    """Compiles builds, and then runs the linters, in the CPU time that the tests leave unused.

    Tests of real clusters mostly wait, and several other tests use only one core. No test runs in the background,
    because a test that gets no CPU time would exceed its timeout."""

    def __init__(self, builds, linter, jobs):
        """`linter` is the command that lints, or None."""
        # This pool has a daemon thread, so Ctrl-C ends the program without waiting for a build.
        self.worker = multiprocessing.pool.ThreadPool(1)
        # Configuring removes folders, so it must end before any test walks the tree.
        self.builds = {build: self.worker.apply_async(build.make_when_idle, [jobs])
                       for build in builds if build.configure()}
        self.linters = linter and self.worker.apply_async(run, [[WHEN_IDLE, *linter], "linters"])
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
