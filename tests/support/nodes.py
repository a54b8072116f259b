"""Clusters of vesper and etcd for comparisons, and the CPU time and memory of their processes."""

import http.client
import json
import os
import pathlib
import subprocess
import time
import types

from support import etcd_server
from support.certificates import SecureCluster
from support.harness import Cluster, Failure, ask, dying_with_parent, wait_for

TICKS = os.sysconf("SC_CLK_TCK")
START_SECONDS_MAX = 60
NODES = 5


class Vesper(Cluster):
    name = "vesper"
    client = ()  # its options for TLS

    def __init__(self, build, count=NODES):
        super().__init__(types.SimpleNamespace(vesperd=str(build / "vesperd")), count)


class VesperWithTls(SecureCluster):
    name = "vesper-tls"

    def __init__(self, build, count=NODES):
        super().__init__(types.SimpleNamespace(vesperd=str(build / "vesperd"), vesperctl=str(build / "vesperctl")), count)


class Etcd(SecureCluster):
    """etcd gets only the options that a cluster needs, a port for HTTP if its version allows one, and no ETCD_
    variable. `build` makes its certificates."""

    name = "etcd"

    def __init__(self, program, build, count, has_tls):
        programs = types.SimpleNamespace(etcd=etcd_server.find(program), vesperctl=build / "vesperctl")
        super().__init__(programs, count, spare=2 * count, scheme="https" if has_tls else "http")
        self.peers, self.members = self.spare[:count], {}
        self.has_http_port = etcd_server.has_http_flag(programs.etcd)
        self.http_addresses = self.spare[count:] if self.has_http_port else self.addresses
        certificate, key = self.authority.pair("node")
        tls = (f"cert-file={certificate}", f"key-file={key}", f"trusted-ca-file={self.authority.file}", "client-cert-auth")
        self.options = [prefix + option for prefix in ("--", "--peer-") for option in tls if has_tls]
        self.client = self.client if has_tls else ()

    def command(self, node):
        members = ",".join(f"n{other}={peer}" for other, peer in enumerate(self.peers))
        http_port = [etcd_server.HTTP_FLAG, self.http_addresses[node]] if self.has_http_port else []
        return [self.programs.etcd, "--name", f"n{node}", "--data-dir", self.data_dir(node),
                "--listen-client-urls", self.addresses[node], "--advertise-client-urls", self.addresses[node],
                "--listen-peer-urls", self.peers[node], "--initial-advertise-peer-urls", self.peers[node],
                "--initial-cluster", members, "--log-level", "error", *http_port, *self.options]

    def start(self, node, *options, **others):
        assert not options and not others
        environment = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        with open(self.log_file(node), "a") as log:
            self.processes[node] = subprocess.Popen(dying_with_parent(self.command(node)), stdout=log, stderr=log,
                                                    cwd=self.dir, env=environment, stdin=subprocess.DEVNULL)
        return self.processes[node]

    def status(self, node):
        """Has the fields of vesper's status that the harness uses."""
        try:
            reply = ask(self.http_addresses[node], "POST", "/v3/maintenance/status", {}, timeout=2.0)
            told = json.loads(reply.body)
            leader, member = told.get("leader"), told["header"]["member_id"]
        except (OSError, ValueError, KeyError, http.client.HTTPException):
            return None
        if leader == member:
            self.members[leader] = node
        return {"role": "leader" if leader == member else "follower", "term": int(told.get("raftTerm", 0)),
                "leader": self.members.get(leader)}

    def leader_now(self):
        self.members = {}
        for node in self.up():
            self.status(node)
        return super().leader_now()


def check_running(cluster):
    for node, process in cluster.processes.items():
        if process.poll() is not None:
            raise Failure(f"{cluster.name}'s node {node} ended by itself, with {process.returncode}")


def start(cluster, *options, **others):
    """Starts all nodes, and waits until they follow one leader. The harness shows the logs if they do not."""
    for node in range(cluster.founders):
        cluster.start(node, *options, **others)
    wait_leader(cluster)


def wait_leader(cluster):
    """Waits until all nodes follow one leader, and returns its address."""
    return cluster.addresses[wait_leading_node(cluster)]


def wait_leading_node(cluster):
    def settled():
        check_running(cluster)
        found = cluster.leader_now()
        views = [cluster.status(node) for node in range(cluster.founders)] if found else []
        return found if found and all(view and view["leader"] == found[0] for view in views) else None
    return wait_for(settled, START_SECONDS_MAX, f"{cluster.name}: a leader that all nodes follow")[0]


def term(cluster):
    """The highest term. It grows with each election, also with a failed one. A node does not answer if clients use all
    its connections, but the others do."""
    return max(view["term"] for node in range(cluster.founders) if (view := cluster.status(node)))


def cpu_times(process):
    """Its user and its system time so far, in seconds: fields 14 and 15 of proc(5)'s stat."""
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return int(fields[11]) / TICKS, int(fields[12]) / TICKS


def exact_cpu_seconds(process: subprocess.Popen) -> float:
    """Not rounded to clock ticks. The clock's id is that of clock_getcpuclockid(3), which Python lacks."""
    return time.clock_gettime(~process.pid << 3 | 2)


def cpu_seconds(cluster):
    return sum(sum(cpu_times(process)) for process in cluster.processes.values())


def memory_mib(cluster, node, field):
    """`field`: VmRSS for the resident memory, VmHWM for its peak."""
    status = pathlib.Path(f"/proc/{cluster.processes[node].pid}/status").read_text()
    return next(int(line.split()[1]) for line in status.splitlines() if line.startswith(field + ":")) / 1024
