"""Nodes of a real cluster compare their states. If one has a different state, it is reported, stops and does not start
again, and the others keep serving. The test changes the state in a snapshot file and corrects the checksums."""

import os

from support.harness import PATIENCE, Cluster, check, check_equal, get, main, run, wait_until

OPTIONS = ["--snapshot-entries", "300", "--trailing-entries", "10", "--check-interval", "500"]


def start(cluster):
    for node in range(len(cluster.addresses)):
        cluster.start(node, *OPTIONS)
    return cluster.wait_settled()


def alter_snapshot(cluster, node):
    """Changes the value of the key `altered` in the newest snapshot of a node that is down."""
    newest = cluster.files(node, ".snap")[-1]
    tool = os.path.join(os.path.dirname(cluster.programs.vesperd), os.pardir, "tests", "cluster", "alter_snapshot")
    done = run([tool, newest, "altered", '"wrong"'])
    check_equal(done.returncode, 0, f"alter_snapshot {newest}: {done.stderr}")


def an_altered_state_is_reported_and_stops_the_node_and_the_rest_serve_on(programs):
    with Cluster(programs) as cluster:
        leader = start(cluster)
        cluster.put_done("altered", "right")
        load = run([programs.vesperctl, "bench", cluster.addresses[leader], "--clients", "8", "--seconds", "2",
                    "--op", "put", "--value-size", "100"])
        check_equal(load.returncode, 0, f"bench: {load.stdout}{load.stderr}")
        for _ in range(cluster.commit(), 301):  # a busy machine may not have reached a snapshot
            cluster.put_done("filler", 1)
        node = cluster.follower_of(cluster.wait_settled())
        wait_until(lambda: cluster.status(node)["snapshot"] > 0, "a snapshot of the node")
        wait_until(lambda: cluster.status(node)["checks"] > 0, "the nodes compare their states")
        check_equal(cluster.status(node)["differences"], 0, "differences before any was made")

        check_equal(cluster.terminate(node), 0, "the node's exit status")
        alter_snapshot(cluster, node)
        process = cluster.start(node, *OPTIONS)
        cluster.put_done("more", 1)  # the next comparison needs new entries
        status = wait_until(lambda: process.poll(), "the altered node stops")
        check_equal(status, 1, "its exit status")
        check("differs from that of a majority" in cluster.log(node), "it says why it stopped")
        check("STATE DIFFERS" in cluster.log(node), "it reports the others' states")
        others = [other for other in range(5) if other != node]
        # It stops when a majority differs, even if its links to some nodes are not open yet.
        report = f"STATE DIFFERS from that of n{node}"
        told = wait_until(lambda: [other for other in others if report in cluster.log(other)], "a node reports it")
        wait_until(lambda: all(cluster.status(other)["differences"] > 0 for other in told), "/status counts it")

        process = cluster.start(node, *OPTIONS)
        check_equal(process.wait(timeout=PATIENCE), 1, "the exit status of one more start")
        check("Do not use this data directory again" in cluster.log(node), "it says what to do")
        cluster.processes.pop(node)
        cluster.put_done("after", 2)
        check_equal(cluster.get_until_answered("after").json["payload"]["value"], 2, "a value put since")
        for other in others:
            reply = get(cluster.addresses[other], "altered")
            if reply.code == "success":
                check_equal(reply.json["payload"]["value"], "right", "the value that was altered elsewhere")
        check(all(cluster.processes[other].poll() is None for other in others), "the others run")


if __name__ == "__main__":
    main([an_altered_state_is_reported_and_stops_the_node_and_the_rest_serve_on], calm=True)
