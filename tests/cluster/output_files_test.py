"""No output of a tool replaces what belongs to the user, or shows private values to other users."""

import json
import os
import pathlib
import signal
import stat
import subprocess
import tempfile

from support.harness import PATIENCE, Cluster, check, check_equal, get, main, run, wait_until

PASSING = 'version = 1\nname = "mine"\nduration = "1s"\n'
FAILS = ("--no-faults", "--shrink-seconds", "0", "--", "sh", "-c", 'etcdctl put password hunter2; exit 1')


def contents(folder):
    return {path.name: path.read_bytes() for path in pathlib.Path(folder).iterdir() if path.is_file()}


def mode(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def an_output_replaces_only_its_own_kind(programs):
    sim = programs.vesper_sim
    with Cluster(programs, 1) as cluster, tempfile.TemporaryDirectory() as folder:
        cluster.start_all()
        writers = {  # each command ends with its option
            "picture": [[sim, "run", "mine.toml", "--html"], [sim, "serve", "--html"],
                        [sim, "replay", "recording", "--html"]],
            "trace": [[sim, "run", "mine.toml", "--trace"]],
            "junit": [[sim, "run", "mine.toml", "--junit"], [sim, "hunt", "--junit"],
                      [sim, "merge", "shard", "--junit"],
                      [sim, "serve", "--junit"]],
            "written": [[sim, "run", "mine.toml", "--write"], [sim, "shrink", "--seed", "1", "--out"],
                        [sim, "explore", "--out"]],
            "recording": [[sim, "serve", "--record"]],
            "history": [[programs.vesperctl, "bench", cluster.addresses[0], "--clients", "1", "--seconds", "1500ms",
                         "--history"]]}
        pathlib.Path(folder, "mine.toml").write_text(PASSING)
        pathlib.Path(folder, "notes").write_text('A saved failure has this line:\nwritten_by = "0.7.0"\n')
        pathlib.Path(folder, "page").write_text("<!doctype html>\n<title>Mine</title>\n")
        check_equal(run([programs.vesperctl, "backup", cluster.addresses[0], "backup"], cwd=folder).returncode, 0,
                    "the backup")
        for kind, (command, *_) in writers.items():
            rest = ["--no-faults", "--", "etcdctl", "put", "k", "v"] if kind == "recording" else []
            pathlib.Path(folder, kind).touch()
            for path in [kind, kind] + ["/dev/null"] * (not rest):  # an empty file, an earlier output, a device
                done = run([*command, path, *rest], cwd=folder)
                check(done.returncode == 0 and os.path.getsize(f"{folder}/{kind}") > 0, done)
        before = contents(folder)
        for kind, commands in writers.items():
            for command in commands:
                for name in before.keys() - {kind}:
                    done = run([*command, name], cwd=folder)
                    check(done.returncode == 2 and f"{command[-1]} needs a file name" in done.stderr
                          and not done.stdout, done)
        for words in ("run mine.toml --html new --junit ./new", "run written --write written",
                      "shrink written --out written",
                      "shrink --seed 1 --out new.html", "run --junit mine.toml"):
            done = run([sim, *words.split()], cwd=folder)
            check(done.returncode == 2 and "needs a file name" in done.stderr, done)
        done = run([programs.vesperd, 0, cluster.ip_list, "--audit-log", "backup"], cwd=folder)
        check(done.returncode == 2 and "backup is not a text file" in done.stderr, done)
        check_equal(contents(folder), before, "the files")


def files_beside_a_scenario_stay(programs):
    with tempfile.TemporaryDirectory() as folder:
        for name in "small.html", "serve_1.txt", "serve_1-2.log", "serve_1-3.html":
            pathlib.Path(folder, name).write_text("mine")
        before = contents(folder)
        done = run([programs.vesper_sim, "shrink", "--seed", "1", "--out", "small.toml"], cwd=folder)
        check(done.returncode == 2 and "small.html exists" in done.stderr, done)
        for _ in range(2):
            done = run([programs.vesper_sim, "serve", "--out", ".", *FAILS], cwd=folder)
            check(done.returncode == 1 and "serve_1-4.toml" in done.stdout, done)
        check(before.items() <= contents(folder).items(), "the user's files are unchanged")


def what_comes_from_a_recording_is_private(programs):
    os.umask(0o022)
    with Cluster(programs, 1) as cluster:
        folder = pathlib.Path(cluster.dir)
        cluster.start_all("--record", f"{folder}/node.rec")
        cluster.put_done("password", "hunter2")
        cluster.terminate(0)
        run([programs.vesper_sim, "serve", "--out", "failures", "--record", "served.rec", "--html", "served.html",
             *FAILS], cwd=folder)
        private = ["served.rec", "served.html", *(f"failures/serve_1.{end}" for end in ("rec", "html", "log", "txt"))]
        check_equal({name: mode(folder / name) for name in private}, dict.fromkeys(private, 0o600),
                    "the files of serve")
        (folder / "mine.toml").write_text(PASSING)
        for recording in "node.rec", "served.rec":
            run([programs.vesper_sim, "run", "mine.toml", "--html", recording + ".html"], cwd=folder)
            check_equal(mode(folder / f"{recording}.html"), 0o644, "the picture of a scenario")
            for picture in recording + ".html", recording + ".new":
                done = run([programs.vesper_sim, "replay", recording, "--html", picture], cwd=folder)
                check_equal((done.returncode, mode(folder / picture)), (0, 0o600), picture)


def bench_has_its_own_keys(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("bench0", "mine")
        for _ in range(2):
            run([programs.vesperctl, "bench", cluster.addresses[0], "--keys", "1", "--clients", "1", "--seconds",
                 "1500ms"])
        check_equal((get(cluster.addresses[0], "bench0").json["payload"]["value"], cluster.status(0)["keys"]),
                    ("mine", 3), "the keys")


def an_interrupted_bench_reports_what_it_has(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        history = pathlib.Path(cluster.dir, "history")
        for number, options, is_paused in ((signal.SIGINT, ["--op", "mixed"], False),
                                           (signal.SIGTERM, ["--sessions"], True)):
            keys = cluster.status(0)["keys"]
            bench = cluster.spawn(["env", "--default-signal", programs.vesperctl, "bench", cluster.addresses[0],
                                   "--clients", "4",
                                   "--seconds", "3600", "--json", "--history", history, *options],
                                  stdout=subprocess.PIPE)
            wait_until(lambda: cluster.status(0)["keys"] > keys + 50, "bench writes")
            if is_paused:
                cluster.pause(0)
            bench.send_signal(number)
            figures = json.loads(bench.communicate(timeout=PATIENCE)[0])
            outcomes = [json.loads(line)["outcome"] for line in history.read_text().splitlines()]
            check_equal((bench.returncode, outcomes.count("ok"), outcomes.count("unknown")),
                        (-number, figures["ok"], figures["unknown"]), "the status, and the history beside the figures")
            check(figures["ok"] > 0 and (figures["unknown"] > 0 or not is_paused), figures)
            if not is_paused:
                check_equal(run([programs.vesper_sim, "check", history]).returncode, 0, "the verdict")


if __name__ == "__main__":
    main([
        an_output_replaces_only_its_own_kind,
        files_beside_a_scenario_stay,
        what_comes_from_a_recording_is_private,
        bench_has_its_own_keys,
        an_interrupted_bench_reports_what_it_has,
    ], calm=True)
