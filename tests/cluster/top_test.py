#!/usr/bin/python3
"""Tests which clients and key prefixes vesperctl top reports, and which users may run it."""

import contextlib
import http.client
import json
import queue

from etcd3.etcdrpc import rpc_pb2 as pb

from named_members_test import Pods
from support.certificates import SecureCluster, must
from support.etcd_client import Client, started
from support.harness import PATIENCE, ask, check, check_equal, main, run
from users_test import ANN, PASSWORDS, ROOT, add_users, b64, basic, post, with_users

AS_ROOT = ("--user", "root:" + PASSWORDS["root"])


def fill(at, prefix, keys):
    for first in range(0, keys, 100):
        post(at, "kv/txn", success=[{"request_put": {"key": b64(f"{prefix}{number:04}"), "value": b64("v" * 50)}}
                                    for number in range(first, first + 100)])


def under(folder, **more):
    return {"key": b64(folder), "range_end": b64(folder[:-1] + "0"), **more}


class Crowd(contextlib.AbstractContextManager):
    """50 clients on one host. The last client scans a whole prefix, and sends half as many requests as any other
    client."""

    def __init__(self, addresses, headers=None):
        self.headers = headers or {}
        self.clients = [http.client.HTTPConnection(addresses[number % len(addresses)].removeprefix("http://"),
                                                   timeout=PATIENCE)
                        for number in range(50)]

    def __exit__(self, *_):
        for each in self.clients:
            each.close()

    def work(self, scan, reconnects=False):
        others = [(each, body) for each in self.clients[:-1]
                  for body in ({"key": b64("/config/a")}, {**under("/big/"), "limit": 1})]
        for client, body in [*others, (self.clients[-1], scan)] * 5:
            client.request("POST", "/v3/kv/range", json.dumps(body), self.headers)
            reply = client.getresponse()
            check_equal(reply.status, 200, reply.read())
            if reconnects:
                client.close()

    def scanner(self):
        return "{}:{}".format(*self.clients[-1].sock.getsockname())


def top(programs, at, *who):
    return json.loads(must([programs.vesperctl, *who, "top", at, "--json"]))


def the_scanner_among_fifty_is_named(programs):
    for kind in ({}, {"keys_only": True}, {"count_only": True}, {"limit": 1, "sort_target": "MOD"}):
        with started(programs, 1) as (cluster, _), Crowd(cluster.addresses) as crowd:
            at = cluster.addresses[0]
            fill(at, "/big/", 1000)
            crowd.work(under("/big/", **kind))
            first = top(programs, at)["clients"][0]
            check_equal([first[name] for name in ("address", "operation", "prefix")],
                        [crowd.scanner(), "Range", "/big/"], kind)
            lines = must([programs.vesperctl, "top", at, "--limit", "1"]).splitlines()
            check(crowd.scanner() in lines[2] and not lines[3] and " 1000 " in lines[-1], lines)


def a_scanner_that_reconnects_adds_up_over_all_members(programs):
    with started(programs, 3) as (cluster, leader):
        fill(cluster.addresses[leader], "/big/", 1000)
        for at in cluster.addresses[1:]:
            Crowd([at]).work(under("/big/", count_only=True), reconnects=True)
        found = top(programs, cluster.addresses[0])
        first = found["clients"][0]
        check_equal([first[name] for name in ("address", "members", "prefix")],
                    ["127.0.0.1", [1, 2], "/big/"], "the first")
        check(first["keys"] > 900 * first["requests"], f"the small requests have another row: {first}")
        check_equal((found["prefixes"][0]["prefix"], found["missing"]), ("/big/", []), "the prefix, and the missing")


def events_count_while_their_watch_lasts(programs):
    with started(programs, 1) as (cluster, _):
        client, requests = Client(cluster, 0), queue.Queue()
        news = client.watch.Watch(iter(requests.get, None), timeout=PATIENCE)
        requests.put(pb.WatchRequest(create_request={"key": b"/w/", "range_end": b"/w0"}))
        next(news)
        fill(client.address, "/w/", 100)
        next(news)
        rows = {(row["operation"], row["prefix"]): row["keys"] for row in top(programs, client.address)["clients"]}
        requests.put(None)
        check(rows["Watch", "/w/"] == rows["Txn", "/w/"] > 0, rows)


def missing_members_are_named_even_without_a_quorum(programs):
    with started(programs, 3) as (cluster, _):
        fill(cluster.addresses[0], "/kept/", 100)
        cluster.pause(1)
        cluster.kill(2)
        said = must([programs.vesperctl, "top", cluster.addresses[0]])
        for words in ("n1 does not answer", "n2 does not answer", "Txn /kept/"):
            check(words in said, said)
        check_equal(run([programs.vesperctl, "top", cluster.addresses[2]]).returncode, 3, "at a node that is down")


def only_root_sees_names_and_they_stay_text(programs):
    with with_users(programs, 3) as (cluster, leader):
        at, other, name = cluster.addresses[leader], cluster.addresses[cluster.follower_of(leader)], "é\x1b[2J\n\u202e"
        post(at, "auth/user/add", name=name, password="secret")
        post(at, "auth/user/grant", user=name, role="root")
        post(at, "kv/put", basic(name, "secret"), key=b64(f"/registry/hidden{name}/a"), value=b64("v" * 50_000))
        said, shown = must([programs.vesperctl, *AS_ROOT, "top", other]), r"é\x1b[2J\x0a\xe2\x80\xae"
        check(f"{shown} at 127.0.0.1" in said and said.replace("\n", "").isprintable(), said)
        check_equal(top(programs, other, *AS_ROOT)["prefixes"][0]["prefix"], f"/registry/hidden{shown}/", "in JSON")
        for headers, status in (({}, 401), (basic("root", "wrong"), 401), (ANN, 403), (ANN, 403)):
            check_equal(ask(at, "GET", "/top", headers=headers).status, status, headers)
            for path in ("/top", "/top/member", "/cluster", "/status?recent", "/metrics", "/debug/vars"):
                check("hidden" not in ask(at, "GET", path, headers=headers).body, f"{path} names a prefix")
        refused = run([programs.vesperctl, "top", at])
        check(refused.returncode == 1 and "needs the role root" in refused.stderr, refused)


def the_query_of_the_dashboard_hides_only_small_reads(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        fill(at, "/big/", 1000)
        post(at, "kv/range?dashboard", ANN, key=b64("a/read"))
        post(at, "kv/put?dashboard", key=b64("written/key"))
        post(at, "kv/range?dashboard", **under("/big/"))
        ask(at, "POST", "/v3/auth/authenticate?dashboard", {"name": "ann", "password": "wrong"})
        clients = top(programs, at, *AS_ROOT)["clients"]
        check_equal({(row["operation"], row["prefix"]) for row in clients
                     if row["operation"] in ("Range", "Put", "Authenticate", "GET /top")},
                    {("Range", "/big/"), ("Put", "written/"), ("Authenticate", "")}, "the counted requests")


def only_members_get_the_load_of_a_member(programs):
    with Pods(programs, 2) as pods:
        for pod in range(2):
            pods.start(pod)
        pods.wait_voters(0, 1)
        check_equal(top(programs, pods.addresses[0])["missing"], [], "over peer URLs")
        for at, path, status in ((pods.peers[0][0], "/top", 404), (pods.peers[0][0], "/top/member", 403),
                                 (pods.addresses[0], "/top/member", 404)):
            check_equal(ask(at, "GET", path, headers=ROOT).status, status, at + path)
    with SecureCluster(programs, 2) as cluster:
        at = cluster.addresses[cluster.start_all()]
        add_users(at)
        check_equal(top(programs, at, *cluster.client, *AS_ROOT)["missing"], [], "over TLS")
        refused = ask(at, "GET", "/top/member")
        check(refused.status == 403 and "certificate" in refused.body, f"with a client's certificate: {refused}")


if __name__ == "__main__":
    main([the_scanner_among_fifty_is_named, a_scanner_that_reconnects_adds_up_over_all_members,
          events_count_while_their_watch_lasts, missing_members_are_named_even_without_a_quorum,
          only_root_sees_names_and_they_stay_text, only_members_get_the_load_of_a_member,
          the_query_of_the_dashboard_hides_only_small_reads], calm=True)
