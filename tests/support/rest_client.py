"""A client of /kv, /txn and /watch that checks each reply against the OpenAPI description which the node serves."""

import http.client
import json
import urllib.parse
from collections.abc import Iterable, Iterator
from typing import Any

import jsonschema

from support.harness import PATIENCE, TLS_CONTEXTS, ask, check, check_equal

JSON = {"Content-Type": "application/json"}


def path_of(key: str | bytes) -> str:
    return "/kv/" + urllib.parse.quote(key)


class RestClient:
    def __init__(self, address: str, headers: dict[str, str] | None = None, timeout: float = PATIENCE) -> None:
        self.address, self.headers, self.timeout = address, headers or {}, timeout
        self.description = ask(address, "GET", "/openapi.json").json

    def validate(self, value: object, schema: dict[str, Any]) -> None:
        jsonschema.validate(value, {**schema, "components": self.description["components"]},
                            jsonschema.Draft202012Validator)

    def described(self, method: str, target: str, status: int) -> dict[str, Any]:
        path = target.partition("?")[0]
        route = "/kv/{key}" if path.startswith("/kv/") else path
        replies = self.description["paths"][route][method.lower()]["responses"]
        reply: dict[str, Any] = replies.get(str(status), replies.get("default"))
        check(reply, f"the description lacks the status {status} of {method} {path}")
        if "$ref" in reply:
            reply = self.description["components"]["responses"][reply["$ref"].rpartition("/")[2]]
        return reply

    def begin(self, method: str, target: str, body: bytes | str | None = None,
              headers: dict[str, str] | None = None) -> http.client.HTTPResponse:
        scheme, _, host = self.address.partition("://")
        connection = (http.client.HTTPSConnection(host, timeout=self.timeout, context=TLS_CONTEXTS[self.address])
                      if scheme == "https" else http.client.HTTPConnection(host, timeout=self.timeout))
        connection.request(method, target, body.encode() if isinstance(body, str) else body,
                           {"Connection": "close", **self.headers, **(headers or {})})
        reply = connection.getresponse()
        described = self.described(method, target, reply.status)
        for name, header in described.get("headers", {}).items():
            if "$ref" in header:
                header = self.description["components"]["headers"][header["$ref"].rpartition("/")[2]]
            is_number = header["schema"].get("type") == "integer"
            self.validate(int(reply.headers[name]) if is_number else reply.headers[name], header["schema"])
        if not target.startswith(("/request", "/session")):
            check_equal(reply.headers.get_all("Cache-Control"), ["no-store, no-transform"], f"caches of {target[:80]}")
        if reply.headers.get_content_maintype() == "text" and reply.status != 304:
            check_equal(reply.headers.get_content_charset(), "utf-8", f"the charset of {target[:80]}")
        if "content" in described:
            check(reply.headers.get_content_type() in described["content"], f"the type of {method} {target}")
        return reply

    def send(self, method: str, target: str, body: bytes | str | None = None, headers: dict[str, str] | None = None,
             status: int | None = None) -> tuple[http.client.HTTPResponse, bytes]:
        with self.begin(method, target, body, headers) as reply:
            content = reply.read()
        check(status in (None, reply.status), f"{method} {target[:80]}: {reply.status} {content[:300]!r}, not {status}")
        types = self.described(method, target, reply.status).get("content", {})
        if reply.headers.get_content_type() == "application/json" and method != "HEAD":
            self.validate(json.loads(content), types["application/json"]["schema"])
        return reply, content

    def json(self, method: str, target: str, body: bytes | str | None = None, headers: dict[str, str] | None = None,
             status: int = 200) -> Any:
        return json.loads(self.send(method, target, body, headers, status)[1])

    def put(self, key: str | bytes, value: bytes | str, headers: dict[str, str] | None = None, query: str = "") -> int:
        """Returns the revision."""
        reply, content = self.send("PUT", path_of(key) + query, value, headers)
        check(reply.status in (200, 201), f"the put of {key[:80]!r}: {reply.status} {content!r}")
        return int(reply.headers["ETag"].strip('"'))

    def txn(self, *operations: dict[str, Any], conditions: Iterable[dict[str, Any]] = (), status: int = 200) -> Any:
        body = {"if": list(conditions), "then": list(operations)}
        self.validate(body, {"$ref": "#/components/schemas/Transaction"})
        return self.json("POST", "/txn", json.dumps(body), status=status)

    def watch(self, query: str, headers: dict[str, str] | None = None) -> Iterator[tuple[int, list[Any]]]:
        """Begins the watch at once. Yields each event's id and changes; an id without an event has no changes."""
        reply = self.begin("GET", "/watch?" + query, headers=headers)
        check_equal(reply.status, 200, "the status of the watch")
        return self.events_in(reply)

    def events_in(self, reply: http.client.HTTPResponse) -> Iterator[tuple[int, list[Any]]]:
        fields: dict[bytes, bytes] = {}
        with reply:
            for line in reply:
                if line != b"\n":
                    name, _, fields[name] = line.partition(b": ")
                    continue
                if b"data" in fields:
                    self.validate(json.loads(fields[b"data"]), {"$ref": "#/components/schemas/Changes"})
                if b"id" in fields:
                    yield int(fields[b"id"]), json.loads(fields.get(b"data", b"{}")).get("changes", [])
                fields = {}


def next_event(events: Iterator[tuple[int, list[Any]]]) -> tuple[int, list[Any]]:
    return next(event for event in events if event[1])
