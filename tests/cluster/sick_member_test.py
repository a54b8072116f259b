"""Tests members on sick machines: what their clients get, and what the log says."""

import concurrent.futures
import pathlib
import re
import time

from support.doctor_steps import fault, faulty, patient
from support.etcd_client import pb
from support.harness import CALM, Cluster, ask, check, check_equal, main, put, run, wait_until
from support.stalled import Stalled


def call_put(address):
    return ask(address, "POST", "/v3/kv/put", b'{"key": "aw=="}')


def start_faulty(cluster, nodes, *options):
    """The faults of faulty_machine.cc will hit these nodes."""
    for node in range(len(cluster.addresses)):
        cluster.start(node, *options, environment=faulty(cluster) if node in nodes else {})
    cluster.put_until_done("key", 0)
    return cluster.wait_settled()


def a_follower_that_cannot_keep_up_sends_its_clients_away(programs):
    def is_sick():
        put(cluster.addresses[cluster.wait_leader()], "key", "x" * 10_000)
        return cluster.status(node)["ailment"]
    with patient(programs, *CALM) as (cluster, node):
        with fault(cluster, node, "stuck-disk"):
            wait_until(is_sick, "it notices")
            check_equal(call_put(cluster.addresses[node]).json["error"], "etcdserver: no leader", "a put")
            check(re.search("behind|hangs", ask(cluster.addresses[node], "GET", "/health").body), "the probe says why")
            wait_until(lambda: "refused request from 127.0.0.1" in cluster.log(node), "the log says so")
        wait_until(lambda: ask(cluster.addresses[node], "GET", "/health").status == 200, "it serves again")


def the_go_client_and_waiting_locks_leave_a_sick_follower(programs):
    def etcdctl(nodes, *words):
        endpoints = ",".join(cluster.addresses[each] for each in nodes)
        return run(["etcdctl", "--endpoints", endpoints, "--dial-timeout", "20s", "--command-timeout", "20s", *words])

    def lock(at):
        return ask(cluster.addresses[at], "POST", "/v3/lock/lock", b'{"name": "bG9jaw=="}')

    def is_sick():
        put(cluster.addresses[leader], "key", "x" * 10_000)
        return cluster.status(node)["ailment"]
    with patient(programs, *CALM) as (cluster, node), concurrent.futures.ThreadPoolExecutor() as pool:
        leader = cluster.wait_leader()
        check_equal(lock(leader).status, 200, "the first client has the lock")
        with fault(cluster, node, "stuck-disk"):
            waiter = pool.submit(lock, node)
            wait_until(is_sick, "it notices")
            check_equal(waiter.result().status, 503, "the second client stops waiting")
            for _ in range(6):
                check_equal(etcdctl(range(3), "put", "k", "v").stdout, "OK\n", "a put with all endpoints")
            check_equal(etcdctl([node], "endpoint", "status").returncode, 0, "the operator still reaches it")
            alone = pool.submit(etcdctl, [node], "put", "k", "alone")
            refusals = 'grpc_code="Unavailable",grpc_method="Put"'
            wait_until(lambda: re.search(refusals + ".* [1-9]", ask(cluster.addresses[node], "GET", "/metrics").body),
                       "it refuses a put")
        check_equal(alone.result().stdout, "OK\n", "a client with one endpoint succeeds after the recovery")


def a_member_is_dialled_again_while_dns_is_down(programs):
    with Cluster(programs, 2) as cluster:
        names = pathlib.Path(cluster.ip_list)
        names.write_text(names.read_text().replace("127.0.0.1", "localhost"))
        start_faulty(cluster, [0])
        pathlib.Path(cluster.dir, "no-dns").touch()
        cluster.kill(1)
        cluster.start(1)
        wait_until(lambda: call_put(cluster.addresses[0]).status == 200, "a put")


def a_list_waits_for_a_reader_that_pauses(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_until_done("key", "x" * 100_000)
        reader = Stalled(cluster.addresses[0], "KV/RangeStream", pb.RangeRequest(key=b"key").SerializeToString())
        time.sleep(11)
        check(b"x" * 100_000 in (reader.read(1) or b""), "it gets the value")


if __name__ == "__main__":
    main([a_follower_that_cannot_keep_up_sends_its_clients_away,
          a_member_is_dialled_again_while_dns_is_down,
          a_list_waits_for_a_reader_that_pauses, the_go_client_and_waiting_locks_leave_a_sick_follower])
