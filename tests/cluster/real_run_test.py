"""`vesper-sim run --real`, `hunt --real` and `diff --real`: their verdicts, their refusals, and that they leave nothing
behind. Each test has its own TMPDIR, which is also how it finds the nodes: they work in that folder."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator

from support.harness import PATIENCE, ask, check, check_equal, dying_with_parent, main, run, wait_until

NOBODY = 65534
# The timeouts are long, so that a busy machine causes no election.
HEAD = """version = 1
name = "a test"
cluster = { nodes = 3, election_timeout_min = "1s", election_timeout_max = "1500ms" }
clients = [{ count = 2 }]
"""
ENDLESS = HEAD + 'duration = "10m"\nstep = [{ when = "leader exists", do = "pause", node = "follower[0]" }]\n'
FAILOVER = HEAD + """duration = "1s"
step = [{ name = "crash", when = "successes > 10", do = "crash", node = "leader", as = "old" }]
expect = [{ after = "crash", within = "40s", that = "leader != old and successes > successes at crash + 10" }]
"""


class Place:
    """A folder with a scenario, and a TMPDIR for the runs."""

    def __init__(self, programs, folder, text):
        self.folder, self.temporary = folder, folder / "tmp"
        self.temporary.mkdir()
        (folder / "s.toml").write_text(text)
        self.program = [programs.vesper_sim]
        self.options = {"cwd": folder, "env": {**os.environ, "TMPDIR": str(self.temporary)}}

    def run(self, *words, status=0):
        for _ in range(3):
            done = run([*self.program, *words], timeout=4 * PATIENCE, **self.options)
            if "too busy" not in done.stdout:
                break
            for kept in self.temporary.iterdir():
                shutil.rmtree(kept)
        check_equal(done.returncode, status, f"the exit status of {words}: {done.stdout}{done.stderr}")
        check_equal(self.nodes(), [], "the nodes that are left")
        return done.stdout + done.stderr

    @contextlib.contextmanager
    def started(self, *words, nodes=3):
        with subprocess.Popen(dying_with_parent([*self.program, *words]), stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.STDOUT, process_group=0, **self.options) as process:
            try:
                wait_until(lambda: len(self.nodes()) == nodes, "the nodes start")
                yield process
            finally:
                process.kill()

    def nodes(self):
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (process / "cwd").readlink().is_relative_to(self.temporary):
                    found.append(int(process.name))
        return sorted(found)

    def has_paused_node(self):
        return any(") T " in pathlib.Path(f"/proc/{pid}/stat").read_text() for pid in self.nodes())

    def copy_programs(self, programs, *names):
        """Later commands run the copy of vesper-sim, which looks for vesperd beside itself."""
        for name in names:
            shutil.copy(getattr(programs, name), self.folder)
        self.program = [self.folder / "vesper-sim"]


@contextlib.contextmanager
def place(programs, text) -> Iterator[Place]:
    with tempfile.TemporaryDirectory(prefix="vesper-test-") as folder:
        yield Place(programs, pathlib.Path(folder).resolve(), text)


def a_bundled_scenario_passes_without_privileges(programs):
    bundled = pathlib.Path(__file__).resolve().parents[2] / "scenarios/leader_crash.toml"
    with place(programs, bundled.read_text()) as here:
        if os.geteuid() == 0:
            here.copy_programs(programs, "vesper_sim", "vesperd")
            for path in (here.folder, here.temporary):
                os.chown(path, NOBODY, NOBODY)
            here.program[:0] = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups",
                                "--pdeathsig", "KILL"]
        said = here.run("run", "s.toml", "--real", "--html", "real.html")
        for text in ("PASS scenario=s seed=2 real=", "clients: ", "\nchecked: ", "sampled every 10 ms",
                     "not checked: a loss of power", "picture: real.html"):
            check(text in said, f"{text!r} in {said}")
        check_equal(os.listdir(here.temporary), [], "the files that are left")


def a_failure_keeps_its_evidence(programs):
    with place(programs, FAILOVER + 'final = { that = "running == 3" }\n') as here:
        done = run([*here.program, "run", "s.toml", "--real", "--json"], timeout=4 * PATIENCE, **here.options)
        result = json.loads(done.stdout)
        # A machine that has stalled leaves the scenario's own lines undecided.
        check((done.returncode, result["violation"]) == (1, "final") or
              (done.returncode == 3 and "too busy" in result["detail"]), str(done))
        check("not_checked" in result["real"] and "hash" not in result, str(result))
        [kept] = here.temporary.iterdir()
        check(f"kept: {kept} " in result["explanation"], str(result))
        for name in ("n0.log", "n2.record", "scenario.toml", "picture.html"):
            check((kept / name).stat().st_size > 0, name)
        check("PASS" in here.run("check", kept / "history.jsonl"), "the kept history is one that check reads")
        check_equal(here.run("replay", *sorted(kept.glob("*.record"))).count("PASS record="), 3, "replayed nodes")


def a_node_that_dies_by_itself_fails_the_run(programs):
    with place(programs, ENDLESS) as here, here.started("run", "s.toml", "--real") as process:
        wait_until(here.has_paused_node, "the scenario runs")
        os.kill(here.nodes()[0], signal.SIGKILL)
        said = process.communicate(timeout=PATIENCE)[0]
        check(process.returncode == 1 and "violation=explained-stop" in said and "SIGKILL" in said, said)


def no_process_outlives_a_signal(programs):
    for command in ("run", "hunt", "diff"):
        for number in (signal.SIGINT, signal.SIGKILL):
            with place(programs, ENDLESS) as here, here.started(command, "s.toml", "--real") as process:
                wait_until(here.has_paused_node, "a node is paused")
                if number == signal.SIGINT:
                    os.killpg(process.pid, number)  # as Ctrl-C does
                else:
                    process.kill()
                check_equal(process.wait(PATIENCE), -number, f"the end of {command}")
                if number == signal.SIGINT:
                    check_equal((here.nodes(), os.listdir(here.temporary)), ([], []), f"what {command} has left")
                wait_until(lambda: not here.nodes(), "the nodes end")


def a_run_that_falls_behind_has_no_verdict(programs):
    with place(programs, ENDLESS) as here, here.started("run", "s.toml", "--real") as process:
        wait_until(here.has_paused_node, "the scenario runs")
        os.killpg(process.pid, signal.SIGSTOP)
        time.sleep(1.5)
        os.killpg(process.pid, signal.SIGCONT)
        said = process.communicate(timeout=PATIENCE)[0]
        check(process.returncode == 3 and "behind the scenario's times" in said, said)


def the_end_fits_any_scenario(programs):
    """The duration is between two samples, a client still waits, and the command has a child that it did not start."""
    text = HEAD.replace("count = 2", 'count = 2, timeout = "1h", stray = 1') + """duration = "4005ms"
step = [{ when = "leader exists", do = "pause", node = "follower[0]" }]
final = { progress = false }
"""
    with place(programs, text) as here:
        here.program = ["bash", "-c", 'exec "$0" "$@" > >(cat)', *here.program]
        check("PASS" in here.run("run", "s.toml", "--real"), "the verdict")


def a_failed_start_leaves_no_process(programs):
    with place(programs, FAILOVER) as here:
        here.copy_programs(programs, "vesper_sim")
        check("needs vesperd beside vesper-sim" in here.run("run", "s.toml", "--real", status=2), "no vesperd")
        node = here.folder / "vesperd"
        node.write_text(f'#!/bin/sh\n[ "$1" = 1 ] && echo "no luck" && exit 1\nexec {programs.vesperd} "$@"\n')
        node.chmod(0o755)
        said = here.run("run", "s.toml", "--real", status=3)
        check("n1 exited with status 1" in said and "no luck" in said and "UNDECIDED" in said, said)


def listening_addresses(pids):
    inodes = set()
    for link in (link for pid in pids for link in pathlib.Path(f"/proc/{pid}/fd").iterdir()):
        with contextlib.suppress(OSError):
            inodes.add(str(link.readlink()).removeprefix("socket:[").removesuffix("]"))
    rows = [line.split() for table in ("tcp", "tcp6")
            for line in pathlib.Path("/proc/net", table).read_text().splitlines()[1:]]
    return [row[1].split(":")[0] for row in rows if row[3] == "0A" and row[9] in inodes]


def two_runs_stay_apart_and_on_loopback(programs):
    with place(programs, ENDLESS) as first, first.started("run", "s.toml", "--real") as process:
        wait_until(first.has_paused_node, "the first scenario runs")
        children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
        check_equal(sorted(listening_addresses([process.pid, *children, *first.nodes()])),
                    ["0100007F"] * 3 + ["0200007F"] * 3, "the addresses of the proxy and the nodes")
        with place(programs, FAILOVER) as second:
            home = second.folder / "home"
            home.mkdir()
            second.options["env"] |= {"HOME": str(home), "VESPER_SECRET_FILE": "/no/such/file"}
            said = second.run("hunt", "s.toml", "--real", "--seeds", "1..2", "--jobs", "2")
            check("seeds=2 failures=0" in said and "not checked: " in said, said)
            check_equal(sorted(each.name for each in second.folder.rglob("*")), ["home", "s.toml", "tmp"], "files")
        check(process.poll() is None and len(first.nodes()) == 3, "the first run goes on")
        [ip_list] = first.temporary.glob("*/*/ip_list.txt")
        for address in ip_list.read_text().split():
            with contextlib.suppress(TimeoutError):  # at the paused node
                check_equal(ask(address, "GET", "/status", timeout=2).json["foreign_callers"], [], address)


def diff_shows_both_worlds(programs):
    with place(programs, FAILOVER) as here:
        said = here.run("diff", "s.toml", "--real", "--set", "clients.count=3")
        for pattern in (r"simulated moments: +real moments:", r"verdict +PASS +PASS", r"longest outage +\d\S+ +\d"):
            check(re.search(pattern, said), f"{pattern} in {said}")
        check_equal(said.count("crash: crash n"), 2, f"the step in both columns of {said}")


def conditions_see_keys_and_cut_links(programs):
    text = HEAD + """duration = "1s"
step = [
  { when = "leader exists and successes > 0", do = "put", node = "leader", key = "a/1", value = "7" },
  { when = "value(a/1) == 7", do = "put", node = "leader", key = "a/2", value = '"\\u00e9\\/"' },
  { name = "cut", when = "count(a/) == 2", do = "cut", from = "leader", to = "rest" },
  { after = "0s", do = "note", node = "leader", as = "old" },
  { when = "leader != old", do = "get", node = "leader", key = "a/2" },
]
expect = [
  { never = "key(b) exists" },
  { after = "cut", eventually = "old.leader == leader and leader != old and leader.term > leader.term at cut" },
]
final = { value = { "a/1" = "7", "a/2" = '"\\u00e9\\/"' } }
"""
    with place(programs, text) as here:
        here.run("run", "s.toml", "--real", "--strict", "--set", "duration=8s")
    text = HEAD + """duration = "1s"
step = [{ when = "successes > 0", do = "put", node = "leader", key = "a", value = '"1"' }]
final = { value = { a = "1" } }
"""
    with place(programs, text) as here:
        done = run([*here.program, "run", "s.toml", "--real"], timeout=4 * PATIENCE, **here.options)
        check(done.returncode != 0 and 'hold "1" for "a", not 1' in done.stdout, str(done))


def other_lines_are_refused_with_their_positions(programs):
    start = 'version = 1\nname = "a test"\n'
    step = '[[step]]\nat = "1s"\n'
    for lines, position, words in (
            ('[disk]\nsync = "5ms"', "3:2: disk", "this machine's disk"),
            ("[network]\ndrop = 0.1", "4:1: drop", "TCP"),
            ('[[link]]\nfrom = "n0"\nto = "n1"\nlose = ["3"]', "6:1: lose", "TCP"),
            ("cluster = { nodes = 3, spares = 1 }", "3:24: spares", "can set only nodes"),
            ("[cluster]\nnodes = [3, 11]", "4:1: nodes", "at most 9"),
            ("cluster.trailing_entries = 2000000000", "3:9: trailing_entries", "at most"),
            ('cluster = { heartbeat_interval = "1500us" }', "3:13: heartbeat_interval", "whole milliseconds"),
            ('step = [{ at = "1s", do = "note" },\n{ at = "2s", do = "timeout", node = "n0" }]', "4:14: do", "timeout"),
            ('[[expect]]\nnever = "n0.last > leader.last"', "4:1: never", "different moments"),
            ('[nemesis]\nkinds = ["network"]', "4:1: kinds", "crash, stop"),
            ("[[clients]]\ncalls = true", "4:1: calls", "put and get"),
            ("[[clients]]\ncount = 600\n[[clients]]\ncount = 600", "6:1: count", "at most 1000"),
            ("[final]\nrecovery = true", "4:1: recovery", "its own checks"),
            ('[final]\nthat = "n0.torn == 0"', "4:1: that", '"torn"'),
            ('[[expect]]\nnever = "corrupted > 0"', "4:1: never", '"corrupted"'),
            ("[nemesis]", "3:1: kinds", "crash, stop"),
            (step + 'do = "clock"\nnode = "n0"\njump = "1s"', "5:1: do", 'cannot do "clock"'),
            (step + 'do = ["crash", "disk-full"]\nnode = "n0"', "5:1: do", '"disk-full"'),
            (step + 'do = "crash"\nnode = "n0"\non_crash = "tear"', "7:1: on_crash", "kernel"),
            (step + 'do = "crash"\nnode = "in[snapshot]"', "6:1: node", "such a state"),
            (step + 'do = "network"\ndrop = 0.5', "6:1: drop", "`cut`"),
            (step + 'do = "put"\nclient = "ann"\nkey = "k"\nvalue = "v"', "6:1: client", "named clients"),
            ('[[step]]\non_message = { type = "VoteRequest" }\ndo = "drop"', "4:1: on_message", "single messages"),
            ('[[step]]\nat = "0s"\ndo = "crash"\nnode = "n0"', "4:1: at", "preformed")):
        with place(programs, start + lines + "\n") as here:
            said = here.run("run", "s.toml", "--real", status=2)
            check(f"s.toml:{position}: a real run " in said and words in said, f"{position}, {words}: {said}")
    with place(programs, FAILOVER) as here:
        for command in ("run", "hunt", "diff"):
            said = here.run(command, "s.toml", "--real", "--set", "network.drop=0.1", status=2)
            check("--set drop: a real run" in said, said)
        check("needs a scenario" in here.run("hunt", "--real", status=2), "a random hunt")
        check("needs a scenario" in here.run("run", "--seed", "1", "--real", status=2), "a random scenario")
        check_equal(os.listdir(here.temporary), [], "the files that are left")


if __name__ == "__main__":
    main([a_failure_keeps_its_evidence, a_node_that_dies_by_itself_fails_the_run, no_process_outlives_a_signal,
          a_run_that_falls_behind_has_no_verdict, the_end_fits_any_scenario,
          a_failed_start_leaves_no_process, two_runs_stay_apart_and_on_loopback, diff_shows_both_worlds,
          conditions_see_keys_and_cut_links, other_lines_are_refused_with_their_positions,
          a_bundled_scenario_passes_without_privileges])
