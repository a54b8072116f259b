"""The lock and the receipts of apps/manual/reference/rest.md on five nodes, whose leaders are killed and cut off."""

import collections
import concurrent.futures
import contextlib
import dataclasses
import itertools
import random
import secrets
import threading
import time

from rest_site import BROKEN, PROXY, Site, send
from support.harness import Reply, check, check_equal, main, wait_until
from testbed import Testbed, eventually

ACCOUNTS = [f"accounts/{number}" for number in range(5)]
LOCKS = [f"locks/{number}" for number in range(4)]
BALANCE = 1000
TTL = 2
PAUSE = 0.05


@dataclasses.dataclass
class Hold:
    """The time in which the manual lets a client rely on a lock. A slow machine only makes that time shorter."""
    lock: str
    token: int
    start: float
    end: float


class Client:
    """Stays with a member until that member fails, so that it would believe a leader which is cut off."""

    def __init__(self, load):
        self.load, self.address = load, random.choice(load.addresses)

    def send(self, method, target, body=None, headers=None):
        try:
            reply = send(self.address, method, target, body, {"Grpc-Timeout": "1S", **(headers or {})}, timeout=3)
        except BROKEN:
            reply = Reply(504, {}, "")
        check(reply.status in (200, 201, 404, 412, 502, 503, 504), f"{method} {target}: {reply}")
        if reply.headers.get("Content-Encoding"):
            self.load.events.append("compressed replies")
        if reply.status >= 500:
            self.load.events.append("failed requests")
            self.address = random.choice(self.load.addresses)
            time.sleep(PAUSE)
        return reply


class Load:
    def __init__(self, addresses):
        self.addresses, self.stop = addresses, threading.Event()
        self.sums, self.transfers, self.holds, self.events = set(), [], [], []
        accounts = {"then": [{"put": key, "value": BALANCE} for key in ACCOUNTS]}
        opening = {"if": [{"key": ACCOUNTS[0], "exists": False}], **accounts}
        eventually(lambda: send(addresses[0], "POST", "/txn", opening).status in (200, 412), "the accounts open")

    @contextlib.contextmanager
    def running(self):
        jobs = [(self.keep_transferring,)] * 3 + [(self.keep_locking, lock) for lock in LOCKS] * 3
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
            workers = [pool.submit(*job) for job in jobs]
            try:
                yield self
            finally:
                self.stop.set()
                for worker in workers:
                    worker.result()

    def conditions_for(self, accounts):
        return [{"key": each["key"], "revision": each["revision"]} for each in accounts]

    def transfer(self, client, source, target, amount):
        """Retries until the transfer has happened, also after the load has stopped."""
        receipt = "receipts/" + secrets.token_hex(8)

        def has_happened():
            read = client.send("POST", "/txn", {"then": [{"get": key} for key in ACCOUNTS]})
            if read.status != 200:
                return False
            accounts = {each["key"]: each for each in read.json["results"]}
            self.sums.add(sum(each["value"] for each in accounts.values()))
            reply = client.send("POST", "/txn", {
                "if": [*self.conditions_for([accounts[source], accounts[target]]), {"key": receipt, "exists": False}],
                "then": [{"put": source, "value": accounts[source]["value"] - amount},
                         {"put": target, "value": accounts[target]["value"] + amount},
                         {"put": receipt, "value": "", "ttl": 3600}]})
            if reply.status == 412 and receipt in reply.json["failed"]:
                self.events.append("transfers known only by their receipt")
                return True
            return reply.status == 200
        wait_until(has_happened, "a transfer")
        self.transfers.append((source, target, amount))

    def keep_transferring(self):
        client = Client(self)
        while not self.stop.is_set():
            self.transfer(client, *random.sample(ACCOUNTS, 2), random.randint(1, 100))

    def renew(self, client, lock, tag):
        return client.send("POST", f"/kv/{lock}?renew", None, {"If-Match": tag}).status

    def hold(self, client, lock, tag, sent):
        """Renews the lock for longer than its ttl. Then releases the lock, or lets it expire."""
        hold = Hold(lock, int(tag.removeprefix("W/").strip('"')), time.monotonic(), sent + TTL)
        last = hold.start + random.uniform(1.2, 3) * TTL
        while not self.stop.wait(PAUSE * 4) and (sent := time.monotonic()) < last:
            status = self.renew(client, lock, tag)
            if status == 412:
                break
            if status == 200:
                hold.end = sent + TTL
                self.events.append("renewals")
        if random.random() < 0.5:
            hold.end = min(hold.end, time.monotonic())
            client.send("DELETE", f"/kv/{lock}", None, {"If-Match": tag})
        if hold.start < hold.end:
            self.holds.append(hold)

    def keep_locking(self, lock):
        while not self.stop.wait(PAUSE * 2):
            client, me, sent = Client(self), secrets.token_hex(16), time.monotonic()
            client.send("PUT", f"/kv/{lock}?ttl={TTL}", me, {"If-None-Match": "*"})
            read = client.send("GET", f"/kv/{lock}")
            if (read.status, read.body) == (200, me):
                self.hold(client, lock, read.headers["ETag"], sent)

    def wait_for_progress(self):
        since, transfers = time.monotonic(), len(self.transfers)
        eventually(lambda: len(self.transfers) >= transfers + 20 and any(each.start > since for each in self.holds),
                   "transfers go on, and a lock is taken and given up")

    def wrong_sums(self):
        return self.sums - {BALANCE * len(ACCOUNTS)}

    def overlaps(self):
        """The pairs in which the holder with the higher token began before the other one's time had ended."""
        holds = sorted(self.holds, key=lambda each: (each.lock, each.token))
        return [(one, other) for one, other in itertools.pairwise(holds)
                if one.lock == other.lock and other.start < one.end]

    def check(self):
        check_equal(self.wrong_sums(), set(), "other sums of the accounts")
        check_equal(self.overlaps(), [], "two holders of a lock")
        expected = dict.fromkeys(ACCOUNTS, BALANCE)
        for source, target, amount in self.transfers:
            expected[source] -= amount
            expected[target] += amount
        items = eventually(lambda: (reply := Client(self).send("GET", "/kv?prefix=accounts/")).status == 200 and
                           reply.json["items"], "the accounts")
        check_equal({each["key"]: each["value"] for each in items}, expected, "the balances, with each transfer once")
        renewed = sum(each.end - each.start > TTL for each in self.holds)
        check(renewed, "no lock was held for longer than its ttl")
        counts = {"transfers": len(self.transfers), "holds": len(self.holds), "holds beyond the ttl": renewed,
                  **collections.Counter(self.events)}
        print(", ".join(f"{count} {what}" for what, count in counts.items()))


def disturb(site, load):
    def cut_off_with_follower(leader):
        return site.cut_off(leader, (leader + 1) % len(site.nodes))

    for fault in (site.killed, site.cut_off, cut_off_with_follower) * 3:
        load.wait_for_progress()
        with fault(site.leader()):
            load.wait_for_progress()


def transfers_keep_their_sum_and_a_lock_has_one_holder(programs):
    with Testbed() as bed:
        site = Site(bed, programs, 5)
        with Load(site.addresses).running() as load:
            disturb(site, load)
        load.check()


def the_same_holds_behind_nginx_with_gzip(programs):
    with Testbed() as bed, (site := Site(bed, programs, 5)).behind("nginx"):
        with Load([PROXY]).running() as load:
            disturb(site, load)
        load.check()
        check("compressed replies" in load.events, "nginx has compressed nothing")


class BrokenLoad(Load):
    """Sees what clients would see if the store ignored conditions, and acknowledged renewals without making them."""

    def conditions_for(self, _accounts):
        return []

    def renew(self, *_):
        return 200


def the_checks_find_lost_updates_and_lost_renewals(programs):
    with Testbed() as bed, BrokenLoad(Site(bed, programs, 5).addresses).running() as load:
        eventually(load.wrong_sums, "a wrong sum")
        eventually(load.overlaps, "two holders of a lock")


main([transfers_keep_their_sum_and_a_lock_has_one_holder, the_same_holds_behind_nginx_with_gzip,
      the_checks_find_lost_updates_and_lost_renewals])
