"""What the stages of tests/run check beyond meson's tests: counts, hunts, equal runs, planted bugs and deployments."""

import multiprocessing.pool
import re
import shutil

from runner.steps import ROOT, run, step

# The hunt's hash over these seeds is compared between all builds.
COMPARED_SEEDS = "1..100"
PLANTED = ("two_grants_in_one_term", "reply_before_sync", "local_read_without_round", "peers_in_hash_order")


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


def verify(build, others, jobs, report):
    """Compares the events of each scenario with those of each other build. `build` itself may be one of `others`."""
    def compare_with(other):
        against = [] if other is build else ["--against", other.program("vesper-sim")]
        return run([build.program("vesper-sim"), "verify", "--all", *against], f"{other.name}: verify every scenario")

    with multiprocessing.pool.ThreadPool(jobs) as pool:
        outputs = pool.map(compare_with, others)
    said = [f"{other.name}: {output.strip().splitlines()[-1] if step(report, output) else 'FAILED'}"
            for other, output in zip(others, outputs)]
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
    passed, files = sum(number for number, _ in found.get("scenarios", [])), len(list(ROOT.glob("scenarios/*.toml")))
    if not step(report, passed == files):
        print(f"FAILED {passed} of {files} scenarios have passed", flush=True)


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
    output = step(report, run([ROOT / "tests" / "planted_bugs" / "lesson", "--build", build.folder], "lessons"))
    report.add(output.splitlines()[-1] if output else "lessons: FAILED")
    step(report, run([ROOT / "tests" / "sim" / "broken_lessons_test.py"], "the failing pictures of the lessons"))
    step(report, run([ROOT / "tests" / "sim" / "picture_agreement_test.py", "--vesper-sim", build.program("vesper-sim"),
                      "--all"], "the pictures of all lessons and incidents agree with the command"))
    report.add(f"pictures of runs: {'opened in Chromium' if shutil.which('chromium') else 'NOT opened: no chromium'}")


def deployment(build, what, arguments, report):
    output = step(report, run([ROOT / "tests" / "deployment" / "run", build.folder / "apps", *arguments], what,
                              progress="ok |FAIL |installing "))
    report.add(f"{what}: {output.splitlines()[-1] if output else 'FAILED'}")
