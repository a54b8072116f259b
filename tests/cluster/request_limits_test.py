#!/usr/bin/python3
"""Tests members with different request limits. A member enforces its limits on the requests of its own clients, but
applies every write that another member has accepted."""

import base64
import os

from etcd3.etcdrpc import rpc_pb2 as pb

from support.etcd_client import ALL, Client, error_of
from support.harness import PATIENCE, Cluster, ask, check, check_equal, main, run, wait_until

MOST = 10 << 20
OPTIONS = [("--max-request-bytes", str(MOST), "--max-txn-ops", "5000"), (),
           ("--max-request-bytes", "1000", "--max-txn-ops", "4")]


def puts(client, count):
    branch = [pb.RequestOp(request_put=pb.PutRequest(key=b"%d" % number)) for number in range(count)]
    return client.kv.Txn(pb.TxnRequest(success=branch, failure=branch), timeout=PATIENCE)


def each_member_checks_its_own_limits_and_applies_all(programs):
    with Cluster(programs, 3) as cluster:
        for node in range(3):
            cluster.start(node, *OPTIONS[node])
        if cluster.wait_settled() == 0:
            run([programs.vesperctl, "move-leader", cluster.addresses[0]], check=True)
        value = os.urandom(MOST - 100)
        for node, size, count in ((2, 1000, 4), (1, 1536 << 10, 128), (0, MOST, 5000)):
            client = Client(cluster, node)
            client.put(b"k", value[:size - 100])
            puts(client, count)
            check_equal(error_of(client.put, b"k", bytes(size)), "INVALID_ARGUMENT request is too large", f"n{node}")
            check_equal(error_of(puts, client, count + 1),
                        "INVALID_ARGUMENT too many operations in txn request", f"n{node}")
        as_json = {"key": "anNvbg==", "value": base64.b64encode(bytes(3 << 20)).decode()}
        check_equal(ask(cluster.addresses[0], "POST", "/v3/kv/put", as_json).status, 200, "a long put in JSON")

        run([programs.vesperctl, "backup", cluster.addresses[1], os.path.join(cluster.dir, "backup")], check=True)
        index = ask(cluster.addresses[1], "POST", "/snapshot", b"").json["index"]
        wait_until(lambda: cluster.status(1)["snapshot"] >= index, "the snapshot of n1")
        for node in (1, 2):  # n1 loads the large writes from its snapshot, and n2 from its WAL
            cluster.kill(node)
            cluster.start(node, *OPTIONS[node])
            wait_until(lambda: cluster.status(node), "the restart")
            client = Client(cluster, node)
            check(client.range(b"k").kvs[0].value == value, f"n{node} has the long value")
            check_equal(client.range(**ALL, count_only=True).count, 5002, f"the keys of n{node}")


if __name__ == "__main__":
    main([each_member_checks_its_own_limits_and_applies_all], calm=True)
