#!/usr/bin/python3
"""Moves snapshots between vesper and a real etcd, in both directions. Uses the first etcd on the PATH."""

import gzip
import hashlib
import json
import os
import pathlib
import random
import shutil
import struct
import time

from etcd3.etcdrpc import rpc_pb2 as pb

from support.etcd_client import ALL, Client, error_of, started
from support.etcd_deployment import Deployment
from support.harness import (ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, get, main, run,
                             wait_until)

ETCDUTL = ["etcdutl"] if shutil.which("etcdutl") else ETCDCTL  # etcd 3.4 has no etcdutl
ROOT = "--user=root:sésame"
START_OF_2026 = 1_767_225_600
KEEP_HISTORY = "--bump-revision=0"


def succeeds(*command):
    done = run(command)
    check_equal(done.returncode, 0, f"exit status of {command}: {done.stderr}")
    return done


def refused(why, *command):
    done = run(command)
    check(done.returncode in (1, 2) and why in done.stderr,
          f"{command}: {done.returncode}, without '{why}': {done.stderr}")
    return done


def ctl(cluster, *words, node=0):
    return [*ETCDCTL, "--endpoints", cluster.addresses[node], *words]


def saved(cluster, *login):
    succeeds(*ctl(cluster, *login, "snapshot", "save", f"{cluster.dir}/saved"))
    return f"{cluster.dir}/saved"


def form_of(file):
    return "etcd" if run([*ETCDUTL, "snapshot", "status", file]).returncode == 0 else "vesper"


class Members(Cluster):
    """A cluster of etcd or of vesper, with etcd's flags. The spare addresses are its peer URLs."""

    def __init__(self, programs, is_etcd, size=1):
        super().__init__(programs, size, spare=size)
        self.server = "etcd" if is_etcd else programs.vesperd
        self.restorer = [*ETCDUTL, "snapshot", "restore"] if is_etcd else [programs.vesperctl, "restore"]

    def identity(self, node):
        members = [f"m{number}={url}" for number, url in enumerate(self.spare)]
        return [f"--name=m{node}", f"--data-dir={self.data_dir(node)}",
                f"--initial-advertise-peer-urls={self.spare[node]}",
                "--initial-cluster=" + ",".join(members[node:] + members[:node])]

    def launch(self, node, *flags):
        url = self.addresses[node]
        with open(self.log_file(node), "a") as log:
            self.processes[node] = self.spawn(
                [self.server, *self.identity(node), f"--listen-peer-urls={self.spare[node]}",
                 f"--listen-client-urls={url}", f"--advertise-client-urls={url}", *flags],
                stderr=log, env={**os.environ, "HOME": self.dir})

    def serve(self, file=None, *flags):
        for node in range(len(self.addresses)):
            if file:
                succeeds(*self.restorer, file, *self.identity(node), *flags)
            self.launch(node)
        for url in self.addresses:
            wait_until(lambda: run(["curl", "-sf", "--noproxy", "*", url + "/health"]).returncode == 0,
                       f"{url} is healthy")
        return Client(self, 0)


def fill(client, writes=300):
    """Writes leases and random keys, so that key order differs from revision order. Then compacts about half of the
    history, and returns the compacted revision."""
    draw, leases = random.Random(1), [0, 1, 256, 2**62]
    for lease in leases[1:]:
        client.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=1000 + lease % 7))
    client.put(b"\xff\0large", draw.randbytes(1_400_000))
    for number in range(writes):
        keys = [b"%03d" % each for each in draw.sample(range(400), draw.randint(1, 4))]
        puts = [{"request_put": {"key": key, "value": draw.randbytes(draw.choice([0, 9, 5000])),
                                 "lease": draw.choice(leases)}}
                for key in keys]
        revision = client.kv.Txn(pb.TxnRequest(success=puts)).header.revision
        if number == writes // 2:
            compacted = revision
        if number % 10 == 9:
            client.kv.DeleteRange(pb.DeleteRangeRequest(key=keys[0], range_end=keys[0][:2] + b"a"))
    client.kv.Compact(pb.CompactionRequest(revision=compacted, physical=True))
    return compacted


def observed(client, compacted):
    now, events = client.range(**ALL), []
    request = pb.WatchRequest(create_request={"start_revision": compacted + 1, "prev_kv": True, **ALL})
    for reply in client.watch.Watch(iter([request]), timeout=PATIENCE):
        events += reply.events
        if events and events[-1].kv.mod_revision == now.header.revision:
            break
    ids = sorted(int(each["ID"]) for each in ask(client.address, "POST", "/v3/lease/leases", {}).json["leases"])
    leases = [client.lease.LeaseTimeToLive(pb.LeaseTimeToLiveRequest(ID=each, keys=True)) for each in ids]
    return {"revision": now.header.revision, "keys": now.kvs, "events": events,
            "oldest keys": client.range(**ALL, revision=compacted).kvs,
            "compaction": error_of(client.range, b"k", revision=compacted - 1),
            "leases": [(each.ID, each.grantedTTL, sorted(each.keys)) for each in leases]}


def check_same(found, expected, where):
    check_equal([name for name in expected if found[name] != expected[name]], [], f"what differs in {where}")


def add_users(cluster):
    for words in ("user add root:sésame", "user grant-role root root", "user add ann:first",
                  "user add bob --no-password",
                  "role add reader", "role grant-permission reader read a c", "user grant-role ann reader", "put b 1",
                  "auth enable"):
        succeeds(*ctl(cluster, *words.split()))


def check_users(cluster, password_of_ann):
    refused("authentication failed", *ctl(cluster, "--user=ann:wrong", "get", "b"))
    ann = f"--user=ann:{password_of_ann}"
    check_equal(succeeds(*ctl(cluster, ann, "get", "b")).stdout, "b\n1\n", "what ann reads")
    refused("permission denied", *ctl(cluster, ann, "put", "b", "2"))
    refused("user name is empty", *ctl(cluster, "get", "b"))
    check_equal(succeeds(*ctl(cluster, ROOT, "user", "list")).stdout.split(), ["ann", "bob", "root"], "the users")


def everything_goes_from_etcd_to_three_members_and_back(programs):
    with Members(programs, True) as old, Members(programs, False, 3) as new, Members(programs, True) as back:
        source = old.serve()
        compacted = fill(source)
        expected = observed(source, compacted)
        os.makedirs(new.data_dir(1) + "/lost+found")
        client = new.serve(saved(old), KEEP_HISTORY)
        for node in range(3):
            check_same(observed(Client(new, node), compacted), expected, f"member {node}")
        for each in source, client:
            each.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=256))
        expected = observed(source, compacted)

        file = saved(new)
        succeeds(*ETCDUTL, "snapshot", "status", file)
        succeeds(programs.vesperctl, "backup", new.addresses[0], f"{new.dir}/backup")
        succeeds(programs.vesperctl, "export", f"{new.dir}/backup", f"{new.dir}/export")
        succeeds(*ETCDUTL, "snapshot", "status", f"{new.dir}/export")
        client = back.serve(file)
        check_same(observed(client, compacted), expected, "etcd")

        # Make etcd rewrite the bbolt pages that vesper has generated.
        client.kv.DeleteRange(pb.DeleteRangeRequest(key=b"0", range_end=b"3"))
        client.kv.Compact(pb.CompactionRequest(revision=client.put(b"k"), physical=True))
        succeeds(*ETCDUTL, "snapshot", "status", saved(back))
        succeeds(*ctl(back, "defrag"))
        with Cluster(programs, 1) as again:
            succeeds(programs.vesperctl, "restore", saved(back), f"{again.dir}/new", "--nodes=1", KEEP_HISTORY)
            again.start(0, data_dir=f"{again.dir}/new/n0")
            found, wanted = Client(again, again.wait_leader()).range(**ALL), client.range(**ALL)
            check((found.header.revision, found.kvs) == (wanted.header.revision, wanted.kvs), "the second move differs")


def passwords_work_in_both_directions(programs):
    with Members(programs, True) as old, Members(programs, False, 3) as new, Members(programs, True) as back:
        old.serve()
        add_users(old)
        new.serve(saved(old, ROOT))
        login = {"name": "ann", "password": "first"}
        token = ask(new.addresses[1], "POST", "/v3/auth/authenticate", login).json["token"]
        reply = ask(new.addresses[2], "POST", "/v3/kv/range", {"key": "Yg=="}, {"Authorization": token})
        check_equal(reply.status, 200, "the first token, at another member")
        check_users(new, "first")
        run(ctl(new, ROOT, "user", "passwd", "ann", "--interactive=false"), input="second\n", check=True)
        back.serve(saved(new, ROOT))
        check_users(back, "second")

        run(ctl(back, ROOT, "user", "passwd", "ann", "--interactive=false"), input="third\n", check=True)
        with Members(programs, False) as again:
            again.serve(saved(back, ROOT))
            refused("authentication failed", *ctl(again, "--user=ann:second", "get", "b"))
            check_users(again, "third")


def a_snapshot_keeps_ended_tokens_and_forbidden_passwords(programs):
    with Members(programs, False) as old, Members(programs, False) as new:
        old.serve()
        add_users(old)
        login = {"name": "ann", "password": "first"}
        token = ask(old.addresses[0], "POST", "/v3/auth/authenticate", login).json["token"]
        succeeds(*ctl(old, ROOT, "auth", "disable"))
        new.serve(saved(old))
        run(ctl(new, "user", "passwd", "bob", "--interactive=false"), input="new\n", check=True)
        succeeds(*ctl(new, "auth", "enable"))
        refused("authentication failed", *ctl(new, "--user=bob:new", "get", "b"))
        reply = ask(new.addresses[0], "POST", "/v3/kv/range", {"key": "Yg=="}, {"Authorization": token})
        check_equal(reply.status, 401, "the old token")


def etcds_tools_see_a_bumped_revision(programs):
    for flags in ["--bump-revision=1000", "--mark-compacted"], []:
        with Members(programs, False) as old, Members(programs, False) as new:
            before = old.serve().put(b"k")
            revision = new.serve(saved(old), *flags).range(b"k").header.revision
            check(revision == before + 1000 if flags else 2**40 < revision < 10**14,
                  f"the revision {revision} with {flags}")
            file = saved(new)
            status = json.loads(succeeds(*ETCDUTL, "snapshot", "status", file, "-w", "json").stdout)
            check_equal(status["revision"], revision, "the revision of the file")
            for is_etcd, keep in (True, []), (False, [KEEP_HISTORY]):
                with Members(programs, is_etcd) as again:
                    found = again.serve(file, *keep).range(**ALL)
                    check_equal((found.header.revision, [each.key for each in found.kvs]), (revision, [b"k"]),
                                again.server)


def the_first_login_does_not_change_a_long_password(programs):
    with Members(programs, True) as old, Members(programs, False) as new:
        old.serve()
        root = "root:" + "p" * 72
        for words in (f"user add {root}", "user grant-role root root", "auth enable"):
            succeeds(*ctl(old, *words.split()))
        new.serve(saved(old, f"--user={root}"))
        succeeds(*ctl(new, f"--user={root}typo", "get", "k"))
        refused("authentication failed", *ctl(new, f"--user={root[:-1]}", "get", "k"))
        run(ctl(new, f"--user={root}", "user", "passwd", "root", "--interactive=false"), input="p" * 73, check=True)
        refused("authentication failed", *ctl(new, f"--user={root}typo", "get", "k"))
        succeeds(*ctl(new, f"--user={root}p", "get", "k"))


def passwords_without_bcrypt_never_lock_root_out_silently(programs):
    with started(programs, 1) as (old, _), Members(programs, True) as back, Members(programs, False) as own:
        add_users(old)
        check(run([*ETCDUTL, "snapshot", "status", saved(old, ROOT)]).returncode != 0, "etcd takes the file")
        own.serve(f"{old.dir}/saved")
        check_users(own, "first")
        check(run([*ETCDUTL, "snapshot", "status", saved(own, ROOT)]).returncode != 0, "etcd takes the second file")
        wait_until(lambda: "could not check root's password" in own.log(0), "a warning")

        export = [programs.vesperctl, ROOT, "export", old.addresses[0], f"{back.dir}/export"]
        refused("--root-password-file", *export)
        check_equal([name for name in os.listdir(back.dir) if "export" in name], [], "files of a refused export")
        pathlib.Path(old.dir, "password").write_text("sésame\r\n", encoding="utf-8-sig")
        warnings = succeeds(*export, "--root-password-file", f"{old.dir}/password").stderr
        check('"ann"' in warnings and "bob" not in warnings, warnings)
        back.serve(f"{back.dir}/export")
        refused("user name is empty", *ctl(back, "get", "b"))
        refused("authentication failed", *ctl(back, "--user=ann:first", "get", "b"))
        with Members(programs, False) as again:
            again.serve(saved(back, ROOT))
            check_users(again, "first")


def a_store_that_exceeds_the_buffers_is_saved_and_restored(programs):
    with (started(programs, 1, "--memory-limit", "64") as (old, _), Cluster(programs, 2) as new,
          Members(programs, True) as back):
        client = Client(old, 0)
        old.put_done("json", {"a": [1]})
        for number in random.Random(2).sample(range(100), 100):
            revision = client.put(b"%d" % number, os.urandom(60_000))
        client.kv.Compact(pb.CompactionRequest(revision=revision))
        keys = client.range(**ALL).kvs
        file = saved(old)
        plain = client.range(**ALL)
        plain.DiscardUnknownFields()  # etcd has no mark for a JSON value
        check(back.serve(file).range(**ALL).kvs == plain.kvs, "the keys differ in etcd")
        restored_at = (time.time() - START_OF_2026) * 10**5
        succeeds(programs.vesperctl, "restore", file, f"{new.dir}/new", "--nodes=2")
        for node in range(2):
            new.start(node, data_dir=f"{new.dir}/new/n{node}")
        check_equal(new.get_until_answered("json").json, get(old.addresses[0], "json").json, "a JSON value")
        found = Client(new, 0).range(**ALL)
        check(found.kvs == keys, "the keys differ in vesper")
        check(restored_at <= found.header.revision <= (time.time() - START_OF_2026) * 10**5,
              f"the revision {found.header.revision}")


def vespers_form_can_be_chosen(programs):
    with started(programs, 1, "--snapshot-form", "vesper") as (old, _), Members(programs, False) as new:
        Client(old, 0).put(b"k", b"v")
        file = saved(old)
        check_equal(form_of(file), "vesper", "the form after a start by id")
        check_equal(new.serve(file).range(b"k").kvs[0].value, b"v", "the restored value")
        new.terminate(0)
        new.launch(0, "--snapshot-form=vesper")
        new.wait_leader()
        check_equal(form_of(saved(new)), "vesper", "the form after a start with etcd's flags")


def a_second_restore_gives_no_voter_of_the_first_cluster(programs):
    with started(programs, 1) as (old, _), Members(programs, False, 3) as new:
        file, token = saved(old), "--initial-cluster-token=t"
        check_equal(form_of(file), "etcd", "the default form")
        restore = [*new.restorer, file]
        refused("--node", *restore, f"{new.dir}/a", "--node=1")
        refused("excludes", *restore, f"{new.dir}/a", token)
        ids = [succeeds(*restore, f"{new.dir}/{name}", "--nodes=1").stdout.split()[1] for name in "ab"]
        check(ids[0] != ids[1], "two restores into a directory have the same cluster id")

        client = new.serve(file, token)
        wait_until(lambda: new.addresses[1] in run(ctl(new, "member", "list")).stdout, "m1 has published")
        client.put(b"k")
        new.kill(1)
        shutil.rmtree(new.data_dir(1))
        succeeds(*restore, *new.identity(1), token)
        new.launch(1)
        check(new.processes.pop(1).wait(PATIENCE) != 0 and "another data directory" in new.log(1), new.log(1))


def the_database_of_a_stopped_member_is_read_when_asked(programs):
    with Members(programs, True) as old, Members(programs, False) as new:
        revision = old.serve().put(b"k")
        database = f"{old.data_dir(0)}/member/snap/db"
        refused("is in use", *new.restorer, database, *new.identity(0), "--skip-hash-check")
        old.terminate(0)
        refused("add --skip-hash-check", *new.restorer, database, *new.identity(0))
        refused("is a directory", *new.restorer, old.data_dir(0), *new.identity(0))
        refused("is not empty", *new.restorer, database, "--data-dir", old.data_dir(0))
        client = new.serve(database, "--skip-hash-check", "--bump-revision=1000", "--mark-compacted")
        found = client.range(b"k")
        check_equal((found.header.revision, found.kvs[0].mod_revision), (revision + 1000, revision), "the revisions")
        check("compacted" in error_of(client.range, b"k", revision=revision), "the old revision can be read")


def damaged_files_are_refused_by_name(programs):
    with Members(programs, True) as old:
        fill(old.serve(), writes=20)
        succeeds(*ctl(old, "defrag"))  # leaves no old pages
        whole = pathlib.Path(saved(old)).read_bytes()
        size, = struct.unpack_from("<I", whole, 24)
        branch = next(at for at in range(0, len(whole), size)
                      if struct.unpack_from("<QH", whole, at) == (at // size, 1))
        leaf = size * struct.unpack_from("<Q", whole, branch + 24)[0]

        def edited(at, form, number):
            content = bytearray(whole[:-32])
            struct.pack_into(form, content, at, number)
            return content + hashlib.sha256(content).digest()

        for why, content in {"is empty": b"", "is cut short": whole[:len(whole) // 2], "has no SHA-256": whole[:-1],
                             "does not have the SHA-256": whole[:-32] + bytes(32),
                             "is compressed": gzip.compress(whole),
                             "neither of its two meta pages": whole[:30] + bytes(2 * size) + whole[30 + 2 * size:],
                             "part of a cycle": edited(branch + 24, "<Q", branch // size),
                             "outside the database": edited(branch + 24, "<Q", 2**64 - 1),
                             "overflows the database": edited(leaf + 12, "<I", 2**32 - 1),
                             "too many elements": edited(branch + 10, "<H", 65535),
                             "invalid offset": edited(leaf + 20, "<I", 2**32 - 16),
                             "overflows its page": edited(leaf + 28, "<I", 2**32 - 1)}.items():
            pathlib.Path(old.dir, "bad.db").write_bytes(content)
            done = refused(why, programs.vesperctl, "restore", f"{old.dir}/bad.db", "--data-dir", f"{old.dir}/new")
            check("bad.db" in done.stderr and not os.path.exists(f"{old.dir}/new"), done.stderr)

        pathlib.Path(old.dir, "bad.db").write_bytes(whole.replace(b"large", b"lorge"))
        for name in ("saved", "bad.db"):
            done = succeeds(programs.vesperctl, "export", f"{old.dir}/{name}", f"{old.dir}/copy", "--skip-hash-check")
            check_equal("may be wrong" in done.stderr, name == "bad.db", f"a warning about {name}")


def a_pipe_is_not_replaced_by_a_backup(programs):
    with started(programs, 1) as (old, _):
        os.mkfifo(f"{old.dir}/pipe")
        os.symlink("/proc/self/fd/1", f"{old.dir}/stdout")
        for command in ("backup", "export"):
            words = [programs.vesperctl, command, old.addresses[0]]
            refused("name a regular file", *words, f"{old.dir}/pipe")
            refused("name a regular file", "sh", "-c", '"$@" > "$0"', f"{old.dir}/out", *words, f"{old.dir}/stdout")


def etcd_does_not_start_on_a_directory_of_vesper(programs):
    with Deployment(programs) as cluster:
        cluster.serve()
        cluster.ctl(0, "put", "a", "1")
        cluster.kill(0)
        for more in [], ["--wal-dir=wal"]:
            done = run(["etcd", *cluster.words(), *more], cwd=cluster.dir)
            check(done.returncode != 0 and "member/snap" in done.stderr, done)
        cluster.serve()
        check_equal(cluster.ctl(0, "get", "a"), "a\n1\n", "the key")
        succeeds(programs.vesperctl, "backup", cluster.addresses[0], f"{cluster.dir}/backup")
        succeeds(programs.vesperctl, "restore", f"{cluster.dir}/backup", "--data-dir", f"{cluster.dir}/restored")
        cluster.kill(0)
        done = run(["etcd", *cluster.words(), "--data-dir=restored"], cwd=cluster.dir)
        check(done.returncode != 0 and "member/snap" in done.stderr, done)


if __name__ == "__main__":
    main([everything_goes_from_etcd_to_three_members_and_back, passwords_work_in_both_directions,
          passwords_without_bcrypt_never_lock_root_out_silently, the_first_login_does_not_change_a_long_password,
          a_store_that_exceeds_the_buffers_is_saved_and_restored, a_pipe_is_not_replaced_by_a_backup,
          a_snapshot_keeps_ended_tokens_and_forbidden_passwords, etcds_tools_see_a_bumped_revision,
          vespers_form_can_be_chosen, a_second_restore_gives_no_voter_of_the_first_cluster,
          the_database_of_a_stopped_member_is_read_when_asked, damaged_files_are_refused_by_name,
          etcd_does_not_start_on_a_directory_of_vesper], calm=True)
