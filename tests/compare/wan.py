"""A cluster of vesper or etcd in three regions. Each region is a network namespace, and router.go connects them.
Clients reach every region without a delay."""

import argparse
import fcntl
import functools
import http.client
import os
import pathlib
import struct
import subprocess
import sys
import tempfile
import types
from collections.abc import Callable

import loads
import tool
from support import etcd_server, nodes
from support.certificates import must
from support.harness import Cluster, ask, check, dying_with_parent, wait_until
from workload import build_go

REGIONS = 3
ROUND_TRIPS_MS = {(0, 1): 30, (1, 2): 70, (0, 2): 100}
SET_UP_MBIT = 1000
CLIENTS = REGIONS  # the index of the clients' TUN device, after one device for each region
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
# With larger packets than the Internet's, the router leaves more CPU time to the nodes.
MTU = 9000


def address_of(device: int) -> str:
    return f"10.7.{device}.1"


class WanCluster(Cluster):
    """A cluster of vesperd or etcd in which node 0 leads. Both programs get the same minimal set of flags."""

    client = ()
    log_level = "error"

    def __init__(self, program: pathlib.Path, regions: list[int]) -> None:
        super().__init__(types.SimpleNamespace(server=program), nodes=0)
        self.name, self.founders = program.name, len(regions)
        self.regions, self.peers, self.namespaces, self.router = [], [], [], None
        self.secret = os.urandom(24).hex()
        for region in regions:
            self.place(region)

    def host(self, region: int) -> str:
        return address_of(region)

    def place(self, region: int) -> int:
        node = len(self.regions)
        self.regions.append(region)
        self.addresses.append(f"http://{self.host(region)}:{2000 + node}")
        self.peers.append(f"http://{self.host(region)}:{3000 + node}")
        return node

    def add_namespace(self) -> int:
        """Creates a network namespace. Returns the id of the process that keeps the namespace alive."""
        holder = self.spawn(["unshare", "--net", "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        holder.stdin.write(b"\n")
        check(holder.stdout.readline(), "cannot make a network namespace")
        self.namespaces.append(["nsenter", "--net", "--target", holder.pid])
        return holder.pid

    def connect(self) -> None:
        devices = [os.open("/dev/net/tun", os.O_RDWR) for _ in range(REGIONS + 1)]
        for number, device in enumerate(devices):
            name, enter = f"wan{number}", []
            fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
            if number != CLIENTS:
                must(["ip", "link", "set", name, "netns", self.add_namespace()])
                enter = self.namespaces[-1]
            must([*enter, "sh", "-ec", f"ip link set lo up; ip link set {name} up mtu {MTU} txqueuelen 5000;"
                                       f"ip address add {address_of(number)}/16 dev {name}"])
        self.router = self.spawn([build_go("router"), *devices], pass_fds=devices, stdin=subprocess.PIPE, text=True,
                                 env={**os.environ, "GOMAXPROCS": "16"})  # each goroutine blocks a thread
        for device in devices:
            os.close(device)
        # Set the links' delays before any node connects, because a TCP connection remembers its shortest round trip.
        self.limit_links(SET_UP_MBIT)

    def limit_links(self, mbit: float) -> None:
        """Sets the delay and the rate between each pair of regions. All traffic between two regions shares one link."""
        for pair, round_trip in ROUND_TRIPS_MS.items():
            for ends in pair, pair[::-1]:
                print(*ends, round_trip / 2000, mbit * 1e6 / 8, file=self.router.stdin, flush=True)

    def start(self, node: int) -> None:
        flags = {"name": f"n{node}", "data-dir": self.data_dir(node),
                 "listen-client-urls": self.addresses[node], "advertise-client-urls": self.addresses[node],
                 "listen-peer-urls": self.peers[node], "initial-advertise-peer-urls": self.peers[node],
                 "initial-cluster": ",".join(f"n{other}={peer}" for other, peer in enumerate(self.peers)),
                 "initial-cluster-state": "new" if node < self.founders else "existing", "log-level": self.log_level}
        command = [*self.namespaces[self.regions[node]], self.programs.server,
                   *(f"--{name}={value}" for name, value in flags.items())]
        with open(self.log_file(node), "a") as log:
            self.processes[node] = subprocess.Popen(
                dying_with_parent(command), stdout=log, stderr=log, cwd=self.dir, stdin=subprocess.DEVNULL,
                env={"PATH": os.environ["PATH"], "VESPER_PEER_SECRET": self.secret})

    def start_all(self) -> None:
        self.connect()
        for node in range(self.founders):
            self.start(node)
        self.wait_serving()

    def wait_serving(self) -> None:
        wait_until(lambda: all(map(self.serves, self.processes)), f"all nodes of {self.name} serve")

        def leads() -> bool:
            status = self.call(0, "maintenance/status")
            own = status.get("header", {}).get("member_id")
            if own and status.get("leader") == own:
                return True
            for node in self.processes:
                self.call(node, "maintenance/transfer-leadership", targetID=own)
            return False
        wait_until(leads, f"node 0 of {self.name} leads")

    def call(self, node: int, path: str, **fields: object) -> dict:
        """Calls etcd's JSON API at `node`. Returns the reply, or an empty dict after an error."""
        nodes.check_running(self)
        try:
            reply = ask(self.addresses[node], "POST", f"/v3/{path}", fields, timeout=2)
            return reply.json if reply.status == 200 else {}
        except (OSError, http.client.HTTPException):
            return {}

    def serves(self, node: int) -> bool:
        """Whether `node` answers a linearizable read, which it can do only after it has caught up."""
        return bool(self.call(node, "kv/range", key="AA=="))

    def term(self) -> int:
        return int(wait_until(lambda: self.call(0, "maintenance/status"), "the status of node 0")["raftTerm"])


Systems = dict[str, pathlib.Path]


def main(parser: argparse.ArgumentParser, work: Callable[[argparse.Namespace, Systems], int],
         needs: tuple[str, ...] = ("go", "ip")) -> None:
    """Adds the options that name the programs, and calls `work` in network and mount namespaces of its own."""
    parser.add_argument("build", type=tool.path, help="the folder with a build's programs, such as build/apps")
    parser.add_argument("--base", type=tool.path, help="another such folder, to compare two builds")
    parser.add_argument("--etcd", help=f"{etcd_server.HELP}, or 'none'")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    sys.exit(tool.run(parser.prog, None, functools.partial(run_isolated, options, work, needs)))


def run_isolated(options: argparse.Namespace, work: Callable[[argparse.Namespace, Systems], int],
                 needs: tuple[str, ...]) -> int:
    etcd = None if options.etcd == "none" else etcd_server.find(options.etcd)  # a download needs the host's network
    if not options.isolated:
        loads.install(needs)
        return subprocess.call(["unshare", "--map-root-user", "--net", "--mount",
                                *dying_with_parent([sys.executable, *sys.argv, "--isolated"])],
                               env={**os.environ, "TMPDIR": tempfile.gettempdir()})  # a killed child cannot clean up
    systems = {etcd_server.name(etcd): etcd} if etcd else {}
    tool.check_builds(options.build, options.base)
    for name, build in ("base", options.base), ("vesper", options.build):
        if build:
            systems[name] = build / "vesperd"
    return work(options, systems)
