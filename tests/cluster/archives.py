"""What the recorders of release_data/ share with its tests: the recorded data, and how to open and read an archive."""

import base64
import contextlib
import json
import pathlib
import shutil
import socket
import tarfile

from named_members_test import Pods
from support.certificates import must
from support.doctor_steps import faulty
from support.harness import CALM, ask, binds, check_equal, wait_until

ARCHIVES = pathlib.Path(__file__).resolve().parent / "release_data"
# With --insecure there is no peer secret, so the ids of REST sessions are the same on every machine.
OPTIONS = ("--insecure", "--segment-size", "1", "--check-interval", "100", *CALM)
VALUES = ["plain", "", "caf\u00e9 \U0001f600 \"quoted\"\n", 17, None, {"a": [1, "b"]}]
PAIRS = {f"key {number}": VALUES[number % len(VALUES)] for number in range(12)}
# The archived Raft logs of members with etcd's flags contain these URLs, so the tests cannot choose free ports.
PEER_URLS = [[f"http://127.0.3.{pod + 1}:9380"] for pod in range(3)]
BACKUPS = ("vesper.backup", "etcd.db")
UNSETTLED_KINDS = ("conflict", "lost-raise", "raised-identity", "full-disk")  # see record_unsettled.py


def format_of(release):
    return int(release.partition("-")[0])


def b64(text):
    return base64.b64encode(text.encode()).decode()


def v3(address, path, **body):
    reply = ask(address, "POST", "/v3/" + path, body)
    check_equal(reply.status, 200, f"{path}: {reply}")
    return {name: value for name, value in reply.json.items() if name != "header"}


def put_once(address, client, number, value):
    return ask(address, "PUT", "/request", {"payload": {"key": "once", "value": value}},
               {"Idempotency-Key": f"{client}/{number}"})


def all_keys(address, **more):
    return v3(address, "kv/range", key=b64("\0"), range_end=b64("\0"), **more)


def old_keys(address):
    """Returns the keys at an early revision, or None if that revision is compacted, as after a restore."""
    reply = ask(address, "POST", "/v3/kv/range", {"key": b64("any"), "revision": 15})
    return None if "has been compacted" in reply.json.get("message", "") else all_keys(address, revision=15)


def etcd_state(address):
    return [all_keys(address), old_keys(address), v3(address, "lease/leases"),
            v3(address, "auth/user/list"), v3(address, "auth/role/list"), v3(address, "auth/user/get", name="user 1"),
            v3(address, "auth/role/get", role="role 2")]


def store_state(address):
    """Returns the revision, and all keys, leases, users and roles with all that the API tells about them."""
    def each(kind, listed):
        return {name: v3(address, f"auth/{kind}/get", **{listed: name})
                for name in v3(address, f"auth/{kind}/list")[kind + "s"]}
    leases = {lease["ID"]: v3(address, "lease/timetolive", ID=lease["ID"], keys=True)
              for lease in v3(address, "lease/leases").get("leases", [])}
    return {"revision": ask(address, "POST", "/v3/kv/range", {"key": b64("any")}).json["header"]["revision"],
            "keys": all_keys(address), "history": all_keys(address, revision=15),
            "leases": {name: [lease["grantedTTL"], lease.get("keys")] for name, lease in leases.items()},
            "users": each("user", "name"), "roles": each("role", "role"), "auth": v3(address, "auth/status")}


def costly_transaction(name):
    """Puts a key, unless the limits on work refuse that: 960 compares cover the 1,152 keys `scanned ...`."""
    compares = [{"key": b64("scanned"), "range_end": b64("scannee"), "target": "VERSION", "version": 0}] * 64
    nested = [{"request_txn": {"compare": compares}}] * 15
    return {"success": [{"request_put": {"key": b64(f"costly {name}")}}, *nested]}


def enable_authentication(address):
    v3(address, "auth/user/add", name="root", password="root")
    v3(address, "auth/user/grant", user="root", role="root")
    v3(address, "auth/enable")


def unpack(cluster, release, kind):
    with tarfile.open(ARCHIVES / f"format-{release}-{kind}.tar.xz") as archive:
        archive.extractall(cluster.dir)
    for folder in pathlib.Path(cluster.dir).glob("data-*"):
        if str(folder) != (place := cluster.data_dir(int(folder.name.removeprefix("data-")))):
            shutil.move(folder, place)
    return json.loads(pathlib.Path(cluster.dir, "expected.json").read_text())


def format_on_disk(cluster, node):
    return int.from_bytes(pathlib.Path(cluster.data_dir(node), "identity").read_bytes()[8:12], "little")


def common_hash(cluster):
    """Waits until all members have the same state, and returns its hash."""
    def common():
        hashes = {cluster.status(node)["state_hash"] for node in cluster.processes}
        return len(hashes) == 1 and hashes.pop()
    return wait_until(common, "equal states")


def crashing(cluster, step):
    """Returns the environment for a node that is killed at this step of its writes to files. Steps count while the
    file `crash` is in cluster.dir."""
    return faulty(cluster) | {"CRASH_STEP": str(step)}


@contextlib.contextmanager
def named_members(programs, running=3):
    with socket.socket(socket.AF_UNIX) as lock:
        wait_until(lambda: binds(lock, "\0vesper-test-release-peers"), "no other test uses the peer URLs")
        with Pods(programs, running) as pods:
            pods.peers = PEER_URLS
            yield pods


def start_two_founders_and_a_later_member(pods, nodes, *options):
    for pod in nodes:
        pods.start(pod, *OPTIONS, *options, f"--initial-cluster-state={'existing' if pod == 2 else 'new'}",
                   initial=range(max(2, pod + 1)))


def restore_members(pods, file, *options):
    for pod in range(3):
        must([pods.programs.vesperctl, "restore", file, "--segment-size", 1, *options, *pods.identity(pod, None)],
             cwd=pods.dir)
