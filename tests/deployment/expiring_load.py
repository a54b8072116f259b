"""Clients that use keys with a ttl at any member, whichever release it runs. They have the fields `done`, `failed` and
`stop` of clients.Client.

They object if a key is gone while its ttl, counted from the sending of a successful request, has not passed. So a slow
machine cannot make them fail."""

import contextlib
import http.client
import itertools
import random
import threading
import time

from support.harness import Reply, ask, check, check_equal, wait_until


class ExpiringClient(threading.Thread):
    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.addresses, self.done, self.failed, self.stop, self.problem = addresses, 0, 0, False, None

    def ask(self, method, target, body=None, headers=None):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return ask(random.choice(self.addresses), method, target, body,
                       {"Content-Type": "text/plain", **(headers or {})})
        return Reply(504, {}, "")

    def run(self):
        try:
            while not self.stop:
                self.step()
                time.sleep(0.01)
        except Exception as problem:
            self.problem, self.failed = problem, 1


class LockHolder(ExpiringClient):
    """Renews one lock: with a conditional put, or, if `tries_renew`, with ?renew at the members that have that call."""
    TTL = 10

    def __init__(self, addresses, key, tries_renew):
        super().__init__(addresses)
        self.path, self.tries_renew = f"/kv/{key}", tries_renew
        self.held_until, self.renewals, self.lapses, self.is_held = 0, 0, 0, False

    def put(self, condition):
        return self.ask("PUT", f"{self.path}?ttl={self.TTL}", "held", condition)

    def step(self):
        reply, sent = self.ask("GET", self.path), time.monotonic()
        if reply.status == 404:
            check(sent > self.held_until, f"{self.path} has ended {self.held_until - sent:.1f} s early")
            self.lapses += self.is_held
            self.is_held = False
            reply = self.put({"If-None-Match": "*"})
        elif reply.status == 200:
            condition = {"If-Match": reply.headers["ETag"]}
            if self.tries_renew:
                reply = self.ask("POST", self.path + "?renew", None, condition)
                self.renewals += reply.status == 200
            if not self.tries_renew or reply.status == 405:
                reply = self.put(condition)
        check(reply.status in (200, 201, 412, 503, 504), f"{self.path}: {reply}")
        if reply.status < 300:
            self.held_until, self.is_held = sent + self.TTL, True
            self.done += 1

    def check_end(self):
        wait_until(lambda: self.ask("GET", self.path).status == 404, f"{self.path} expires without renewals")
        check(time.monotonic() > self.held_until, f"{self.path} has expired early")


class BriefWriter(ExpiringClient):
    """Puts keys with a short ttl, and makes every fifth one permanent, with a second put."""
    TTL = 3
    PREFIX = "brief/"

    def __init__(self, addresses):
        super().__init__(addresses)
        self.numbers = itertools.count()
        self.kept_until, self.maybe_permanent = {}, set()

    def step(self):
        number, sent = next(self.numbers), time.monotonic()
        key = f"{self.PREFIX}{number}"
        reply = self.ask("PUT", f"/kv/{key}?ttl={self.TTL}", "")
        check(reply.status in (201, 503, 504), f"{key}: {reply}")
        if reply.status != 201:
            return
        self.kept_until[key] = sent + self.TTL
        self.done += 1
        if number % 5 == 0:
            self.maybe_permanent.add(key)
            if self.ask("PUT", f"/kv/{key}", "").status < 300:
                self.kept_until[key] = float("inf")
        if number % 10 == 0:
            self.checked_keys()

    def checked_keys(self):
        """Returns None if the member does not answer."""
        keys, target = set(), f"/kv?prefix={self.PREFIX}"
        while target:
            reply = self.ask("GET", target)
            if reply.status != 200:
                return None
            keys.update(item["key"] for item in reply.json["items"])
            target = reply.json.get("next")
        now = time.monotonic()
        check_equal([key for key, end in self.kept_until.items() if end > now and key not in keys], [], "lost keys")
        return keys

    def check_end(self):
        wait_until(lambda: (keys := self.checked_keys()) is not None and keys <= self.maybe_permanent,
                   "all keys with a ttl expire")
