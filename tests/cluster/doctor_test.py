"""Each test breaks a cluster or a data directory, reads the cause from vesperctl doctor, and does what it advises. Then the
doctor must find nothing, and no key is lost."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import members
from certificates import SecureCluster, must
from consistency_test import OPTIONS as OFTEN_COMPARED, alter_snapshot
from damage_test import flip_first_record
from harness import CALM, PATIENCE, Cluster, check, check_equal, flip, main, run, wait_until
from load import Load

# Other programs of this machine can make its disk slow, or cause elections, at any time.
REAL_FAULT = re.compile(r"The disk of n\d is slow|There were \d+ leaders")


def examine(cluster, place):
    """The problems and their remedies."""
    done = run([cluster.programs.vesperctl, *getattr(cluster, "client", []), "doctor", place])
    groups = re.findall(r"^((?:Problem: .*\n)+)Remedy:  (.*)$", done.stdout, re.MULTILINE)
    check_equal(len({remedy for _, remedy in groups}), len(groups), f"different remedies in {done.stdout}")
    found = {problem: remedy for lines, remedy in groups for problem in re.findall("Problem: (.*)", lines)}
    check_equal((done.returncode, "Nothing is wrong." in done.stdout), (int(bool(found)), not found), done.stdout + done.stderr)
    return found


def advises(cluster, problem, remedy="", place=None):
    """Returns the whole remedy. Asks several times, because a fault may need a moment to show."""
    for _ in range(8):
        found = examine(cluster, place or members.at(cluster))
        for each, said in found.items():
            if problem in each and remedy in said:
                return said
    return check(False, f"the doctor does not say {problem!r} and {remedy!r}, but {found}")


def last_command(cluster, remedy, **words):
    """The last vesperctl command in a remedy. `words` has the values of its placeholders."""
    return [cluster.programs.vesperctl, *(words.get(word, word) for word in shlex.split(remedy.rpartition("vesperctl ")[2]))]


def obey(cluster, remedy, **words):
    must(last_command(cluster, remedy, **words))


def obey_replace(cluster, remedy, old):
    """Runs the remedy's `member replace`, and starts the new node as that command says."""
    cluster.addresses.append(cluster.spare.pop(0))
    command = last_command(cluster, remedy, ADDRESS=members.at(cluster), ID=old, NEW_ADDRESS=cluster.addresses[-1])
    process = cluster.spawn(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    *_, new, _, join = next(line for line in process.stdout if "start it with" in line).split()
    cluster.start(int(new), join=join.split(","))
    said = process.communicate(timeout=PATIENCE)
    check_equal(process.returncode, 0, said)
    cluster.voters = cluster.voters - {old} | {int(new)}


class RecordingCluster(Cluster):
    """Remembers the writes that put_done saw acknowledged."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.acknowledged = {}

    def put_done(self, key, value, *arguments, **options):
        leader = super().put_done(key, value, *arguments, **options)
        self.acknowledged[key] = value
        return leader


def is_healthy(cluster):
    cluster.wait_settled()
    for _ in range(8):
        found = [each for each in examine(cluster, members.at(cluster)) if not REAL_FAULT.match(each)]
        if not found:
            for key, value in getattr(cluster, "acknowledged", {"kept": 1}).items():
                check_equal(cluster.get_until_answered(key).json["payload"]["value"], value, f"the key {key}")
            return None
    return check(False, f"after the remedy: {found}")


@contextlib.contextmanager
def patient(programs, *options, kind=RecordingCluster):
    """Three nodes, and a follower for the test to break. The block must leave them healthy."""
    with kind(programs, 3, spare=1) as cluster:
        cluster.start_all(*options)
        cluster.put_done("kept", 1)
        # Not n0: a new n0 at its address would be taken for the wiped founder, and would form no cluster.
        node = 1 if cluster.wait_settled() == 2 else 2
        members.caught_up(cluster, node)
        yield cluster, node
        is_healthy(cluster)


@contextlib.contextmanager
def fault(cluster, node, name):
    """During the block, the node's machine has this fault (faulty_machine.cc)."""
    library = pathlib.Path(cluster.programs.vesperd).parents[1] / "tests/cluster/libfaulty_machine.so"
    cluster.terminate(node)
    cluster.start(node, *CALM, environment={"LD_PRELOAD": str(library), "FAULTS": cluster.dir})
    members.caught_up(cluster, node)
    pathlib.Path(cluster.dir, name).touch()
    yield
    pathlib.Path(cluster.dir, name).unlink()


def a_healthy_cluster_under_load_and_its_directory_have_no_problem(programs):
    with patient(programs, *CALM) as (cluster, node):
        load = Load(cluster, seconds=2, op="put", clients=8)
        check_equal([each for each in examine(cluster, members.at(cluster)) if not REAL_FAULT.match(each)], [], "problems")
        load.finish()
        advises(cluster, "A node is running in it", "stop the node", cluster.data_dir(node))
        cluster.terminate(node)
        check_equal(examine(cluster, cluster.data_dir(node)), {}, "problems of the directory")
        check_equal(run([programs.vesperctl, "doctor", cluster.addresses[node]]).returncode, 3, "status without an answer")
        cluster.start(node, *CALM)


def a_node_of_the_list_was_never_started(programs):
    with Cluster(programs, 3) as cluster:
        cluster.start(0)
        cluster.start(1)
        wait_until(lambda: cluster.status(0) and cluster.status(1), "two nodes")
        advises(cluster, "has not formed yet", "Start the nodes")
        advises(cluster, "n2 does not answer", "Start each such node")
        cluster.start(2)
        cluster.put_done("kept", 1)
        is_healthy(cluster)


def a_machine_is_lost(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        advises(cluster, "One more failure would stop the cluster", "Mend the nodes")
        cluster.put_done("later", 2)
        obey_replace(cluster, advises(cluster, f"n{node} does not answer", f" {node} NEW_ADDRESS"), node)


def a_wiped_node_was_started_again(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        cluster.put_done("later", 2)
        shutil.rmtree(cluster.data_dir(node))
        advises(cluster, "does not exist", "member replace", cluster.data_dir(node))
        check_equal(cluster.start(node).wait(PATIENCE), 1, "the exit status of the wiped node")
        obey_replace(cluster, advises(cluster, "has no log and belongs to no cluster", place=cluster.data_dir(node)), node)


def the_doctor_refuses_a_directory_in_the_words_of_vesperd(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("kept", 1)
        cluster.terminate(0)
        for folder, name in (("postgres", "PG_VERSION"), ("interrupted", "restoring.snap"), ("data-0", "has-member-folder")):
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


def a_restore_of_etcd_can_start_and_stays_unchanged(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("kept", 1)
        folder = pathlib.Path(cluster.dir, "restored")
        must([programs.vesperctl, "export", cluster.addresses[0], f"{cluster.dir}/etcd.db"])
        must(["etcdctl", "snapshot", "restore", f"{cluster.dir}/etcd.db", "--data-dir", folder])
        before = set(folder.rglob("*"))
        check("etcd's flags" in must([programs.vesperctl, "doctor", folder]), "the note")
        check_equal(set(folder.rglob("*")), before, "the files")


def the_majority_is_down(programs):
    with patient(programs) as (cluster, node):
        others = set(cluster.up()) - {node}
        for other in others:
            cluster.kill(other)
        advises(cluster, "There is no majority: it takes 2 of the 3 voters, and 1 can vote", "Bring back the nodes")
        done = run([programs.vesperctl, "doctor", cluster.addresses[node].removeprefix("http://"), "--json"])
        said = json.loads(done.stdout)
        check_equal((done.returncode, said["healthy"], said["notes"]), (1, False, []), done.stdout)
        check_equal([len(each["problems"]) for each in said["findings"] if "Start each" in each["remedy"]], [2], done.stdout)
        check("member replace" not in done.stdout, "a remedy needs a quorum")
        for other in others:
            cluster.start(other)


def a_member_was_added_and_forgotten(programs):
    with patient(programs) as (cluster, _):
        members.add(cluster, start=False)
        obey(cluster, advises(cluster, "but has never started"))


def two_voters_are_too_few(programs):
    with RecordingCluster(programs, 2, spare=1) as cluster:
        cluster.start_all()
        cluster.put_done("kept", 1)
        cluster.addresses.append(cluster.spare.pop())
        obey(cluster, advises(cluster, "One more failure", "Add nodes"), NEW_ADDRESS=cluster.addresses[2])
        cluster.start(2, join=re.findall(r"vesperd 2 --join (\S+),", advises(cluster, "has never started")))
        members.caught_up(cluster, 2)
        obey(cluster, advises(cluster, "still a learner"))
        cluster.voters.add(2)
        is_healthy(cluster)


def a_learner_was_not_promoted(programs):
    with patient(programs) as (cluster, _):
        cluster.voters.add(members.add(cluster))
        members.caught_up(cluster, 3)
        obey(cluster, advises(cluster, "n3 has caught up, but is still a learner"))


def a_node_has_another_secret(programs):
    with patient(programs) as (cluster, node):
        secret = pathlib.Path(cluster.dir, "other.secret")
        secret.touch(0o600)
        secret.write_text(os.urandom(32).hex())
        cluster.terminate(node)
        cluster.start(node, "--secret-file", secret)
        wait_until(lambda: cluster.status(node), "the node")
        advises(cluster, f"n{node} runs, but does not hear from the leader", "same secret", cluster.addresses[node])
        cluster.terminate(node)
        cluster.start(node)


def a_node_of_another_cluster_has_a_members_address(programs):
    with patient(programs) as (cluster, node):
        cluster.terminate(node)
        alone = pathlib.Path(cluster.dir, "alone.txt")
        alone.write_text(cluster.addresses[node])
        stranger = cluster.spawn([programs.vesperd, 0, alone, "--data-dir", f"{cluster.dir}/stranger"], stderr=subprocess.DEVNULL)
        advises(cluster, f"{cluster.addresses[node]} belongs to another cluster", f"--data-dir of n{node}")
        advises(cluster, "One more failure", "Mend")
        stranger.terminate()
        stranger.wait()
        cluster.start(node)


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
                cluster.put_done("more", number)
            return re.findall(r"The disk of n(\d) is slow", " ".join(examine(cluster, members.at(cluster)))) != [str(node)]
        wait_until(is_like_the_others, "its disk is no slower than the others")


def a_member_lags(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "stuck-disk"):
        for number in range(100):
            cluster.put_done("more", number)
        advises(cluster, f"n{node} lags", "Check its disk")


def a_clock_is_wrong(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "wrong-clock"):
        advises(cluster, f"The clock of n{node} is 90 s ahead", "Set the clock")


def a_disk_has_little_room(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "little-room"):
        advises(cluster, f"The disk of n{node} has only 40 MiB free", "Free space")


def the_store_is_nearly_full(programs):
    with patient(programs, "--max-store-size", "1") as (cluster, _):
        for number in range(10):
            cluster.put_done(f"large/{number}", "x" * 96_000)
        advises(cluster, "The store is nearly full", "Delete keys")
        must([programs.vesperctl, "del", members.at(cluster), "large/", "--prefix"])
        cluster.acknowledged = {"kept": 1}


def a_certificate_expires_soon(programs):
    with patient(programs, kind=SecureCluster) as (cluster, _):
        cluster.authority.certs("node", "node", "127.0.0.1", "--renew", "--days", "3")
        advises(cluster, "The certificate of n0 expires within 3 days", "certs node DIR NAME HOST... --renew")
        cluster.client = cluster.authority.options(cluster.authority.forge("client", "/CN=client", "clientAuth", days=-1))
        advises(cluster, "TLS fails", "the doctor's own")
        cluster.authority.certs("client", "client", "--renew")
        cluster.authority.certs("node", "node", "127.0.0.1", "--renew")


def a_record_of_the_log_is_damaged(programs):
    with patient(programs) as (cluster, node):
        others = set(cluster.up()) - {node}
        for each in cluster.up():
            cluster.kill(each)
        flip_first_record(cluster, node)
        advises(cluster, "The disk has lost a part of the log", "Start the node", cluster.data_dir(node))
        cluster.start(node)
        wait_until(lambda: cluster.status(node), "the node")
        advises(cluster, f"n{node} is in doubt", "Keep it running")
        for other in others:
            cluster.start(other)


def the_logs_of_a_majority_are_damaged(programs):
    with Cluster(programs, 3) as cluster:
        cluster.start_all()
        cluster.put_done("kept", 1)
        for node in range(3):
            members.caught_up(cluster, node)
        for node in range(3):
            cluster.kill(node)
        for node in range(3):
            if node > 0:
                flip_first_record(cluster, node)
            cluster.start(node)
        wait_until(lambda: cluster.status(2), "a node")
        remedy = advises(cluster, "waiting does not help").replace("DIR...", " ".join(map(cluster.data_dir, range(3))))
        for node in range(3):
            cluster.kill(node)
        obey(cluster, remedy, NEWDIR=f"{cluster.dir}/new")
        for node in range(3):
            cluster.start(node, data_dir=f"{cluster.dir}/new/n{node}")
        is_healthy(cluster)


def the_identity_is_damaged_or_the_disk_is_empty(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        folder = cluster.data_dir(node)
        flip(f"{folder}/identity", 20)
        advises(cluster, "A node cannot start here", "member replace", folder)
        shutil.rmtree(folder)
        os.mkdir(folder)
        obey_replace(cluster, advises(cluster, "It has no data of a node", "member replace", folder), node)


def a_state_differs(programs):
    with patient(programs, *OFTEN_COMPARED) as (cluster, node):
        cluster.put_done("altered", "right")
        Load(cluster, seconds=1, op="put", clients=16).finish()
        wait_until(lambda: cluster.put_done("more", 0) is not None and cluster.status(node)["snapshot"] > 0, "a snapshot")
        cluster.terminate(node)
        alter_snapshot(cluster, node)
        cluster.start(node, *OFTEN_COMPARED)
        cluster.put_done("more", 1)
        wait_until(cluster.processes.pop(node).poll, "the altered node stops")
        advises(cluster, "differs", f"member replace ADDRESS {node} ", cluster.data_dir(node))
        advises(cluster, "has met a node whose state differs", "restart")
        witnesses = cluster.up()
        members.replace(cluster, node)
        for witness in witnesses:
            cluster.terminate(witness)
            cluster.start(witness)
            members.caught_up(cluster, witness)


def the_only_node_is_damaged(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        for key in ("kept", "this entry is damaged", "last"):
            cluster.put_done(key, 1)
        cluster.kill(0)
        log = pathlib.Path(cluster.files(0, ".log")[0])
        flip(log, log.read_bytes().index(b"is damaged"))
        obey(cluster, advises(cluster, "no other node has a copy", place=cluster.data_dir(0)), NEWDIR=f"{cluster.dir}/new")
        cluster.start(0, data_dir=f"{cluster.dir}/new/n0")
        check_equal(cluster.get_until_answered("kept").json["payload"]["value"], 1, "the key before the damage")


if __name__ == "__main__":
    main([a_healthy_cluster_under_load_and_its_directory_have_no_problem, a_node_of_the_list_was_never_started,
          a_machine_is_lost, the_majority_is_down, a_member_was_added_and_forgotten, a_learner_was_not_promoted,
          a_node_has_another_secret, a_disk_is_slow, a_member_lags, a_clock_is_wrong, a_disk_has_little_room,
          the_store_is_nearly_full, a_certificate_expires_soon, a_record_of_the_log_is_damaged,
          the_logs_of_a_majority_are_damaged, a_node_of_another_cluster_has_a_members_address,
          the_identity_is_damaged_or_the_disk_is_empty, a_state_differs, the_only_node_is_damaged,
          a_wiped_node_was_started_again, the_doctor_refuses_a_directory_in_the_words_of_vesperd,
          a_restore_of_etcd_can_start_and_stays_unchanged, two_voters_are_too_few])
