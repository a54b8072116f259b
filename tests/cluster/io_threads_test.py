#!/usr/bin/python3
"""I/O threads under a mixed load with TLS. `tests/run --full` runs this under ThreadSanitizer."""

import concurrent.futures
import itertools
import os
import random
import re
import socket
import struct

from etcd3.etcdrpc import rpc_pb2 as pb

from support.certificates import SecureCluster
from support.etcd_client import ALL, Client
from support.harness import PATIENCE, Cluster, ask, check, check_equal, get, main, put, run, wait_until

ROUNDS = 40
WRITERS = 3


def by_thread(address, metric):
    found = re.findall(rf'^{metric}{{thread="(.*)"}} (.*)$', ask(address, "GET", "/metrics").body, re.MULTILINE)
    return {thread: float(value) for thread, value in found}


def write_and_read(client, key):
    for size in itertools.islice(itertools.cycle([10, 5000, 200_000]), ROUNDS):
        value = random.randbytes(size)
        client.put(key, value)
        check({each.key: each.value for each in client.range(**ALL).kvs}[key] == value, "a list lacks the last put")


def overwrite_and_get(address, letter):
    """An I/O thread may still be sending a value that the next put replaces."""
    put(address, "long", letter * 600_000)
    value = get(address, "long").json["payload"]["value"]
    check(value == value[0] * 600_000, "a long value is not whole")


def watch_all(client):
    request = pb.WatchRequest(create_request={"start_revision": 2, **ALL})
    replies = client.watch.Watch(iter([request]), timeout=4 * PATIENCE)
    revisions = (event.kv.mod_revision for reply in replies for event in reply.events)
    check_equal([*itertools.islice(revisions, WRITERS * ROUNDS)], [*range(2, 2 + WRITERS * ROUNDS)], "the events")


def come_and_go(cluster, node):
    """Opens connections that end in three ways: refused for lack of TLS, closed after the reply, or reset after the
    request. Now and then, makes the node reload its certificates."""
    place = "127.0.0.1", int(cluster.addresses[node].rsplit(":", 1)[1])
    context = cluster.authority.context(cluster.authority.pair("client"))
    request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    for number in range(ROUNDS):
        with socket.create_connection(place, PATIENCE) as plain:
            plain.sendall(request)
            check(b"use https://" in plain.makefile("rb").read(), "plain text gets no explanation")
        with context.wrap_socket(socket.create_connection(place, PATIENCE), server_hostname="127.0.0.1") as secure:
            secure.sendall(request)
            if number % 2:
                check(b"vesper_connections" in secure.makefile("rb").read(), "a reply is cut short")
            else:
                secure.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if number % 10 == 0:
            os.utime(cluster.client[cluster.client.index("--cacert") + 1])


def clients_use_the_threads_and_members_do_not(programs):
    with SecureCluster(programs, 3) as cluster:
        cluster.start_all("--io-threads", "2")
        leader = cluster.wait_settled()
        at = cluster.addresses[leader]
        clients = [Client(cluster, leader) for _ in range(WRITERS)]
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            jobs = [pool.submit(write_and_read, client, b"%d" % number) for number, client in enumerate(clients)]
            jobs += [pool.submit(watch_all, client) for client in clients]
            jobs += [pool.submit(come_and_go, cluster, leader) for _ in range(3)]
            for job in jobs:
                job.result()
            list(pool.map(lambda letter: overwrite_and_get(at, letter), "abc" * 5))

        def are_in_place():
            held = by_thread(at, "vesper_thread_connections")
            return held["io-0"] + held["io-1"] == WRITERS + 1 and held["loop"] >= 2
        wait_until(are_in_place, "the threads have the clients and this request, and the event loop has the members")
        times = by_thread(at, "vesper_thread_cpu_seconds_total")
        check_equal([thread for thread in times if times[thread] > 0], ["loop", "io-0", "io-1"], "busy threads")
        for node in range(3):
            check_equal(cluster.terminate(node), 0, "the exit status")


def the_option_overrides_the_variable(programs):
    with Cluster(programs, 1) as cluster:
        for options, threads in ((), ["loop", "io-0"]), (("--io-threads", "0"), ["loop"]):
            cluster.start(0, *options, environment={"VESPER_IO_THREADS": "1"})
            cluster.wait_leader()
            check_equal([*by_thread(cluster.addresses[0], "vesper_thread_cpu_seconds_total")], threads, "the threads")
            cluster.kill(0)
        done = run([programs.vesperd, "0", cluster.ip_list], env={**os.environ, "VESPER_IO_THREADS": "many"},
                   cwd=cluster.dir)
        check(done.returncode == 2 and "VESPER_IO_THREADS: " in done.stderr, f"a wrong variable: {done}")


main([clients_use_the_threads_and_members_do_not, the_option_overrides_the_variable], calm=True)
