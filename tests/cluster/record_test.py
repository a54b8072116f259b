"""Nodes of a real cluster record their work under load, with kills, pauses and restarts. When vesper-sim replays the
records, the core must do exactly the same again.

    tests/cluster/record_test.py --vesperd ... --vesperctl ... --vesper-sim ... [--runs 10]"""

import glob
import os
import re
import shutil
import time

from support import browser
from support.harness import Cluster, check, check_equal, flip, get, main, run, wait_until
from support.load import Load

# Small, so that the test sees closed segments, and snapshots that are made and sent.
SMALL = ["--segment-size", "1", "--snapshot-entries", "400", "--trailing-entries", "50", "--check-interval", "1000"]


def record_of(cluster, node):
    return os.path.join(cluster.dir, f"node-{node}.record")


def records_of(cluster, node):
    """A record for each start of the node."""
    return sorted(glob.glob(record_of(cluster, node) + "*"))


def start_recording(cluster, node, *options):
    return cluster.start(node, *SMALL, "--record", record_of(cluster, node), *options)


def replay(cluster, record, *options):
    return run([cluster.programs.vesper_sim, "replay", record, *options], timeout=120)


def numbers_of(line):
    return {name: int(number) for name, number in re.findall(r" (\w+)=(\d+)\b", line)}


def replayed_alike(cluster, record):
    """Replays a record, which must pass. Returns the numbers in the PASS line."""
    done = replay(cluster, record)
    check(done.returncode == 0 and done.stdout.splitlines()[-1].startswith("PASS "),
          f"{record} replays identically: {done.stdout}{done.stderr}")
    return numbers_of(done.stdout.splitlines()[-1])


def disturb(cluster, load):
    """Two kills, two pauses, two restarts: of leaders and of followers."""
    cluster.wait_settled()
    load.advance()
    leader = cluster.wait_leader()
    cluster.kill(leader)
    load.advance(500)
    start_recording(cluster, leader)
    cluster.wait_settled()  # or the next one may be killed before its first turn
    follower = cluster.follower_of(cluster.wait_leader())
    cluster.pause(follower)
    load.advance(500)
    cluster.resume(follower)
    cluster.kill(follower)
    paused = cluster.wait_leader()
    cluster.pause(paused)
    start_recording(cluster, follower)
    wait_until(lambda: (cluster.leader_now() or (paused,))[0] != paused, "another node leads")
    cluster.resume(paused)
    cluster.wait_settled()


def all_that_nodes_recorded_replays_alike(programs):
    with Cluster(programs) as cluster:
        for node in range(5):
            start_recording(cluster, node)
        load = Load(cluster, 8, op="put")
        disturb(cluster, load)
        load.finish()
        check_equal(cluster.put_done("last", "one") in range(5), True, "a put after the load")
        for node in range(5):
            cluster.terminate(node)

        records = [record for node in range(5) for record in records_of(cluster, node)]
        check_equal(len(records), 7, "recorded runs")
        found = [replayed_alike(cluster, record) for record in records]
        turns = sum(numbers["turns"] for numbers in found)
        inputs = sum(numbers[kind] for numbers in found for kind in ("frames", "requests", "completions"))
        check(inputs > 2000, f"there was something to replay: {found}")
        size = sum(os.path.getsize(record) for record in records)
        print(f"counts: recorded runs replayed: {len(records)}, {turns} turns, {inputs} inputs, "
              f"{size // 1024} KiB", flush=True)

        page = os.path.join(cluster.dir, "replay.html")
        for drawn in [max(records, key=os.path.getsize)], records:
            check_equal(replay(cluster, *drawn, "--html", page).returncode, 0, "a replay with a picture")
            if browser.PROGRAM:
                with browser.Browser() as tab:
                    browser.check_picture(tab, page)
                    check_equal(tab.value("run.isPartial"), drawn != records, "whether a node is not recorded")


def one_picture_explains_an_incident(programs):
    with Cluster(programs, nodes=3) as cluster:
        for node in range(3):
            start_recording(cluster, node)
        paused = cluster.wait_settled()
        cluster.pause(paused)
        time.sleep(1)
        wait_until(lambda: (cluster.leader_now() or (paused,))[0] != paused, "another node leads")
        cluster.resume(paused)
        killed = cluster.wait_settled()
        cluster.kill(killed)
        cluster.wait_settled()
        start_recording(cluster, killed)
        cluster.wait_settled()
        for node in range(3):
            cluster.kill(node)
        records = sorted(glob.glob(record_of(cluster, "*") + "*"), reverse=True)
        page = os.path.join(cluster.dir, "incident.html")

        done = replay(cluster, *records, "--html", page)
        check_equal((done.returncode, re.findall(r"^PASS record=(\S+)", done.stdout, re.MULTILINE), done.stderr),
                    (0, records, ""), "the status, the verdicts and the notes")
        if browser.PROGRAM:
            with browser.Browser() as tab:
                tab.open(page)
                story = " ".join(browser.check_moments(tab))
                check(re.search(rf"n{paused} \(leader of term \d+\) stalls: its process does not run for [\d.]+ s.*"
                                rf"n{killed} is elected.*The recording of n{killed} \(leader.*n{killed} starts again",
                                story, re.DOTALL), f"the moments tell the incident: {story}")
                tab.value(f"goToMoment(run.moments.find(each => run.stateAt({paused}, each.m).stalled))")
                check("stalled" in browser.painted(tab), "the node's row shows the stall")

        first, second = records_of(cluster, killed)
        check(replay(cluster, first).stderr.endswith(f"are left out: {second}\n"), "a note names the other life")
        flip(second, 600)
        done = replay(cluster, *records, "--html", page)
        check_equal((done.returncode, done.stdout.count("PASS "), "picture: " in done.stdout), (2, 3, True),
                    "the status, the verdicts and the picture beside a damaged recording")


def recordings_that_do_not_belong_together_are_refused(programs):
    with Cluster(programs, nodes=1) as one, Cluster(programs, nodes=1) as other:
        for cluster in one, other:
            start_recording(cluster, 0)
            cluster.wait_leader()
            cluster.terminate(0)
        own, foreign, served = record_of(one, 0), record_of(other, 0), os.path.join(one.dir, "served.rec")
        run([programs.vesper_sim, "serve", "--no-faults", "--record", served, "--", "true"], cwd=one.dir)

        same = "are the same recording"
        for words, why in [([shutil.copy(own, own + ".copy")], same), ([own], same),
                           ([foreign], "are from different clusters"), ([served], "replay it alone"),
                           ([foreign, "--until", "5"], "count within one recording")]:
            done = replay(one, own, *words)
            check(done.returncode == 2 and why in done.stderr, f"{words}: {done}")


def a_record_is_never_written_over_and_says_where_it_is_bad(programs):
    with Cluster(programs, nodes=1) as cluster:
        for number in range(2):
            start_recording(cluster, 0)
            cluster.wait_leader()
            # When a put is answered, its turn may not be recorded completely. It is when the next put is answered.
            for _ in range(2):
                cluster.put_done("k", number)
            cluster.kill(0)
        first, second = records_of(cluster, 0)
        check_equal(second, first + ".2", "the second life's file")
        check("recording to " + second in cluster.log(0), "the log names the file")

        whole = replayed_alike(cluster, second)
        done = replay(cluster, second, "--until-turn", str(whole["turns"] - 1))
        check_equal((done.returncode, numbers_of(done.stdout)["turns"]), (0, whole["turns"] - 1), "until a turn")
        check("break vesper_replay_stop" in done.stdout, f"how to break there: {done.stdout}")
        done = replay(cluster, second, "--trace")
        check(re.search(r" > answer to \d+: success", done.stdout), "the trace tells the answer")

        before = replayed_alike(cluster, first)
        with open(first, "rb") as file:
            os.truncate(first, len(file.read().rstrip(b"\0")) * 3 // 4)
        done = replay(cluster, first)
        check_equal(done.returncode, 0, "the status of a record that is cut off")
        check(0 < numbers_of(done.stdout)["turns"] < before["turns"], f"what is left of it: {done.stdout}")
        check(done.stdout.startswith("the recording ends "), f"it says so: {done.stdout}")
        flip(second, 600)
        done = replay(cluster, second)
        check_equal(done.returncode, 2, "the status of a damaged record")
        check(re.match(re.escape(second) + r": damaged at offset \d+: ", done.stderr),
              f"it names file and offset: {done.stderr}")
        check_equal(replay(cluster, cluster.ip_list).returncode, 2, "the status for a file that is not a record")


def a_node_serves_where_its_record_cannot_be_written(programs):
    with Cluster(programs, nodes=1) as cluster:
        cluster.start(0, "--record", os.path.join(cluster.dir, "no-such-folder", "record"))
        leader = cluster.wait_leader()
        cluster.put_done("k", 1)
        check_equal(get(cluster.addresses[leader], "k").code, "success", "a get")
        check_equal(cluster.log(0).count("cannot record: create "), 1, "lines that say so")


if __name__ == "__main__":
    main([all_that_nodes_recorded_replays_alike, one_picture_explains_an_incident,
          recordings_that_do_not_belong_together_are_refused, a_record_is_never_written_over_and_says_where_it_is_bad,
          a_node_serves_where_its_record_cannot_be_written])
