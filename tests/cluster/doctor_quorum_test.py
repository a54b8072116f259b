"""The remedies of vesperctl doctor for a cluster without a stable or visible leader work (support/doctor_steps.py)."""

import json
import os
import pathlib
import re
import shutil

from damage_test import flip_first_record
from support import members
from support.certificates import must
from support.doctor_steps import (RecordingCluster, advises, command_in, examine, is_healthy, obey, obey_rebuild,
                                  patient, restart, single)
from support.etcd_deployment import SECRET, Deployment, flags
from support.harness import Cluster, check, check_equal, free_ports, main, run, wait_until


def own_secret(cluster, node):
    """Returns options that give the node a different peer secret, so that it answers clients but reaches no peer."""
    secret = pathlib.Path(cluster.dir, f"{node}.secret")
    secret.touch(0o600)
    secret.write_text(os.urandom(32).hex())
    return "--secret-file", secret


def a_node_of_the_list_was_never_started(programs):
    with Cluster(programs, 3) as cluster:
        cluster.start(0)
        cluster.start(1)
        wait_until(lambda: cluster.status(0) and cluster.status(1), "two nodes")
        advises(cluster, "has not bootstrapped yet", "Start the nodes")
        advises(cluster, "n2 does not answer", "Start each such node")
        cluster.start(2)
        cluster.put_until_done("kept", 1)
        is_healthy(cluster)


def the_majority_is_down(programs):
    with patient(programs) as (cluster, node):
        others = set(cluster.up()) - {node}
        for other in others:
            cluster.kill(other)
        advises(cluster, "There is no quorum: it takes 2 of the 3 voters, and 1 can vote", "Bring back the nodes")
        done = run([programs.vesperctl, "doctor", cluster.addresses[node].removeprefix("http://"), "--json"])
        said = json.loads(done.stdout)
        notes = [each for each in said["notes"] if not re.search("election|ago, ", each)]  # a busy machine causes some
        check_equal((done.returncode, said["healthy"], len(notes)), (1, False, 1), done.stdout)
        check("container" in notes[0], done.stdout)
        check_equal([len(each["problems"]) for each in said["findings"] if "Start each" in each["remedy"]], [2],
                    done.stdout)
        check("member replace" not in done.stdout, "a remedy needs a quorum")
        for other in others:
            cluster.start(other)


def a_node_has_another_secret(programs):
    with patient(programs) as (cluster, node):
        cluster.terminate(node)
        cluster.start(node, *own_secret(cluster, node))
        wait_until(lambda: cluster.status(node), "the node")
        advises(cluster, f"n{node} runs, but does not hear from the leader", "same secret", cluster.addresses[node])
        cluster.terminate(node)
        cluster.start(node)


def the_logs_of_a_majority_are_damaged(programs):
    with Cluster(programs, 3) as cluster:
        cluster.start_all()
        cluster.put_until_done("kept", 1)
        for node in range(3):
            members.caught_up(cluster, node)
        for node in range(3):
            cluster.kill(node)
        for node in range(3):
            if node > 0:
                flip_first_record(cluster, node)
            cluster.start(node)
        wait_until(lambda: cluster.status(2), "a node")
        obey_rebuild(cluster, advises(cluster, "waiting does not help"), "recover", DIR=map(cluster.data_dir, range(3)))
        is_healthy(cluster)


def a_majority_runs_without_links(programs):
    with patient(programs) as (cluster, _):
        for node in 1, 2:
            cluster.kill(node)
            cluster.start(node, *own_secret(cluster, node))
        advises(cluster, "A quorum answers the doctor, but it has no leader", "the same secret")
        for node in 1, 2:
            restart(cluster, node)


def three_of_five_directories_are_lost(programs):
    with RecordingCluster(programs, 5) as cluster:
        def advises_recovery():
            return advises(cluster, "3 of the 5 voters, and 2 can vote", "recover-with", survivor, without="replace")
        survivor, lost = cluster.addresses[0], (2, 3, 4)
        cluster.start_all()
        cluster.put_until_done("kept", 1)
        for node in range(5):
            members.caught_up(cluster, node)
        for node in lost:
            cluster.kill(node)
            shutil.rmtree(cluster.data_dir(node))
        advises(cluster, "does not exist", "without a quorum needs recovery", cluster.data_dir(2))
        advises_recovery()

        for node in lost:  # they get other secrets, because an empty node would exit once it reached a member
            cluster.start(node, *own_secret(cluster, node))
        wait_until(lambda: all(map(cluster.status, lost)), "the empty nodes listen")
        obey_rebuild(cluster, advises_recovery(), "recover", DIR=map(cluster.data_dir, (0, 1)))
        is_healthy(cluster)


def a_node_runs_without_its_volume(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        cluster.start(node, *own_secret(cluster, node), data_dir="empty")
        advises(cluster, f"n{node} runs with an empty data directory", "old --data-dir", cluster.addresses[node])
        restart(cluster, node)


def the_only_node_loses_its_files_while_it_runs(programs):
    with single(programs) as cluster:
        os.rename(cluster.data_dir(0), f"{cluster.dir}/lost")
        remedy = advises(cluster, "n0 has stopped serving")
        obey(cluster, remedy, "backup", FILE="saved")
        obey_rebuild(cluster, remedy, "restore", FILE="saved")


def all_nodes_lose_their_files_while_they_run(programs):
    with patient(programs) as (cluster, _):
        for node in range(3):
            os.rename(cluster.data_dir(node), f"{cluster.dir}/lost-{node}")
        wait_until(lambda: all(cluster.status(node)["lost_files"] for node in range(3)), "all nodes notice")
        remedy = advises(cluster, "Without these nodes there is no leader", "the backup with the highest entry")
        newest = max(range(3), key=lambda node: cluster.status(node)["applied"])
        must(command_in(cluster, remedy, "backup", ADDRESS=cluster.addresses[newest], FILE="saved"), cwd=cluster.dir)
        obey_rebuild(cluster, remedy, "restore", FILE="saved")


def the_leader_advertises_a_wrong_client_url(programs):
    with Deployment(programs, 3) as cluster:
        wrong = {"advertise-client-urls": f"http://127.0.0.1:{free_ports(1)[0]}"}
        cluster.launch(0, flags(cluster.place(0) | wrong), SECRET)
        cluster.serve(nodes=(1, 2), environment=SECRET)
        cluster.put_until_done("kept", 1)

        def report_while_n0_leads():
            if (leader := cluster.wait_settled()) != 0:
                run([programs.vesperctl, "move-leader", cluster.addresses[leader], 0])
            found = examine(cluster, cluster.addresses[1])
            return any("The leader n0 does not answer" in each for each in found) and found
        found = wait_until(report_while_n0_leads, "the doctor misses the leader")
        check("Start each" not in str(found), found)
        remedy, = (said for each, said in found.items() if "the doctor cannot reach it" in each)
        command = command_in(cluster, remedy, ADDRESS=cluster.addresses[0])
        wait_until(lambda: "leads in term" in run(command).stdout, "the advised command reaches the leader")
        check("advertised client URL" in remedy, remedy)
        cluster.terminate(0)
        cluster.serve(nodes=[0], environment=SECRET)
        is_healthy(cluster)


def stalls_cause_many_elections(programs):
    with patient(programs) as (cluster, _):
        def stall_the_leader():
            leader = cluster.wait_settled()
            cluster.pause(leader)
            cluster.wait_leader()
            cluster.resume(leader)
            return all(cluster.status(node)["last_minute"]["leaders"] >= 4 for node in range(3))
        wait_until(stall_the_leader, "four leaders")
        lower, upper = re.findall(r"--\S+", advises(cluster, "leaders in the last minute", "raise"))
        for node in range(3):
            cluster.kill(node)
        cluster.start_all(lower, "1500", upper, "2000")
        wait_until(lambda: "leaders in" not in str(examine(cluster, members.at(cluster))), "the finding ends")


if __name__ == "__main__":
    main([a_node_of_the_list_was_never_started, the_majority_is_down, a_node_has_another_secret,
          the_logs_of_a_majority_are_damaged, a_majority_runs_without_links, three_of_five_directories_are_lost,
          a_node_runs_without_its_volume, the_only_node_loses_its_files_while_it_runs,
          the_leader_advertises_a_wrong_client_url, stalls_cause_many_elections,
          all_nodes_lose_their_files_while_they_run])
