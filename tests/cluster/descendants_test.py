"""A backup or an export is replaced or pruned only by its descendant."""

import json
import shutil
from pathlib import Path

from archives import OPTIONS, unpack
from support.certificates import must
from support.harness import ETCDCTL, Cluster, ask, check, check_equal, flip, main, run

COMMANDS = (["backup"], ["backup", "--local"], ["export"])


def write(cluster, command, name):
    """Runs the command, which must succeed. Returns the content of the file that it has kept, or None."""
    done = run([cluster.programs.vesperctl, *command, cluster.addresses[0], name, "--json"], cwd=cluster.dir)
    check_equal(done.returncode, 0, done.stderr)
    kept = json.loads(done.stdout)["kept"]
    check(f"is kept as {kept}" in done.stderr if kept else "is kept" not in done.stderr, done)
    return kept and Path(cluster.dir, kept).read_bytes()


def restart_on(cluster, directory):
    cluster.kill(0)
    cluster.start(0, data_dir=directory)
    cluster.wait_leader()


def restore(cluster, file, directory):
    """Restores by member, so that the same file gives the same cluster id each time."""
    must([cluster.programs.vesperctl, "restore", file, "--name", "n0", "--data-dir", directory, "--segment-size", 1,
          "--initial-advertise-peer-urls", cluster.addresses[0]], cwd=cluster.dir)
    restart_on(cluster, directory)


def put_keys(cluster, prefix, count):
    for number in range(count):
        cluster.put_done(f"{prefix}{number}", number)


def a_nightly_file_survives_a_store_that_went_back(programs):
    with Cluster(programs, 1) as cluster:
        def all_replace(why):
            for number, command in enumerate(COMMANDS):
                check_equal(write(cluster, command, f"file{number}"), None, f"{command} {why}")

        def all_keep(why):
            for number, command in enumerate(COMMANDS):
                before = Path(cluster.dir, f"file{number}").read_bytes()
                check(write(cluster, command, f"file{number}") == before, f"{command} keeps the file {why}")
            put_keys(cluster, "next night", 1)
            all_replace("in the next night")

        cluster.start_all()
        all_replace("without a file")
        cluster.kill(0)
        shutil.copytree(cluster.data_dir(0), f"{cluster.dir}/old copy")
        cluster.start_all()
        put_keys(cluster, "lost", 3)
        all_replace("after a restart")
        restart_on(cluster, "old copy")
        put_keys(cluster, "other", 9)  # passes the old index, in the same term
        all_keep("after a rollback")
        for number in (0, 2):
            restore(cluster, f"file{number}", f"restored{number}")
            all_replace(f"after a restore from file{number}")
        restart_on(cluster, "empty")
        all_keep("for an empty cluster")
        check_equal(len(list(Path(cluster.dir).glob("file0*"))), 3, "one kept file for each history")


def two_histories_that_share_a_name_do_not_fill_the_disk(programs):
    with Cluster(programs, 1) as first, Cluster(programs, 1) as second:
        name = Path(first.dir, "shared")
        for cluster in (first, second):
            cluster.start_all()
        for turn, cluster in enumerate([first, second] * 3):
            put_keys(cluster, f"turn {turn}", 1)
            write(cluster, ["backup"], str(name))
        check_equal(len(list(Path(first.dir).glob("shared*"))), 3, "the name, and one kept file for each cluster")


def a_corrupt_file_takes_the_place_of_no_kept_ancestor(programs):
    with Cluster(programs, 1) as first, Cluster(programs, 1) as second:
        name = Path(first.dir, "shared")
        for cluster in (first, second):
            cluster.start_all()
        # The store is larger than the part of a file that has the list of leaders.
        for number in range(40):
            first.put_until_done(f"large {number}", "x" * 100_000)
        write(first, ["backup"], str(name))
        intact = write(second, ["backup"], str(name))
        write(first, ["backup"], str(name))
        flip(name, name.stat().st_size - 100)
        write(second, ["backup"], str(name))
        check(intact in [each.read_bytes() for each in Path(first.dir).glob("shared.kept-*")], "the intact file stays")


def a_file_that_is_not_known_to_be_an_ancestor_stays(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("key", "x" * 300_000)
        file = Path(cluster.dir, "file")
        for command in (["backup"], ["export"]):
            file.write_bytes(b"")
            check_equal(write(cluster, command, "file"), None, "an empty file")
            whole = file.read_bytes()
            for content in (b"notes", whole[:-600]):
                file.write_bytes(content)
                check(write(cluster, command, "file") == content, f"{command} keeps {len(content)} bytes")
        check_equal(write(cluster, ["backup"], "file"), None, "a backup over an export")
        flip(file, 100)
        check(write(cluster, ["backup"], "file"), "a damaged beginning")
        flip(file, 200_000)
        check_equal(write(cluster, ["backup"], "file"), None, "the rest of the file is not read")
        must([*ETCDCTL, "--endpoints", cluster.addresses[0], "snapshot", "save", file])
        check_equal(write(cluster, ["backup"], "file"), None, "the file of etcdctl snapshot save")

        must([programs.vesperctl, "export", "file", "newer.db"], cwd=cluster.dir)
        must([*ETCDCTL, "snapshot", "restore", "newer.db", "--data-dir", "etcd"], cwd=cluster.dir)
        shutil.copy(f"{cluster.dir}/etcd/member/snap/db", file)
        check(write(cluster, ["export"], "file"), "a database that etcd has changed")

        put_keys(cluster, "later", 1)
        write(cluster, ["export"], "newer.db")
        done = run([programs.vesperctl, "export", "file", "newer.db"], cwd=cluster.dir)
        check(done.returncode == 0 and "is kept as newer.db.kept-" in done.stderr, f"an export of an ancestor: {done}")


def an_export_with_an_invalid_list_of_terms_is_refused(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        write(cluster, ["export"], "file")
        content = bytearray(Path(cluster.dir, "file").read_bytes())
        content[content.index(b"terms") + len("terms") + 1] = 0  # the number of terms
        Path(cluster.dir, "file").write_bytes(content)
        done = run([programs.vesperctl, "restore", "file", "new", "--skip-hash-check"], cwd=cluster.dir)
        check(done.returncode == 1 and "invalid list of terms" in done.stderr, done)
        check(write(cluster, ["export"], "file") == content, "the file is kept")


def a_nightly_file_is_replaced_across_an_upgrade(programs):
    with Cluster(programs, 1) as cluster:
        def all_write(keeps, when):
            for command in ("backup", "export"):
                check_equal(bool(write(cluster, [command], command)), keeps, f"{command} keeps the file {when}")

        unpack(cluster, "5-49fadc98", "of-1")
        shutil.copytree(cluster.data_dir(0), f"{cluster.dir}/old copy")
        cluster.start_all(*OPTIONS)
        all_write(False, "at first")
        put_keys(cluster, "lost", 9)
        all_write(False, "at version 5")
        cluster.kill(0)
        cluster.start(0, *OPTIONS, data_dir="old copy")
        cluster.wait_leader()
        check_equal(cluster.status(0)["cluster_version"], 5, "the version")
        all_write(True, "with a later entry")
        must([programs.vesperctl, "raise-version", cluster.addresses[0]])
        put_keys(cluster, "raised", 1)
        all_write(False, "after the raise")
        all_write(False, "at version 6")


def rotate(cluster):
    done = run([cluster.programs.vesperctl, "backup", cluster.addresses[0], "series", "--keep", 1, "--json"],
               cwd=cluster.dir)
    check_equal(done.returncode, 0, done.stderr)
    return json.loads(done.stdout), done.stderr


def rotation_keeps_lost_writes_although_the_store_has_passed_them(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        write(cluster, ["backup"], "seed")
        restore(cluster, "seed", "first")
        put_keys(cluster, "lost", 3)
        lost, _ = rotate(cluster)
        restore(cluster, "seed", "second")
        put_keys(cluster, "other", 9)
        after, said = rotate(cluster)
        check((after["cluster"], after["term"]) == (lost["cluster"], lost["term"]) and after["index"] > lost["index"],
              f"the position does not show the loss: {lost}, {after}")
        check(after["protected"] == [lost["file"]] and "the store has gone back" in said, f"{after}: {said}")

        Path(cluster.dir, after["file"] + ".protected").touch()
        damaged, _ = rotate(cluster)
        flip(f"{cluster.dir}/{damaged['file']}", 100)
        rotating, _ = rotate(cluster)
        last, said = rotate(cluster)
        check_equal(last["removed"], [rotating["file"]], "neither a marked ancestor nor a damaged file is removed")
        check(f"{damaged['file']} is kept, because it cannot be read" in said, said)


def a_backup_from_before_1024_leaders_is_kept_for_that_reason(programs):
    with Cluster(programs, 2) as cluster:
        cluster.start_all("--no-fsync")
        old, _ = rotate(cluster)
        write(cluster, ["backup"], "file")
        leader, moves = cluster.wait_settled(), 0
        while moves < 1030:
            if ask(cluster.addresses[leader], "POST", "/move-leader", "{}").code == "success":
                leader, moves = 1 - leader, moves + 1
                cluster.last_leader = leader
                cluster.put_done("key", moves)  # commits the leader's first entry
            else:
                leader = cluster.wait_settled()
        for _ in range(2):
            new, said = rotate(cluster)
            check(new["protected"] == [old["file"]] and "1024 leaders" in said and "gone back" not in said, said)
        done = run([programs.vesperctl, "backup", cluster.addresses[0], "file"], cwd=cluster.dir)
        check(done.returncode == 0 and "1024 leaders" in done.stderr, done)


def a_symbolic_link_leads_to_the_file(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        link, target = Path(cluster.dir, "link"), Path(cluster.dir, "volume/file")
        link.symlink_to("volume/file")
        done = run([programs.vesperctl, "backup", cluster.addresses[0], link])
        check_equal((done.returncode, link.is_symlink()), (1, True), "a backup while the link's folder is missing")
        target.parent.mkdir()
        for command in COMMANDS:
            target.write_text("no backup")
            check_equal(write(cluster, command, "link"), b"no backup", "the kept target")
            check(link.is_symlink() and target.stat().st_size > 100, f"{command} writes the target")


if __name__ == "__main__":
    main([a_symbolic_link_leads_to_the_file, a_backup_from_before_1024_leaders_is_kept_for_that_reason,
          a_nightly_file_survives_a_store_that_went_back, two_histories_that_share_a_name_do_not_fill_the_disk,
          a_file_that_is_not_known_to_be_an_ancestor_stays, a_nightly_file_is_replaced_across_an_upgrade,
          an_export_with_an_invalid_list_of_terms_is_refused, a_corrupt_file_takes_the_place_of_no_kept_ancestor,
          rotation_keeps_lost_writes_although_the_store_has_passed_them], calm=True)
