"""Five machines at one switch, and the lasting faults of one of them. Each machine is a network namespace.

A fault is a context manager, which fails at its end if the fault has touched nothing."""

import contextlib
import functools
import itertools
import math
import pathlib
import re
import signal
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import nodes
import wan
from certificates import must
from harness import check
from sync_gate import SyncGate

SUBNETS = itertools.count()


class SickCluster(wan.WanCluster):
    def __init__(self, program: pathlib.Path, sick: int) -> None:
        self.subnet, self.sick, self.gate = next(SUBNETS), sick, None
        super().__init__(program, list(range(nodes.NODES)))
        self.healthy = [node for node in range(self.founders) if node != sick]

    def __exit__(self, *problem: object) -> None:
        super().__exit__(*problem)
        if self.gate:
            self.gate.close()

    def host(self, region: int) -> str:
        return f"10.8.{self.subnet}.{region + 1}"

    def port(self, node: int) -> str:
        return f"port{self.subnet}n{node}"

    def connect(self) -> None:
        switch = f"switch{self.subnet}"
        must(["sh", "-ec", f"ip link add {switch} up type bridge;"
                           f"ip address add {self.host(self.founders)}/24 dev {switch}"])
        for node in range(self.founders):
            must(["ip", "link", "add", self.port(node), "up", "master", switch, "type", "veth",
                  "peer", "name", "eth0", "netns", self.add_namespace()])
            # Without segmentation offload, a fault sees the packets that a wire would carry.
            must([*self.namespaces[node], "sh", "-ec", "ip link set lo up; ip link set eth0 gso_max_segs 1 up;"
                                                       f"ip address add {self.host(node)}/24 dev eth0"])

    def start(self, node: int) -> None:
        """Only a machine whose disk will fail needs the gate, but with it all rows have the same healthy state."""
        if node == self.sick:
            self.gate = SyncGate(functools.partial(super().start, node))
        else:
            super().start(node)


@contextlib.contextmanager
def narrow_link(cluster: SickCluster, kbit: int, is_uplink: bool) -> Iterator[None]:
    enter, device = (cluster.namespaces[cluster.sick], "eth0") if is_uplink else ([], cluster.port(cluster.sick))
    must([*enter, *f"tc qdisc add dev {device} root tbf rate {kbit}kbit burst 4000 latency 100ms".split()])
    yield
    check(re.search(r"Sent [1-9]", must([*enter, "tc", "-s", "qdisc", "show", "dev", device])),
          f"no packet of {cluster.name} took the narrow link")


@contextlib.contextmanager
def lost_packets(cluster: SickCluster, match: str) -> Iterator[None]:
    """The switch drops them, because the sender's own firewall would tell TCP."""
    port = cluster.port(cluster.sick)
    rules = "".join(f"{side} {port} {match} counter drop; " for side in ("iifname", "oifname"))
    must(["nft", f"table bridge {port} {{ chain loss {{ type filter hook forward priority 0; {rules}}}; }}"])
    yield
    check(re.search(r"packets [1-9]", must(["nft", f"list table bridge {port}"])), f"{cluster.name} lost no packet")
    must(["nft", f"delete table bridge {port}"])


@contextlib.contextmanager
def slow_syncs(cluster: SickCluster, seconds: float) -> Iterator[None]:
    cluster.gate.delay = seconds
    yield
    check(cluster.gate.delayed, f"no sync of {cluster.name} was delayed")


@contextlib.contextmanager
def throttled_cpu(cluster: SickCluster, running_ms: int, period_ms: int) -> Iterator[None]:
    process, ended = cluster.processes[cluster.sick], threading.Event()

    def cycle() -> None:
        while not ended.is_set():
            process.send_signal(signal.SIGSTOP)
            ended.wait((period_ms - running_ms) / 1000)
            process.send_signal(signal.SIGCONT)
            ended.wait(running_ms / 1000)

    cluster.pause(cluster.sick)  # fails if the process does not stop
    with ThreadPoolExecutor(1) as thread:
        cycling = thread.submit(cycle)
        try:
            yield
        finally:
            ended.set()
        cycling.result()


FAULTS = {
    "uplink of 500 kbit/s": functools.partial(narrow_link, kbit=500, is_uplink=True),
    "downlink of 1 Mbit/s": functools.partial(narrow_link, kbit=1000, is_uplink=False),
    "link loses 3 %": functools.partial(lost_packets, match="numgen random mod 100 < 3"),
    "link loses 15 %": functools.partial(lost_packets, match="numgen random mod 100 < 15"),
    "link loses packets over 1 KB": functools.partial(lost_packets, match="meta length > 1000"),
    "disk syncs in 300 ms": functools.partial(slow_syncs, seconds=0.3),
    "disk hangs": functools.partial(slow_syncs, seconds=math.inf),
    "CPU runs 20 of 100 ms": functools.partial(throttled_cpu, running_ms=20, period_ms=100),
    "CPU runs 5 of 500 ms": functools.partial(throttled_cpu, running_ms=5, period_ms=500),
}
