"""One node of vesper or etcd with many keys, and the commands that its operator runs. For `operations`."""

import base64
import dataclasses
import functools
import http.client
import json
import pathlib
import random
import shutil
import time
import types
from collections.abc import Iterator
from typing import Any

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb
from support import members, nodes
from support.certificates import must
from support.harness import Cluster, ask, check_equal, free_ports
from usage import SECONDS_MAX, Command, wait

PREFIX = "k/"
NOISE = random.Random(1).randbytes(1 << 20)
TRANSACTION_KEYS_MAX = 1000
TRANSACTION_BYTES_MAX = 1_000_000
SAMPLES = 50
METRICS_PAUSE_SECONDS = 0.03  # a reply costs etcd about 2 ms


@dataclasses.dataclass(frozen=True)
class Keys:
    count: int
    value_bytes: int

    def __str__(self) -> str:
        return f"{self.count:,} x {self.value_bytes:,} B"

    def pair(self, number: int) -> tuple[bytes, bytes]:
        start = number * 7919 % (len(NOISE) - self.value_bytes)
        return b"%s%012d" % (PREFIX.encode(), number), NOISE[start:start + self.value_bytes]

    def pairs(self) -> Iterator[tuple[bytes, bytes]]:
        return map(self.pair, range(self.count))

    @functools.cached_property
    def transactions(self) -> list[bytes]:
        size = min(TRANSACTION_KEYS_MAX, TRANSACTION_BYTES_MAX // self.value_bytes)
        encoded = []
        for first in range(0, self.count, size):
            request = pb.TxnRequest()
            for number in range(first, min(first + size, self.count)):
                put = request.success.add().request_put
                put.key, put.value = self.pair(number)
            encoded.append(request.SerializeToString())
        return encoded


class Store(Cluster):
    """Node 0 has the keys. Node 1 is the member that joins."""

    name: str
    http_addresses: list[str]

    def launch(self, *options: str) -> None:
        raise NotImplementedError

    def backup_command(self, file: pathlib.Path) -> Command:
        raise NotImplementedError

    def restore_command(self, file: pathlib.Path) -> Command:
        """The command creates the data directory of node 0."""
        raise NotImplementedError

    def keys_command(self, verb: str) -> Command:
        """`verb` is get or del."""
        raise NotImplementedError

    def add_learner(self) -> None:
        raise NotImplementedError

    def wait_for_learner(self, last_key: bytes) -> None:
        self.wait_for_key(last_key, 1)

    def remove_learner(self) -> None:
        raise NotImplementedError

    @property
    def address(self) -> str:
        return self.addresses[0]

    def read(self, key: bytes, node: int = 0, **fields: object) -> dict[str, Any] | None:
        """Returns the reply to a Range request, or None if the node does not serve it yet."""
        nodes.check_running(self)
        request = {"key": base64.b64encode(key).decode(), "serializable": node != 0, **fields}
        try:
            reply = ask(self.http_addresses[node], "POST", "/v3/kv/range", request, timeout=SECONDS_MAX)
        except (OSError, http.client.HTTPException):
            return None
        return reply.json if reply.status == 200 else None

    def count(self, node: int = 0) -> int:
        reply = wait(lambda: self.read(b"\0", node, range_end="AA==", count_only=True), f"{self.name} counts its keys")
        return int(reply.get("count", 0))

    def revision_now(self) -> int:
        return int(wait(lambda: self.read(b"any"), f"{self.name} serves")["header"]["revision"])

    def wait_for_key(self, key: bytes, node: int = 0, exists: bool = True) -> None:
        wait(lambda: (reply := self.read(key, node)) and ("kvs" in reply) == exists, f"{self.name} serves {key!r}")

    def verify(self, keys: Keys, node: int = 0) -> None:
        check_equal(self.count(node), keys.count, f"{self.name}: the number of keys")
        for number in {keys.count - 1, *range(0, keys.count, keys.count // SAMPLES + 1)}:
            key, value = keys.pair(number)
            found = [base64.b64decode(each["value"]) for each in (self.read(key, node) or {}).get("kvs", [])]
            check_equal(found, [value], f"{self.name}: the value of {key!r}")

    def fill(self, keys: Keys) -> None:
        self.launch("--max-txn-ops", str(TRANSACTION_KEYS_MAX))
        self.count()
        with grpc.insecure_channel(self.address.removeprefix("http://")) as channel:
            for request in keys.transactions:  # one at a time, so that the history is in the order of the keys
                channel.unary_unary("/etcdserverpb.KV/Txn")(request)

    def wipe(self) -> None:
        self.kill(0)
        shutil.rmtree(pathlib.Path(self.dir, "store"))

    def data_dir(self, node: int) -> str:
        return f"{self.dir}/store/n{node}"


class VesperStore(Store):
    def __init__(self, name: str, build: pathlib.Path) -> None:
        super().__init__(types.SimpleNamespace(vesperd=build / "vesperd", vesperctl=build / "vesperctl"), 1, spare=1)
        self.name, self.http_addresses = name, self.addresses

    def ctl(self, *words: object) -> Command:
        return [self.programs.vesperctl, *words, "--timeout", f"{SECONDS_MAX}s"]

    def launch(self, *options: str) -> None:
        self.start(0, *options)

    def backup_command(self, file: pathlib.Path) -> Command:
        return self.ctl("backup", self.address, file)

    def restore_command(self, file: pathlib.Path) -> Command:
        return [self.programs.vesperctl, "restore", file, f"{self.dir}/store", "--nodes", 1, "--bump-revision", 0]

    def keys_command(self, verb: str) -> Command:
        return self.ctl(verb, self.address, PREFIX, "--prefix")

    def add_learner(self) -> None:
        members.add(self, start=False)

    def remove_learner(self) -> None:
        members.remove(self, 1)


class EtcdStore(nodes.Etcd, Store):
    def __init__(self, program: pathlib.Path, build: pathlib.Path) -> None:
        super().__init__(program, build, 2, has_tls=False)
        self.utility = program.with_name("etcdutl")
        self.metrics_address = f"http://127.0.0.1:{free_ports(1)[0]}"

    def ctl(self, *words: object) -> Command:
        return [self.programs.etcd.with_name("etcdctl"), "--endpoints", self.address,
                f"--command-timeout={SECONDS_MAX}s", *words]

    def launch(self, *options: str) -> None:
        self.options = ["--initial-cluster", f"n0={self.peers[0]}", *options]
        self.start(0)

    def backup_command(self, file: pathlib.Path) -> Command:
        return self.ctl("snapshot", "save", file)

    def restore_command(self, file: pathlib.Path) -> Command:
        return [self.utility, "snapshot", "restore", file, "--data-dir", self.data_dir(0), "--name", "n0",
                "--initial-cluster", f"n0={self.peers[0]}", "--initial-advertise-peer-urls", self.peers[0]]

    def keys_command(self, verb: str) -> Command:
        return self.ctl(verb, PREFIX, "--prefix")

    def add_learner(self) -> None:
        added = must(self.ctl("member", "add", "n1", "--learner", "--peer-urls", self.peers[1], "-w", "json"))
        self.learner = json.loads(added)["member"]["ID"]
        self.options = ["--initial-cluster-state", "existing", "--listen-metrics-urls", self.metrics_address]
        self.revision = self.revision_now()

    def wait_for_learner(self, last_key: bytes) -> None:
        """A new member of etcd often serves only after a timeout of 7 s, so this asks its metrics instead."""
        def has_all() -> bool:
            time.sleep(METRICS_PAUSE_SECONDS)
            nodes.check_running(self)
            try:
                text = ask(self.metrics_address, "GET", "/metrics").body
            except (OSError, http.client.HTTPException):
                return False
            return f"\netcd_debugging_mvcc_current_revision {self.revision}\n" in text
        wait(has_all, "etcd's learner has all keys")

    def remove_learner(self) -> None:
        self.kill(1)
        must(self.ctl("member", "remove", f"{self.learner:x}"))
