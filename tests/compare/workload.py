"""Runs one workload of etcd's Go client (workload.go) on three new nodes."""

import dataclasses
import json
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile

import loads
import nodes
from harness import Cluster, check

NODES = 3


@dataclasses.dataclass(frozen=True)
class Workload:
    """The flags of workload.go."""
    operation: str
    clients: int
    size: int
    watchers: int = 0
    keys: int = 5120
    connections: int = 3
    idle_watchers: int = 0
    idle_connections: int = 0


@dataclasses.dataclass(frozen=True)
class Result:
    rate: float
    p99_ms: float
    nodes_us: float  # CPU time for one request
    client_us: float


def median(results: list[Result]) -> Result:
    return Result(*map(statistics.median, zip(*map(dataclasses.astuple, results))))


class Generator:
    def __init__(self, seconds: float) -> None:
        loads.install(["go"])
        self.seconds, self.program = seconds, pathlib.Path(tempfile.mkdtemp(), "workload")
        built = subprocess.run(["go", "build", "-o", self.program, pathlib.Path(__file__).with_suffix(".go")],
                               env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode"}, check=False)
        check(built.returncode == 0, "cannot build workload.go: run apps/install-packages compare")

    def run(self, cluster: Cluster, workload: Workload, profile: pathlib.Path | None = None) -> Result:
        """Starts and ends the cluster. `profile`: a file for perf's samples of the nodes."""
        flags = {"endpoints": ",".join(cluster.addresses), "seconds": self.seconds, **dataclasses.asdict(workload)}
        command = [self.program, *(f"-{name}={value}" for name, value in flags.items()), *cluster.client]
        with cluster:
            nodes.start(cluster)
            client = cluster.spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            check(client.stdout.readline(), f"{cluster.name}: cannot prepare {workload}")
            pids = ",".join(str(process.pid) for process in cluster.processes.values())
            perf = profile and cluster.spawn(["perf", "record", "-qg", "-F", "1999", "-p", pids, "-o", profile])
            before = nodes.cpu_seconds(cluster), sum(nodes.cpu_times(client))
            print(file=client.stdin, flush=True)
            line = client.stdout.readline()
            check(line, f"{cluster.name}: a request of {workload} failed")
            after = nodes.cpu_seconds(cluster), sum(nodes.cpu_times(client))
            client.communicate()
            nodes.check_running(cluster)
            if perf:
                perf.send_signal(signal.SIGINT)
                perf.wait()
        told = json.loads(line)
        cpu = ((end - start) * 1e6 / told["count"] for start, end in zip(before, after))
        return Result(told["count"] / told["seconds"], told["p99"] * 1000, *cpu)
