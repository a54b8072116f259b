#!/usr/bin/python3
"""What operators do with etcd's tools on real clusters: members, snapshots, hashes, alarms, health and metrics."""

import json
import os
import re

from etcd3.etcdrpc import rpc_pb2 as pb

from support import members
from support.etcd_client import ALL, Client, error_of, started
from support.harness import CALM, Cluster, ask, check, check_equal, flip, free_ports, main, run, wait_until


def etcdctl(client, *words):
    done = run(["etcdctl", "--endpoints", client.address, "--command-timeout", "20s", *words])
    check_equal(done.returncode, 0, f"exit status of {words}: {done.stderr}")
    return done.stdout


def listed(client):
    return {each["ID"] - 1: each for each in json.loads(etcdctl(client, "member", "list", "-w", "json"))["members"]}


def new_address():
    return f"http://127.0.0.1:{free_ports(1)[0]}"


def a_member_that_is_added_at_a_follower_votes_when_it_has_caught_up(programs):
    with started(programs, 3) as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        for options in ([], ["--learner"]):
            cluster.addresses.append(new_address())
            etcdctl(client, "member", "add", "new", "--peer-urls", cluster.addresses[-1], *options)
        check_equal([each.get("name") for each in listed(client).values()], ["n0", "n1", "n2", None, None], "the names")
        taken = pb.MemberAddRequest(peerURLs=[cluster.addresses[0]])
        check_equal(error_of(client.members.MemberAdd, taken), "FAILED_PRECONDITION Peer URLs already exists", "an old URL")
        cluster.kill(leader)
        for node in (3, 4):
            cluster.start(node)
        wait_until(lambda: "isLearner" not in listed(client)[3], "the promotion")
        members.caught_up(cluster, 4)
        check(listed(client)[4]["isLearner"], "a learner stays one")
        etcdctl(client, "member", "promote", "5")
        etcdctl(client, "member", "remove", str(leader + 1))
        check_equal({node: each.get("isLearner") for node, each in listed(client).items()},
                    {node: None for node in range(5) if node != leader}, "the members")


def a_member_moves_to_another_address_and_keeps_its_data(programs):
    with started(programs, 3) as (cluster, leader):
        moved, stays = (node for node in range(3) if node != leader)
        client, address = Client(cluster, stays), new_address()
        update = pb.MemberUpdateRequest(ID=leader + 1, peerURLs=[address])
        check("is the leader" in error_of(client.members.MemberUpdate, update), "the leader does not move")
        cluster.kill(moved)
        client.members.MemberUpdate(pb.MemberUpdateRequest(ID=moved + 1, peerURLs=[address]))
        cluster.addresses[moved] = address
        cluster.start(moved, join=[client.address])
        members.caught_up(cluster, moved)
        cluster.kill(leader)
        client.put(b"k")
        check_equal(Client(cluster, moved).range(b"k").count, 1, "a write that needs the moved member")


def a_saved_snapshot_is_restored_unless_it_is_damaged(programs):
    with started(programs, 3) as (cluster, leader), Cluster(programs, 1) as new:
        client, file = Client(cluster, cluster.follower_of(leader)), f"{cluster.dir}/saved"
        for number in range(10):
            client.put(b"%d" % number, os.urandom(100_000))
        etcdctl(client, "snapshot", "save", file)
        restore = [programs.vesperctl, "restore", file, f"{new.dir}/restored", "--nodes", 1]
        flip(file, 500_000)
        check("is damaged" in run(restore).stderr, "a flipped bit")
        flip(file, 500_000)
        check_equal(run(restore).returncode, 0, "exit status of restore")
        new.start(0, data_dir=f"{new.dir}/restored/n0")
        check(Client(new, new.wait_leader()).range(**ALL).kvs == client.range(**ALL).kvs, "the keys differ")


def all_members_have_the_same_hash_at_one_revision(programs):
    with started(programs, 3) as (cluster, leader):
        clients = [Client(cluster, node) for node in range(3)]
        revisions = [clients[leader].put(b"k", value) for value in (b"a", b"b")]
        hashes = [{each.maintenance.HashKV(pb.HashKVRequest(revision=at)).hash for each in clients} for at in revisions]
        check(len(hashes[0]) == len(hashes[1]) == 1 and hashes[0] != hashes[1], f"the hashes: {hashes}")


def an_alarm_lasts_as_long_as_the_store_is_full(programs):
    with started(programs, 1, "--max-store-size", "1") as (cluster, node):
        client = Client(cluster, node)
        check_equal(etcdctl(client, "alarm", "list"), "", "an empty store")
        client.put(b"k", bytes(1_000_000))
        check_equal(etcdctl(client, "alarm", "list"), "memberID:1 alarm:NOSPACE \n", "a full store")
        etcdctl(client, "del", "k")
        check_equal(etcdctl(client, "alarm", "list"), "", "after a delete")


def only_the_leader_hands_over(programs):
    with started(programs, 3, *CALM) as (cluster, leader):
        other = cluster.follower_of(leader)
        def move(at, to):
            return Client(cluster, at).maintenance.MoveLeader(pb.MoveLeaderRequest(targetID=to + 1))
        check_equal(error_of(move, other, other), "FAILED_PRECONDITION not leader", "at a follower")
        check_equal(error_of(move, leader, 7), "FAILED_PRECONDITION bad leader transferee", "to a stranger")
        move(leader, other)
        check_equal(cluster.wait_settled(), other, "the leader")


def health_and_metrics_show_the_loss_of_the_majority(programs):
    with started(programs, 2) as (cluster, leader):
        client = Client(cluster, 1 - leader)
        def statuses():
            return [ask(client.address, "GET", path).status for path in ("/health", "/readyz", "/livez")]
        def metric(pattern):
            return float(re.search(rf"^{pattern} (\S+)$", ask(client.address, "GET", "/metrics").body, re.MULTILINE)[1])
        client.put(b"k")
        error_of(client.put, b"")
        for code in ("OK", "InvalidArgument"):
            check_equal(metric(f'grpc_server_handled_total{{grpc_code="{code}",grpc_method="Put".*'), 1, code)
        check(metric("etcd_disk_wal_fsync_duration_seconds_count") > 0, "syncs")
        check_equal((statuses(), metric("etcd_server_has_leader")), ([200, 200, 200], 1), "with a majority")
        cluster.kill(leader)
        wait_until(lambda: metric("etcd_server_has_leader") == 0, "no leader")
        check_equal(statuses(), [503, 503, 200], "without a majority")


main([a_member_that_is_added_at_a_follower_votes_when_it_has_caught_up,
      a_member_moves_to_another_address_and_keeps_its_data, a_saved_snapshot_is_restored_unless_it_is_damaged,
      all_members_have_the_same_hash_at_one_revision, an_alarm_lasts_as_long_as_the_store_is_full,
      only_the_leader_hands_over, health_and_metrics_show_the_loss_of_the_majority])
