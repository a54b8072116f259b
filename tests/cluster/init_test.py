"""vesperctl init. Nodes on loopback wait for it only with --initial-cluster-state existing."""

import json
import os
import pathlib
import shutil
import subprocess

from named_members_test import Pods
from support.certificates import SecureCluster, must
from support.doctor_steps import RecordingCluster, advises, is_healthy, obey
from support.etcd_client import Client, cause_of, error_of
from support.harness import PATIENCE, PATIENCE_MS, ask, check, check_equal, main, put, run, wait_until

EXISTING = "--initial-cluster-state=existing"


def start_empty(cluster, nodes, *options, **more):
    for node in nodes:
        cluster.start(node, EXISTING, *options, **more)
    for node in nodes:
        wait_until(lambda: (cluster.status(node) or {}).get("awaits_init"), f"n{node} waits for init")


def init(cluster, node, *options, **more):
    return run([cluster.programs.vesperctl, *getattr(cluster, "client", []), "init", cluster.addresses[node], *options],
               **more)


def is_refused(cluster, node, *words):
    """Repeats a short init until its last line has the words. A busy machine can make a node look absent."""
    def refuses():
        done = init(cluster, node, "--timeout", "1s")
        check(done.returncode != 0 and not done.stdout, done)
        return done.returncode == 1 and all(each in done.stderr.splitlines()[-1] for each in words)
    wait_until(refuses, f"init says {words}")
    check_equal(cluster.files(node, ".log"), [], "the WAL segments of a new cluster")


def each_tool_prints_the_command_and_it_works_once(programs):
    with RecordingCluster(programs, 3) as cluster:
        start_empty(cluster, range(3))
        at = cluster.addresses[2]
        command = f"vesperctl init '{at}'"
        wait_until(lambda: command in cluster.log(2), "the log has the command")
        for words in ["status", at], ["put", at, "key", "value"], ["get", at, "key"]:
            done = run([programs.vesperctl, *words, "--timeout", "2s"])
            check(done.returncode == 1 and command in done.stderr and "volume is mounted" in done.stderr, done)
        check_equal(put(at, "key", 1).outcome, "rejected", "a put before init")

        said = obey(cluster, advises(cluster, "have empty data directories", "volume is mounted", at), "init")

        status = cluster.status(2)
        check(status["cluster"] in said and status["leader"] is not None and not status["awaits_init"], (said, status))
        cluster.put_until_done("kept", 1)
        for node in range(3):
            again = init(cluster, node)
            check(again.returncode == 1 and f"already belongs to cluster {status['cluster']}" in again.stderr, again)
        check_equal(ask(at, "POST", "/init").status, 409, "the route at a member")
        for node in range(3):
            cluster.kill(node)
        cluster.start_all(EXISTING)
        is_healthy(cluster)


def each_route_names_the_wait_for_init(programs):
    with RecordingCluster(programs, 1) as cluster:
        start_empty(cluster, [0], "--call-timeout", "100ms")
        at = cluster.addresses[0]
        command = f"vesperctl init '{at}'"
        for method, target in (("PUT", "/kv/a"), ("GET", "/kv"), ("GET", "/watch?prefix="), ("GET", "/health"),
                               ("GET", "/readyz"), ("GET", "/readyz/non_learner")):
            reply = ask(at, method, target, "1" if method == "PUT" else None)
            check(reply.status == 503 and command in reply.body and "for learner" not in reply.body, (target, reply))
        for reply in (put(at, "key", 1), ask(at, "GET", "/members"), ask(at, "GET", "/top")):
            check(reply.json == {"code": "fail"} and command in reply.headers["Vesper-Cause"], reply)
        error = ask(at, "POST", "/v3/kv/put", {"key": "YQ=="}).json
        check((error["code"], error["error"]) == (14, "etcdserver: no leader") and command in error["cause"], error)
        client = Client(cluster, 0)
        check_equal(error_of(client.put, b"key"), "UNAVAILABLE no leader", "the error of an RPC")
        check(command in cause_of(client.put, b"key"), "the cause of that error")


def init_names_a_node_that_is_down_and_waits_for_it(programs):
    with RecordingCluster(programs, 3) as cluster:
        check_equal(init(cluster, 1, "--timeout", "300ms").returncode, 3, "the status if no node runs")
        start_empty(cluster, (0, 1))
        is_refused(cluster, 1, f"n2 at {cluster.addresses[2]}", "n2 is down")

        waiting = cluster.spawn([programs.vesperctl, "init", cluster.addresses[1], "--json", "--timeout", PATIENCE_MS],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        check("n2 is down" in waiting.stderr.readline(), "what init waits for")
        cluster.start(2, EXISTING)

        said, _ = waiting.communicate(timeout=PATIENCE)
        check_equal((waiting.returncode, json.loads(said)["cluster"]), (0, cluster.status(1)["cluster"]), "the result")
        is_healthy(cluster)


def init_names_a_node_with_data_and_one_with_another_list(programs):
    with RecordingCluster(programs, 2, spare=1) as cluster:
        alone, longer = pathlib.Path(cluster.dir, "alone"), pathlib.Path(cluster.dir, "longer")
        alone.write_text(cluster.addresses[0])
        longer.write_text("\n".join(cluster.addresses + cluster.spare))
        cluster.start(0, ip_list=alone)
        cluster.put_until_done("old", 1)
        start_empty(cluster, [1])
        is_refused(cluster, 1, f"n0 at {cluster.addresses[0]} already belongs to cluster")
        check("vesperctl init" not in run([programs.vesperctl, "status", cluster.addresses[1]]).stderr,
              "status advises init beside a node with data")
        check_equal(cluster.get_until_answered("old").json["payload"]["value"], 1, "the key of that cluster")

        cluster.kill(0)
        shutil.rmtree(cluster.data_dir(0))
        start_empty(cluster, [0], ip_list=longer)
        is_refused(cluster, 1, "n0 has another list", cluster.spare[0])

        cluster.kill(0)
        cluster.start(0, EXISTING)
        check_equal(init(cluster, 1).returncode, 0, "the status with equal lists")


def init_needs_a_certificate_and_ignores_a_password(programs):
    with SecureCluster(programs, 1) as cluster:
        start_empty(cluster, [0])
        anonymous = run([programs.vesperctl, "--cacert", cluster.authority.file, "init", cluster.addresses[0],
                         "--timeout", "1s"])
        check(anonymous.returncode != 0 and "certificate" in anonymous.stderr, anonymous)
        foreign = ask(cluster.addresses[0], "POST", "/init", headers={"Origin": "https://other.example"})
        check_equal(foreign.status, 403, "a request of another site's page")
        check(cluster.status(0)["awaits_init"], "the node still waits")
        done = init(cluster, 0, env={**os.environ, "VESPERCTL_USER": "root:password"})
        check_equal(done.returncode, 0, done)


def nodes_with_etcds_flags_and_auto_replace_wait_for_init(programs):
    with Pods(programs, 3) as pods:
        for pod in range(3):
            pods.start(pod, EXISTING, "--auto-replace")
        wait_until(lambda: f"vesperctl init '{pods.addresses[1]}'" in pods.log(1), "the log has the command")
        must([programs.vesperctl, "init", pods.addresses[1], "--timeout", PATIENCE_MS])
        pods.wait_voters(0, 1, 2)


def a_node_that_a_later_member_has_refused_takes_no_init_at_the_next_boot(programs):
    with RecordingCluster(programs, 1, spare=1) as cluster:
        cluster.start_all()
        cluster.put_until_done("kept", 1)
        must([programs.vesperctl, "member", "add", cluster.addresses[0], cluster.spare[0]])
        cluster.start(1)
        must([programs.vesperctl, "member", "promote", "--timeout", f"{PATIENCE}s", cluster.addresses[0], "1"])
        cluster.kill(0)
        shutil.rmtree(cluster.data_dir(0))
        cluster.start(0, EXISTING)
        check_equal(cluster.processes.pop(0).wait(PATIENCE), 1, "the status of a node that its cluster refuses")
        cluster.kill(1)

        cluster.start(0, EXISTING)

        check_equal(cluster.processes.pop(0).wait(PATIENCE), 1, "the status while the later member is down")
        check("has called this node before" in cluster.log(0).splitlines()[-1], "the reason")


main([a_node_that_a_later_member_has_refused_takes_no_init_at_the_next_boot,
      each_tool_prints_the_command_and_it_works_once, init_names_a_node_that_is_down_and_waits_for_it,
      init_names_a_node_with_data_and_one_with_another_list, init_needs_a_certificate_and_ignores_a_password,
      nodes_with_etcds_flags_and_auto_replace_wait_for_init, each_route_names_the_wait_for_init], calm=True)
