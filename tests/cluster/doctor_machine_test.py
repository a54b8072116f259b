"""The remedies of vesperctl doctor for sick disks, memory and connections work (support/doctor_steps.py)."""

import contextlib
import pathlib
import re
import shlex
import shutil
import socket

from support import members
from support.certificates import must
from support.doctor_steps import (RecordingCluster, advises, await_findings, examine, fault, faulty, is_healthy,
                                  obey_replace, patient, restart, single)
from support.harness import CALM, ETCDCTL, PATIENCE, ask, main, put, wait_until
from support.load import Load


def a_disk_is_slow(programs):
    with patient(programs, *CALM) as (cluster, node):
        with fault(cluster, node, "slow-disk"):
            load = Load(cluster, seconds=2, op="put", clients=1)
            advises(cluster, f"The disk of n{node} is slow", "move its data directory")
            load.finish()
        cluster.terminate(node)
        cluster.start(node, *CALM, data_dir=shutil.move(cluster.data_dir(node), f"{cluster.dir}/ssd"))
        members.caught_up(cluster, node)

        def is_like_the_others():
            for number in range(30):
                cluster.put_until_done("more", number)
            problems = " ".join(examine(cluster, members.at(cluster)))
            return re.findall(r"The disk of n(\d) is slow", problems) != [str(node)]
        wait_until(is_like_the_others, "its disk is no slower than the others")


def a_member_lags(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "stuck-disk"):
        for number in range(100):
            cluster.put_until_done("more", number)
        advises(cluster, f"n{node} lags", "Check its disk")


def a_disk_has_little_room(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "little-room"):
        advises(cluster, f"The disk of n{node} has only 40 MiB free", "Free space")


def the_store_is_nearly_full_and_alarms_are_raised(programs):
    with patient(programs, "--max-store-size", "1") as (cluster, _):
        for number in range(10):  # more than 7/8 of the limit, and less than 9/10
            cluster.put_until_done(f"large/{number}", "x" * 92_500)
        advises(cluster, "NOSPACE is active, and writes that do not fit are refused", "Delete keys")
        for kind in ("NOSPACE", "CORRUPT"):
            ask(members.at(cluster), "POST", "/v3/maintenance/alarm", {"action": "ACTIVATE", "alarm": kind})
        found = await_findings(cluster, None, lambda said: str(said).count("was raised by hand") == 2 and said,
                               "the doctor names both alarms")
        remedy = found["The alarm CORRUPT was raised by hand, so the cluster refuses all writes."]
        must([*ETCDCTL, *shlex.split(re.search("etcdctl (.*? alarm disarm)", remedy)[1])])
        must([programs.vesperctl, "del", members.at(cluster), "large/", "--prefix"])
        cluster.acknowledged = {"kept": 1}


def nothing_commits(programs):
    with RecordingCluster(programs, 3) as cluster:
        for node in range(3):
            cluster.start(node, *CALM[:4], environment=faulty(cluster))
        cluster.put_until_done("kept", 1)
        leader = cluster.wait_settled()
        down = cluster.follower_of(leader)
        cluster.kill(down)
        stuck = pathlib.Path(cluster.dir, "stuck-disk")
        stuck.touch()
        put(cluster.addresses[leader], "not acknowledged", 1)
        advises(cluster, "Nothing commits", "Check the disks", without="member replace")
        advises(cluster, "has completed no write", "Check its volume")
        stuck.unlink()
        cluster.start(down, *CALM)
        is_healthy(cluster)


def a_disk_is_stuck_for_good(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "stuck-disk"):
        cluster.put_until_done("later", 2)
        remedy = advises(cluster, f"The disk of n{node} has completed no write", "stop the node and replace")
        cluster.kill(node)
        obey_replace(cluster, remedy, node)


def clients_use_up_the_connections(programs):
    with single(programs, "--max-connections", "20") as cluster, contextlib.ExitStack() as held:
        def connect():
            for _ in range(30):
                port = int(cluster.addresses[0].rpartition(":")[2])
                held.enter_context(socket.create_connection(("127.0.0.1", port), PATIENCE))
        connect()
        advises(cluster, "too many connections", "Its log names the clients. Let them open fewer")
        wait_until(lambda: "refused connection from 127.0.0.1" in cluster.log(0), "the log names the client")
        held.close()
        remedy = advises(cluster, "n0 is at its limit of connections")
        restart(cluster, 0, *re.findall(r"a higher (--\S+)", remedy), "100")
        connect()
        is_healthy(cluster)


def lacks_jemalloc(programs):
    """With a sanitizer's allocator, a node uses much more memory, and measures no fragmentation."""
    if b"libjemalloc" in pathlib.Path(programs.vesperd).read_bytes():
        return False
    print("SKIPPED the next test: vesperd is built without jemalloc")
    return True


def the_memory_limit_is_too_low_for_the_keys(programs):
    if lacks_jemalloc(programs):
        return
    with single(programs) as cluster:
        for number in range(20):
            cluster.put_until_done(f"large/{number}", "x" * 900_000)
        restart(cluster, 0, "--memory-limit", "112")
        (size, option), = re.findall(r"at least (\d+) MiB \((\S+)\)", advises(cluster, "too low for the keys"))
        restart(cluster, 0, option, size)


def the_heap_is_fragmented(programs):
    if lacks_jemalloc(programs):
        return
    limit = ("--memory-limit", "100")
    with single(programs) as cluster, fault(cluster, 0, "fragmented-heap", *limit):
        advises(cluster, "Fragmentation or leases", "Restart it after its next snapshot")
        ask(cluster.addresses[0], "POST", "/snapshot", b"")
        wait_until(lambda: cluster.status(0)["snapshot"], "a snapshot")
        restart(cluster, 0, *limit)


def nearly_all_memory_is_used(programs):
    with single(programs) as cluster:
        with fault(cluster, 0, "leaked-memory", "--memory-limit", "64"):
            option, = re.findall(r"more memory \((\S+)\)", advises(cluster, "That is nearly all"))
        with fault(cluster, 0, "leaked-memory", option, "1024"):
            wait_until(lambda: cluster.status(0)["memory"]["resident"] > 64 << 20, "the node needs as much as before")


if __name__ == "__main__":
    main([a_disk_is_slow, a_member_lags, a_disk_has_little_room, the_store_is_nearly_full_and_alarms_are_raised,
          nothing_commits, a_disk_is_stuck_for_good, clients_use_up_the_connections,
          the_memory_limit_is_too_low_for_the_keys, the_heap_is_fragmented, nearly_all_memory_is_used])
