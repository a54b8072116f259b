"""Data directories and backups of earlier releases open without loss. record_release.py has made the archives in
release_data/ with the releases' own programs."""

import contextlib
import itertools
import json
import pathlib
import re

from archives import (BACKUPS, OPTIONS, PAIRS, VALUES, all_keys, b64, enable_authentication, etcd_state, format_of,
                      named_members, put_once, restore_members, start_two_founders_and_a_later_member, unpack, v3)
from named_members_test import Pods
from support import members
from support.certificates import must
from support.harness import Cluster, ask, check, check_equal, get, main, run, wait_until

RELEASES = ("2", "3", "4", "5", "5-0762879", "5-f0a20699", "5-49fadc98", "6")  # with etcd's API, which format 1 lacks
RELEASES_WITH_NAMES = RELEASES[1:]
RELEASES_WITH_FORCED_CLUSTERS = RELEASES[2:]


def newest_version(programs):
    return int(re.search(r"cluster versions? (?:\d+ to )?(\d+)", must([programs.vesperd, "--version"]))[1])


@contextlib.contextmanager
def opened(programs, release, nodes):
    with Cluster(programs, nodes, spare=1) as cluster:
        expected = unpack(cluster, release, f"of-{nodes}")
        cluster.start_all(*OPTIONS)
        yield cluster, expected


def check_whole(cluster, expected):
    """Checks that the cluster has all recorded data, also after a raise, and that its members' states are equal."""
    check_data(cluster, expected)
    version = newest_version(cluster.programs)
    must([cluster.programs.vesperctl, "raise-version", cluster.addresses[cluster.wait_settled()]])
    check_data(cluster, expected)

    def are_equal():
        views = [cluster.status(node) or {} for node in cluster.processes]
        states = {(view.get("cluster_version"), view.get("format"), view.get("state_hash")) for view in views}
        return [state[:2] for state in states] == [(version, version)]
    wait_until(are_equal, "equal states")


def check_data(cluster, expected):
    address = cluster.addresses[cluster.wait_settled()]
    for key, value in PAIRS.items():
        check_equal(cluster.get_until_answered(key, 30).json["payload"]["value"], value, key)
    check_equal(v3(address, "kv/range", key=b64("key 2"))["kvs"][0]["value"], b64(VALUES[2]), "a string's text")
    for client in expected["clients"]:
        check_equal(put_once(address, client, 1, VALUES[2]).code, "success", "a repeated put")
        check_equal(put_once(address, client, 1, "another").status, 409, "its number with another value")
    check_equal(get(address, "once").json["payload"]["value"], "later", "the key after the repeated puts")
    if expected["etcd"]:
        check_equal(etcd_state(address), expected["etcd"], "keys, history, leases and users")


def check_password(cluster):
    """Checks that a recorded user can log in. Call this last in a test, because it leaves authentication enabled."""
    address = cluster.addresses[cluster.wait_settled()]
    enable_authentication(address)
    check(v3(address, "auth/authenticate", name="user 1", password="secret")["token"], "a login")


def add_member(cluster):
    node = members.add(cluster, start=False)
    cluster.start(node, *OPTIONS)
    members.caught_up(cluster, node)


def restart_from_snapshots(cluster):
    for node in cluster.up():
        index = wait_until(lambda: cluster.status(node), "a status")["applied"]
        ask(cluster.addresses[node], "POST", "/snapshot")
        wait_until(lambda: (cluster.status(node) or {}).get("snapshot", 0) >= index, "a snapshot")
    for node in cluster.up():
        cluster.kill(node)
    cluster.start_all(*OPTIONS)


def ctl(cluster, command):
    return run([cluster.programs.vesperctl, command, members.at(cluster)])


def directories_of_every_release_open_and_reach_the_newest_version(programs):
    for release, nodes in itertools.product(("1", *RELEASES), (1, 3)):
        with opened(programs, release, nodes) as (cluster, expected):
            check_whole(cluster, expected)
            for node in range(nodes):
                check_equal("data directory is migrated" in cluster.log(node), format_of(release) < 5, "a migration")
            check("raise-version" not in ctl(cluster, "doctor").stdout, "the doctor asks for a raise")
            check_equal(ctl(cluster, "raise-version").stdout, f"cluster version: {newest_version(programs)}\n",
                        "what a needless raise prints")
            add_member(cluster)
            check_whole(cluster, expected)
            restart_from_snapshots(cluster)
            check_whole(cluster, expected)
            if expected["etcd"]:
                check_password(cluster)


def a_put_in_a_session_of_format_1_is_replayed(programs):
    with Cluster(programs, 1) as cluster:
        expected = unpack(cluster, 3, "migrated")
        check_equal(all_keys(cluster.addresses[cluster.start_all(*OPTIONS)]), expected, "the keys")


def founders_and_a_later_member_restart_with_etcds_flags(programs):
    for release, keeps_initial_flags in itertools.product(RELEASES_WITH_NAMES, (True, False)):
        with named_members(programs) as pods:
            expected = unpack(pods, release, "joined")
            for pod in (2, 1, 0):
                if keeps_initial_flags:
                    start_two_founders_and_a_later_member(pods, [pod])
                else:
                    pods.start(pod, *OPTIONS, has_identity=False)
                wait_until(lambda: pods.status(pod), "it starts without those that come after it")
            check_named_members(pods, expected)


def check_named_members(pods, expected):
    pods.wait_voters(0, 1, 2)
    check_whole(pods, expected)
    restart_from_snapshots(pods)
    pods.wait_voters(0, 1, 2)
    check_whole(pods, expected)
    check_password(pods)


def members_that_were_restored_one_by_one_are_one_cluster(programs):
    for release, kind in itertools.product(RELEASES_WITH_NAMES, ("restored", "restored-and-written")):
        with named_members(programs) as pods:
            expected = unpack(pods, release, kind)
            pods.start_all(*OPTIONS)
            check_named_members(pods, expected)


def a_forced_cluster_restarts_with_or_without_its_flag(programs):
    for release, flags in itertools.product(RELEASES_WITH_FORCED_CLUSTERS, ([], ["--force-new-cluster"])):
        with named_members(programs, running=1) as pods:
            expected = unpack(pods, release, "forced")
            pods.start(0, *OPTIONS, *flags)
            pods.wait_voters(0)
            check_whole(pods, expected)
            check_password(pods)


def backups_in_both_forms_are_restored_whole(programs):
    for release, file in itertools.product(RELEASES, BACKUPS):
        with Pods(programs, 3) as pods:
            expected = unpack(pods, release, "backups")
            restore_members(pods, file, "--bump-revision", 0)
            pods.start_all(*OPTIONS)
            check_whole(pods, expected)
            check_password(pods)
        with Cluster(programs, 1) as cluster:
            expected = unpack(cluster, release, "backups")
            must([programs.vesperctl, "restore", file, "new", "--nodes", 1, "--bump-revision", 0], cwd=cluster.dir)
            directory, = (each.parent for each in pathlib.Path(cluster.dir, "new").rglob("identity"))
            cluster.start(0, *OPTIONS, data_dir=directory)
            check_whole(cluster, expected)
            cluster.kill(0)
            must([programs.vesperctl, "restore", file, "raised", "--nodes", 1], cwd=cluster.dir)
            cluster.start(0, *OPTIONS, data_dir="raised/n0")
            check_equal(all_keys(cluster.addresses[cluster.wait_settled()]), expected["etcd"][0], "a default restore")


def the_dump_knows_every_command(programs):
    with opened(programs, 2, 1) as (cluster, _):
        members.add(cluster, start=False)
        cluster.kill(0)
        dump = run([programs.vesperctl, "wal", "dump", cluster.data_dir(0), "--json"]).stdout
        records = [json.loads(line) for line in dump.splitlines()]
        # The leader writes a lease checkpoint only if the test is slow.
        check_equal({each["command"] for each in records if "command" in each} - {"lease checkpoint"},
                    {"put", "register", "call", "check point", "raise"}, "the commands")
        check(any("n1" in each.get("members", "") for each in records), "no entry shows the new member")


def a_new_cluster_has_the_newest_version_and_no_plain_session_numbers(programs):
    with Cluster(programs, 3) as cluster:
        leader = cluster.start_all(*OPTIONS)
        check_equal(ask(cluster.addresses[leader], "POST", "/session").code, "success", "a registration")
        status = wait_until(lambda: cluster.status(leader), "a status")
        check_equal((status["cluster_version"], status["format"]), (newest_version(programs),) * 2, "the versions")
        for guess in range(1, status["last"] + 1):
            check_equal(put_once(cluster.addresses[leader], guess, 1, "x").status, 409, f"a put as client {guess}")


if __name__ == "__main__":
    main([directories_of_every_release_open_and_reach_the_newest_version,
          a_put_in_a_session_of_format_1_is_replayed,
          founders_and_a_later_member_restart_with_etcds_flags,
          members_that_were_restored_one_by_one_are_one_cluster, backups_in_both_forms_are_restored_whole,
          a_forced_cluster_restarts_with_or_without_its_flag, the_dump_knows_every_command,
          a_new_cluster_has_the_newest_version_and_no_plain_session_numbers])
