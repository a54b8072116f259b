"""A folder, processes and hosts for one test. It needs the namespaces that tests/deployment/run makes."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import time

from support.harness import ETCDCTL, Failure, check, dying_with_parent, run

# The timeout for waits, in seconds. It is generous, because its only purpose is to end a test that hangs.
PATIENCE = 180
# This subnet is reserved for documentation (RFC 5737). The test process itself has the address 192.0.2.254.
NETWORK = "192.0.2."


def must(*command, **options):
    done = run(command, timeout=PATIENCE, **options)
    check(done.returncode == 0, f"{' '.join(map(str, command))}: {done.stdout[-1000:]}{done.stderr[-2000:]}")
    return done.stdout


def eventually(condition, what):
    """Polls `condition`, and returns its first true value. A failed check or an I/O error counts as a false value."""
    end, problem = time.monotonic() + PATIENCE, ""
    while time.monotonic() < end:
        try:
            if value := condition():
                return value
        except (Failure, OSError, http.client.HTTPException) as error:
            problem = f": {error}"
        time.sleep(0.3)
    raise Failure(f"not within {PATIENCE} s: {what}{problem}")


def wait_ready(process, is_ready, what):
    eventually(lambda: process.poll() is not None or is_ready(), f"{what} is ready")
    check(process.poll() is None, f"{what} has ended with status {process.returncode}")


def kill(*processes):
    for process in processes:
        process.kill()
        process.wait()


class Etcdctl:
    def __init__(self, endpoints, authority, client):
        self.command = [*ETCDCTL, "--endpoints", ",".join(endpoints), "--cacert", authority,
                        "--cert", f"{client}.crt", "--key", f"{client}.key"]

    def __call__(self, *words):
        return must(*self.command, *words)

    def json(self, *words):
        return json.loads(self("--write-out=json", *words))

    def members(self):
        return {each.get("name"): each for each in self.json("member", "list")["members"]}


class Testbed(contextlib.ExitStack):
    """Owns a test's processes, its hosts and a temporary folder, which is the working directory during the test."""

    def __enter__(self):
        check([name for _, name in socket.if_nameindex()] == ["lo"], "start this test with tests/deployment/run")
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="vesper-deployment-"))
        self.callback(shutil.rmtree, self.folder)
        self.enter_context(contextlib.chdir(self.folder))
        self.push(self.show_logs)
        must("ip", "link", "add", "name", "hub", "up", "address", "02:00:00:00:00:01", "type", "bridge")
        self.callback(must, "ip", "link", "delete", "hub")
        must("ip", "address", "add", f"{NETWORK}254/24", "dev", "hub")
        self.names, self.hosts_file, self.last_host = {"localhost": "127.0.0.1"}, self.folder / "hosts", 0
        self.name({})
        must("mount", "--bind", self.hosts_file, "/etc/hosts")
        self.callback(must, "umount", "/etc/hosts")
        return self

    def show_logs(self, failure, *_):
        for log in sorted(self.folder.glob("*.log")) if failure else ():
            if lines := log.read_text(errors="replace").splitlines():
                print(f"--- the end of {log.name}:", *(line[:400] for line in lines[-8:]), sep="\n")

    def spawn(self, name, *command, **options):
        with open(self.folder / f"{name}.log", "a") as log:
            process = subprocess.Popen(dying_with_parent(command), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       **options)
        self.callback(kill, process)
        return process

    def name(self, addresses):
        """Adds `addresses`, a dict from host name to IP address, to the /etc/hosts that all hosts share."""
        self.names |= addresses
        self.hosts_file.write_text("".join(f"{address} {name}\n" for name, address in self.names.items()))

    def add_host(self, name):
        self.last_host += 1
        return Host(self, name, self.last_host)


class Host:
    """A network namespace with a host name. A command that begins with `enter` runs there."""

    def __init__(self, bed, name, number):
        self.name, self.address, link = name, f"{NETWORK}{number}", f"host{number}"
        keeper = bed.spawn(name, "unshare", "--net", "--uts", "sleep", "infinity").pid
        eventually(lambda: os.readlink(f"/proc/{keeper}/ns/net") != os.readlink("/proc/self/ns/net"), "a namespace")
        self.enter = ["nsenter", "--target", keeper, "--net", "--uts"]
        must("ip", "link", "add", link, "up", "master", "hub", "type", "veth", "peer", "eth0", "netns", keeper)
        bed.callback(must, "ip", "link", "delete", link)
        must(*self.enter, "hostname", name)
        must(*self.enter, "ip", "-batch", "-", input=f"link set lo up\nlink set eth0 up\n"
             f"address add {self.address}/24 dev eth0\nroute add default via {NETWORK}254\n")
