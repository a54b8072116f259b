"""Full disks in a real cluster. Each node has its own small file system: a tmpfs, or ext4 on a loop device. Client
writes are refused with a clear error, while reads and elections continue. If only the leader's disk is full, another
node takes over. When there is room again, writes resume without a restart. No acknowledged write is lost.

The tests run in their own mount namespace, so that no mount is left, however they end. If they cannot create it, or
cannot mount a kind of file system, they are skipped and say so."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import urllib.request

from support.harness import CALM, ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, main, put, run, wait_until
from support.members import add

IN_NAMESPACE = "VESPER_TEST_MOUNTS"
# Segments of 1 MiB: the reserve is a quarter of a segment.
OPTIONS = ["--segment-size", "1", "--snapshot-size", "1024"]
MIB = 1024 * 1024
SIZE = 24 * MIB
VALUE = "x" * 8000


class Skipped(Exception):
    """This kind of file system cannot be mounted here."""


def mount(kind, where, image, *form):
    os.makedirs(where)
    if kind == "tmpfs":
        command = ["mount", "-t", "tmpfs", "-o", f"size={SIZE}", "vesper-test", where]
    else:
        with open(image, "wb") as file:
            file.truncate(SIZE)
        made = run(["mkfs.ext4", "-q", "-m", "0", *form, image])
        if made.returncode != 0:
            raise Skipped(made.stderr.strip())
        command = ["mount", "-o", "loop", image, where]
    done = run(command)
    if done.returncode != 0:
        raise Skipped(done.stderr.strip())


def take_all(ballast):
    """Fills the file system completely."""
    with open(ballast, "ab", buffering=0) as file:
        for size in (MIB, 4096, 512, 1):
            try:
                while file.write(b"b" * size):
                    pass
            except OSError:
                pass


class SmallCluster(Cluster):
    """Each node is on a file system that can be filled."""

    def __init__(self, programs, kind, nodes=5):
        super().__init__(programs, nodes)
        self.kind = kind
        self.acknowledged = {}
        self.mounted = []

    def __enter__(self):
        try:
            for node in range(len(self.addresses)):
                where = os.path.join(self.dir, f"disk-{node}")
                mount(self.kind, where, where + ".image")
                self.mounted.append(where)
        except BaseException:
            self.__exit__(None)
            raise
        return self

    def __exit__(self, kind, *rest):
        for process in list(self.processes.values()):
            if process.poll() is None:
                process.kill()
                process.wait()
        for where in self.mounted:
            run(["umount", where])
        super().__exit__(kind, *rest)

    def data_dir(self, node):
        return os.path.join(self.dir, f"disk-{node}", "data")

    def start_all(self):
        for node in range(len(self.addresses)):
            self.start(node, *OPTIONS)
        return self.wait_settled()

    def ballast(self, node):
        return os.path.join(self.dir, f"disk-{node}", "ballast")

    def fill(self, node):
        take_all(self.ballast(node))

    def empty(self, node):
        os.remove(self.ballast(node))

    def put_until_refused(self):
        """Puts at the current leader until its disk is full, and returns the reply that says so."""
        end = time.monotonic() + PATIENCE
        while True:
            check(time.monotonic() < end, "a put is refused")
            found = self.leader_now()
            if not found:
                time.sleep(0.02)
                continue
            key = f"key {len(self.acknowledged)}"
            reply = put(self.addresses[found[0]], key, VALUE)
            if reply.status == 507:
                return reply
            if reply.code == "success":
                self.acknowledged[key] = VALUE

    def are_all_full_or_refill(self):
        """A node may have made room with a snapshot, or may not have needed any room yet."""
        nodes = range(len(self.addresses))
        if all(self.status(node)["disk_full"] for node in nodes):
            return True
        for node in nodes:
            self.fill(node)
        self.put_until_refused()
        return False

    def check_all_there(self):
        check(len(self.acknowledged) > 20, f"there was something to lose: {len(self.acknowledged)}")
        for key, value in self.acknowledged.items():
            reply = self.get_until_answered(key)
            check_equal(reply.json["payload"]["value"], value, key)

    def put_counted(self, key, value):
        self.put_done(key, value)
        self.acknowledged[key] = value


def all_disks_are_full_then_have_room(programs, kind):
    with SmallCluster(programs, kind) as cluster:
        cluster.start_all()
        cluster.put_counted("before", 1)
        for node in range(5):
            cluster.fill(node)

        refused = cluster.put_until_refused()

        check_equal(refused.json["code"], "fail", "the refusal's code")
        check("disk is full" in refused.json["error"], f"it says why: {refused}")
        check_equal(refused.outcome, "rejected", "what the refusal promises")
        # All nodes still run and report a full disk, and reads work.
        wait_until(cluster.are_all_full_or_refill, "all report a full disk")
        check_equal(cluster.get_until_answered("before").json["payload"]["value"], 1, "a read")
        said = run([programs.vesperctl, "status", cluster.addresses[0]]).stdout
        check_equal(said.count("disk full"), 5, f"vesperctl status: {said}")
        # An election works too, and so does a start on a full disk.
        pids = {node: cluster.status(node)["pid"] for node in range(5)}
        old = cluster.wait_leader()
        term = cluster.status(old)["term"]
        cluster.kill(old)
        leader = cluster.wait_leader()
        check(cluster.status(leader)["term"] > term, "a later term")
        check_equal(cluster.get_until_answered("before").json["payload"]["value"], 1, "a read after the election")
        cluster.start(old, *OPTIONS)
        pids[old] = wait_until(lambda: cluster.status(old), "it is back")["pid"]
        wait_until(lambda: (cluster.status(old) or {}).get("leader") is not None, "it follows")
        check_equal(cluster.put_until_refused().status, 507, "writes are still refused")

        for node in range(5):
            cluster.empty(node)

        cluster.put_until_done("after", 2)
        cluster.acknowledged["after"] = 2
        for number in range(300):  # more than a segment
            cluster.put_counted(f"more {number}", VALUE)
        wait_until(lambda: not any(cluster.status(node)["disk_full"] for node in range(5)), "all have room")
        check_equal({node: cluster.status(node)["pid"] for node in range(5)}, pids, "the processes")
        cluster.check_all_there()


def a_leader_alone_with_a_full_disk_hands_over(programs, kind):
    with SmallCluster(programs, kind) as cluster:
        leader = cluster.start_all()
        cluster.fill(leader)
        number = 0

        def another_leads():
            nonlocal number
            for _ in range(20):
                cluster.put_until_done(f"key {number}", VALUE)
                cluster.acknowledged[f"key {number}"] = VALUE
                number += 1
            return cluster.wait_leader() != leader

        wait_until(another_leads, "another node leads")
        check(cluster.status(leader)["disk_full"], "the old leader says that its disk is full")
        check(re.search(r'vesper_handovers_total{reason="disk_full"} [1-9]',
                        ask(cluster.addresses[leader], "GET", "/metrics").body), "the handover is counted")
        for _ in range(10):
            another_leads()
        cluster.empty(leader)
        now = cluster.wait_leader()
        wait_until(lambda: cluster.status(leader)["applied"] >= cluster.status(now)["commit"], "it catches up")
        check(not cluster.status(leader)["disk_full"], "the old leader has room")
        cluster.check_all_there()


def a_node_that_joined_starts_on_a_full_disk(programs, kind):
    with Cluster(programs, nodes=1, spare=1) as cluster:
        disk = os.path.join(cluster.dir, "disk")
        mount(kind, disk, disk + ".image")
        try:
            cluster.start(0)
            cluster.put_done("before", 1)
            learner = add(cluster, start=False)
            for is_full in (False, True):
                if is_full:
                    take_all(os.path.join(disk, "ballast"))
                cluster.start(learner, *OPTIONS, data_dir=os.path.join(disk, "data"))
                wait_until(lambda: (cluster.status(learner) or {}).get("applied", 0) >= cluster.status(0)["commit"],
                           "it follows")
                cluster.kill(learner)
        finally:
            if 1 in cluster.processes:
                cluster.kill(1)
            run(["umount", disk])


@contextlib.contextmanager
def one_node_on(programs, kind):
    """Yields the cluster, and the path for a data directory on a small file system."""
    with Cluster(programs, nodes=1) as cluster:
        disk = os.path.join(cluster.dir, "disk")
        mount(kind, disk, disk + ".image")
        try:
            yield cluster, os.path.join(disk, "data")
        finally:
            if 0 in cluster.processes:
                cluster.kill(0)
            run(["umount", disk])


def overwrite(cluster, keys, rounds):
    for turn in rounds:
        for key in range(keys):
            cluster.put_until_done(f"key {key}", f"{turn:100000}")


def check_overwritten(cluster, keys, turn):
    for key in range(keys):
        check_equal(int(cluster.get_until_answered(f"key {key}").json["payload"]["value"]), turn, f"key {key}")


def overwriting_does_not_fill_the_disk(programs, kind):
    with one_node_on(programs, kind) as (cluster, data):
        cluster.start(0, data_dir=data)
        overwrite(cluster, 70, range(8))
        disk = cluster.status(0)["disk"]
        check(disk["early_snapshots"] > 0 and 7_000_000 < disk["keys"] < disk["snapshot_limit"] < SIZE / 2, str(disk))
        metrics = ask(cluster.addresses[0], "GET", "/metrics").body
        check('vesper_disk_bytes{account="log"}' in metrics, "metrics")
        check(re.search(r'vesper_snapshots_total{reason="disk_space"} [1-9]', metrics), "the reason of its snapshots")
        check("disk_full" not in cluster.log(0), cluster.log(0))
        cluster.kill(0)
        cluster.start(0, data_dir=data)
        check_overwritten(cluster, 70, 7)


def a_directory_without_a_free_byte_has_a_way_out(programs, kind):
    """As a release without a budget leaves it: large segments, no spare one, and no room for a snapshot."""
    with one_node_on(programs, kind) as (cluster, data):
        cluster.start(0, "--segment-size", "4")
        overwrite(cluster, 20, range(8))
        cluster.terminate(0)
        shutil.copytree(cluster.data_dir(0), data)
        oldest, *_, spare = sorted(name for name in os.listdir(data) if name.endswith(".log"))
        os.remove(os.path.join(data, spare))
        take_all(data + ".ballast")
        cluster.start(0, data_dir=data)
        wait_until(lambda: (cluster.status(0) or {}).get("disk_full"), "it reports the full disk")
        for said in (cluster.log(0), run([programs.vesperctl, "doctor", cluster.addresses[0]]).stdout):
            check("/operate/size.md" in said, said)
        cluster.terminate(0)

        link = os.path.join(data, oldest)
        run(["ln", "-sf", shutil.copy(link, cluster.dir), link], check=True)
        cluster.start(0, data_dir=data)
        wait_until(lambda: not os.path.lexists(link), "the node removes the link")
        os.remove(os.path.join(cluster.dir, oldest))

        cluster.kill(0)
        cluster.start(0, data_dir=data)
        check_overwritten(cluster, 20, 7)
        overwrite(cluster, 20, range(12))


def log_end(segment):
    """Where the written sectors end."""
    with open(segment, "rb") as file:
        return -(-len(file.read().rstrip(b"\0")) // 512) * 512


def a_restart_forgets_what_a_failed_sync_lost(programs, kind):
    """The disk has less room than its file system expects, so a sync fails. From then on the system shows the lost
    bytes until it needs their memory, and reports success for every further sync."""
    with Cluster(programs, nodes=1) as cluster:
        pool, disk = (os.path.join(cluster.dir, name) for name in ("pool", "disk"))
        image, ballast = (os.path.join(pool, name) for name in ("image", "ballast"))
        data = os.path.join(disk, "data")
        mount("tmpfs", pool, None)
        try:
            # Without a journal, which would need room too. Blocks are as large as the pages of the image.
            mount(kind, disk, image, "-O", "^has_journal", "-b", "4096")
            cluster.start(0, *OPTIONS, data_dir=data)
            cluster.put_done("before", 1)
            segment = os.path.join(data, min(name for name in os.listdir(data) if name.endswith(".log")))
            # A loop device reports a write as failed only if not even its first page has room.
            while log_end(segment) % 4096:
                cluster.put_done("before", 1)
            for command in (["sync", "-f", disk], ["fallocate", "--dig-holes", image]):
                check_equal(run(command).returncode, 0, command[0])
            take_all(ballast)
            with contextlib.suppress(OSError):
                put(cluster.addresses[0], "lost", VALUE)
            wait_until(lambda: cluster.processes[0].poll(), "the node ends by itself")
            os.remove(ballast)

            cluster.start(0, *OPTIONS, data_dir=data)
            seen = cluster.get_until_answered("lost").json
            cluster.put_done("after", 2)
            cluster.kill(0)
            for command in (["umount", disk], ["mount", "-o", "loop", image, disk]):  # this clears the memory
                check_equal(run(command).returncode, 0, command[0])
            cluster.start(0, *OPTIONS, data_dir=data)

            check_equal(cluster.get_until_answered("lost").json, seen, "what was read once is read again")
            check_equal(cluster.get_until_answered("after").json["payload"]["value"], 2, "what was acknowledged")
        finally:
            if 0 in cluster.processes:
                cluster.kill(0)
            run(["umount", disk, pool])


def a_backup_needs_no_room(programs, kind):
    with Cluster(programs, nodes=1) as cluster:
        disk = os.path.join(cluster.dir, "disk")
        data, ballast = (os.path.join(disk, name) for name in ("data", "ballast"))
        mount(kind, disk, None)
        try:
            # The log stays in one segment, so a snapshot frees nothing.
            cluster.start(0, *CALM, "--segment-size", "6", "--memory-limit", "64", data_dir=data)
            for number in range(20):
                cluster.put_done(f"key {number}", "x" * 100_000)
            etcdctl = [*ETCDCTL, "--endpoints", cluster.addresses[0]]
            run([*etcdctl, "compact", "21"], check=True)
            take_all(ballast)
            at = cluster.addresses[0]
            saved, backup, fetched = (os.path.join(cluster.dir, name) for name in ("saved", "backup", "fetched"))

            run([*etcdctl, "snapshot", "save", saved], check=True)
            run([programs.vesperctl, "backup", at, backup], check=True)
            # As vesperctl 0.2.0 does it.
            index = ask(at, "POST", "/snapshot").json["index"]
            wait_until(lambda: cluster.status(0)["snapshot"] >= index, "a snapshot is offered")
            status = cluster.status(0)
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with open(fetched, "wb") as file:
                while file.tell() < status["snapshot_bytes"]:
                    with direct.open(f"{at}/snapshot?index={status['snapshot']}&offset={file.tell()}") as part:
                        file.write(part.read())

            for file in saved, backup, fetched:
                run([programs.vesperctl, "restore", file, file + ".new", "--nodes", 1], check=True)
                check(os.path.getsize(file) > 20 * 100_000, f"{file} lacks keys")
        finally:
            if 0 in cluster.processes:
                cluster.kill(0)
            run(["umount", disk])


def a_full_target_disk_leaves_the_older_backups_intact(programs, kind):
    with Cluster(programs, 1) as cluster, contextlib.ExitStack() as cleanup:
        target = pathlib.Path(cluster.dir, "backups")
        mount(kind, target, f"{target}.image")
        cleanup.callback(run, ["umount", target])
        cluster.start_all()
        cluster.put_done("key", VALUE)
        command = [programs.vesperctl, "backup", "--keep", 1, cluster.addresses[0], target]
        check_equal(run(command).returncode, 0, "the first backup")
        before = {file: file.read_bytes() for file in target.glob("vesper-*")}
        take_all(target / "ballast")

        done = run([*command, "--next-within", "1h"])
        check(done.returncode == 1 and "No space left" in done.stderr, done)
        check({file: file.read_bytes() for file in target.glob("vesper-*")} == before, "the backups have changed")
        check_equal(ask(cluster.addresses[0], "GET", "/backup-schedule").json["age"], None, "the reported backup")
        check_equal(run([programs.vesperctl, "restore", *before, f"{cluster.dir}/new", "--nodes", 1]).returncode, 0,
                    "the restore")


def skipping(test, kind):
    def skipped_or_run(programs):
        try:
            test(programs, kind)
        except Skipped as why:
            print(f"SKIPPED {test.__name__}: cannot mount {kind} here: {why}", flush=True)
    skipped_or_run.__name__ = f"{test.__name__}_on_{kind}"
    return skipped_or_run


def in_namespace():
    if os.environ.get(IN_NAMESPACE):
        return True
    command = ["unshare", "--mount", "--propagation", "private"]
    try:
        possible = subprocess.run([*command, "true"], capture_output=True, text=True, check=False)
        why = possible.stderr.strip()
        if possible.returncode == 0:
            os.environ[IN_NAMESPACE] = "1"
            os.execvp(command[0], [*command, sys.executable, *sys.argv])
    except OSError as error:
        why = str(error)
    print(f"SKIPPED all tests of full disks: cannot create a mount namespace here: {why}", flush=True)
    return False


if __name__ == "__main__":
    if in_namespace():
        main([skipping(test, kind)
              for test in (all_disks_are_full_then_have_room, a_leader_alone_with_a_full_disk_hands_over,
                           overwriting_does_not_fill_the_disk)
              for kind in ("tmpfs", "ext4")] +
             [skipping(a_node_that_joined_starts_on_a_full_disk, "tmpfs"),
              skipping(a_directory_without_a_free_byte_has_a_way_out, "tmpfs"),
              skipping(a_backup_needs_no_room, "tmpfs"),
              skipping(a_full_target_disk_leaves_the_older_backups_intact, "tmpfs"),
              skipping(a_restart_forgets_what_a_failed_sync_lost, "ext4")])
