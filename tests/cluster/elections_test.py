"""After an election, the nodes' logs and vesperctl doctor say why the leader has changed."""

import json
import re
import time

from support.doctor_steps import REAL_FAULT
from support.harness import Cluster, check, check_equal, main, run, wait_until

# Long enough that a busy machine rarely causes an election.
TIMEOUTS = ("--election-timeout-min", "1000", "--election-timeout-max", "1500")
PAUSE_SECONDS = 2


def start(cluster, *options):
    cluster.start_all(*TIMEOUTS, *options)
    return cluster.wait_settled()


def logs(cluster, node, pattern):
    return wait_until(lambda: re.search(pattern, cluster.log(node), re.MULTILINE), f"n{node} logs {pattern!r}")


def notes(cluster):
    """The doctor's notes, one in each line. The cluster must be healthy."""
    done = run([cluster.programs.vesperctl, "doctor", cluster.addresses[cluster.wait_settled()], "--json"])
    said = json.loads(done.stdout)
    problems = [problem for each in said["findings"] for problem in each["problems"]]
    check(all(map(REAL_FAULT.match, problems)) and done.returncode == bool(problems), done.stdout)
    return "\n".join(said["notes"])


def doctor_notes(cluster, *patterns):
    said = notes(cluster)
    for pattern in patterns:
        check(re.search(pattern, said, re.MULTILINE), f"the doctor does not say {pattern!r}: {said}")


def the_first_election_is_logged_but_is_no_news(programs):
    with Cluster(programs, 3) as cluster:
        leader = start(cluster)

        logs(cluster, leader, r": pre-candidate, no leader: .*(found no leader|timed out)")
        logs(cluster, leader, r": leader: .*won the election$")
        logs(cluster, cluster.follower_of(leader), rf": follower, leader n{leader}: .*from (the leader )?n{leader}$")
        known = cluster.status(leader)
        check_equal((known["leaders_seen"], known["leaders"][0]["id"]), (1, leader), "the leaders in the status")
        check("election" not in notes(cluster), "the doctor mentions the first election")


def a_paused_leader_blames_itself(programs):
    with Cluster(programs, 3) as cluster:
        old = start(cluster, "--log-format", "json")

        cluster.pause(old)
        time.sleep(PAUSE_SECONDS)
        new = cluster.wait_settled()
        cluster.resume(old)

        length = logs(cluster, old, r'"event":"role","message":"follower, [^:]*: did not run for (\d+) ms, and ')[1]
        check(int(length) >= PAUSE_SECONDS * 1000, f"the pause took {length} ms")
        logs(cluster, old, rf'"level":"warning".*"event":"paused","message":"this node did not run for {length} ms"')
        check("no quorum" not in cluster.log(old), "the leader blames its peers")
        doctor_notes(cluster, "^The cluster had 1 election in the last hour",
                     rf"^\d+ s ago, n{new} replaced n{old} as leader in term \d+: n{old} did not run for {length} ms")


def the_survivors_explain_a_killed_leader(programs):
    with Cluster(programs, 3) as cluster:
        old = start(cluster)

        cluster.kill(old)
        new = cluster.wait_settled()
        cluster.start(old, *TIMEOUTS)
        wait_until(lambda: (cluster.status(old) or {}).get("leader") == new, "the former leader follows")

        silence = rf"heard nothing from the leader n{old} for \d{{4,}} ms"
        logs(cluster, new, f": pre-candidate, no leader: {silence}$")
        doctor_notes(cluster, rf"n{new} replaced n{old} as leader in term \d+: n{new} {silence}. n{old} has restarted")


def a_leader_without_a_quorum_says_so(programs):
    with Cluster(programs, 3) as cluster:
        leader = start(cluster)

        for node in set(cluster.up()) - {leader}:
            cluster.kill(node)

        logs(cluster, leader, r": follower, no leader: heard from no quorum for \d{4,} ms$")


def a_transfer_differs_from_a_graceful_stop(programs):
    with Cluster(programs, 3) as cluster:
        first = start(cluster)
        second = cluster.follower_of(first)

        check_equal(run([programs.vesperctl, "move-leader", cluster.addresses[first], str(second)]).returncode, 0,
                    "move-leader")

        requested = f"handed leadership over to n{second} on request"
        logs(cluster, first, f": follower, .*{requested}$")
        logs(cluster, second, f": candidate, no leader: .*was asked by the leader n{first} to take over$")
        doctor_notes(cluster, rf"n{second} replaced n{first} as leader in term \d+: n{first} .*{requested}.$")

        check_equal(cluster.terminate(second), 0, "the exit status")
        third = cluster.wait_settled()
        cluster.start(second, *TIMEOUTS)
        wait_until(lambda: (cluster.status(second) or {}).get("leader") == third, "the former leader follows")

        logs(cluster, second, f": follower, .*handed leadership over to n{third} for a graceful stop$")
        doctor_notes(cluster, "^The cluster had 2 elections", f"{requested}.$",
                     f"n{third} .*was asked by the leader n{second} to take over. n{second} has restarted.$")


if __name__ == "__main__":
    main([the_first_election_is_logged_but_is_no_news, a_paused_leader_blames_itself,
          the_survivors_explain_a_killed_leader, a_leader_without_a_quorum_says_so,
          a_transfer_differs_from_a_graceful_stop])
