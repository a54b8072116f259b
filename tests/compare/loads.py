"""Loads at /request, and their programs."""

import json
import pathlib
import resource
import shutil
import subprocess

from support import nodes
from support.harness import Failure, check, run

ROOT = pathlib.Path(__file__).resolve().parents[2]
SCRIPT = pathlib.Path(__file__).resolve().parent / "load.lua"
KEYS = 10_000
VALUE_SIZE = 100
WARM_UP_SECONDS = 1
FILL_SECONDS_MAX = 3600


def missing(programs):
    return [program for program in programs if shutil.which(program) is None]


def install(programs):
    lacking = missing(programs)
    if lacking:
        print(f"not installed: {', '.join(lacking)}", flush=True)
        done = subprocess.run([ROOT / "apps" / "install-packages", "compare"], check=False)
        check(done.returncode == 0 and not missing(programs), "run apps/install-packages compare")


def last_json(done, what):
    lines = [line for line in done.stdout.splitlines() if line.startswith("{")]
    if done.returncode != 0 or not lines:
        raise Failure(f"{what}: status {done.returncode}: {done.stdout}{done.stderr}")
    return json.loads(lines[-1])


def wrk(address, op, clients, seconds, *, count=None):
    """Runs wrk, and returns what load.lua prints. With `count`, it ends after that many replies."""
    threads = 2 if clients % 2 == 0 and count is None else 1
    command = ["wrk", f"-t{threads}", f"-c{clients}", f"-d{seconds}s", "--timeout", "5s", "--latency", "-s", SCRIPT,
               address, "--", op, KEYS, VALUE_SIZE, *([count] if count else [])]
    result = last_json(run(command, timeout=seconds + 60), "wrk")
    result["told"] = bytes.fromhex(result["told"]).decode(errors="replace")
    return result


def client_cpu_seconds():
    """The CPU time of all child processes that have ended. The nodes still run, so they do not count."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def measure(cluster, send, seconds):
    """Calls `send(address, seconds)` for the current leader, after a second to warm up. Returns its result, with the
    CPU time of nodes and clients."""
    leader = nodes.wait_leader(cluster)
    send(leader, WARM_UP_SECONDS)
    nodes_before, client_before = nodes.cpu_seconds(cluster), client_cpu_seconds()
    result = send(leader, seconds)
    nodes.check_running(cluster)
    thousands = max(result["ok"], 1) / 1000
    result["cpu_per_1000"] = (nodes.cpu_seconds(cluster) - nodes_before) / thousands
    result["client_cpu_per_1000"] = (client_cpu_seconds() - client_before) / thousands
    return result


def fill(cluster, count, clients=64):
    """Sends `count` PUTs to the leader, with the keys in order."""
    result = wrk(nodes.wait_leader(cluster), "put", clients, FILL_SECONDS_MAX, count=count)
    check(result.get("ok") == count and result["errors"] == 0, f"{cluster.name}: filling it: {result}")
