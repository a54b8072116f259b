"""What vesperctl move-leader prints and refuses, and that SIGTERM makes a leader transfer leadership.
tests/cluster/scenarios has what clients notice: transfers.toml and graceful_restarts.toml."""

from support.harness import Cluster, ask, check, check_equal, main, put, run, wait_until
from support.load import Load


def move(cluster, at, *to):
    return run([cluster.programs.vesperctl, "move-leader", cluster.addresses[at], *map(str, to)])


def move_leader_names_the_new_leader(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        leader = cluster.wait_settled()
        pre_votes = cluster.pre_votes()
        for turn in range(5):
            to = (leader + 1) % 5
            # In turn: with a target, at a follower; without a target, at the leader.
            moved = move(cluster, (leader + 2) % 5, to) if turn % 2 == 0 else move(cluster, leader)
            check_equal(moved.returncode, 0, f"exit status: {moved.stdout}{moved.stderr}")
            new = cluster.wait_settled()
            check_equal(moved.stdout, f"leader: n{new} {cluster.addresses[new]}\n", "what it prints")
            check(new != leader and (turn % 2 == 1 or new == to), f"n{leader} handed over to n{new}")
            leader = new
        check_equal(cluster.pre_votes(), pre_votes, "elections after a timeout")


def sigterm_of_the_leader(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        load = Load(cluster, seconds=2, op="put", clients=1)
        load.advance(20)
        handed_over = 0
        for _ in range(5):
            leader = cluster.wait_leader()
            pre_votes = cluster.pre_votes()
            check_equal(cluster.terminate(leader), 0, "exit status")
            load.advance(20)
            handed_over += cluster.pre_votes() == pre_votes
            check("leadership transfer to n" in cluster.log(leader), "the log reports the transfer")
            cluster.start(leader)
            wait_until(lambda: cluster.status(leader) and cluster.status(leader)["leader"] is not None,
                       "the node is back")
        load.finish()
        # A node that must end gives up a transfer that a busy machine delays.
        check(handed_over >= 3, f"only {handed_over} of 5 leaders handed over before an election timeout")


def what_cannot_be_done_is_refused(programs):
    with Cluster(programs, nodes=3) as cluster:
        cluster.start_all()
        leader = cluster.wait_settled()
        follower = cluster.follower_of(leader)
        at = cluster.addresses[leader]

        refused = ask(at, "POST", "/move-leader", {"to": leader})
        check_equal((refused.status, refused.outcome), (409, "rejected"), "to itself")
        check_equal(refused.json["error"], f"n{leader} is already the leader", "to itself")
        check_equal(ask(at, "POST", "/move-leader", {"to": 7}).json["error"], "n7 is not a voter of this cluster",
                    "to an unknown node")
        for body in ("[]", "{", '{"to":"n1"}', '{"to":-1}', '{"to":1,"to":2}', '{"to":1.5}', "{} x"):
            reply = ask(at, "POST", "/move-leader", body)
            check(reply.status == 400 and "byte" in reply.body or "object" in reply.body, f"{body}: {reply}")
        check_equal(ask(at, "GET", "/move-leader").status, 405, "a GET")
        redirect = ask(cluster.addresses[follower], "POST", "/move-leader")
        check_equal((redirect.status, redirect.message, redirect.outcome), (200, at, "rejected"), "at a follower")

        # The target is down: the transfer ends after its time limit, and the old leader keeps its term.
        cluster.kill(follower)
        term = cluster.status(leader)["term"]
        moved = move(cluster, leader, follower)
        check_equal(moved.returncode, 1, f"exit status: {moved.stderr}")
        check("does not know whether another node leads now" in moved.stderr, moved.stderr)
        check_equal(put(at, "name", 1).code, "success", "a put afterwards")
        check_equal(cluster.status(leader)["term"], term, "the term")

        cluster.kill(3 - leader - follower)
        def steps_down():
            reply = ask(at, "POST", "/move-leader")
            return reply.status == 200 and reply.outcome == "rejected"
        wait_until(steps_down, "a leader without a majority steps down")
        moved = run([programs.vesperctl, "move-leader", at, "--timeout", "700"])
        check_equal(moved.returncode, 1, "exit status without a leader")
        cluster.kill(leader)
        moved = run([programs.vesperctl, "move-leader", at, "--timeout", "300"])
        check_equal(moved.returncode, 3, "exit status without a node")


main([
    move_leader_names_the_new_leader,
    sigterm_of_the_leader,
    what_cannot_be_done_is_refused,
], calm=True)
