"""Clients for the test of upgrades: they put values, repeat tries, and look for lost values."""

import json
import random
import re
import socket
import threading
import time

ANSWER_SECONDS_MAX = 1
LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)\r\n", re.IGNORECASE)
PAUSE_SECONDS = (0.002, 0.008)
LOST_TOLD_MAX = 10


class Connection:
    """A persistent HTTP connection that understands little more than vesperd's replies. http.client takes several times
    the CPU, which the nodes need on a small machine. Raises OSError if there is no answer."""

    def __init__(self, address):
        host, port = address.removeprefix("http://").rsplit(":", 1)
        self.host = host
        self.socket = socket.create_connection((host, int(port)), timeout=ANSWER_SECONDS_MAX)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def ask(self, method, path, body, headers):
        """Returns the body of the reply."""
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\nHost: {self.host}\r\nContent-Length: {len(body)}\r\n"
                            f"{lines}\r\n{body}".encode("ascii"))
        received = b""
        while (end := received.find(b"\r\n\r\n")) < 0:
            received += self.receive()
        found = LENGTH.search(received, 0, end + 2)
        if not found:
            raise OSError(f"no length: {received}")
        end += 4 + int(found[1])
        while len(received) < end:
            received += self.receive()
        return received[end - int(found[1]):end]

    def receive(self):
        received = self.socket.recv(65536)
        if not received:
            raise ConnectionResetError
        return received

    def close(self):
        self.socket.close()


class Client(threading.Thread):
    """Puts one value after another, and repeats each PUT until it is done. This is safe even if the outcome of a try is
    unknown, because each PUT has its own number in the client's session. The client uses its keys in turn, and keeps
    one connection. It follows a redirect at once, but pauses before a second one in a row. Without an answer or a
    leader it pauses, and tries the next node. Each value is the client's number and the number of the PUT."""

    def __init__(self, number, addresses, keys=1, patience=5.0, think=0.0):
        super().__init__(daemon=True)
        self.number, self.addresses, self.keys = number, addresses, keys
        self.patience, self.think = patience, think  # in seconds; `think`: the pause after each PUT
        self.turn = self.at = number % len(addresses)
        self.connection, self.is_redirected = None, False
        self.done, self.failed, self.stop = 0, 0, False

    def key_of(self, number):
        return f"client {self.number} key {number % self.keys}"

    def ask(self, method, path, body, headers):
        """Returns the reply's JSON if it is a success, or None."""
        try:
            if self.connection is None:
                self.connection = Connection(self.addresses[self.at])
            reply = json.loads(self.connection.ask(method, path, body, headers))
        except (OSError, ValueError):
            reply = None
        if reply and reply["code"] == "success":
            self.is_redirected = False
            return reply
        self.go_on((reply or {}).get("payload", {}).get("message"))
        return None

    def go_on(self, elsewhere):
        if self.connection:
            self.connection.close()
            self.connection = None
        if elsewhere:
            self.at = self.addresses.index(elsewhere)
        else:
            self.at = self.turn = (self.turn + 1) % len(self.addresses)
        if not elsewhere or self.is_redirected:
            time.sleep(random.uniform(*PAUSE_SECONDS))
        self.is_redirected = bool(elsewhere)

    def until_done(self, *request):
        end = time.monotonic() + self.patience
        while time.monotonic() < end:
            if reply := self.ask(*request):
                return reply
        return None

    def run(self):
        registered = self.until_done("POST", "/session", "", {})
        if not registered:
            self.failed += 1
            return
        session = registered["payload"]["client"]
        while not self.stop:
            number = self.done + 1
            body = json.dumps({"payload": {"key": self.key_of(number), "value": [self.number, number]}})
            if not self.until_done("PUT", "/request", body, {"Idempotency-Key": f"{session}/{number}"}):
                self.failed += 1
                return
            self.done = number
            if self.think:
                time.sleep(self.think)

    def value_at(self, key):
        """Returns the value, or None if there is no value or no answer."""
        reply = self.until_done("GET", "/request", json.dumps({"payload": {"key": key}}), {})
        return reply["payload"]["value"] if reply else None


def finish(clients):
    for client in clients:
        client.stop = True
    for client in clients:
        client.join()


def lost(clients, acknowledged):
    """Each key of each client must have at least the value of its last acknowledged PUT. `acknowledged`: how many PUTs
    of each client were done. Returns a text for each of the first few lost values."""
    told = []
    reader = Client(0, clients[0].addresses)
    for client, done in zip(clients, acknowledged):
        for number in range(max(1, done + 1 - client.keys), done + 1):
            value = reader.value_at(client.key_of(number))
            is_there = value and value[0] == client.number and number <= value[1] <= client.done + 1
            if not is_there or client.key_of(value[1]) != client.key_of(number):
                told.append(f"{client.key_of(number)!r}: put {number} was acknowledged, but the value is {value}")
            if len(told) == LOST_TOLD_MAX:
                return told
    return told
