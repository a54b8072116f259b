"""Restarts, restores and forced clusters of nodes with etcd's flags, beyond apps/manual/etcd/recover.md."""

import base64
import contextlib
import http.client
import os
import pathlib
import select
import shutil
import signal
import socket
import struct

from support.certificates import must
from support.etcd_deployment import Deployment, flags, status_at
from support.harness import ETCDCTL, PATIENCE, ask, check, check_equal, flip, main, run, wait_until

ETCDUTL = ["etcdutl"] if shutil.which("etcdutl") else ["etcdctl"]  # etcd 3.4 has only one tool
FORCE = "--force-new-cluster"
# Short timeouts make a call fail quickly if there is no quorum. Other calls may time out too, so the tests retry.
QUICK = ["--election-timeout=300", "--heartbeat-interval=30", "--call-timeout=1500", "--request-timeout=600"]
FIRST_WAL = "member/wal/0000000000000000-0000000000000000.wal"
ALL = (0, 1, 2)


def b64(text):
    return base64.b64encode(text.encode()).decode()


def files_in(folder):
    """Maps each file under `folder`, except lock files, to its size and its first 64 KiB."""
    found = {}
    for path in pathlib.Path(folder).rglob("*"):
        if path.is_file() and path.name != "lock":
            with path.open("rb") as file:
                found[path] = path.stat().st_size, file.read(1 << 16)
    return found


def killed_beyond(file_bytes, command):
    """Runs `command`, and checks that the kernel kills the process for growing a file beyond `file_bytes`."""
    done = run(["prlimit", "--core=0", f"--fsize={file_bytes}", *command])
    check_equal(done.returncode, -signal.SIGXFSZ, f"the status of {done}")


class Members(Deployment):
    def __init__(self, programs, nodes=3):
        super().__init__(programs, nodes)
        self.token = None

    def begin(self, node, *more, environment=None):
        self.launch(node, [*self.words(node), *QUICK, *more], environment)

    def begin_all(self, *more, nodes=None):
        nodes = nodes or range(self.founders)
        for node in nodes:
            self.begin(node, *more)
        self.wait_ready(*nodes)

    def lose(self, *nodes):
        for node in nodes:
            self.kill(node)
            shutil.rmtree(self.data_dir(node))

    def call(self, node, path, **body):
        """None: no success."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            reply = ask(self.addresses[node], "POST", "/v3/" + path, body, self.token and {"Authorization": self.token})
            return reply.json if reply.status == 200 else None
        return None

    def done(self, node, path, **body):
        return wait_until(lambda: self.call(node, path, **body), f"{path} at m{node}")

    def put(self, node, key, value="yes"):
        return int(self.done(node, "kv/put", key=b64(key), value=b64(value))["header"]["revision"])

    def keys(self, node, serializable=False):
        found = self.done(node, "kv/range", key=b64("\0"), range_end=b64("\0"), serializable=serializable)
        return [base64.b64decode(pair["key"]).decode() for pair in found.get("kvs", [])]

    def names(self, node):
        return sorted(member.get("name", "") for member in self.done(node, "cluster/member/list")["members"])

    def log_in(self, node, user="root"):
        self.token = None
        self.token = self.done(node, "auth/authenticate", name=user, password="pw")["token"]

    def cluster_of(self, node):
        return wait_until(lambda: self.status(node), f"the status of m{node}")["cluster"]

    def wait_said(self, node, text):
        wait_until(lambda: text in self.log(node), f"m{node} logs {text!r}")

    def save(self, node, *more):
        must([*ETCDCTL, "--endpoints", self.addresses[node], *more, "snapshot", "save", "saved.db"], cwd=self.dir)

    def restoration(self, node, tool, *more, alone=False):
        place = self.place(node) | ({"initial-cluster": f"m{node}={self.peers[node]}"} if alone else {})
        place["initial-cluster"] = place["initial-cluster"].rstrip(",")
        wanted = ("name", "data-dir", "initial-cluster", "initial-advertise-peer-urls")
        return [*tool, "restore", self.dir + "/saved.db", *flags({name: place[name] for name in wanted}), *more]

    def restore(self, node, *more):
        must(self.restoration(node, [self.programs.vesperctl], *more))

    def restore_by_etcd(self, node, *more, alone=False):
        must(self.restoration(node, [*ETCDUTL, "snapshot"], *more, alone=alone))

    def add(self, node, at, *more):
        wait_until(lambda: self.call(at, "cluster/member/add", peerURLs=[self.peers[node]])
                   or self.peers[node] in str(self.call(at, "cluster/member/list")), f"m{node} is added")
        self.begin(node, "--initial-cluster-state=existing", *more)
        wait_until(lambda: (self.status(node) or {}).get("voter"), f"m{node} votes")
        self.wait_ready(node)

    def does_not_start(self, node, said):
        self.refuses(self.words(node), said, status=1)


@contextlib.contextmanager
def saved(programs, nodes=3):
    """A running cluster with the key `kept`, and its snapshot."""
    with Members(programs, nodes) as cluster:
        cluster.begin_all()
        cluster.put(0, "kept")
        cluster.save(0)
        yield cluster


# --- Directories of etcdutl ---

def three_restored_members_become_one_cluster_with_their_users(programs):
    with Members(programs) as cluster:
        cluster.begin_all()
        revision = cluster.put(0, "kept")
        cluster.enable_users()
        cluster.save(0, "--user=root:pw")
        before = cluster.cluster_of(0)
        cluster.lose(*ALL)
        for node in ALL:
            cluster.restore_by_etcd(node)
            cluster.launch(node, [word for word in cluster.words(node) if "--initial-cluster" not in word] + QUICK)
        cluster.wait_ready(*ALL)
        ids = {cluster.cluster_of(node) for node in ALL}
        check(len(ids) == 1 and before not in ids, ids)
        check_equal(status_at(cluster.addresses[1], "/v3/kv/range", method="POST", body={"key": b64("kept")}), 400,
                    "a read without a user")
        cluster.log_in(1)
        check_equal((cluster.keys(1), cluster.names(1)), (["kept"], ["m0", "m1", "m2"]), "keys and members")
        check(int(cluster.done(1, "kv/range", key=b64("kept"))["header"]["revision"]) > revision + 2**40,
              "the revision jumps")
        check_equal([path for path in files_in(cluster.dir) if path.match("member/*/*")], [], "files of etcd")


def one_restored_member_grows_again(programs):
    """kubespray, Talos and k0s restore one member. k3s also passes --force-new-cluster, and keeps an extra file
    in the member's data directory."""
    with saved(programs) as cluster:
        cluster.lose(*ALL)
        cluster.restore_by_etcd(1, "--initial-cluster-token=k8s_etcd", alone=True)
        pathlib.Path(cluster.data_dir(1), "name").write_text("m1")
        cluster.does_not_start(1, "names 3 members, which would not share one store")
        cluster.begin_all(FORCE, f"--initial-cluster=m1={cluster.peers[1]}", "--initial-cluster-state=existing",
                          nodes=[1])
        check_equal(cluster.names(1), ["m1"], "the members")
        cluster.terminate(1)
        cluster.begin_all(nodes=[1])
        cluster.add(0, 1)
        check_equal((cluster.keys(0), cluster.names(0)), (["kept"], ["m0", "m1"]), "keys and members")


def a_killed_conversion_is_completed(programs):
    with saved(programs, 1) as cluster:
        folder = pathlib.Path(cluster.data_dir(0))
        command = [programs.vesperd, *cluster.words(0)]

        def stop_after_conversion(name):
            shutil.copytree(folder / "member", cluster.dir + "/copy")
            with socket.create_server(("127.0.0.1", int(cluster.addresses[0].rpartition(":")[2]))):
                check_equal(run(command).returncode, 1, "with its port in use")
            os.rename(cluster.dir + "/copy", folder / name)

        for interrupt in (lambda: killed_beyond(100, command),  # while writing the snapshot
                          lambda: killed_beyond(100_000, command),  # in WAL creation, with RestorationPlan saved
                          lambda: stop_after_conversion("member.converted")):
            cluster.lose(0)
            cluster.restore_by_etcd(0)
            interrupt()
            cluster.begin_all()
            check_equal((cluster.keys(0), list(folder.glob("member*/*/"))), (["kept"], []), "keys, and etcd's folders")


def append_term(path):
    """Appends the hard state with which etcd begins to serve."""
    with open(path, "r+b") as wal:
        while length := struct.unpack("<Q", wal.read(8))[0]:
            last = wal.read((length & 0xffffffff) + (length >> 56 & 7))
        checksum = 0
        for at, byte in enumerate(last[3:]):  # a varint after the record's type
            checksum |= (byte & 0x7f) << 7 * at
            if byte < 0x80:
                break
        state = b"\x08\x02\x10\x01\x18\x01"
        checksum ^= 0xffffffff
        for byte in state:
            checksum ^= byte
            for _ in range(8):
                checksum = checksum >> 1 ^ 0x82f63b78 * (checksum & 1)
        varint = bytes((checksum ^ 0xffffffff) >> 7 * at & 0x7f | 0x80 * (at < 4) for at in range(5))
        record = b"\x08\x03\x10" + varint + b"\x1a\x06" + state
        wal.seek(-8, os.SEEK_CUR)
        wal.write(struct.pack("<Q", len(record)) + record)


def a_served_or_damaged_directory_is_refused_and_stays(programs):
    with saved(programs, 1) as cluster:
        cluster.kill(0)
        folder = pathlib.Path(cluster.data_dir(0))
        own = folder.rename(cluster.dir + "/own")
        wal, database = folder / FIRST_WAL, folder / "member/snap/db"
        for spoil, said in ((lambda: append_term(wal), "data of etcd"),
                            (wal.unlink, "data of etcd"),
                            (lambda: flip(wal, 150), ".wal is damaged: at offset"),
                            (lambda: os.truncate(wal, 150), "cut short"),
                            (lambda: os.truncate(database, 9000), "snap/db is damaged"),
                            (lambda: shutil.copy(cluster.dir + "/saved.db", database), "has changed since"),
                            (database.unlink, "Restore the snapshot again"),
                            (lambda: shutil.copytree(own, folder, dirs_exist_ok=True), "both the files of a node")):
            shutil.rmtree(folder, ignore_errors=True)
            cluster.restore_by_etcd(0)
            spoil()
            before = files_in(folder)
            cluster.does_not_start(0, said)
            check(files_in(folder) == before, f"the directory has changed: {said}")
        shutil.rmtree(folder / "member")
        (folder / "has-member-folder").unlink(missing_ok=True)
        cluster.begin_all()
        check_equal(cluster.keys(0), ["kept"], "the node's own keys")


# --- Forced and recovered clusters ---

def a_forced_member_serves_beside_old_members_and_grows_with_the_flag(programs):
    with saved(programs) as cluster:
        cluster.put(2, "last")
        old = cluster.cluster_of(2)
        for node in ALL:
            cluster.kill(node)
        cluster.begin_all(FORCE, nodes=[2])
        new = cluster.cluster_of(2)
        check(new != old, "it has the old cluster's id")
        check_equal((cluster.keys(2), cluster.names(2)), (["kept", "last"], ["m2"]), "keys and members")

        cluster.begin_all(nodes=[0, 1])
        cluster.put(0, "old")
        cluster.put(2, "new")
        cluster.wait_said(2, "another cluster")
        check_equal((cluster.keys(0), cluster.keys(2)), (["kept", "last", "old"], ["kept", "last", "new"]), "the keys")

        cluster.lose(0, 1)
        for node in 0, 1:
            cluster.add(node, 2, FORCE)
        for node, end in (2, cluster.kill), (0, cluster.terminate):
            end(node)
            cluster.begin_all(FORCE, nodes=[node])
            cluster.wait_said(node, "ignores --force-new-cluster")
            check_equal((cluster.cluster_of(node), cluster.names(node)), (new, ["m0", "m1", "m2"]), "its cluster")
        check_equal(cluster.keys(0), ["kept", "last", "new"], "the keys")


def recovered_directories_start_in_any_order(programs):
    with saved(programs) as cluster:
        cluster.lose(1, 2)
        cluster.kill(0)
        must([programs.vesperctl, "recover-with-data-loss", cluster.data_dir(0), "--into=new", "--nodes=3"],
             cwd=cluster.dir)
        shutil.rmtree(cluster.data_dir(0))
        for node, given in enumerate((2, 0, 1)):
            os.rename(f"{cluster.dir}/new/n{given}", cluster.data_dir(node))
        cluster.refuses([*cluster.words(0), f"--initial-cluster=m0={cluster.peers[0]}"], "restored for 3", status=1)
        for _ in range(2):
            cluster.begin_all()
            check_equal([cluster.keys(node) for node in ALL], [["kept"]] * 3, "the keys")
            for node in ALL:
                cluster.kill(node)


# --- Restores ---

def a_killed_restore_is_refused_and_can_be_repeated(programs):
    with saved(programs, 1) as cluster:
        cluster.lose(0)
        killed_beyond(100, cluster.restoration(0, [programs.vesperctl]))
        cluster.does_not_start(0, "Run the restore again")
        bumped = run(cluster.restoration(0, [programs.vesperctl], f"--bump-revision={10**14}"))
        check(bumped.returncode != 0 and "some clients round" in bumped.stderr, bumped)
        cluster.restore(0)
        cluster.begin_all()
        check_equal(cluster.keys(0), ["kept"], "the keys")


def a_member_of_an_earlier_restore_neither_stops_the_quorum_nor_mixes(programs):
    with saved(programs) as cluster:
        cluster.lose(*ALL)
        for node in ALL:
            cluster.restore(node)
        cluster.begin_all()
        for _ in range(5):
            cluster.put(2, "first")
        cluster.terminate(2)
        cluster.lose(0, 1)
        for node in 0, 1:
            cluster.restore(node)
        cluster.begin_all(nodes=[0, 1])
        cluster.put(0, "second")
        cluster.begin(2)
        cluster.wait_said(2, "another restore")
        cluster.put(1, "third")
        check_equal([cluster.keys(node) for node in (0, 1)], [["kept", "second", "third"]] * 2, "the quorum's keys")
        for key in "second", "third":
            check("kvs" not in (cluster.call(2, "kv/range", key=b64(key), serializable=True) or {}), f"m2 has {key}")


def replace_in_turn(cluster, prepare, *more):
    """The first new member meets two old ones. The last old member meets two new ones."""
    for node in ALL:
        if cluster.processes[node].poll() is None:
            cluster.terminate(node)
        shutil.rmtree(cluster.data_dir(node))
        prepare(node)
        cluster.begin(node, *more)
        wait_until(lambda: cluster.status(node), f"m{node} runs")
        if node == 0:
            cluster.put(1, "old")
            cluster.wait_said(0, "another")
    cluster.wait_ready(*ALL)


def members_that_are_restored_in_turn_wait_for_each_other(programs):
    with saved(programs) as cluster:
        for restore, token in (cluster.restore, "second"), (cluster.restore_by_etcd, "third"):
            for node in ALL:
                os.truncate(cluster.log_file(node), 0)
            flag = "--initial-cluster-token=" + token
            replace_in_turn(cluster, lambda node: restore(node, flag), flag)
            check_equal([cluster.keys(node) for node in ALL], [["kept"]] * 3, "the keys")


def members_that_are_rebuilt_in_turn_with_a_new_token_found_a_cluster(programs):
    with saved(programs) as cluster:
        replace_in_turn(cluster, lambda node: None, "--initial-cluster-token=new")
        check_equal([cluster.keys(node) for node in ALL], [[]] * 3, "the keys")


def a_removal_that_would_lose_the_quorum_is_refused(programs):
    with Members(programs) as cluster:
        cluster.serve("--election-timeout=1500")
        leader = cluster.wait_settled()
        stopped, other = (node for node in ALL if node != leader)
        cluster.kill(stopped)
        check_equal(cluster.call(leader, "cluster/member/remove", ID=other + 1), None, "the removal")
        cluster.put(leader, "later")
        check_equal(cluster.names(other), ["m0", "m1", "m2"], "the members")


# --- Without a quorum ---

def a_backup_needs_a_quorum_unless_it_is_local(programs):
    with Members(programs) as cluster:
        cluster.begin_all()
        cluster.put(1, "kept")
        cluster.enable_users()
        wait_until(lambda: cluster.status(1)["auth"], "m1 has users")
        cluster.lose(0, 2)

        def backup(command, *more, password="pw"):
            return run([programs.vesperctl, "--user=root:" + password, command, cluster.addresses[1], "saved.db",
                        *more], cwd=cluster.dir)

        done = backup("backup", "--timeout=1s")
        check(done.returncode == 1 and "--local" in done.stderr, done)
        done = backup("backup", "--local", password="wrong")
        check(done.returncode == 1 and "password is wrong" in done.stderr, done)
        for command in "backup", "export":
            done = backup(command, "--local")
            check_equal(done.returncode, 0, done)
        cluster.lose(1)
        cluster.restore_by_etcd(1, alone=True)
        cluster.begin_all(f"--initial-cluster=m1={cluster.peers[1]}", nodes=[1])
        cluster.log_in(1)
        check_equal(cluster.keys(1), ["kept"], "the keys")


def a_member_that_cannot_know_its_state_gives_no_copy(programs):
    with Members(programs) as cluster:
        # A member records its applied index after several idle heartbeat intervals. Long intervals let the crash
        # come first.
        cluster.serve("--heartbeat-interval=500", "--election-timeout=2500")

        def crashes_unsure():
            cluster.put(1, "kept")
            for node in ALL:
                cluster.kill(node)
            cluster.begin(1)
            cluster.wait_role(1, "follower")
            if cluster.call(1, "kv/range", key=b64("kept"), serializable=True) is None:
                return True
            cluster.begin_all(nodes=[0, 2])
            return False

        wait_until(crashes_unsure, "a crash right after a write")
        for command in ([programs.vesperctl, "backup", "--local", "--timeout=1s", cluster.addresses[1], "copy"],
                        [*ETCDCTL, "--endpoints", cluster.addresses[1], "snapshot", "save", "copy"]):
            done = run(command, cwd=cluster.dir)
            check(done.returncode != 0 and FORCE in done.stderr and "recover-with-data-loss" in done.stderr, done)
        check_equal(status_at(cluster.monitors[1], "/livez"), 200, "/livez")
        cluster.kill(1)
        cluster.begin_all(FORCE, nodes=[1])
        check_equal(cluster.keys(1), ["kept"], "the keys")


def a_restarted_member_shows_nothing_older(programs):
    with Members(programs) as cluster:
        cluster.begin_all()
        cluster.enable_users()
        for words in "user add reader:pw", "role add all", "role grant-permission all read key":
            cluster.ctl(0, "--user=root:pw", *words.split())
        cluster.log_in(1, "reader")
        reader = cluster.token
        cluster.log_in(1)
        root = cluster.token

        def read(token):
            cluster.token = token
            return cluster.call(1, "kv/range", key=b64("key"), serializable=True)

        for end, has_quorum in ((end, each) for end in (cluster.terminate, cluster.kill) for each in (True, False)):
            cluster.token = root
            cluster.done(1, "auth/user/grant", user="reader", role="all")
            wait_until(lambda: read(reader), "the reader may read")
            cluster.token = root
            wait_until(lambda: cluster.call(1, "auth/user/revoke", name="reader", role="all")
                       or "roles" not in cluster.done(1, "auth/user/get", name="reader"), "the role is revoked")
            shown = cluster.put(1, "key")
            for node in (1,) if has_quorum else (1, 0, 2):
                end(node)
            cluster.begin(1)
            wait_until(lambda: status_at(cluster.monitors[1], "/livez") == 200, "/livez passes")
            status = cluster.call(1, "maintenance/status")
            check(int((status or {}).get("header", {}).get("revision", shown)) >= shown, f"after {shown}: {status}")
            found = wait_until(lambda: read(root), "a read") if has_quorum or end == cluster.terminate else read(root)
            check(not found or int(found["kvs"][0]["mod_revision"]) >= shown, f"after {shown}: {found}")
            check_equal((read(reader), read(None)), (None, None), "reads without the right")
            check_equal(status_at(cluster.monitors[1], "/livez"), 200, "/livez")
            if not has_quorum:
                cluster.begin_all(nodes=[0, 2])


def readiness_means_that_a_write_works(programs):
    with Members(programs) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(cluster.dir + "/notify")
        systemd.settimeout(PATIENCE)
        for _ in "first start", "restart":
            cluster.launch(0, cluster.words(0), {"NOTIFY_SOCKET": cluster.dir + "/notify"})
            wait_until(lambda: status_at(cluster.monitors[0], "/livez") == 200, "it runs")
            check_equal(select.select([systemd], [], [], 0.5)[0], [], "notices without a quorum")
            check("ready to serve" not in cluster.log(0), "it is ready without a quorum")
            for node in 1, 2:
                cluster.launch(node, cluster.words(node))
            check_equal(systemd.recv(100), b"READY=1", "the notice")
            check(cluster.call(0, "kv/put", key=b64("key")), "a put after it")
            cluster.wait_said(0, "ready to serve client requests")
            for node in ALL:
                cluster.kill(node)
            os.truncate(cluster.log_file(0), 0)


if __name__ == "__main__":
    main([
        three_restored_members_become_one_cluster_with_their_users,
        one_restored_member_grows_again,
        a_killed_conversion_is_completed,
        a_served_or_damaged_directory_is_refused_and_stays,
        a_forced_member_serves_beside_old_members_and_grows_with_the_flag,
        recovered_directories_start_in_any_order,
        a_killed_restore_is_refused_and_can_be_repeated,
        a_member_of_an_earlier_restore_neither_stops_the_quorum_nor_mixes,
        members_that_are_restored_in_turn_wait_for_each_other,
        members_that_are_rebuilt_in_turn_with_a_new_token_found_a_cluster,
        a_removal_that_would_lose_the_quorum_is_refused,
        a_backup_needs_a_quorum_unless_it_is_local,
        a_member_that_cannot_know_its_state_gives_no_copy,
        a_restarted_member_shows_nothing_older,
        readiness_means_that_a_write_works,
    ])
