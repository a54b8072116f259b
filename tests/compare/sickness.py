"""Connects five nodes and a client to one virtual switch, and injects faults. Each runs on its own machine, which is a
network namespace. A node's machine also has a tmpfs volume.

Each fault is a context manager, which raises an error if the fault has had nothing to act on."""

import base64
import contextlib
import ctypes
import dataclasses
import http.client
import math
import os
import pathlib
import re
import shutil
import signal
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import wan
from support import nodes
from support.certificates import must
from support.harness import ask, check, wait_until
from sync_gate import SyncGate

CLONE_NEWNS, CLONE_NEWNET, PR_SET_PDEATHSIG = 0x20000, 0x40000000, 1
VICTIMS = {"leader": [0], "follower": [1], "all": list(range(nodes.NODES))}
CLIENT = nodes.NODES  # the index of the client's machine
VOLUME_MB, RESERVED_MB = 256, 18  # on a volume of VOLUME_MB, vesper's WAL reserves less than RESERVED_MB
BULK_BYTES, BULK_PUTS_A_SECOND = 500_000, 4
CATCH_UP_MB, CATCH_UP_KBIT, CATCH_UP_SECONDS, RESTART_PAUSE_SECONDS = 6, 4000, 15, 2


@contextlib.contextmanager
def isolate() -> Iterator[None]:
    """Moves this process into new network and mount namespaces for one SickCluster. The namespaces vanish when the
    process exits. Inside the context, the kernel kills the process when its parent exits."""
    libc = ctypes.CDLL(None)
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    try:
        check(libc.unshare(CLONE_NEWNS | CLONE_NEWNET) == 0, "cannot make network and mount namespaces")
        yield
    finally:
        # The kernel sends the signal when the parent thread exits, and a pool's thread that replaces workers exits when
        # the pool closes. If the signal killed a worker that holds the lock of the result queue, the pool would hang.
        libc.prctl(PR_SET_PDEATHSIG, 0)


class SickCluster(wan.WanCluster):
    log_level = "info"

    def __init__(self, program: pathlib.Path, fault: "Fault", victims: list[int]) -> None:
        super().__init__(program, list(range(nodes.NODES)))
        self.victims, self.sick, self.fault = victims, victims[0], fault
        self.gates: list[SyncGate] = []

    def __exit__(self, *problem: object) -> None:
        super().__exit__(*problem)
        for gate in self.gates:
            gate.close()

    def host(self, region: int) -> str:
        return f"10.8.0.{region + 1}"

    def volume(self, node: int) -> pathlib.Path:
        return pathlib.Path(self.dir, f"volume-{node}")

    def data_dir(self, node: int) -> str:
        return str(self.volume(node) / "data")

    def connect(self) -> None:
        offload = "gso_max_segs 1" if self.fault.needs_packets else ""
        must(["sh", "-ec", f"ip link add switch up type bridge; ip address add {self.host(CLIENT + 1)}/24 dev switch"])
        for machine in range(CLIENT + 1):
            must(["ip", "link", "add", f"port{machine}", "up", "master", "switch", "type", "veth",
                  "peer", "name", "eth0", "netns", self.add_namespace()])
            must([*self.namespaces[machine], "sh", "-ec", f"ip link set lo up; ip link set eth0 {offload} up;"
                                                          f"ip address add {self.host(machine)}/24 dev eth0"])
        for node in range(self.founders):
            self.volume(node).mkdir()
            must(["mount", "--no-mtab", "-t", "tmpfs", "-o", f"size={VOLUME_MB}m", "data", self.volume(node)])

    def start(self, node: int) -> None:
        if self.fault.needs_gates and node in self.victims:
            self.gates.append(SyncGate(partial(super().start, node)))
        else:
            super().start(node)

    def write_bulk(self, megabytes: int) -> None:
        """Writes `megabytes` in large puts through the last member. These puts are not part of the measured load."""
        body = b'{"key": "YnVsaw==", "value": "%s"}' % base64.b64encode(os.urandom(BULK_BYTES))

        def is_written() -> bool:
            with contextlib.suppress(OSError, http.client.HTTPException):
                return ask(self.addresses[-1], "POST", "/v3/kv/put", body, timeout=2).status == 200
            return False

        for _ in range(megabytes * 1_000_000 // BULK_BYTES):
            next_put = time.monotonic() + 1 / BULK_PUTS_A_SECOND
            wait_until(is_written, f"{self.name} accepts a large put")
            time.sleep(max(0, next_put - time.monotonic()))


@contextlib.contextmanager
def narrow_link(cluster: SickCluster, kbit: int, is_uplink: bool) -> Iterator[None]:
    enter, device = (cluster.namespaces[cluster.sick], "eth0") if is_uplink else ([], f"port{cluster.sick}")
    must([*enter, *f"tc qdisc add dev {device} root tbf rate {kbit}kbit burst 4000 latency 100ms".split()])
    yield
    check(re.search(r"Sent [1-9]", must([*enter, "tc", "-s", "qdisc", "show", "dev", device])),
          f"no packet of {cluster.name} took the narrow link")
    must([*enter, "tc", "qdisc", "delete", "dev", device, "root"])


@contextlib.contextmanager
def lost_packets(cluster: SickCluster, match: str) -> Iterator[None]:
    """Drops the sick node's packets that satisfy the nftables expression `match`. The rule is on the switch, because a
    firewall on the sender would report each drop to the sender's TCP stack."""
    rules = "".join(f"{side} port{cluster.sick} {match} counter drop; " for side in ("iifname", "oifname"))
    must(["nft", f"table bridge sick {{ chain loss {{ type filter hook forward priority 0; {rules}}}; }}"])
    yield
    check(re.search(r"packets [1-9]", must(["nft", "list table bridge sick"])), f"{cluster.name} lost no packet")


@contextlib.contextmanager
def slow_syncs(cluster: SickCluster, seconds: float) -> Iterator[None]:
    for gate in cluster.gates:
        gate.delay = seconds
    yield
    check(any(gate.delayed for gate in cluster.gates), f"no sync of {cluster.name} was delayed")
    for gate in cluster.gates:
        gate.delay = 0


@contextlib.contextmanager
def stalled_syncs(cluster: SickCluster, seconds: float) -> Iterator[None]:
    with slow_syncs(cluster, math.inf):
        time.sleep(seconds)
    yield


@contextlib.contextmanager
def full_disk(cluster: SickCluster) -> Iterator[None]:
    """Fills the sick node's volume with an unrelated file, which also takes any space that the node frees later.
    Meanwhile, large puts use up the space that the WAL has reserved."""
    volume = cluster.volume(cluster.sick)
    with open(volume / "other", "wb") as other:
        for _ in range(RESERVED_MB):
            # Allocate in small steps. One call for all free space would fail, and allocate nothing, if the node had
            # meanwhile used some of that space.
            with contextlib.suppress(OSError):
                while free := shutil.disk_usage(volume).free:
                    os.posix_fallocate(other.fileno(), other.seek(0, os.SEEK_END), min(free, BULK_BYTES))
            cluster.write_bulk(1)
            if cluster.sick not in cluster.up():
                break
        check(other.seek(0, os.SEEK_END), f"cannot fill the volume of {cluster.name}")
    yield


@contextlib.contextmanager
def vanished_files(cluster: SickCluster) -> Iterator[None]:
    must(["rm", "-r", *pathlib.Path(cluster.data_dir(cluster.sick)).iterdir()])
    yield


@contextlib.contextmanager
def rolling_restart(cluster: SickCluster) -> Iterator[None]:
    """Restarts the members one by one. The first is the leader, and misses many writes while it is down. It then
    catches up over a rate-limited link, so that the catch-up is equally slow in all compared systems."""
    for node in cluster.victims:
        cluster.terminate(node)
        if node == cluster.sick:
            cluster.write_bulk(CATCH_UP_MB)
            with narrow_link(cluster, CATCH_UP_KBIT, is_uplink=False):
                cluster.start(node)
                time.sleep(CATCH_UP_SECONDS)
        else:
            cluster.start(node)
        wait_until(partial(cluster.serves, node), f"node {node} of {cluster.name} serves after its restart")
        time.sleep(RESTART_PAUSE_SECONDS)
    yield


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


@dataclasses.dataclass(frozen=True)
class Fault:
    inject: Callable[[SickCluster], contextlib.AbstractContextManager[None]]
    places: tuple[str, ...] = ("leader", "follower")  # keys of VICTIMS
    needs_gates: bool = False
    # Turns segmentation offload off, so that packets have the sizes that a real wire carries. This costs CPU time.
    needs_packets: bool = False
    unfolding_seconds: int = 0  # extra measuring time, for a fault that takes a while to play out


FAULTS = {
    "uplink of 500 kbit/s": Fault(partial(narrow_link, kbit=500, is_uplink=True)),
    "downlink of 1 Mbit/s": Fault(partial(narrow_link, kbit=1000, is_uplink=False)),
    "link loses 3 %": Fault(partial(lost_packets, match="numgen random mod 100 < 3"), needs_packets=True),
    "link loses 15 %": Fault(partial(lost_packets, match="numgen random mod 100 < 15"), needs_packets=True),
    "link loses packets over 1 KB": Fault(partial(lost_packets, match="meta length > 1000"), needs_packets=True),
    "CPU runs 20 of 100 ms": Fault(partial(throttled_cpu, running_ms=20, period_ms=100)),
    "CPU runs 5 of 500 ms": Fault(partial(throttled_cpu, running_ms=5, period_ms=500)),
    "disk syncs in 300 ms": Fault(partial(slow_syncs, seconds=0.3), tuple(VICTIMS), needs_gates=True),
    "disk syncs in 3 s": Fault(partial(slow_syncs, seconds=3), ("all",), needs_gates=True),
    "disk stalls for 10 s": Fault(partial(stalled_syncs, seconds=10), ("all",), needs_gates=True, unfolding_seconds=10),
    "disk hangs": Fault(partial(slow_syncs, seconds=math.inf), needs_gates=True),
    "disk is full": Fault(full_disk, unfolding_seconds=10),
    "files vanish": Fault(vanished_files, unfolding_seconds=15),  # etcd looks at its folders every 30 s
    "rolling restart": Fault(rolling_restart, ("all",), unfolding_seconds=35),
}
