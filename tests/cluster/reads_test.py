"""The replies, commands and counters of reads at followers and reads by lease. The scenarios reads_at_followers and
reads_by_lease in tests/cluster/scenarios check that these reads are linearizable while leaders change."""

import json

from support.harness import Cluster, ask, check, check_equal, main, put, run, wait_until


def get_at_follower(address, key):
    return ask(address, "GET", "/request?read=follower", {"payload": {"key": key}})


def a_follower_reads_on_request(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        leader = cluster.wait_settled()
        follower = cluster.follower_of(leader)
        put(cluster.addresses[leader], "name", 0)
        for number in range(1, 51):
            check_equal(put(cluster.addresses[leader], "name", number).code, "success", "a put")
            read = get_at_follower(cluster.addresses[follower], "name")
            check_equal(read.json["payload"]["value"], number, "what a follower reads right after it")
        check_equal(get_at_follower(cluster.addresses[leader], "name").json["payload"]["value"], 50, "at the leader")
        check_equal(get_at_follower(cluster.addresses[follower], "nothing").outcome, None, "an absent key")
        by_ctl = run([programs.vesperctl, "get", "--follower", cluster.addresses[follower], "name"])
        check_equal(json.loads(by_ctl.stdout)["payload"]["value"], 50, "by vesperctl")
        check_equal(run([programs.vesperctl, "--follower", cluster.addresses[follower], "a", "b"]).returncode, 2,
                    "a put cannot be for a follower")
        check(cluster.status(follower)["follower_reads"] >= 52, f"counted: {cluster.status(follower)}")
        check_equal(ask(cluster.addresses[follower], "GET", "/request?read=x", {"payload": {"key": "k"}}).status, 400,
                    "an unknown query")
        redirected = ask(cluster.addresses[follower], "GET", "/request", {"payload": {"key": "name"}})
        check_equal(redirected.message, cluster.addresses[leader], "a plain GET is redirected")

        # A follower without a leader answers no reads.
        for node in set(cluster.up()) - {follower}:
            cluster.kill(node)
        wait_until(lambda: get_at_follower(cluster.addresses[follower], "name").outcome == "rejected",
                   "a follower alone answers no reads")


def a_leader_reads_by_its_lease(programs):
    with Cluster(programs) as cluster:
        leader = cluster.start_all("--lease-reads", "--clock-drift", "20000")
        put(cluster.addresses[leader], "name", 1)
        for _ in range(100):
            read = ask(cluster.addresses[leader], "GET", "/request", {"payload": {"key": "name"}})
            check_equal(read.json["payload"]["value"], 1, "a read by lease")
        check(cluster.status(leader)["lease_reads"] >= 90, f"counted: {cluster.status(leader)}")


main([
    a_follower_reads_on_request,
    a_leader_reads_by_its_lease,
], calm=True)
