"""Real clusters on 127.0.0.1 for the tests: starts processes, sends requests, counts tests.

Every process that is started here is ended here, by its own id, whatever happens in the test. If the test itself is
killed, the kernel ends them."""

import argparse
import contextlib
import functools
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import traceback

# In seconds. It only ends a test that hangs. Bounds on time belong in scenarios and in tests/compare.
PATIENCE = 60
PATIENCE_MS = str(1000 * PATIENCE)
ETCDCTL = ("etcdctl", f"--dial-timeout={PATIENCE}s", f"--command-timeout={PATIENCE}s")
# Below the ports of `vesperctl cluster`, and of outgoing connections: they could take the port of a node that is down.
PORT_BLOCKS = range(10000, 20000, 100)
# Of the clients, for each address with https:// (certificates.py).
TLS_CONTEXTS = {}
# With these options, a leader stays and a transfer succeeds also if the machine stalls for a second.
CALM = ("--election-timeout-min", "1200", "--election-timeout-max", "1800", "--request-timeout", "4000")


class Failure(Exception):
    """A failed check."""


def check(condition, message):
    if not condition:
        raise Failure(message)


def check_equal(found, expected, what):
    check(found == expected, f"{what}: expected {expected!r}, found {found!r}")


def flip(path, offset):
    """Flips one bit of the file."""
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 0x10]))


def dying_with_parent(command):
    """Not by preexec_fn: that needs a fork, and gRPC sometimes hangs when it stops its threads for one."""
    return ["setpriv", "--pdeathsig", "KILL", *map(str, command)]


def own_ports():
    """Yields unused ports from blocks that no other test program takes. An abstract socket is the lock of a block."""
    with contextlib.ExitStack() as locks:
        for first in random.sample(PORT_BLOCKS, len(PORT_BLOCKS)):
            if not binds(locks.enter_context(socket.socket(socket.AF_UNIX)), f"\0vesper-test-ports-{first}"):
                continue
            for port in range(first, first + PORT_BLOCKS.step):
                with socket.socket() as probe:
                    is_free = binds(probe, ("127.0.0.1", port))
                if is_free:
                    yield port
    raise Failure("no free ports")


def binds(unbound, address):
    with contextlib.suppress(OSError):
        unbound.bind(address)
        return True
    return False


OWN_PORTS = own_ports()


def free_ports(count):
    return [next(OWN_PORTS) for _ in range(count)]


def wait_until(condition, what):
    """Calls condition() every 20 ms, and returns its first true value."""
    return wait_for(condition, PATIENCE, what)


def wait_for(condition, seconds, what):
    """Like wait_until, for benchmarks and other tools that have their own limit."""
    end = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        check(time.monotonic() < end, f"not within {seconds} s: {what}")
        time.sleep(0.02)


def with_lifetime(seconds):
    """For a test in which a lease, a token or history must first last and then expire. The test gets that time as its
    second argument. A stalled machine can make it expire early, so a failure counts only with five times as long."""
    def decorate(test):
        @functools.wraps(test)
        def repeated(programs):
            try:
                test(programs, seconds)
            except Exception as problem:
                print(f"{test.__name__} with {seconds} s: {problem!r}; again with {5 * seconds} s", flush=True)
                test(programs, 5 * seconds)
        return repeated
    return decorate


class Reply:
    def __init__(self, status, headers, body):
        self.status = status
        self.headers = headers
        self.body = body

    @property
    def json(self):
        return json.loads(self.body)

    @property
    def code(self):
        return self.json["code"]

    @property
    def message(self):
        return self.json.get("payload", {}).get("message")

    @property
    def outcome(self):
        return self.headers.get("Vesper-Outcome")

    def __repr__(self):
        return f"{self.status} {self.outcome} {self.body[:300]!r}"


def ask(address, method, path, body=None, headers=None, timeout=PATIENCE):
    """Sends one request on a new connection. `body`: bytes, text, or a value to send as JSON."""
    if body is not None and not isinstance(body, (bytes, str)):
        body = json.dumps(body)
    if isinstance(body, str):
        body = body.encode()
    scheme, _, host = address.rpartition("://")
    if scheme == "https":
        connection = http.client.HTTPSConnection(host, timeout=timeout, context=TLS_CONTEXTS[address])
    else:
        connection = http.client.HTTPConnection(host, timeout=timeout)
    try:
        connection.request(method, path, body, headers or {"Content-Type": "application/json"})
        reply = connection.getresponse()
        return Reply(reply.status, dict(reply.getheaders()), reply.read().decode())
    finally:
        connection.close()


def get(address, key, timeout=PATIENCE):
    return ask(address, "GET", "/request", {"type": "get", "payload": {"key": key}}, timeout=timeout)


def put(address, key, value, timeout=PATIENCE):
    body = {"type": "put", "payload": {"key": key, "value": value}}
    return ask(address, "PUT", "/request", body, timeout=timeout)


class Cluster:
    """A cluster whose node ids are the lines of ip_list. Nodes that join later have the next ids, and use the `spare`
    addresses."""

    def __init__(self, programs, nodes=5, spare=0):
        self.programs = programs
        self.dir = tempfile.mkdtemp(prefix="vesper-cluster-")
        addresses = [f"http://127.0.0.1:{port}" for port in free_ports(nodes + spare)]
        self.addresses, self.spare = addresses[:nodes], addresses[nodes:]
        self.founders = nodes
        self.voters = set(range(nodes))
        self.ip_list = os.path.join(self.dir, "ip_list.txt")
        with open(self.ip_list, "w") as file:
            file.write("\n".join(self.addresses))  # without a last newline, like the document's
        self.processes = {}
        self.paused = set()
        self.others = []
        self.last_leader = None

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for process in list(self.processes.values()) + self.others:
            if process.poll() is None:
                process.kill()
                process.wait()
        if kind is not None:
            self.show_logs()
        shutil.rmtree(self.dir, ignore_errors=True)

    def data_dir(self, node):
        return os.path.join(self.dir, f"data-{node}")

    def files(self, node, suffix):
        """The files of its data directory with this suffix, the oldest first."""
        folder = self.data_dir(node)
        return [os.path.join(folder, name) for name in sorted(os.listdir(folder)) if name.endswith(suffix)]

    def log_file(self, node):
        return os.path.join(self.dir, f"node-{node}.log")

    def log(self, node):
        with open(self.log_file(node), errors="replace") as file:
            return file.read()

    def show_logs(self):
        for node in range(len(self.addresses)):
            if os.path.exists(self.log_file(node)):
                print(f"--- the end of the log of node {node}:")
                print("\n".join(self.log(node).splitlines()[-8:]))

    def start(self, node, *options, ip_list=None, data_dir=None, environment=None, join=None):
        """`join`: the addresses that a node asks to join. Default, except for founders: all nodes that are up."""
        if node < self.founders and not join:
            place = [ip_list or self.ip_list]
        else:
            place = ["--join", ",".join(join or [self.addresses[other] for other in self.up()])]
        command = [self.programs.vesperd, str(node), *place,
                   "--data-dir", data_dir or self.data_dir(node), *options, *self.calm_options(options)]
        with open(self.log_file(node), "a") as log:
            process = subprocess.Popen(dying_with_parent(command), stdout=log, stderr=log, cwd=self.dir,
                                       env={**os.environ, **(environment or {})}, stdin=subprocess.DEVNULL)
        self.processes[node] = process
        return process

    def calm_options(self, given):
        """The timeouts for main(calm=True), except those that the test has given. A single node stays the leader."""
        if not getattr(self.programs, "calm", False):
            return []
        is_single = len(self.addresses + self.spare) == 1
        timeouts = {"--request-timeout": PATIENCE_MS} if is_single else dict(zip(CALM[::2], CALM[1::2]))
        timeouts["--call-timeout"] = PATIENCE_MS
        return [word for pair in timeouts.items() if pair[0] not in given for word in pair]

    def start_all(self, *options):
        for node in range(len(self.addresses)):
            self.start(node, *options)
        return self.wait_leader()

    def kill(self, node):
        process = self.processes.pop(node)
        if node in self.paused:
            self.paused.remove(node)
        process.kill()
        process.wait()

    def terminate(self, node, seconds=PATIENCE):
        process = self.processes.pop(node)
        process.terminate()
        return process.wait(timeout=seconds)

    def pause(self, node):
        """Stops the node, and waits until all its threads have stopped."""
        process = self.processes[node]
        process.send_signal(signal.SIGSTOP)
        self.paused.add(node)
        wait_until(lambda: thread_states(process.pid) == {"T"}, f"node {node} stops")

    def resume(self, node):
        self.processes[node].send_signal(signal.SIGCONT)
        self.paused.discard(node)

    def spawn(self, command, **options):
        process = subprocess.Popen(dying_with_parent(command), **options)
        self.others.append(process)
        return process

    def up(self):
        return [node for node, process in sorted(self.processes.items())
                if node not in self.paused and process.poll() is None]

    def status(self, node):
        try:
            reply = ask(self.addresses[node], "GET", "/status")
            return reply.json if reply.status == 200 else None
        except (OSError, ValueError, http.client.HTTPException):
            return None

    def leader_now(self):
        """Returns the leader of the highest term (in a tuple) if a majority follows it, or None."""
        views = {node: view for node in self.up() if (view := self.status(node))}
        leaders = [(view["term"], node) for node, view in views.items() if view["role"] == "leader"]
        if not leaders:
            return None
        term, leader = max(leaders)
        following = sum(views[node]["term"] == term and views[node]["leader"] == leader
                        for node in views if node in self.voters)
        return (leader,) if 2 * following > len(self.voters) else None

    def wait_leader(self, seconds=PATIENCE):
        return wait_for(self.leader_now, seconds, "a leader that a majority follows")[0]

    def wait_settled(self, seconds=PATIENCE):
        """Waits until all nodes that are up follow one leader, and returns it."""
        def settled():
            found = self.leader_now()
            if not found:
                return None
            views = [self.status(node) for node in self.up()]
            return found if all(view and view["leader"] == found[0] for view in views) else None
        return wait_for(settled, seconds, "a leader that all nodes follow")[0]

    def wait_role(self, node, role):
        wait_until(lambda: (self.status(node) or {}).get("role") == role, f"n{node} is {role}")

    def commit(self):
        """The highest commit index of the nodes that are up."""
        return max((self.status(node) or {}).get("commit", 0) for node in self.up())

    def pre_votes(self):
        """How often a node has begun an election because its timeout passed."""
        return sum(self.log(node).count("pre-candidate") for node in range(len(self.addresses)))

    def follower_of(self, leader):
        return next(node for node in self.up() if node != leader)

    def put_done(self, key, value, send=put, seconds=PATIENCE):
        """Puts at the current leader, and returns it. Repeats only a put that was `rejected` and so can never take
        effect: during an election, which a slow machine may cause at any time, or at a node that no longer leads."""
        end = time.monotonic() + seconds
        while True:
            if self.last_leader not in self.up():
                self.last_leader = self.wait_leader()
            reply = send(self.addresses[self.last_leader], key, value)
            if reply.json == {"code": "success"}:
                return self.last_leader
            check(reply.outcome == "rejected" and time.monotonic() < end, f"PUT {key}: {reply}")
            self.last_leader = None
            time.sleep(0.02)

    def put_until_done(self, key, value, seconds=PATIENCE):
        """Tries a put at all nodes that are up until one succeeds, for a cluster that just lost its leader."""
        def tried():
            for node in self.up():
                with contextlib.suppress(OSError, http.client.HTTPException):
                    if put(self.addresses[node], key, value).code == "success":
                        return True
            return False
        wait_for(tried, seconds, f"a put of {key} that succeeds")

    def get_until_answered(self, key, seconds=PATIENCE):
        """Returns a leader's reply: the value, or fail for an absent key."""
        def tried():
            for node in self.up():
                with contextlib.suppress(OSError, http.client.HTTPException):
                    reply = get(self.addresses[node], key)
                    if reply.code == "success" or (not reply.message and not reply.outcome):
                        return reply
            return None
        return wait_for(tried, seconds, f"an answer for {key}")


def has_jemalloc(programs):
    """False for a build with a sanitizer."""
    with open(programs.vesperd, "rb") as file:
        return b"libjemalloc" in file.read()


def thread_states(pid):
    states = set()
    for task in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{task}/stat") as stat:
            states.add(stat.read().rsplit(")", 1)[1].split()[0])
    return states


def run(command, timeout=PATIENCE, **options):
    """Runs a program to its end. Returns its CompletedProcess with text output."""
    return subprocess.run(dying_with_parent(command), capture_output=True, text=True, timeout=timeout, **options)


def main(tests, calm=False):
    """Calls each function of `tests` with the programs, and counts those that pass. `calm`: nodes get long timeouts, so
    that a busy machine causes no election and no failed request."""
    parser = argparse.ArgumentParser()
    for program in ("vesperd", "vesperctl", "vesper-sim"):
        parser.add_argument("--" + program, required=True, type=os.path.abspath)
    parser.add_argument("--runs", type=int, default=1, help="how often to run each test")
    parser.add_argument("names", nargs="*", help="only these tests")
    programs = parser.parse_args(namespace=argparse.Namespace(calm=calm))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))  # runs the cleanup code
    for variable in ("VESPER_ENDPOINTS", "ETCDCTL_ENDPOINTS"):  # no test may reach the user's own cluster
        os.environ.pop(variable, None)
    by_name = {test.__name__: test for test in tests}
    passed = failed = 0
    for name in [*(programs.names or by_name)] * programs.runs:
        start = time.monotonic()
        try:
            by_name[name](programs)
            passed += 1
            verdict = "ok  "
        except Exception:  # a test may fail in any way; the others still run
            traceback.print_exc(file=sys.stdout)
            failed += 1
            verdict = "FAIL"
        print(f"{verdict} {name} ({time.monotonic() - start:.1f} s)", flush=True)
    print(f"counts: real-cluster tests: {passed}")
    sys.exit(1 if failed or not passed else 0)
