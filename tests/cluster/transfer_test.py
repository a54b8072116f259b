"""Leadership transfers under load: by vesperctl move-leader, and by SIGTERM to the leader. No election timeout may
pass. scenarios/transfer_under_load.toml and transfer_to_crashed.toml bound the gap in service."""

import threading
import time

from support.harness import Cluster, ask, check, check_equal, main, put, run, wait_until


class Writer:
    """Puts one key after another at the leader, repeats a put that was `rejected`, and notes which succeeded."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.done = []
        self.unknown = 0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        at = self.cluster.addresses[0]
        number = 0
        while not self.is_over.is_set():
            try:
                reply = put(at, f"key-{number}", number)
            except ConnectionRefusedError:  # it was not sent
                nodes = self.cluster.addresses
                at = nodes[(nodes.index(at) + 1) % len(nodes)]
                continue
            except OSError:
                self.unknown += 1
                at = self.cluster.addresses[number % len(self.cluster.addresses)]
                number += 1
                continue
            if reply.code == "success":
                self.done.append(number)
            elif reply.message:
                at = reply.message
                continue
            elif reply.outcome == "rejected":
                time.sleep(0.002)
                continue
            else:
                self.unknown += 1
            number += 1

    def advance(self):
        before = len(self.done)
        wait_until(lambda: len(self.done) > before + 20, "more puts succeed")

    def finish(self):
        self.is_over.set()
        self.thread.join()
        for number in self.done[:: max(1, len(self.done) // 200)]:
            reply = self.cluster.get_until_answered(f"key-{number}")
            check_equal(reply.json["payload"]["value"], number, f"the value of key-{number}")
        return len(self.done)


def move(cluster, at, *to):
    return run([cluster.programs.vesperctl, "move-leader", cluster.addresses[at], *map(str, to)])


def move_leader_under_load(programs):
    with Cluster(programs) as cluster:
        leader = cluster.start_all()
        writer = Writer(cluster)
        writer.advance()
        pre_votes = cluster.pre_votes()
        for turn in range(5):
            to = (leader + 1) % 5
            # In turn: with a target, at a follower; without a target, at the leader.
            moved = move(cluster, (leader + 2) % 5, to) if turn % 2 == 0 else move(cluster, leader)
            check_equal(moved.returncode, 0, f"exit status: {moved.stdout}{moved.stderr}")
            new = cluster.wait_leader()
            check_equal(moved.stdout, f"leader: n{new} {cluster.addresses[new]}\n", "what it prints")
            check(new != leader and (turn % 2 == 1 or new == to), f"n{leader} handed over to n{new}")
            leader = new
            writer.advance()
        count = writer.finish()
        check_equal(cluster.pre_votes(), pre_votes, "elections after a timeout")
        check_equal(writer.unknown, 0, "puts without a clear answer")
        print(f"     {count} puts, all of them there")


def sigterm_of_the_leader(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        writer = Writer(cluster)
        writer.advance()
        handed_over = 0
        for _ in range(5):
            leader = cluster.wait_leader()
            pre_votes = cluster.pre_votes()
            check_equal(cluster.terminate(leader), 0, "exit status")
            writer.advance()
            handed_over += cluster.pre_votes() == pre_votes
            check("leadership transfer to n" in cluster.log(leader), "the log reports the transfer")
            cluster.start(leader)
            wait_until(lambda: cluster.status(leader) and cluster.status(leader)["leader"] is not None,
                       "the node is back")
        count = writer.finish()
        # A node that must end gives up a transfer that a busy machine delays.
        check(handed_over >= 3, f"only {handed_over} of 5 leaders handed over before an election timeout")
        print(f"     {count} puts, all of them there; {writer.unknown} without a clear answer")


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
    move_leader_under_load,
    sigterm_of_the_leader,
    what_cannot_be_done_is_refused,
], calm=True)
