"""The failures of a process that the scenarios of tests/cluster/scenarios cannot cause or see: a paused leader with its
own timeouts, a disk that hangs, and SIGINT."""

import contextlib
import glob
import http.client
import json
import os
import re
import shutil
import signal
import socket

from support.harness import PATIENCE, Cluster, ask, check, check_equal, main, put, run, wait_until
from support.load import Load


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


def sigint_ends_a_node(programs):
    with Cluster(programs, nodes=1) as cluster:
        cluster.start_all()
        cluster.processes[0].send_signal(signal.SIGINT)
        check_equal(cluster.processes[0].wait(timeout=PATIENCE), 0, "the exit status")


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


main([
    the_check_would_notice_a_lost_write,
    a_stopped_leader_that_believes_in_itself_answers_no_waiting_read,
    sigterm_does_not_wait_for_a_slow_disk,
    sigint_ends_a_node,
    a_failed_disk_ends_a_node_that_waits_for_it,
], calm=True)
