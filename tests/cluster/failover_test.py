"""Nodes are killed, paused and restarted under load. A new leader must serve, no acknowledged write may be lost,
and no read may return an old value. vesper-sim checks the clients' history for linearizability.
scenarios/leader_crash.toml bounds the time of a failover, and tests/compare/rolling_restart that of a stop."""

import contextlib
import glob
import http.client
import json
import os
import re
import shutil
import signal
import socket

from support.harness import PATIENCE, Cluster, ask, check, check_equal, get, main, put, run, wait_until
from support.load import Load


def kill_9_of_the_leader_under_load(programs):
    with Cluster(programs) as cluster:
        leader = cluster.start_all()
        load = Load(cluster, seconds=8)
        load.advance()
        for _ in range(3):
            leader = cluster.wait_settled()
            cluster.kill(leader)
            cluster.put_until_done("after", "the kill")
            check(cluster.wait_leader() != leader, "another node leads")
            load.advance()
            cluster.start(leader)
        print(f"     {load.finish()}")
        check(load.read_every_key() > 0, "keys were written")
        load.judge()


def the_check_would_notice_a_lost_write(programs):
    with Cluster(programs, nodes=3) as cluster:
        cluster.start_all()
        load = Load(cluster, seconds=1, op="put")
        load.finish()
        load.read_every_key()
        load.judge()
        acknowledged = {operation["key"] for operation in load.history
                        if operation["op"] == "put" and operation["outcome"] == "ok"}
        lost = next(operation for operation in reversed(load.history)
                    if operation["key"] in acknowledged)
        lost["value"] = None
        load.judge(expected="FAIL")


def kill_9_of_all_five_and_restart(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        load = Load(cluster, seconds=8)
        load.advance(1000)
        for node in range(5):
            cluster.processes[node].kill()  # kill all before waiting for any
        for node in range(5):
            cluster.kill(node)
        cluster.start_all()
        cluster.put_until_done("after", "the restart")
        load.advance()
        load.finish()
        check(load.read_every_key() > 0, "keys were written")
        load.judge()


def kill_9_again_and_again(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        load = Load(cluster, seconds=8)
        for _ in range(4):
            load.advance()
            leader = cluster.wait_leader()
            cluster.kill(leader)
            cluster.put_until_done("after", "a kill")
            cluster.start(leader)
        load.finish()
        load.read_every_key()
        load.judge()


def a_stopped_leader_that_goes_on_reads_no_past(programs):
    with Cluster(programs) as cluster:
        old = cluster.start_all()
        at = cluster.addresses[old]
        for count in range(5):
            before = f"before {count}"
            cluster.put_until_done("k", before)
            old = cluster.wait_settled()
            at = cluster.addresses[old]
            cluster.pause(old)
            cluster.put_until_done("k", f"after {count}")
            cluster.resume(old)
            for _ in range(20):
                reply = get(at, "k")
                value = (reply.json.get("payload") or {}).get("value")
                check(value in (None, f"after {count}"), f"an old value was read: {reply}")
                # A failure must not look like an absent key either.
                check(value or reply.message or reply.outcome, f"a key that is there: {reply}")


def a_stopped_leader_that_believes_in_itself_answers_no_waiting_read(programs):
    """With equal timeouts, a leader that wakes up sees from its clock that it lost its majority. This one has longer
    timeouts than its followers, so it still believes that it leads, while reads wait in its sockets."""
    patient = ("--election-timeout-min", "4000", "--election-timeout-max", "4500")
    with Cluster(programs, nodes=3) as cluster:
        cluster.start(0, *patient)
        for node in (1, 2):
            cluster.start(node, "--election-timeout-min", "20000", "--election-timeout-max", "30000")
        check_equal(cluster.wait_leader(), 0, "the leader")
        for node in (1, 2):
            cluster.kill(node)
            cluster.start(node)
            check_equal(cluster.wait_settled(), 0, "the leader of quicker followers")
        check_equal(put(cluster.addresses[0], "k", "before").code, "success", "PUT before")
        cluster.pause(0)
        waiting = [send_read(cluster.addresses[0], "k") for _ in range(16)]
        cluster.put_until_done("k", "after")
        cluster.resume(0)
        for connection in waiting:
            with connection:
                answer = connection.recv(65536).decode()
            check("before" not in answer, f"an old value was read: {answer}")
            check('"code"' in answer, f"an answer came: {answer}")


def send_read(address, key):
    """Sends a GET, and returns the connection without reading the answer."""
    host, port = address.removeprefix("http://").split(":")
    body = json.dumps({"payload": {"key": key}})
    connection = socket.create_connection((host, int(port)), timeout=PATIENCE)
    connection.sendall((f"GET /request HTTP/1.1\r\nHost: {host}\r\n"
                        f"Content-Length: {len(body)}\r\n\r\n{body}").encode())
    return connection


def a_stopped_leader_under_load(programs):
    with Cluster(programs) as cluster:
        leader = cluster.start_all()
        load = Load(cluster, seconds=8)
        load.advance()
        for _ in range(3):
            leader = cluster.wait_leader()
            cluster.pause(leader)
            cluster.put_until_done("after", "the stop")
            load.advance()
            cluster.resume(leader)
            load.advance()
        load.finish()
        load.read_every_key()
        load.judge()


def two_of_five_down_then_three(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        cluster.put_until_done("k", "five")
        for count in range(2):
            cluster.kill(cluster.wait_leader())
            cluster.put_until_done("k", f"{4 - count} are up")
        dead = [node for node in range(5) if node not in cluster.processes]
        cluster.kill(cluster.wait_leader())
        for after_timeout in (False, True):
            for node in cluster.up():
                if after_timeout:
                    cluster.wait_role(node, "pre-candidate")
                check_equal(put(cluster.addresses[node], "k", "two").code, "fail", "PUT with two")
                check_equal(get(cluster.addresses[node], "k").code, "fail", "GET with two")
        cluster.start(dead[0])
        value = cluster.get_until_answered("k").json["payload"]["value"]
        check(value in ("3 are up", "two"), f"with three again: {value}")


def sigterm_ends_a_node_under_load(programs):
    with Cluster(programs) as cluster:
        leader = cluster.start_all()
        load = Load(cluster, seconds=4)
        load.advance()
        for node in (leader, cluster.follower_of(leader)):
            status = cluster.terminate(node)
            check_equal(status, 0, "the exit status after SIGTERM")
            cluster.put_until_done("after", "SIGTERM")
        load.finish()
        load.judge()
        for node in cluster.up():
            process = cluster.processes[node]
            process.send_signal(signal.SIGINT)
            check_equal(process.wait(timeout=PATIENCE), 0, "the exit status after SIGINT")


# A disk whose syncs hang if a certain file exists. They show it by making that file longer.
SLOW_DISK = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

static int slowly(const char* name, int fd) {
  while (truncate(getenv("VESPER_TEST_SLOW_DISK"), 1) == 0) pause();
  return ((int (*)(int))dlsym(RTLD_NEXT, name))(fd);
}
int fsync(int fd) { return slowly("fsync", fd); }
int fdatasync(int fd) { return slowly("fdatasync", fd); }
"""


# While that file exists, the sync of a snapshot hangs. All later syncs fail.
DYING_DISK = r"""
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic int has_hung;
int fdatasync(int fd) {
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/snapshot") &&
      access(getenv("VESPER_TEST_SLOW_DISK"), F_OK) == 0) {
    has_hung = 1;
    while (truncate(getenv("VESPER_TEST_SLOW_DISK"), 1) == 0) pause();
  }
  if (!has_hung) return (int)syscall(SYS_fdatasync, fd);
  errno = EIO;
  return -1;
}
"""


def slow_disk(cluster, code=SLOW_DISK):
    """Returns the environment of a node with such a disk, and the file. None without a C compiler."""
    compiler = next(filter(shutil.which, ("cc", "gcc", "clang")), None)
    if not compiler:
        return None
    source, library, is_slow = (os.path.join(cluster.dir, name) for name in ("slow.c", "slow.so", "slow"))
    with open(source, "w") as file:
        file.write(code)
    done = run([compiler, "-shared", "-fPIC", "-o", library, source, "-ldl"])
    check_equal(done.returncode, 0, f"{compiler}: {done.stderr}")
    return {"LD_PRELOAD": library, "VESPER_TEST_SLOW_DISK": is_slow}, is_slow


def touch(file):
    with open(file, "w"):
        pass


def sigterm_does_not_wait_for_a_slow_disk(programs):
    with Cluster(programs, nodes=1) as cluster:
        found = slow_disk(cluster)
        if not found:
            print("     no C compiler: a slow disk was not tested")
            return
        environment, is_slow = found
        for count in range(3):
            cluster.start(0, environment=environment)
            cluster.wait_leader()
            cluster.put_done(f"k{count}", "on disk")
            touch(is_slow)
            if count > 0:  # first while idle, then while a put waits for its sync
                cluster.spawn(["curl", "-s", "-o", os.devnull, "-X", "PUT", cluster.addresses[0] + "/request",
                               "--json", '{"payload":{"key":"lost","value":1}}'])
                wait_until(lambda: os.path.getsize(is_slow), "the sync of the put hangs")
                fraction = re.compile(r"\nvesper_disk_wait_seconds \d+\.\d")
                wait_until(lambda: fraction.search(ask(cluster.addresses[0], "GET", "/metrics").body),
                           "the gauge of that wait shows parts of a second")
            ends_by_sigterm(cluster, "a node on a slow disk")
            touch(is_slow)
            cluster.start(0, environment=environment)
            wait_until(lambda: os.path.getsize(is_slow), "a sync of the start hangs")
            ends_by_sigterm(cluster, "a start on a slow disk")
            os.remove(is_slow)
        cluster.start(0)
        cluster.wait_leader()
        for count in range(3):
            value = cluster.get_until_answered(f"k{count}").json["payload"]["value"]
            check_equal(value, "on disk", "what was acknowledged is there")


def a_failed_disk_ends_a_node_that_waits_for_it(programs):
    with Cluster(programs, nodes=1) as cluster:
        found = slow_disk(cluster, DYING_DISK)
        if not found:
            print("     no C compiler: a dying disk was not tested")
            return
        environment, is_dying = found
        cluster.start(0, "--check-interval", "0", environment=environment)
        cluster.wait_leader()
        cluster.put_done("k", "on disk")
        touch(is_dying)
        ask(cluster.addresses[0], "POST", "/snapshot")
        wait_until(lambda: glob.glob(os.path.join(cluster.data_dir(0), "snapshot*")), "a snapshot is written")
        wait_until(lambda: os.path.getsize(is_dying), "its sync hangs")
        with contextlib.suppress(OSError, http.client.HTTPException):
            put(cluster.addresses[0], "lost", "not on disk")
        status = wait_until(lambda: cluster.processes[0].poll(), "the node ends by itself")
        check_equal(status, 1, "the exit status of a failure")
        check("stopped: sync segment" in cluster.log(0), f"it says why: {cluster.log(0)}")


def ends_by_sigterm(cluster, what):
    check_equal(cluster.terminate(0), 0, f"the exit status of {what} after SIGTERM")
    check("ended by a signal" in cluster.log(0).splitlines()[-1], f"it says so: {cluster.log(0)}")


def a_node_that_was_away_catches_up(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        away = cluster.follower_of(cluster.wait_settled())
        cluster.kill(away)
        for count in range(500):
            leader = cluster.put_done(f"k{count}", "x" * 1000)
        cluster.start(away)

        def caught_up():
            view, lead = cluster.status(away), cluster.status(leader)
            return view and lead and view["applied"] >= lead["commit"] and view["keys"] == 500
        wait_until(caught_up, "the node applies what it missed")
        wait_until(lambda: (cluster.status(away) or {}).get("role") == "follower", "it follows")


main([
    kill_9_of_the_leader_under_load,
    the_check_would_notice_a_lost_write,
    kill_9_of_all_five_and_restart,
    kill_9_again_and_again,
    a_stopped_leader_that_goes_on_reads_no_past,
    a_stopped_leader_that_believes_in_itself_answers_no_waiting_read,
    a_stopped_leader_under_load,
    two_of_five_down_then_three,
    sigterm_ends_a_node_under_load,
    sigterm_does_not_wait_for_a_slow_disk,
    a_failed_disk_ends_a_node_that_waits_for_it,
    a_node_that_was_away_catches_up,
], calm=True)
