"""The stages of tests/run. A level is a list of stages, and each stage can also run alone."""

import dataclasses
import time
from collections.abc import Callable

from runner import checks
from runner.builds import CLANG, UNITY, Background, Build, SanitizedBuild, SharedBuild
from runner.steps import ROOT, run, step

PROGRAMS = ("vesperd", "vesperctl", "vesper-sim")
PROPERTY_LIBRARY = "property/libvesper_property.a"
LONG_HUNT_SEEDS = "101..1000"
# Counts that the report must contain. Tests print them as lines `counts: <label>: <number> ...`.
SHORT_LABELS = ("scenarios", "rule tables", "paper sentences", "properties", "log cuts", "log flips", "torn tails",
                "raw-socket probes", "idle connections", "real-cluster tests", "include arrows")
ALL_LABELS = (*SHORT_LABELS, "shard files refused", "hunt engines")

PLAIN_BUILDS = {
    "clang": lambda: Build("clang", UNITY, PROGRAMS, compiler=CLANG),
    "o3": lambda: Build("o3", ["-Doptimization=3", *UNITY], ["vesper-sim", PROPERTY_LIBRARY]),
    "o0": lambda: Build("o0", ["-Doptimization=0", *UNITY], ["vesper-sim"]),
    "clang-o3": lambda: Build("clang-o3", ["-Doptimization=3", *UNITY], ["vesper-sim"], compiler=CLANG),
    "each-file": lambda: Build("each-file", ["-Doptimization=0"], PROGRAMS),
}
SANITIZERS = {"asan": "address,undefined", "tsan": "thread"}


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    level: str  # the option that includes the stage
    what: str
    check: Callable[["Runner", "Stage"], None]
    builds: tuple[str, ...] = ()  # besides the usual build; names from PLAIN_BUILDS or SANITIZERS
    suites: tuple[str, ...] = ()  # meson's suites that the stage runs, or whose programs it needs
    packages: tuple[str, ...] = ()  # groups of apps/install-packages, besides `build` and `test`


def short_tests(runner, stage):
    """More tests than cores run at once, because several mostly wait. The suite `cluster` includes heavy loads."""
    usual = runner.usual
    usual.test(stage.suites, runner.jobs * (1 if "cluster" in stage.suites else 2), runner.report)
    labels = SHORT_LABELS + ("hunt engines",) * ("engines" in stage.suites)
    checks.report_counts(usual.counts(), runner.report, labels)
    checks.hunt(usual, checks.COMPARED_SEEDS, runner.jobs, runner.report)


def all_tests(runner, _stage):
    """No suite is named, so that no test can be forgotten. Some cluster tests include heavy loads."""
    runner.usual.test((), runner.jobs, runner.report)
    checks.report_counts(runner.usual.counts(), runner.report, ALL_LABELS)
    for seeds in (checks.COMPARED_SEEDS, LONG_HUNT_SEEDS):
        checks.hunt(runner.usual, seeds, runner.jobs, runner.report)


def exhaustive_tests(runner, stage):
    runner.usual.test(stage.suites, runner.jobs, runner.report, environment={})


def some_planted_bugs(runner, _stage):
    checks.plant(runner.report, "--build", runner.usual.folder, "--minutes", "6")


def planted_in_vesperd(runner, _stage):
    checks.plant(runner.report, "--build", runner.usual.folder, "--real")


def pictures(runner, _stage):
    checks.planted(runner.usual, runner.report)


def sanitized(runner, stage):
    [name] = stage.builds
    is_clean = runner.builds[name].is_clean(stage.suites, runner.usual, runner.jobs, runner.report)
    verdict = "clean" if is_clean else "FAILED"
    runner.report.add(f"sanitizers {SANITIZERS[name]}: {verdict} over {', '.join(stage.suites)}")


def equal_runs(runner, stage):
    """The stage of --ci also compares two runs of the usual build."""
    others = [runner.builds[name] for name in stage.builds]
    checks.verify(runner.usual, [runner.usual] * (stage.level == "--ci") + others, runner.jobs, runner.report)
    checks.compare_hunts([runner.usual, *others], runner.jobs, runner.report)


def deployments(*arguments):
    return lambda runner, stage: checks.deployment(runner.usual, stage.name, arguments, runner.report)


def linters(runner, _stage):
    step(runner.report, runner.background.linters_pass() if runner.background else run(runner.linter(), "linters"))


def portability(runner, _stage):
    step(runner.report, run([ROOT / "tests" / "packaging" / "portability"], "portability", progress="ok "))


def only_builds(_runner, _stage):
    """The stage passes if its builds compile."""


SHORT = Stage("short", "", "house rules, most unit tests, all scenarios, a hunt, and one example of each use",
              short_tests, suites=("short",))
TESTS = Stage("tests", "--ci", "every test program, and a hunt of 1,000 seeds", all_tests,
              packages=("engines", "browser", "cmake"))
LINT = Stage("lint", "--ci", "the linters", linters, packages=("lint",))
# In the order in which they run. The tests that mostly wait come first, so that the background builds get CPU time.
STAGES = (
    TESTS,
    Stage("planted", "--ci", "six minutes of planted bugs", some_planted_bugs, suites=("sim",)),
    Stage("planted-real", "--full", "real runs find the bugs that are planted in net", planted_in_vesperd),
    Stage("exhaustive", "--full", "every bit flip, and every variant of a scenario", exhaustive_tests,
          suites=("sampled",)),
    Stage("pictures", "--full", "planted bugs in pictures, lessons and incidents", pictures, packages=("browser",)),
    Stage("deployments", "--full", "Kubernetes, etcd 3.5, proxies and a browser (as root)",
          deployments("--without", "upgrade")),
    Stage("upgrades", "--full", "upgrades from the last release (as root)", deployments("upgrade")),
    Stage("tsan", "--full", "the transport and real clusters under TSan", sanitized, ("tsan",), ("net", "threads")),
    Stage("asan-api", "--ci", "real clusters under ASan and UBSan", sanitized, ("asan",), ("api",)),
    Stage("asan-units", "--full", "the tests of core and net under ASan and UBSan", sanitized, ("asan",),
          ("core", "raft", "storage", "net")),
    Stage("asan-sim", "--full", "the simulator's tests under ASan and UBSan", sanitized, ("asan",), ("sim",),
          ("browser",)),
    Stage("asan-searches", "--full", "serve and property tests under ASan and UBSan", sanitized, ("asan",),
          ("property", "serve")),
    Stage("clang", "--ci", "a build with clang gives the same simulated runs", equal_runs, ("clang",),
          packages=("clang",)),
    Stage("o3", "--full", "so does a build with g++ -O3, which also compiles the property library", equal_runs,
          ("o3",)),
    Stage("levels", "--portability", "so do g++ -O0 and clang++ -O3", equal_runs, ("o0", "clang-o3"),
          packages=("clang",)),
    Stage("systems", "--portability", "the archives, arm64 and other toolchains (as root)", portability),
    Stage("each-file", "--each-file", "each file compiles alone, so no include is missing", only_builds,
          ("each-file",)),
    LINT,
)


class Runner:
    """Makes the builds that the chosen stages need, and runs these stages."""

    def __init__(self, stages, is_strict, jobs, report):
        """`is_strict` makes warnings errors in the usual build. The other builds always do that."""
        self.stages, self.jobs, self.report = stages, jobs, report
        self.builds = {name: self.build_named(name) for name in dict.fromkeys(
            name for stage in stages for name in stage.builds)}
        suites = [suite for stage in stages if not stage.builds for suite in stage.suites]
        self.usual = SharedBuild(is_strict, *(((), ()) if TESTS in stages else (PROGRAMS, suites)))
        self.background = None

    def build_named(self, name):
        if name in PLAIN_BUILDS:
            return PLAIN_BUILDS[name]()
        suites = [suite for stage in self.stages if name in stage.builds for suite in stage.suites]
        return SanitizedBuild(name, SANITIZERS[name], suites)

    def linter(self):
        return [ROOT / "tests" / "lint", self.usual.folder, f"--jobs={self.jobs}"]

    def has_built(self, name):
        build = self.builds[name]
        return self.background.has_built(build) if self.background else build.make(self.jobs)

    def run(self):
        began = time.monotonic()
        # The linters need only the compiler's flags.
        is_ready = self.usual.configure() if self.stages == [LINT] else self.usual.make(self.jobs)
        if not step(self.report, is_ready):
            return self.report.add("no test has run, because the usual build failed")
        self.report.add(f"the usual build: {time.monotonic() - began:.0f} s")
        if TESTS in self.stages and len(self.stages) > 1:
            linter = self.linter() if LINT in self.stages else None
            self.background = Background(self.builds.values(), linter, self.jobs)
        for stage in self.stages:
            began, failed = time.monotonic(), self.report.failed
            if all([step(self.report, self.has_built(name)) for name in stage.builds]):
                stage.check(self, stage)
            verdict = "passed" if self.report.failed == failed else "FAILED"
            self.report.add(f"stage {stage.name}: {verdict} in {time.monotonic() - began:.0f} s")
