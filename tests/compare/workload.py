"""Runs one workload of etcd's Go client (workload.go) on a cluster."""

import dataclasses
import functools
import json
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile
import typing

import loads
from support import nodes
from support.harness import Cluster, check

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
    rate: float = 0
    warm_up: float = 0
    prev_kv: bool = True
    streams: int = 1
    backlog: int = 0


@dataclasses.dataclass(frozen=True)
class Result:
    rate: float
    p99_ms: float
    nodes_us: float  # CPU time for one request
    client_us: float


Figures = typing.TypeVar("Figures")


def median(results: list[Figures]) -> Figures:
    """The median of each field of a dataclass."""
    return type(results[0])(*map(statistics.median, zip(*map(dataclasses.astuple, results))))


@functools.cache
def build_go(name: str) -> pathlib.Path:
    loads.install(["go"])
    program = pathlib.Path(tempfile.mkdtemp(), name)
    sources = sorted(pathlib.Path(__file__).parent.glob(f"{name}*.go"))
    built = subprocess.run(["go", "build", "-o", program, *sources],
                           env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode"}, check=False)
    check(built.returncode == 0, f"cannot build {name}.go: run apps/install-packages compare")
    return program


class Client:
    """A process of workload.go. The constructor waits until the process has filled the store. Stopping the cluster also
    stops the process."""

    def __init__(self, cluster: Cluster, endpoints: list[str], workload: Workload, seconds: float) -> None:
        flags = {"endpoints": ",".join(endpoints), "seconds": seconds, **dataclasses.asdict(workload)}
        command = [build_go("workload"), *(f"-{name}={value}" for name, value in flags.items()), *cluster.client]
        self.name = f"{cluster.name}, {workload}"
        self.process = cluster.spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        check(self.process.stdout.readline(), f"{self.name}: cannot prepare")

    def begin(self) -> None:
        print(file=self.process.stdin, flush=True)

    def result(self) -> dict[str, float]:
        line = self.process.stdout.readline()
        check(line, f"{self.name}: a request failed")
        return json.loads(line)


@dataclasses.dataclass(frozen=True)
class Generator:
    seconds: float

    def run(self, cluster: Cluster, workload: Workload, profile: pathlib.Path | None = None) -> Result:
        """Starts the cluster, measures `workload`, and stops the cluster. If `profile` is given, perf writes a profile
        of the nodes to that file."""
        with cluster:
            nodes.start(cluster)
            client = Client(cluster, cluster.addresses, workload, self.seconds)
            pids = ",".join(str(process.pid) for process in cluster.processes.values())
            perf = profile and cluster.spawn(["perf", "record", "-qg", "-F", "1999", "-p", pids, "-o", profile])
            before = nodes.cpu_seconds(cluster), sum(nodes.cpu_times(client.process))
            client.begin()
            told = client.result()
            after = nodes.cpu_seconds(cluster), sum(nodes.cpu_times(client.process))
            client.process.communicate()
            nodes.check_running(cluster)
            if perf:
                perf.send_signal(signal.SIGINT)
                perf.wait()
        cpu = ((end - start) * 1e6 / told["count"] for start, end in zip(before, after))
        return Result(told["count"] / told["seconds"], told["p99"] * 1000, *cpu)
