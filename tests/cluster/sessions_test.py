"""Client sessions in a real cluster: their refusals, and their expiry. tests/cluster/scenarios/retried_puts.toml checks
that a PUT with an Idempotency-Key takes effect once, whichever nodes crash."""

import contextlib
import http.client
import json
import threading

from support.harness import PATIENCE, Cluster, ask, check, check_equal, get, main, put, wait_until

SESSIONS_MAX = 4096
NUMBERS_MAX = 64


def put_once(address, key, value, idempotency_key):
    body = {"type": "put", "payload": {"key": key, "value": value}}
    headers = {"Content-Type": "application/json", "Idempotency-Key": idempotency_key}
    return ask(address, "PUT", "/request", body, headers=headers)


def by_leader(cluster, what, send):
    """Calls `send(address)` at all nodes that are up until one replies with success or 409, and returns this reply.
    Only for requests that may be repeated."""
    def tried():
        for node in cluster.up():
            with contextlib.suppress(OSError, http.client.HTTPException):
                reply = send(cluster.addresses[node])
                if reply.code == "success" or reply.status == 409:
                    return reply
        return None
    return wait_until(tried, what)


def register(cluster):
    reply = by_leader(cluster, "a session", lambda at: ask(at, "POST", "/session"))
    check_equal(list(reply.json["payload"]), ["client"], f"a registration: {reply}")
    return reply.json["payload"]["client"]


def put_retried(cluster, key, value, idempotency_key):
    return by_leader(cluster, f"PUT {idempotency_key}",
                     lambda at: put_once(at, key, value, idempotency_key))


def value_of(cluster, key):
    return cluster.get_until_answered(key).json["payload"]["value"]


def what_a_session_refuses_is_409_and_changes_nothing(programs):
    with Cluster(programs, nodes=3) as cluster:
        cluster.start_all()
        client = register(cluster)
        put_retried(cluster, "k", "first", f"{client}/1")
        far = client + 1_000_000
        for key, value, idempotency_key, outcome, said in (
                ("k", "other", f"{client}/1", "rejected", "another key or value"),
                ("j", "first", f"{client}/1", "rejected", "another key or value"),
                ("k", "other", f"{far}/1", "rejected", f"client {far} was never registered"),
                ("k", "other", "18446744073709551615/1", "rejected", "was never registered"),
        ):
            reply = put_retried(cluster, key, value, idempotency_key)
            check_equal((reply.status, reply.code, reply.outcome), (409, "fail", outcome), f"{idempotency_key}: {reply}")
            check(said in reply.json["error"], f"{idempotency_key}: {reply}")
            check_equal(value_of(cluster, "k"), "first", f"{idempotency_key}: the value")
        put_retried(cluster, "k", "far ahead", f"{client}/{NUMBERS_MAX + 1}")
        reply = put_retried(cluster, "k", "first", f"{client}/1")
        check_equal((reply.status, reply.outcome), (409, "unknown"), f"below the window: {reply}")
        check_equal(put_retried(cluster, "k", "two", f"{client}/2").code, "success", "the lowest of the window")
        check_equal(value_of(cluster, "k"), "two", "the value")


def bad_headers_are_refused_on_a_put_and_nothing_on_a_get(programs):
    with Cluster(programs, nodes=1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        client = register(cluster)
        put(at, "k", "before")
        for text in ("", "x", f"{client}", f"{client}/", f"{client}/0", "0/1", f"{client}/01", f"{client}/+1",
                     f"{client}/-1", f"{client}/1/1", f"{client}/1,{client}/2", f'"{client}/1"', f"{client} /1",
                     f"{client}/18446744073709551616", "1e3/1", "\u0661/1".encode().decode("latin-1")):
            reply = put_once(at, "k", "after", text)
            check_equal((reply.status, reply.code), (400, "fail"), f"{text!r}: {reply}")
            check("Idempotency-Key" in reply.json["error"], f"{text!r}: {reply}")
            found = ask(at, "GET", "/request", {"payload": {"key": "k"}}, headers={"Idempotency-Key": text})
            check_equal(found.json["payload"]["value"], "before", f"GET with {text!r}")
        check_equal(put_once(at, "k", "after", f" {client}/1\t").code, "success", "blanks around a value mean nothing")
        check_equal(get(at, "k").json["payload"]["value"], "after", "the value")


def a_follower_names_the_leader_to_who_registers(programs):
    with Cluster(programs, nodes=3) as cluster:
        leader = cluster.start_all()
        leader = cluster.wait_settled()
        at = cluster.addresses[cluster.follower_of(leader)]
        reply = ask(at, "POST", "/session")
        check_equal(reply.json, {"code": "fail", "payload": {"message": cluster.addresses[leader]}}, "a follower")
        check_equal((reply.status, reply.outcome), (200, "rejected"), f"{reply}")
        for method in ("GET", "PUT", "DELETE"):
            reply = ask(at, method, "/session")
            check_equal((reply.status, reply.headers.get("Allow")), (405, "POST"), f"{method}: {reply}")


def the_session_used_longest_ago_expires(programs):
    with Cluster(programs, nodes=1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        kept, expired = register(cluster), register(cluster)
        for client in (expired, kept):  # the last use counts, not the registration
            put_once(at, "k", f"of {client}", f"{client}/1")
        host, port = at.removeprefix("http://").rsplit(":", 1)
        failed = []

        def register_many(count):
            connection = http.client.HTTPConnection(host, int(port), timeout=PATIENCE)
            for _ in range(count):
                connection.request("POST", "/session")
                if json.loads(connection.getresponse().read())["code"] != "success":
                    failed.append(1)
            connection.close()

        threads = [threading.Thread(target=register_many, args=((SESSIONS_MAX - 1) // 15,)) for _ in range(15)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        check_equal(failed, [], "registrations that failed")
        check_equal(ask(at, "GET", "/status").json["sessions"], SESSIONS_MAX, "sessions kept")
        put(at, "k", "another's")
        reply = put_once(at, "k", f"of {expired}", f"{expired}/1")
        check_equal((reply.status, reply.outcome), (409, "unknown"), f"{reply}")
        check("expired" in reply.json["error"], f"{reply}")
        check_equal(put_once(at, "k", f"of {kept}", f"{kept}/1").code, "success", "the other is kept")
        check_equal(get(at, "k").json["payload"]["value"], "another's", "neither changes the value")


main([
    what_a_session_refuses_is_409_and_changes_nothing,
    bad_headers_are_refused_on_a_put_and_nothing_on_a_get,
    a_follower_names_the_leader_to_who_registers,
    the_session_used_longest_ago_expires,
], calm=True)
