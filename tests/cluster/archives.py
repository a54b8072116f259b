"""What the recorders of release_data/ share with its tests: the recorded data, and how to open and read an archive."""

import base64
import contextlib
import json
import pathlib
import socket
import tarfile

from named_members_test import Pods
from support.certificates import must
from support.harness import CALM, ask, binds, check_equal, wait_until

ARCHIVES = pathlib.Path(__file__).resolve().parent / "release_data"
# With --insecure there is no peer secret, so the ids of REST sessions are the same on every machine.
OPTIONS = ("--insecure", "--segment-size", "1", "--check-interval", "100", *CALM)
VALUES = ["plain", "", "caf\u00e9 \U0001f600 \"quoted\"\n", 17, None, {"a": [1, "b"]}]
PAIRS = {f"key {number}": VALUES[number % len(VALUES)] for number in range(12)}
# The archived Raft logs of members with etcd's flags contain these URLs, so the tests cannot choose free ports.
PEER_URLS = [[f"http://127.0.3.{pod + 1}:9380"] for pod in range(3)]
BACKUPS = ("vesper.backup", "etcd.db")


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


def etcd_state(address):
    return [all_keys(address), all_keys(address, revision=15), v3(address, "lease/leases"),
            v3(address, "auth/user/list"), v3(address, "auth/role/list"), v3(address, "auth/user/get", name="user 1"),
            v3(address, "auth/role/get", role="role 2")]


def enable_authentication(address):
    v3(address, "auth/user/add", name="root", password="root")
    v3(address, "auth/user/grant", user="root", role="root")
    v3(address, "auth/enable")


def unpack(cluster, release, kind):
    with tarfile.open(ARCHIVES / f"format-{release}-{kind}.tar.xz") as archive:
        archive.extractall(cluster.dir)
    return json.loads(pathlib.Path(cluster.dir, "expected.json").read_text())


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


def restore_members(pods, file):
    for pod in range(3):
        must([pods.programs.vesperctl, "restore", file, "--segment-size", 1, *pods.identity(pod, None)], cwd=pods.dir)
