"""The remedies of vesperctl doctor DIR work (support/doctor_steps.py)."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

from support.certificates import must
from support.doctor_steps import advises, examine, is_healthy, obey, obey_rebuild, obey_replace, patient, single
from support.etcd_deployment import Deployment
from support.harness import PATIENCE, Cluster, check, check_equal, flip, main, run


def a_wiped_node_was_started_again(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        cluster.put_until_done("later", 2)
        shutil.rmtree(cluster.data_dir(node))
        advises(cluster, "does not exist", "member replace", cluster.data_dir(node))
        check_equal(cluster.start(node).wait(PATIENCE), 1, "the exit status of the wiped node")
        remedy = advises(cluster, "has no log and belongs to no cluster", place=cluster.data_dir(node))
        obey_replace(cluster, remedy, node)


def the_doctor_refuses_a_directory_in_the_words_of_vesperd(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_until_done("kept", 1)
        cluster.terminate(0)
        for folder, name in (("postgres", "PG_VERSION"), ("interrupted", "restoring.snap"),
                             ("data-0", "has-member-folder")):
            path = pathlib.Path(cluster.dir, folder)
            path.mkdir(exist_ok=True)
            (path / name).touch()
            (problem, remedy), = examine(cluster, path).items()
            check_equal(cluster.start(0, data_dir=path).wait(PATIENCE), 1, f"the exit status with {name}")
            check(f"{problem.partition(': ')[2]} {remedy}" in cluster.log(0), f"{problem} {remedy}")
        os.remove(remedy.partition("To keep the data, delete only ")[2])
        check_equal(examine(cluster, path), {}, "problems after the remedy")
        cluster.start(0)
        check_equal(cluster.get_until_answered("kept").json["payload"]["value"], 1, "the key")


def the_identity_is_damaged_or_the_disk_is_empty(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        folder = cluster.data_dir(node)
        flip(f"{folder}/identity", 20)
        advises(cluster, "A node cannot start here", "member replace", folder)
        shutil.rmtree(folder)
        os.mkdir(folder)
        obey_replace(cluster, advises(cluster, "It has no data of a node", "member replace", folder), node)


def the_only_node_is_damaged(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        for key in ("kept", "this entry is damaged", "last"):
            cluster.put_until_done(key, 1)
        cluster.kill(0)
        log = pathlib.Path(cluster.files(0, ".log")[0])
        flip(log, log.read_bytes().index(b"is damaged"))
        obey_rebuild(cluster, advises(cluster, "no other node has a copy", place=cluster.data_dir(0)), "recover")
        is_healthy(cluster)  # expects only the key "kept", which precedes the damaged entry


def keep_only_a_backup(cluster):
    """Saves a backup as the file `saved`, stops the only node, and empties and returns its data directory."""
    must([cluster.programs.vesperctl, "backup", cluster.addresses[0], "saved"], cwd=cluster.dir)
    cluster.terminate(0)
    shutil.rmtree(cluster.data_dir(0))
    os.mkdir(cluster.data_dir(0))
    return pathlib.Path(cluster.data_dir(0))


def a_backup_was_copied_into_the_directory(programs):
    with single(programs) as cluster:
        folder = keep_only_a_backup(cluster)
        shutil.copy(f"{cluster.dir}/saved", folder)
        obey_rebuild(cluster, advises(cluster, "contains a backup", "--data-dir NEWDIR/n0", folder), "restore", N=1)


def the_data_is_one_folder_deeper(programs):
    with single(programs) as cluster:
        cluster.terminate(0)
        os.renames(cluster.data_dir(0), f"{cluster.dir}/volume/data")
        remedy = advises(cluster, "contains the data directory of a node", place=f"{cluster.dir}/volume")
        cluster.start(0, data_dir=re.findall(r"--data-dir (\S+)\. ", remedy)[0])


def a_restore_is_incomplete_or_damaged(programs):
    for name in "restoring.snap", "restoring":
        with single(programs) as cluster:
            folder = keep_only_a_backup(cluster)
            (folder / name).write_bytes(b"VSP, the beginning of a magic number")
            remedy = advises(cluster, "A node cannot start here", "the restore again", folder)
            check("replace" not in remedy, remedy)
            if "into empty directories" in remedy:
                shutil.rmtree(folder)
            must([programs.vesperctl, "restore", "saved", "--data-dir", folder, "--initial-advertise-peer-urls",
                  cluster.addresses[0], "--initial-cluster", f"default={cluster.addresses[0]}"], cwd=cluster.dir)
            cluster.start(0)


@contextlib.contextmanager
def with_snapshot_of_etcd(programs, *options):
    """Yields a stopped cluster of one member, and the path of its deleted data directory. The `with` block must restore
    the snapshot etcd.db to that path. Afterwards the member starts, and must be healthy."""
    with Deployment(programs) as cluster:
        cluster.serve()
        cluster.put_until_done("kept", "1")
        must([programs.vesperctl, "export", cluster.addresses[0], "etcd.db"], cwd=cluster.dir)
        cluster.terminate(0)
        shutil.rmtree(cluster.data_dir(0))
        yield cluster, pathlib.Path(cluster.data_dir(0))
        cluster.serve(*options)
        is_healthy(cluster, {"kept": "1"})


def restore_with_etcd(cluster, peer_url, *options):
    must(["etcdctl", "snapshot", "restore", "etcd.db", "--data-dir", cluster.data_dir(0), "--name=m0",
          f"--initial-cluster=m0={peer_url}", f"--initial-advertise-peer-urls={peer_url}", *options], cwd=cluster.dir)


def etcd_has_restored_with_a_wal_directory(programs):
    with with_snapshot_of_etcd(programs, "--wal-dir=wal") as (cluster, folder):
        restore_with_etcd(cluster, cluster.peers[0], "--wal-dir=wal")
        before = set(folder.rglob("*"))
        said = obey(cluster, advises(cluster, "but not its WAL", place=folder), WALDIR="wal")
        check("Start the node with etcd's flags" in said, said)
        check_equal(set(folder.rglob("*")), before, "the files after the doctor")


def etcd_has_restored_with_an_unusable_peer_url(programs):
    with with_snapshot_of_etcd(programs) as (cluster, folder):
        restore_with_etcd(cluster, "unix://localhost:1")
        advises(cluster, "the peer URLs of m0", "restore again, into an empty directory", folder)
        shutil.rmtree(folder)
        restore_with_etcd(cluster, cluster.peers[0])
        check("etcd's flags" in must([programs.vesperctl, "doctor", folder]), "the note")


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def a_later_release_wrote_the_directory(programs):
    """The test fakes a later format version in the identity file. The remedy is to run the later release, which does
    not exist, so the test restores the original file instead."""
    with single(programs) as cluster:
        cluster.terminate(0)
        identity = pathlib.Path(cluster.data_dir(0), "identity")
        original = identity.read_bytes()
        later = original[:8] + bytes([99]) + original[9:-4]
        identity.write_bytes(later + crc32c(later).to_bytes(4, "little"))
        advises(cluster, "format version 99", "Use the version of vesper that wrote it", identity.parent)
        check_equal(cluster.start(0).wait(PATIENCE), 1, "the node's exit status")
        identity.write_bytes(original)
        cluster.start(0)


def the_owner_lacks_permissions(programs):
    as_user = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
    with single(programs) as cluster:
        cluster.terminate(0)
        folder = cluster.data_dir(0)
        doctor = [*as_user, programs.vesperctl, "doctor", folder, "--json"]
        for path, mode in (folder, 0), (folder, 0o500), (f"{folder}/identity", 0), (cluster.files(0, ".log")[0], 0o400):
            os.chmod(path, mode)
            finding, = json.loads(run(doctor).stdout)["findings"]
            must(shlex.split(re.findall("chmod .*", finding["remedy"])[0]))
            must(doctor)
        cluster.processes[0] = cluster.spawn([*as_user, programs.vesperd, 0, cluster.ip_list, "--data-dir", folder],
                                             stderr=subprocess.DEVNULL)


def a_wrong_address_is_not_taken_for_a_lost_directory(programs):
    for place, said in ("127.0.0.1:1,127.0.0.1:port", "not an address"), ("https://127.0.0.1:port", "not an address"):
        done = run([programs.vesperctl, "doctor", place])
        check(done.returncode == 2 and said in done.stderr and not done.stdout, done)


if __name__ == "__main__":
    main([a_wiped_node_was_started_again, the_doctor_refuses_a_directory_in_the_words_of_vesperd,
          the_identity_is_damaged_or_the_disk_is_empty, the_only_node_is_damaged,
          a_backup_was_copied_into_the_directory, the_data_is_one_folder_deeper, a_restore_is_incomplete_or_damaged,
          etcd_has_restored_with_a_wal_directory, etcd_has_restored_with_an_unusable_peer_url,
          a_later_release_wrote_the_directory, the_owner_lacks_permissions,
          a_wrong_address_is_not_taken_for_a_lost_directory])
