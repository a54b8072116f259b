"""vesperctl history and vesperctl undo."""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import select
import socket
import subprocess
import tarfile
import threading

from support.etcd_client import ALL, Client, error_of, pb, started
from support.harness import ETCDCTL, PATIENCE, PATIENCE_MS, check, check_equal, free_ports, get, main, run, wait_until

INCOMPLETE = 4
# relay() runs its callbacks at the first request that contains this value.
MARK = b"the marked value"


class Store(Client):
    def __init__(self, cluster, node):
        super().__init__(cluster, node)
        self.cluster = cluster
        self.place = {"cwd": cluster.dir, "env": os.environ | {"XDG_STATE_HOME": cluster.dir}}

    def write(self, changes):
        """Writes all `changes` in one transaction, and returns its revision. The value None deletes the key."""
        ops = [{"request_delete_range": {"key": key}} if value is None else
               {"request_put": {"key": key, "value": value}} for key, value in changes.items()]
        return self.kv.Txn(pb.TxnRequest(success=ops), timeout=PATIENCE).header.revision

    def clear(self):
        return self.kv.DeleteRange(pb.DeleteRangeRequest(**ALL), timeout=PATIENCE).header.revision

    def create_and_delete(self, key):
        self.put(key)
        return self.write({key: None})

    def compact(self):
        self.kv.Compact(pb.CompactionRequest(revision=self.range(b"any").header.revision), timeout=PATIENCE)

    def state(self):
        return {each.key: each.value for each in self.range(**ALL).kvs}

    def etcdctl(self, words):
        done = run([*ETCDCTL, "--endpoints", self.address, *words.split()], **self.place)
        check_equal(done.returncode, 0, f"{words}: {done.stderr}")

    def command(self, words, at):
        name, *rest = (word.strip("'") for word in words.split())
        patience = [] if "--timeout" in rest else ["--timeout", PATIENCE_MS]
        return [self.cluster.programs.vesperctl, name, at or self.address, *rest, *patience]

    def ctl(self, words, status=0, says="", at=None, answer=""):
        done = run(self.command(words, at), input=answer, timeout=3 * PATIENCE, **self.place)
        check(done.returncode == status and says in done.stdout + done.stderr,
              f"{words}: status {done.returncode}: {done.stdout[-1000:]}{done.stderr}")
        return done.stdout.splitlines()

    @contextlib.contextmanager
    def at_the_question(self, words, status, *says):
        undo = self.cluster.spawn(self.command(words, None), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, **self.place)
        check(any(line.endswith("to skip\n") for line in undo.stdout), "no difference is shown")
        yield
        output = undo.communicate("y\n", PATIENCE)[0]
        check(undo.returncode == status and all(each in output for each in says), f"{undo.returncode}: {output}")


@contextlib.contextmanager
def one_node(programs, *options):
    with started(programs, 1, *options) as (cluster, leader):
        yield Store(cluster, leader)


@contextlib.contextmanager
def relay(store, before=None, instead_of_reply=None):
    """Yields the address of a TCP proxy for the store's node. At the first request that contains MARK, the proxy calls
    `before` and then forwards the request. If `instead_of_reply` is given, the proxy then calls it, and closes the
    connection without a reply."""
    seen = threading.Event()

    def carry(client, node):
        while True:
            source = select.select([client, node], [], [])[0][0]
            if not (data := source.recv(1 << 20)):
                return
            if is_marked := source is client and MARK in data and not seen.is_set():
                seen.set()
            if is_marked and before:
                before()
            (node if source is client else client).sendall(data)
            if is_marked and instead_of_reply:
                return instead_of_reply()

    def serve():
        while not is_over.is_set():
            with contextlib.suppress(OSError), listener.accept()[0] as client:
                with socket.create_connection(("127.0.0.1", int(store.address.rpartition(":")[2]))) as node:
                    for each in (client, node):
                        each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    carry(client, node)
    is_over, (port,) = threading.Event(), free_ports(1)
    with socket.create_server(("127.0.0.1", port)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{port}"
        finally:
            is_over.set()
            listener.shutdown(socket.SHUT_RDWR)
    check(seen.is_set(), "no request had the marked value")


def history_is_the_same_in_the_cluster_and_in_its_backups(programs):
    with one_node(programs) as store:
        for changes in ({b"p/a": b"1", b"p/b": b""}, {b"p/a": b"2"}, {b"p/a": None}, {b"q": b"other"}):
            store.write(changes)
        lines = ['2 create "p/a" = "1"', '2 create "p/b" = ""', '3 update "p/a" = "2"', '4 delete "p/a"']
        for expected, status in ((lines, 0), (lines[1:2], INCOMPLETE)):
            store.ctl("backup own")
            store.etcdctl("snapshot save etcd.db")
            for source in (None, "own", "etcd.db"):
                check_equal(store.ctl("history p/ --prefix", at=source), expected, "a prefix")
                check_equal(store.ctl("history p/", at=source), [], "a key without changes")
                some = store.ctl("history p/a --from-rev 3 --until-rev 3 --json", status, at=source)
                update = {"revision": 3, "type": "update", "key": "cC9h", "value": "Mg=="}
                check_equal([*map(json.loads, some)], [] if status else [update], "one revision")
            store.put(b"q")
            store.compact()
        check_equal(store.ctl("history p/b --keys-only", says="compacted"), ['2 create "p/b"'], "without values")


def a_transaction_is_taken_back_only_after_a_yes(programs):
    with one_node(programs) as store:
        store.write(before := {b"a": b"1", b"b": b""})
        mistake = store.write({b"a": b"2", b"b": None, b"c": b"3"})
        last = store.put(b"between", b"stays")
        difference = ['update "a" = "1", now "2"', 'create "b" = ""', 'delete "c", now "3"',
                      "1 to create, 1 to update, 1 to delete, 0 to skip"]
        check_equal(store.ctl(f"undo --rev {mistake} --dry-run --yes"), difference, "a dry run")
        for answer in ("", "\n", "n\n", "yesterday\n"):
            check_equal(store.ctl(f"undo --rev {mistake}", 1, "--yes", answer=answer), difference, "without a yes")
        store.ctl(f"undo --rev {mistake}", says="3 undone, 0 skipped", answer="Y\r\n")
        store.ctl(f"undo --rev {mistake}", says="0 to create, 0 to update, 0 to delete, 0 to skip")
        check_equal(store.state(), before | {b"between": b"stays"}, "the keys")
        check_equal(store.range(b"a").header.revision, last + 1, "the revision after one atomic write")


def a_prefix_returns_to_a_revision(programs):
    with one_node(programs) as store:
        good = store.write(before := {b"p/a": b"1", b"p/b": b"1", b"p/same": b"1"})
        store.write({b"p/a": b"2", b"p/new": b"2", b"p0": b"outside"})
        bad = store.write({b"p/a": b"3", b"p/b": None})
        store.put(b"p/later")
        store.ctl(f"undo --exact p/b --to-rev {good} --yes", says="1 undone")
        store.ctl(f"undo --prefix p/ --to-rev {good} --until-rev {bad} --yes", INCOMPLETE, 'skip "p/later"')
        store.ctl(f"undo --prefix p/ --to-rev {good} --yes", says='delete "p/later"')
        check_equal(store.state(), before | {b"p0": b"outside"}, "the keys")
        check_equal(store.range(b"p/same").kvs[0].mod_revision, good, "the revision of an unchanged key")


def keys_that_changed_meanwhile_are_reported_and_kept(programs):
    with one_node(programs) as store:
        store.write({key: b"old" for key in b"a b c d e f".split()})
        mistake = store.write({key: None for key in b"a b c d f".split()} | {b"e": b"wrong"})
        changed, deleted = store.put(b"a", b"new"), store.create_and_delete(b"b")
        check_equal(store.ctl(f"undo --rev {mistake} --dry-run", INCOMPLETE)[:2],
                    [f'skip "a": changed meanwhile, at revision {changed}',
                     f'skip "b": deleted meanwhile, at revision {deleted}'], "the report")
        with store.at_the_question(f"undo --rev {mistake}", INCOMPLETE, '"c": changed', '"d": deleted', '"e": deleted'):
            store.write({b"c": b"new", b"e": None})
            store.create_and_delete(b"d")
        check_equal(store.state(), {b"a": b"new", b"c": b"new", b"f": b"old"}, "the keys")
        check_equal(len(store.ctl("history d")), 4, "the changes of a key that undo must not touch")


def a_key_that_comes_and_goes_just_before_the_write_is_removed_again(programs):
    with one_node(programs) as store:
        store.write({b"a": MARK, b"b": MARK})
        with relay(store, before=lambda: store.create_and_delete(b"a")) as address:
            store.ctl(f"undo --rev {store.clear()} --yes", INCOMPLETE, '"a": deleted meanwhile', at=address)
        check_equal(store.state(), {b"b": MARK}, "the keys")


def a_reply_is_lost_with_the_leader(programs):
    with started(programs, 3) as (cluster, leader):
        store, other = Store(cluster, leader), Store(cluster, cluster.follower_of(leader))
        store.write(before := {b"a": MARK, b"b": b"2"})
        mistake = store.clear()
        with relay(store, instead_of_reply=lambda: wait_until(other.state, "the write") and cluster.kill(leader)) as at:
            store.ctl(f"undo --rev {mistake} --yes", says="2 undone, 0 skipped", at=f"{at},{other.address}")
        check(leader not in cluster.up(), "the leader still runs")
        check_equal((other.state(), other.range(b"a").header.revision), (before, mistake + 1), "one write")


def a_failure_among_several_transactions_in_flight_loses_nothing(programs):
    with one_node(programs, "--max-txn-ops", "1000") as store:
        before = {b"%04d" % number: b"v" for number in range(1000)} | {b"0500": MARK}
        store.write(before)
        with relay(store, instead_of_reply=lambda: None) as at:
            store.ctl(f"undo --rev {store.clear()} --yes", says="1000 undone, 0 skipped", at=at)
        check_equal(store.state(), before, "the keys after lost replies")
        with relay(store, before=lambda: store.put(b"0900", b"newer")) as at:
            store.ctl(f"undo --rev {store.clear()} --yes", INCOMPLETE, "999 undone, 1 skipped", at=at)
        check_equal(store.state(), before | {b"0900": b"newer"}, "the keys after another client's write")


def a_compaction_during_the_run_loses_nothing_and_one_before_it_needs_a_backup(programs):
    with one_node(programs) as store:
        good = store.write(before := {b"a": b"1", b"b": b"2", b"c": b"3"})
        with store.at_the_question(f"undo --rev {store.clear()}", INCOMPLETE, "are compacted"):
            store.create_and_delete(b"other")
            store.compact()
        check_equal(store.state(), before, "the keys")
        mistake = store.clear()
        store.create_and_delete(b"c")
        store.ctl("backup own")
        store.etcdctl(f"compact {mistake}")
        store.ctl(f"undo --rev {mistake} --yes", 1, "backup")
        store.put(b"b", b"new")
        store.compact()
        for words in (f"--rev {mistake}", f"--all --to-rev {good}", f"--exact a --to-rev {good} --backup own"):
            store.ctl(f"undo {words} --yes", 1, "is compacted")
        store.ctl(f"undo --rev {mistake} --backup own --yes", INCOMPLETE, "1 undone, 2 skipped")
        check_equal(store.state(), {b"a": b"1", b"b": b"new"}, "the keys")


def files_of_each_release_are_a_source_if_their_cluster_is_named(programs):
    with one_node(programs) as store:
        folder = pathlib.Path(store.cluster.dir, "old")
        for name in ("1-of-1", "2-of-1", "3-backups"):
            with tarfile.open(pathlib.Path(__file__).parent / f"release_data/format-{name}.tar.xz") as archive:
                archive.extractall(folder)
        first, second = sorted(folder.glob("data-0/*.snap"))  # a backup is a copy of such a file
        own = store.cluster.status(0)["cluster"]
        for file in (first, second, folder / "vesper.backup", folder / "etcd.db"):
            store.clear()
            undo = f"undo --prefix key --backup {file} --yes"
            refusal = run(store.command(undo, None), **store.place)
            check(refusal.returncode == 1 and f"leads to cluster {own}" in refusal.stderr, refusal)
            store.ctl(f"{undo} --from-cluster {own}", 1, f"--from-cluster names {own}")
            check_equal(store.state(), {}, "the keys after the refusals")
            advice = re.search("--from-cluster .*", refusal.stderr)
            store.ctl(f"{undo} {advice[0]}", says="12 undone")
            check_equal(store.state()[b"key 6"], b"plain", f"a value from {file.name}")
            store.ctl("history key --prefix", says='"key 6" = "plain"', at=file)


def live_leases_are_attached_and_ended_ones_are_reported(programs):
    with one_node(programs) as store:
        for lease in (1, 2, 3):
            store.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=100_000), timeout=PATIENCE)
            store.put(b"k%d" % lease, lease=lease)
        ended = store.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=1), timeout=PATIENCE).header.revision
        with store.at_the_question(f"undo --rev {store.clear()}", INCOMPLETE, '"k2": its lease 2 has ended'):
            store.etcdctl("lease revoke 2")
        store.ctl(f"undo --rev {ended} --yes", INCOMPLETE, "its lease 1 has ended")
        for says in ("without its lease", "0 to create"):
            store.ctl(f"undo --rev {ended} --yes --drop-ended-leases", says=says)
        store.ctl(f"undo --rev {store.put(b'k3')} --yes", says="lease 3")
        check_equal({each.key: each.lease for each in store.range(**ALL).kvs}, {b"k1": 0, b"k3": 3}, "the leases")


def any_bytes_return_and_stay_text_on_the_terminal(programs):
    with one_node(programs) as store:
        odd = [b"\0", b"\xff\xff", bytes(range(256)), b"\x1b[2J\r\n\x7f", "\u009b\u202e".encode(), "é".encode() * 99]
        store.write(before := {each: each for each in odd})
        listed = map(json.loads, store.ctl("history '' --prefix --json"))
        check_equal([base64.b64decode(each["value"]) for each in listed], odd, "the values in JSON")
        lines = store.ctl("history '' --prefix") + store.ctl(f"undo --rev {store.clear()} --yes", says="ééé")
        check(len(lines) == 2 * len(odd) + 2 and all(map(str.isprintable, lines)), f"the output: {lines}")
        check_equal(store.state(), before, "the keys")
        store.put(b"long", b"x" * 500 + b"right")
        store.ctl(f"undo --rev {store.put(b'long', b'x' * 500 + b'wrong')} --dry-run", says='xright" (505 bytes)')


def writes_fit_the_limits_of_the_cluster(programs):
    for operations, size in ((1, 1536 * 1024), (3, 8192)):
        with one_node(programs, "--max-txn-ops", operations, "--max-request-bytes", size) as store:
            check("too large" in error_of(store.put, b"k0", b"x" * size), "the limit is higher")
            before = {b"k%d" % i: b"x" * (size - 8 if i < 3 else 10) for i in range(20)}
            for key, value in before.items():
                store.put(key, value)
            store.put(b"a" * 1000, b"x" * (size - 1010))  # too large once undo adds its comparison of the key
            store.ctl(f"undo --rev {store.clear()} --yes", INCOMPLETE, 'aaa": too large')
            check(store.state() == before, "the keys differ")


def a_user_needs_rights_only_for_the_named_keys(programs):
    with one_node(programs) as store:
        store.write({b"own/a": b"1", b"read/a": b"2", b"secret": b"3"})
        undo = f"undo --rev {store.clear()} --yes"
        for words in ("user add root:pw", "user add ann:pw", "role add r", "user grant-role ann r",
                      "role grant-permission r readwrite own/ --prefix", "role grant-permission r read read/ --prefix",
                      "auth enable"):
            store.etcdctl(words)
        store.ctl(undo, 1, "--user")
        store.place["env"]["VESPERCTL_USER"] = "ann:pw"
        for words in (undo, "history secret", f"{undo} --prefix own"):
            check_equal(store.ctl(words, 1, "permission denied"), [], "what is shown")
        store.ctl(f"{undo} --prefix read/", 1, "permission denied")
        store.ctl(f"{undo} --prefix own/", says="1 undone")
        store.place["env"]["VESPERCTL_USER"] = "root:pw"
        store.ctl(undo, says="2 undone")


def mistakes_have_their_exit_status(programs):
    with one_node(programs) as store:
        store.put(b"a")
        for words in ("undo", "undo --to-rev 1", "undo --rev 0", "undo --rev 2 --to-rev 1", "undo --backup x",
                      "undo --rev 2 --exact ''", "undo --exact a --to-rev 2 --until-rev 1", "history ''",
                      "undo --to-rev 1 --prefix --yes"):
            store.ctl(words, 2)
        for words, says in (("--rev 3", "newest is 2"), ("--exact a --to-rev 3", "newest is 2"), ("--rev 1", "none"),
                            ("--rev 2 --exact b", "none"), ("--exact a --backup missing", "missing")):
            store.ctl(f"undo {words} --yes", 1, says)
        check_equal(store.state(), {b"a": b"v"}, "the keys")
        store.cluster.kill(0)
        for words in ("undo --rev 2", "history a"):
            store.ctl(f"{words} --timeout 200", 3, "cannot be reached")


def kill_halfway_and_repeat(store, count, words_for):
    keys = [b"k/%06d" % number for number in range(count)]
    expected = {key: key if number < count // 2 else MARK for number, key in enumerate(keys)}
    for first in range(0, count, 125):
        store.write({key: expected[key] for key in keys[first:first + 125]})
    words, stop = words_for(store.clear()), threading.Event()

    def write():
        for number in range(count):
            key = keys[1 + number * 7919 % (count - 3)]
            store.put(key, b"the writer's")
            expected[key] = b"the writer's"
            if stop.wait(0.02):
                return
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as at_end:
        at_end.callback(stop.set)
        with relay(store, before=lambda: undo.kill()) as address:
            undo = store.cluster.spawn(store.command(words, address), stdout=subprocess.DEVNULL, **store.place)
            wait_until(lambda: store.range(keys[0]).count, "the first write")
            writer = pool.submit(write)
            check_equal(undo.wait(PATIENCE), -9, "the end of the first run")
        check(count // 3 < store.range(**ALL, count_only=True).count < count, "it was not killed halfway")
        store.write({keys[0]: None, keys[-2]: b"between the runs", b"k/new": b"between the runs"})
        store.create_and_delete(keys[-1])
        lines = store.ctl(words, INCOMPLETE)
    writer.result()
    expected |= {keys[-2]: b"between the runs", b"k/new": b"between the runs"}
    del expected[keys[0]], expected[keys[-1]]
    check_equal(sorted(store.state().items() ^ expected.items())[:10], [], "the wrong keys")
    skipped = {line.split('"')[1].encode() for line in lines if line.startswith("skip")}
    check({keys[0], *keys[-2:]} <= skipped, "a changed key is not reported")
    check_equal([key for key in skipped if expected.get(key) in (key, MARK)], [], "keys reported without a change")


def a_delete_of_100_000_keys_is_undone_despite_a_kill_and_a_writer(programs):
    with one_node(programs) as store:
        kill_halfway_and_repeat(store, 100_000, lambda mistake: f"undo --rev {mistake} --yes")


def the_second_run_for_a_prefix_knows_where_the_first_began(programs):
    with one_node(programs) as store:
        kill_halfway_and_repeat(store, 10_000, lambda mistake: f"undo --prefix k/ --to-rev {mistake - 1} --yes")
        check_equal(os.listdir(f"{store.cluster.dir}/vesper"), [], "the plans after the end")


def a_large_delete_stays_in_the_history_until_new_writes_need_its_room(programs):
    with one_node(programs, "--history-size", "1") as store:
        for number in range(40):
            store.put(b"%d" % number, bytes(100_000))
        mistake = store.clear()
        for _ in range(2):  # in the second round, the node has restarted from a snapshot
            store.put(b"small")
            store.ctl(f"undo --rev {mistake} --dry-run", says="40 to create")
            store.etcdctl("defrag")
            store.cluster.kill(0)
            store = Store(store.cluster, store.cluster.start_all("--history-size", "1"))
        for _ in range(20):
            store.put(b"busy", bytes(100_000))
        wait_until(lambda: "to make room" in store.cluster.log(0), "the line in the log")
        store.ctl(f"undo --rev {mistake} --dry-run", 1, "is compacted")


def a_saved_plan_outlasts_its_source(programs):
    with one_node(programs) as store:
        before = {b"%03d" % number: MARK if number == 200 else b"v" for number in range(300)}
        for key, value in before.items():
            store.put(key, value)
        words = f"undo --rev {(mistake := store.clear())} --yes"
        with relay(store, before=lambda: undo.kill()) as address:
            undo = store.cluster.spawn(store.command(words, address), stdout=subprocess.DEVNULL, **store.place)
            check_equal(undo.wait(PATIENCE), -9, "the end of the first run")
        store.etcdctl(f"compact {mistake}")
        plan, = pathlib.Path(store.cluster.dir, "vesper").iterdir()
        check_equal(plan.stat().st_mode & 0o777, 0o600, "its mode")
        whole = plan.read_bytes()
        for damaged in whole[:-20], whole.replace(MARK, MARK.upper()):
            plan.write_bytes(damaged)
            store.ctl(words, 1, "is damaged")
        plan.write_bytes(whole)
        store.ctl(words, says="continuing")
        check_equal(store.state(), before, "the keys")


def skipped_values_are_reported_as_kept_only_if_the_plan_was_saved(programs):
    with one_node(programs) as store:
        for folder, is_saved in ("/dev/null", False), (store.cluster.dir, True):
            store.place["env"] |= {"XDG_STATE_HOME": folder, "TMPDIR": folder}
            store.lease.LeaseGrant(pb.LeaseGrantRequest(ID=1, TTL=100_000), timeout=PATIENCE)
            store.put(b"leased", lease=1)
            store.put(b"plain", MARK)
            words = f"undo --rev {store.clear()} --yes"
            store.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=1), timeout=PATIENCE)

            with relay(store, before=store.compact) as address:
                done = run(store.command(words, address), timeout=3 * PATIENCE, **store.place)

            check("1 undone, 1 skipped" in done.stdout, done.stdout + done.stderr)
            check_equal("so they stay in" in done.stderr, is_saved, done.stderr)


def json_types_return(programs):
    with one_node(programs) as store:
        values = {"a": False, "b": "false", "c": {"d": [1.5, None]}}
        for key, value in values.items():
            store.cluster.put_done(key, value)
        store.ctl(f"undo --rev {store.clear()} --yes", says="3 undone")
        store.ctl(f"undo --rev {store.put(b'a', b'false')} --yes", says="1 undone")
        store.ctl("backup own")
        store.clear()
        store.ctl("undo --backup own --all --yes", says="3 undone")
        check_equal({key: get(store.address, key).json["payload"]["value"] for key in values}, values, "the values")


def a_lock_changes_hands_only_on_request(programs):
    with one_node(programs) as store:
        for lease in (10, 11):
            store.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=100_000), timeout=PATIENCE)
        store.put(b"leader", b"first", lease=10)
        undo = f"undo --all --yes --to-rev {store.put(b'lock/a', lease=10)}"
        store.clear()
        store.put(b"leader", b"second", lease=11)
        store.put(b"lock/b", lease=11)
        store.ctl(undo, INCOMPLETE, "0 to create, 0 to update, 0 to delete, 3 to skip")
        store.ctl(undo + " --include-locks", says="3 undone")


def a_lease_with_foreign_keys_holds_up_only_its_own(programs):
    with one_node(programs) as store:
        store.lease.LeaseGrant(pb.LeaseGrantRequest(ID=1, TTL=100_000), timeout=PATIENCE)
        for key, lease in (b"own/a", 0), (b"own/b", 1), (b"own/c", 0), (b"foreign", 1):
            store.put(key, lease=lease)
        mistake = store.write(dict.fromkeys([b"own/a", b"own/b", b"own/c"]))
        for words in ("user add root:pw", "user add ann:pw", "role add r", "user grant-role ann r",
                      "role grant-permission r readwrite own/ --prefix", "auth enable"):
            store.etcdctl(words)
        store.place["env"]["VESPERCTL_USER"] = "ann:pw"
        lines = store.ctl(f"undo --rev {mistake} --prefix own/ --yes", INCOMPLETE, "2 undone, 1 skipped")
        check(lines[-2].startswith('skip "own/b": this user may not'), lines)


if __name__ == "__main__":
    main([a_large_delete_stays_in_the_history_until_new_writes_need_its_room, a_saved_plan_outlasts_its_source,
          skipped_values_are_reported_as_kept_only_if_the_plan_was_saved,
          json_types_return, a_failure_among_several_transactions_in_flight_loses_nothing,
          a_lock_changes_hands_only_on_request, a_lease_with_foreign_keys_holds_up_only_its_own,
          history_is_the_same_in_the_cluster_and_in_its_backups, a_transaction_is_taken_back_only_after_a_yes,
          a_prefix_returns_to_a_revision, keys_that_changed_meanwhile_are_reported_and_kept,
          a_key_that_comes_and_goes_just_before_the_write_is_removed_again, a_reply_is_lost_with_the_leader,
          a_compaction_during_the_run_loses_nothing_and_one_before_it_needs_a_backup,
          files_of_each_release_are_a_source_if_their_cluster_is_named,
          live_leases_are_attached_and_ended_ones_are_reported,
          any_bytes_return_and_stay_text_on_the_terminal, writes_fit_the_limits_of_the_cluster,
          a_user_needs_rights_only_for_the_named_keys, mistakes_have_their_exit_status,
          a_delete_of_100_000_keys_is_undone_despite_a_kill_and_a_writer,
          the_second_run_for_a_prefix_knows_where_the_first_began], calm=True)
