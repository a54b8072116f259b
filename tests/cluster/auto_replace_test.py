#!/usr/bin/python3
"""vesperd --auto-replace: nodes lose their volumes, and start again with their usual commands."""

import hmac
import pathlib
import re
import shutil

from named_members_test import Pods
from support.certificates import SecureCluster, must
from support.doctor_steps import RecordingCluster, advises, is_healthy, obey_rebuild
from support.harness import ETCDCTL, PATIENCE, ask, check, check_equal, main, put, run, wait_until
from support.load import Load
from support.members import caught_up

MAJORITY_REPLACED = "voters have replaced a member"


class Replacing:
    """A mixin that starts the initial members with --auto-replace. The tests refer to a node by its index in
    `addresses`, which stays the same when the node gets a new member id."""

    def start(self, node, *options, **more):
        return super().start(node, *options, *["--auto-replace"] * (node < self.founders), **more)

    def status(self, node):
        status = super().status(node)
        if status and status["leader_address"] in self.addresses:
            status["leader"] = self.addresses.index(status["leader_address"])
        return status

    def lose_volume(self, node, *options, **more):
        self.kill(node)
        shutil.rmtree(self.data_dir(node), ignore_errors=True)
        self.start(node, *options, **more)

    def votes_as(self, node, new_id):
        status = self.status(node)
        return status and status["id"] == new_id and status["voter"] and not status["replacements"]

    def await_vote(self, node, new_id):
        wait_until(lambda: self.votes_as(node, new_id), f"node {node} votes as n{new_id}")

    def await_log(self, node, words):
        wait_until(lambda: words in self.log(node), f"the log of node {node} has {words!r}")

    def ids(self, node):
        return [each["id"] for each in ask(self.addresses[node], "GET", "/members").json["members"]]

    def start_with_a_key(self, *options):
        self.start_all(*options)
        self.put_until_done("kept", 1)
        self.wait_settled()


class Listed(Replacing, RecordingCluster):
    pass


class Named(Replacing, Pods):
    pass


class Secure(Replacing, SecureCluster):
    pass


def lose_each_volume_in_turn(cluster):
    cluster.start_with_a_key()
    load = Load(cluster, 3, clients=2)
    for node in range(5):
        load.advance()
        cluster.lose_volume(node)
        load.until(lambda: cluster.votes_as(node, 5 + node), f"node {node} votes again")
    load.finish()
    cluster.await_log(0, "the automatic replacement of n4 by n9 is complete")
    metrics = ask(cluster.addresses[0], "GET", "/metrics").body
    check(re.search(r"vesper_replacements_pending 0\b", metrics), "no replacement is pending")
    check(re.search(r"vesper_replacements_total [45]\b", metrics), "the number of replacements")
    for node in range(5):
        cluster.kill(node)
    cluster.start_all()
    check_equal(cluster.ids(cluster.wait_settled()), [5, 6, 7, 8, 9], "the members after a restart of all nodes")
    load.read_every_key()
    load.judge()
    is_healthy(cluster, despite=MAJORITY_REPLACED)
    advises(cluster, "5 of the 5 voters have replaced a member", "--data-dir")


def five_nodes_with_an_ip_list_lose_their_volumes_under_load(programs):
    with Listed(programs, 5) as cluster:
        lose_each_volume_in_turn(cluster)
        cluster.kill(1)
        cluster.kill(2)
        check_equal(cluster.start(1, data_dir=cluster.data_dir(2)).wait(PATIENCE), 1, "the status on another's volume")
        RecordingCluster.start(cluster, 1)  # without --auto-replace
        cluster.await_vote(1, 6)


def five_nodes_with_etcds_flags_lose_their_volumes_under_load(programs):
    with Named(programs, 5) as pods:
        lose_each_volume_in_turn(pods)
        pods.wait_voters(*range(5))


def two_of_five_are_replaced_but_three_need_a_recovery(programs):
    with Listed(programs, 5) as cluster:
        cluster.start_with_a_key()
        cluster.lose_volume(3)
        cluster.lose_volume(4)
        wait_until(lambda: cluster.ids(0) == [0, 1, 2, 5, 6], "both are replaced")
        is_healthy(cluster)
        for node in range(3):
            cluster.pause(node)
        for node in range(3):
            cluster.lose_volume(node)
        for node in range(3):
            cluster.await_log(node, "may have lost their quorum")
        place = cluster.addresses[4]
        advises(cluster, "waits to replace", "Without a quorum", place)
        remedy = advises(cluster, "There is no quorum", "recover-with-data-loss", place, without="member replace")
        check_equal(cluster.ids(4), [0, 1, 2, 5, 6], "the members")
        obey_rebuild(cluster, remedy, "recover-with-data-loss", DIR=[cluster.data_dir(3), cluster.data_dir(4)])
        is_healthy(cluster)


def a_second_loss_is_replaced_later_and_an_old_volume_is_kept(programs):
    with Listed(programs, 3) as cluster:
        cluster.start_with_a_key()
        cluster.kill(2)
        old = shutil.move(cluster.data_dir(2), f"{cluster.dir}/old")
        cluster.start(2)
        cluster.await_vote(2, 3)
        cluster.kill(2)
        shutil.rmtree(cluster.data_dir(2))
        shutil.move(old, cluster.data_dir(2))
        check_equal(cluster.start(2).wait(PATIENCE), 3, "the status on the old volume")
        check("move everything" in cluster.log(2).splitlines()[-1], "the advice")
        check(cluster.files(2, ".log"), "the old volume still has its WAL")
        shutil.move(cluster.data_dir(2), old)
        cluster.start(2)
        cluster.await_vote(2, 4)

        cluster.kill(2)
        unmounted = shutil.move(cluster.data_dir(2), f"{cluster.dir}/unmounted")
        cluster.start(2)
        advises(cluster, "n4 was added less than 40 s ago", "mount the volume", cluster.addresses[0])
        advises(cluster, "looks for its cluster", "mount the volume", cluster.addresses[2], without="connections")
        check("empty, looks for its cluster" in must([programs.vesperctl, "status", cluster.addresses[0]]), "its row")
        refusal = put(cluster.addresses[2], "key", 1)
        check_equal((refusal.status, refusal.outcome), (503, "rejected"), "a put at a node that waits")
        check_equal(cluster.terminate(2), 0, "the exit status of a node that waits")
        cluster.start(2, data_dir=unmounted)
        is_healthy(cluster)
        check_equal(cluster.ids(2), [0, 1, 4], "the members")


def an_empty_node_that_reaches_nobody_at_first_finds_the_cluster_later(programs):
    with Listed(programs, 3) as cluster:
        cluster.start_with_a_key()
        for new_id in (3, 4):  # in the second round, the id 2 from the ip list is no longer a member
            cluster.kill(0)
            cluster.kill(1)
            cluster.lose_volume(2)
            wait_until(lambda: "a new cluster needs all" in run([programs.vesperctl, "init", "--timeout", "1s",
                                                                 cluster.addresses[2]]).stderr, "init names the reason")
            cluster.start(0)
            cluster.start(1)
            cluster.await_vote(2, new_id)
        is_healthy(cluster)


def only_a_node_with_the_secret_replaces_a_member_of_a_cluster_with_users(programs):
    with Listed(programs, 3) as cluster:
        cluster.start_with_a_key()
        for words in (["user", "add", "root:pw"], ["auth", "enable"]):
            must([*ETCDCTL, "--endpoints", cluster.addresses[0], *words])
        cluster.lose_volume(2, "--insecure")
        cluster.await_log(2, "lacks the members' secret")
        check_equal(cluster.ids(0), [0, 1, 2], "the members")
        cluster.lose_volume(2)
        cluster.await_vote(2, 3)


def with_tls_a_clients_certificate_replaces_no_member(programs):
    with Secure(programs, 3) as cluster:
        cluster.start_with_a_key()
        cluster.kill(2)
        leader = cluster.wait_settled()
        # A cluster that relies only on certificates has an empty peer secret, so anybody can compute the proof.
        claim = f"vesper request\nreplace\n{int(cluster.status(leader)['cluster'], 16)} 3 2"
        proof = {"Vesper-Proof": hmac.new(b"", claim.encode(), "sha256").hexdigest()}

        def request():
            return ask(cluster.addresses[cluster.wait_leader()], "POST", "/peer/replace", "2 3", proof).json
        check("a certificate for its host" in request()["error"], "the refusal")
        cluster.use_context(cluster.authority.context(cluster.authority.pair("node")))
        wait_until(lambda: request() and 3 in cluster.ids(leader), "the same request with a node's certificate")

        advises(cluster, "n3 is replacing n2 automatically, but does not answer", "its usual command")
        cluster.start(2)
        cluster.await_log(leader, "of n2 by n3 is abandoned")
        cluster.lose_volume(1)
        cluster.await_vote(1, 4)
        is_healthy(cluster)


def a_certificate_for_another_host_replaces_no_member(programs):
    with Secure(programs, 3) as cluster:
        cluster.start_with_a_key()
        cluster.authority.certs("node", "elsewhere", "192.0.2.1")
        cluster.pairs[2] = cluster.authority.pair("elsewhere")
        cluster.lose_volume(2)
        check_equal(cluster.processes[2].wait(PATIENCE), 1, "the status")
        check("is not for the host 127.0.0.1" in cluster.log(2), "the cause")
        check_equal(cluster.ids(0), [0, 1, 2], "the members")

        del cluster.pairs[2]
        cluster.start(2)
        cluster.await_vote(2, 3)


def a_marker_in_the_wal_directory_allows_a_replacement_but_no_bootstrap(programs):
    with Named(programs, 3) as pods:
        options = [f"--wal-dir={pods.dir}/wal{pod}" for pod in range(3)]
        for pod in range(3):
            pods.start(pod, options[pod])
        for pod in range(3):
            pods.await_log(pod, "ready to serve")
        pods.lose_volume(2, options[2])
        pods.await_vote(2, 3)
        for pod in range(3):
            pods.pause(pod)
        for pod in range(3):
            pathlib.Path(pods.log_file(pod)).unlink()
            pods.lose_volume(pod, options[pod])
        for pod in range(3):
            pods.await_log(pod, "has not found its id yet")


def replaced_members_move_with_lines_for_their_new_ids(programs):
    with Listed(programs, 3, spare=5) as cluster:
        cluster.start_with_a_key()
        for node in (1, 2):
            cluster.lose_volume(node)
            cluster.await_vote(node, 2 + node)
        cluster.put_until_done("replaced", 1)
        for node in range(3):
            caught_up(cluster, node)
        for node in range(3):
            cluster.kill(node)
        cluster.addresses, cluster.founders, cluster.voters = cluster.spare, 5, {0, 3, 4}
        pathlib.Path(cluster.ip_list).write_text("\n".join(cluster.addresses))
        for old, new in enumerate((0, 3, 4)):
            cluster.start(new, data_dir=cluster.data_dir(old))
        is_healthy(cluster, despite=MAJORITY_REPLACED)
        cluster.kill(4)
        cluster.start(4)
        cluster.await_vote(4, 5)


def flags_that_do_not_fit_are_refused(programs):
    with Listed(programs, 1) as cluster:
        done = run([programs.vesperd, "0", cluster.ip_list, "--form", "--auto-replace"], cwd=cluster.dir)
        check(done.returncode == 2 and "excludes --" in done.stderr, done.stderr)


main([five_nodes_with_an_ip_list_lose_their_volumes_under_load,
      five_nodes_with_etcds_flags_lose_their_volumes_under_load,
      two_of_five_are_replaced_but_three_need_a_recovery,
      a_second_loss_is_replaced_later_and_an_old_volume_is_kept,
      an_empty_node_that_reaches_nobody_at_first_finds_the_cluster_later,
      only_a_node_with_the_secret_replaces_a_member_of_a_cluster_with_users,
      with_tls_a_clients_certificate_replaces_no_member,
      a_certificate_for_another_host_replaces_no_member,
      a_marker_in_the_wal_directory_allows_a_replacement_but_no_bootstrap,
      replaced_members_move_with_lines_for_their_new_ids,
      flags_that_do_not_fit_are_refused])
