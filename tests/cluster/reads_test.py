"""Reads at followers (by the leader's read index) and reads by lease. Clients write and read while leaders change, and
vesper-sim checks their history for linearizability."""

import json
import os
import threading
import time

from support.harness import Cluster, ask, check, check_equal, main, median, put, run, wait_until

KEYS = 4
TRY_SECONDS = 2  # then a client gives up on a node, which may be paused


def get_at_follower(address, key):
    return ask(address, "GET", "/request?read=follower", {"payload": {"key": key}})


class Clients:
    """Writers that follow the leader, and one reader for each node."""

    def __init__(self, cluster, read_path):
        self.cluster = cluster
        self.read_path = read_path
        self.history = []
        self.took = []
        self.is_over = threading.Event()
        nodes = range(len(cluster.addresses))
        self.threads = [threading.Thread(target=self.write, args=(number,)) for number in range(3)]
        self.threads += [threading.Thread(target=self.read, args=(3 + number, number)) for number in nodes]
        for thread in self.threads:
            thread.daemon = True
            thread.start()

    def note(self, client, op, key, value, start, outcome):
        self.history.append({"client": client, "op": op, "key": key, "value": value, "start": start,
                             "end": time.monotonic_ns(), "outcome": outcome})

    def write(self, client):
        at = client
        for number in range(1_000_000):
            if self.is_over.is_set():
                return
            key, value = f"k{number % KEYS}", f"c{client}.{number}"
            start = time.monotonic_ns()
            try:
                reply = put(self.cluster.addresses[at], key, value, timeout=TRY_SECONDS)
            except ConnectionRefusedError:
                reply = None
                outcome = "fail"
            except OSError:
                reply = None
                outcome = "unknown"
            if reply is not None:
                outcome = {None: "ok", "rejected": "fail", "unknown": "unknown"}[reply.outcome]
            self.note(client, "put", key, json.dumps(value), start, outcome)
            if reply is not None and reply.message:
                at = self.cluster.addresses.index(reply.message)
            elif outcome != "ok":
                at = (at + 1) % len(self.cluster.addresses)
                time.sleep(0.02)

    def read(self, client, node):
        for number in range(1_000_000):
            if self.is_over.is_set():
                return
            key = f"k{number % KEYS}"
            start = time.monotonic_ns()
            try:
                reply = ask(self.cluster.addresses[node], "GET", self.read_path, {"payload": {"key": key}}, timeout=TRY_SECONDS)
            except OSError:
                time.sleep(0.02)
                continue
            if reply.outcome:
                time.sleep(0.01)
                continue
            value = json.dumps(reply.json["payload"]["value"]) if reply.code == "success" else None
            self.note(client, "get", key, value, start, "ok")
            self.took.append(time.monotonic_ns() - start)

    def advance(self):
        """Waits for more successful reads and writes."""
        def done(op):
            return sum(each["op"] == op and each["outcome"] == "ok" for each in self.history[first:])
        first = len(self.history)
        wait_until(lambda: done("get") >= 100 and done("put") >= 20, "the clients are served")

    def judge(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        file = os.path.join(self.cluster.dir, "history")
        with open(file, "w") as out:
            out.writelines(json.dumps(operation) + "\n" for operation in self.history)
        done = run([self.cluster.programs.vesper_sim, "check", file])
        check_equal(done.returncode, 0, f"the check's exit status: {done.stdout}{done.stderr}")
        reads = sum(operation["op"] == "get" for operation in self.history)
        print(f"     {len(self.history) - reads} writes tried, {reads} reads, median "
              f"{median(self.took) / 1e6:.1f} ms: linearizable")
        return reads


def disturb(cluster, clients):
    """Moves the leadership, pauses a leader, and kills a leader."""
    clients.advance()
    leader = cluster.wait_leader()
    wait_until(lambda: run([cluster.programs.vesperctl, "move-leader", cluster.addresses[leader]]).returncode == 0, "it moves")
    clients.advance()
    leader = cluster.wait_leader()
    cluster.pause(leader)
    clients.advance()
    cluster.resume(leader)
    clients.advance()
    leader = cluster.wait_leader()
    cluster.kill(leader)
    clients.advance()
    cluster.start(leader, *cluster.options)
    clients.advance()


def reads_at_followers_are_linearizable(programs):
    with Cluster(programs) as cluster:
        cluster.options = ()
        cluster.start_all()
        leader = cluster.wait_settled()
        follower = cluster.follower_of(leader)
        put(cluster.addresses[leader], "name", 0)
        for number in range(1, 51):
            check_equal(put(cluster.addresses[leader], "name", number).code, "success", "a put")
            read = get_at_follower(cluster.addresses[follower], "name")
            check_equal(read.json["payload"]["value"], number, "what a follower reads right after it")
        check_equal(get_at_follower(cluster.addresses[leader], "name").json["payload"]["value"], 50, "at the leader")
        check_equal(get_at_follower(cluster.addresses[follower], "nothing").outcome, None, "an absent key")
        by_ctl = run([programs.vesperctl, "get", "--follower", cluster.addresses[follower], "name"])
        check_equal(json.loads(by_ctl.stdout)["payload"]["value"], 50, "by vesperctl")
        check_equal(run([programs.vesperctl, "--follower", cluster.addresses[follower], "a", "b"]).returncode, 2,
                    "a put cannot be for a follower")
        check(cluster.status(follower)["follower_reads"] >= 52, f"counted: {cluster.status(follower)}")
        check_equal(ask(cluster.addresses[follower], "GET", "/request?read=x", {"payload": {"key": "k"}}).status, 400,
                    "an unknown query")
        redirected = ask(cluster.addresses[follower], "GET", "/request", {"payload": {"key": "name"}})
        check_equal(redirected.message, cluster.addresses[leader], "a plain GET is redirected")

        clients = Clients(cluster, "/request?read=follower")
        disturb(cluster, clients)
        check(clients.judge() > 500, "there was load")

        # A follower without a leader answers no reads.
        leader = cluster.wait_settled()
        for node in cluster.up():
            if node not in (leader, follower):
                cluster.kill(node)
        cluster.kill(leader) if leader != follower else None
        wait_until(lambda: get_at_follower(cluster.addresses[follower], "name").outcome == "rejected",
                   "a follower alone answers no reads")


def reads_by_lease_are_linearizable(programs):
    with Cluster(programs) as cluster:
        cluster.options = ("--lease-reads", "--clock-drift", "20000")
        for node in range(5):
            cluster.start(node, *cluster.options)
        leader = cluster.wait_leader()
        put(cluster.addresses[leader], "name", 1)
        for _ in range(100):
            read = ask(cluster.addresses[leader], "GET", "/request", {"payload": {"key": "name"}})
            check_equal(read.json["payload"]["value"], 1, "a read by lease")
        check(cluster.status(leader)["lease_reads"] >= 90, f"counted: {cluster.status(leader)}")

        clients = Clients(cluster, "/request")
        disturb(cluster, clients)
        check(clients.judge() > 500, "there was load")


main([
    reads_at_followers_are_linearizable,
    reads_by_lease_are_linearizable,
], calm=True)
