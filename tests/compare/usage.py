"""Measures the wall time, CPU time and peak memory of one operation: of its commands, and of the servers."""

import dataclasses
import os
import pathlib
import signal
import subprocess
import time
import typing
from collections.abc import Callable

import loads
from support import nodes
from support.harness import Cluster, check, dying_with_parent

SECONDS_MAX = 900
POLL_SECONDS = 0.005
IDLE_SECONDS = 0.2
IDLE_SHARE = 0.05  # of one core

Command = list[object]
Found = typing.TypeVar("Found")


@dataclasses.dataclass(frozen=True)
class Usage:
    seconds: float
    client_cpu: float
    servers_cpu: float
    client_mib: float
    servers_mib: float
    share: float = 1  # of the work that was done. If it is below 1, the times are estimates for all the work.

    def extrapolated(self, share: float) -> "Usage":
        check(share > 0, "no work was done in time: raise --bound")
        return dataclasses.replace(self, seconds=self.seconds / share, client_cpu=self.client_cpu / share,
                                   servers_cpu=self.servers_cpu / share, share=share)


def wait(condition: Callable[[], Found | None], what: str) -> Found:
    """Like the harness's wait_for, but it polls often enough to time a short operation."""
    end = time.monotonic() + SECONDS_MAX
    while not (found := condition()):
        check(time.monotonic() < end, f"not within {SECONDS_MAX} s: {what}")
        time.sleep(POLL_SECONDS)
    return found


class Meter:
    """Measures from its construction until stop(). Nodes may start in between, but none may end."""

    def __init__(self, *clusters: Cluster) -> None:
        self.clusters, self.client_mib = clusters, 0.0
        self.output, self.errors, self.peak = (pathlib.Path(clusters[0].dir, name) for name in ("out", "err", "peak"))
        self.output.unlink(missing_ok=True)
        os.sync()  # otherwise an fsync would wait for the files of the previous operation
        self.servers_cpu = self.servers_cpu_when_idle()
        for server in self.servers():
            pathlib.Path(f"/proc/{server.pid}/clear_refs").write_text("5")  # resets the peak
        self.client_cpu, self.began = loads.client_cpu_seconds(), time.monotonic()

    def servers(self) -> list[subprocess.Popen[bytes]]:
        return [process for cluster in self.clusters for process in cluster.processes.values()]

    def servers_cpu_when_idle(self) -> float:
        def is_idle() -> bool:
            before = sum(map(nodes.exact_cpu_seconds, self.servers()))
            time.sleep(IDLE_SECONDS)
            return sum(map(nodes.exact_cpu_seconds, self.servers())) - before < IDLE_SECONDS * IDLE_SHARE
        wait(is_idle, "the servers are idle")
        return sum(map(nodes.exact_cpu_seconds, self.servers()))

    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def run(self, command: Command, until: Callable[[], bool] | None = None, tolerated: str | None = None) -> None:
        """Runs a command, whose standard output goes to the file `output`. A command that never ends is interrupted
        when `until` holds. The command may fail only with the message `tolerated`."""
        # GNU time starts the command, because a child of this process would inherit its peak memory.
        timed = ["env", "--default-signal=INT", "time", "-qf", "%M", "-o", self.peak, *dying_with_parent(command)]
        with self.output.open("wb") as output, self.errors.open("wb") as errors:
            process = self.clusters[0].spawn(timed, stdin=subprocess.DEVNULL, stdout=output, stderr=errors,
                                             start_new_session=True)
        if until:
            wait(lambda: process.poll() is not None or until(), f"{command} does its work")
        is_interrupted = until is not None and process.poll() is None
        if is_interrupted:
            os.killpg(process.pid, signal.SIGINT)
        status, said = process.wait(), self.errors.read_text(errors="replace")
        check(status == 0 or is_interrupted or (tolerated and tolerated in said), f"{command}: status {status}: {said}")
        self.client_mib = max(self.client_mib, int(self.peak.read_text()) / 1024)

    def stop(self) -> Usage:
        """The servers' figures include the work that they do after their reply."""
        seconds, client_cpu = self.elapsed(), loads.client_cpu_seconds() - self.client_cpu
        servers_cpu = self.servers_cpu_when_idle() - self.servers_cpu
        peaks = [nodes.memory_mib(cluster, node, "VmHWM") for cluster in self.clusters for node in cluster.processes]
        return Usage(seconds, client_cpu, servers_cpu, self.client_mib, sum(peaks))
