"""Clients of /kv, /txn and /watch at five nodes, whose leaders are killed and cut off. Each node has its own network
namespace."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import sys
import threading
import time

from hosts_test import ISOLATED
from strangers_test import machines_of
from support.harness import check, check_equal, main, run, wait_until
from support.rest_client import RestClient

BROKEN = (OSError, http.client.HTTPException)
OPTIONS = ("--insecure", "--anonymous-clients")
ACCOUNTS = ("account0", "account1", "account2")


class Clients:
    def __init__(self, cluster):
        self.members = [RestClient(address, {"Grpc-Timeout": "1S"}, timeout=10) for address in cluster.addresses]
        self.stop = threading.Event()
        self.history, self.added, self.unknown, self.seen, self.transfers = [], [], [], [], []

    def send(self, method, target, body=None, headers=None):
        """Returns the status, the ETag and the body at a random member. A broken connection counts as 504."""
        try:
            reply, content = random.choice(self.members).send(method, target, body, headers)
        except BROKEN:
            return 504, None, None
        return reply.status, reply.headers["ETag"], content.decode()

    def increment(self, client):
        """The counter is the list of the increments that it contains."""
        for number in itertools.takewhile(lambda _: not self.stop.is_set(), itertools.count()):
            status, tag, text = self.send("GET", "/kv/counter")
            if status != 200:
                continue
            name = f"{client}.{number}"
            status, _, _ = self.send("PUT", "/kv/counter", f"{text} {name}", {"If-Match": tag})
            check(status in (200, 412, 503, 504), f"the status {status}")
            {200: self.added, 504: self.unknown}.get(status, []).append(name)

    def put_and_get(self, client):
        for number in itertools.takewhile(lambda _: not self.stop.is_set(), itertools.count()):
            key, value = f"register{number % 2}", f"{client}.{number}" if random.random() < 0.5 else None
            start = time.monotonic_ns()
            status, _, text = self.send("PUT" if value else "GET", "/kv/" + key, value)
            outcome = "ok" if status < 500 else "unknown" if value and status == 504 else "fail"
            self.history.append({"client": client, "op": "put" if value else "get", "key": key, "start": start,
                                 "value": value or (text if status == 200 else None), "end": time.monotonic_ns(),
                                 "outcome": outcome})

    def transfer(self, _client):
        """The accounts begin at 0, so each read must show the sum 0."""
        while not self.stop.is_set():
            status, _, text = self.send("POST", "/txn", json.dumps({"then": [{"get": key} for key in ACCOUNTS]}))
            if status != 200:
                continue
            accounts = json.loads(text)["results"]
            check_equal(sum(each["value"] for each in accounts), 0, f"the sum of {text}")
            pair = list(zip(random.sample(accounts, 2), (-1, 1), strict=True))
            status, _, _ = self.send("POST", "/txn", json.dumps({
                "if": [{"key": each["key"], "revision": each["revision"]} for each, _ in pair],
                "then": [{"put": each["key"], "value": each["value"] + change} for each, change in pair]}))
            check(status in (200, 412, 503, 504), f"the status {status} of a transfer")
            self.transfers.append(status)

    def watch(self, after):
        """Goes to the next member after each tenth event, and whenever a watch ends."""
        for member in itertools.cycle(self.members):
            with contextlib.suppress(*BROKEN):
                reply = member.begin("GET", "/watch?key=counter", headers={"Last-Event-ID": str(after)})
                check(reply.status in (200, 503), f"the status {reply.status} of a watch")
                for after, changes in itertools.islice(member.events_in(reply), 10):
                    self.seen += [change["value"] for change in changes]
                    if self.seen and self.seen[-1].endswith("end"):
                        return


def disturb(cluster, machines, clients):
    def goes_on():
        before = len(clients.added)
        wait_until(lambda: len(clients.added) >= before + 10, "the counter grows")

    processes = {each.args[each.args.index(cluster.ip_list) - 1]: each for each in cluster.others
                 if cluster.ip_list in each.args}
    for is_kill in (True, False) * 2:
        goes_on()
        [leader] = wait_until(lambda: [machine for machine in machines
                                       if (cluster.status(machine.node) or {}).get("role") == "leader"][:1], "a leader")
        routes = [f"blackhole 192.0.2.{other.node + 1}" for other in machines if other is not leader]
        if is_kill:
            processes[str(leader.node)].kill()
        else:
            leader.do("; ".join(f"ip route add {route}" for route in routes))
        goes_on()
        time.sleep(2)
        if is_kill:
            leader.start(*OPTIONS)
            processes[str(leader.node)] = cluster.others[-1]
        else:
            leader.do("; ".join(f"ip route del {route}" for route in routes))


def no_update_is_lost_and_no_change_is_missed(programs):
    with machines_of(programs, 5, *OPTIONS) as (cluster, machines), concurrent.futures.ThreadPoolExecutor(11) as pool:
        clients = Clients(cluster)
        first = RestClient(cluster.addresses[0])
        watcher = pool.submit(clients.watch, first.put("counter", "start"))
        first.txn(*({"put": key, "value": 0} for key in ACCOUNTS))
        workers = [pool.submit(work, client) for work, count in
                   ((clients.increment, 4), (clients.put_and_get, 4), (clients.transfer, 2)) for client in range(count)]
        try:
            disturb(cluster, machines, clients)
        finally:
            clients.stop.set()
            concurrent.futures.wait(workers)

            def closed():
                status, tag, text = clients.send("GET", "/kv/counter")
                if status == 200 and not text.endswith("end"):
                    clients.send("PUT", "/kv/counter", text + " end", {"If-Match": tag})
                return status == 200 and text.endswith("end") and text
            words = wait_until(closed, "the last write").split()
        for each in (*workers, watcher):
            each.result()
        check_equal(sorted(set(words[1:-1]) - set(clients.unknown)), sorted(clients.added), "the increments")
        check_equal(clients.seen, [" ".join(words[:count]) for count in range(2, len(words) + 1)], "the changes")
        check(200 in clients.transfers, "a transfer has succeeded")
        history = pathlib.Path(cluster.dir, "history")
        history.write_text("".join(json.dumps(operation) + "\n" for operation in clients.history))
        done = run([programs.vesper_sim, "check", history])
        check_equal(done.returncode, 0, done.stdout + done.stderr)
        print(f"counts: increments through faults: {len(clients.added)} ({len(clients.unknown)} unknown)")


if "HOSTS_TEST_IS_ISOLATED" in os.environ:
    main([no_update_is_lost_and_no_change_is_missed])
elif run([*ISOLATED, "ip", "link", "add", "type", "veth"]).returncode == 0:
    os.execvpe("unshare", [*ISOLATED, sys.executable, "-B", *sys.argv], {**os.environ, "HOSTS_TEST_IS_ISOLATED": "1"})
else:
    print("this system allows no network namespaces")
    sys.exit(77)
