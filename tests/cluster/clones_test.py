"""Tests copies of a member's machine. A copy has the same id, data and peer secret as the original member."""

import pathlib
import shutil

from support import members
from support.etcd_deployment import SECRET, Deployment
from support.harness import ETCDCTL, Cluster, ask, check, check_equal, free_ports, main, put, run, wait_until


def copy_directory(cluster, node, to):
    cluster.pause(node)
    shutil.copytree(cluster.data_dir(node), to)
    cluster.resume(node)


def a_copy_is_named_and_never_completes_a_quorum(programs):
    with Cluster(programs, 3, spare=1) as cluster:
        cluster.start_all()
        cluster.put_done("before", 1)
        copy_directory(cluster, 1, f"{cluster.dir}/copy")
        its_list, address = pathlib.Path(cluster.dir, "its_list"), cluster.spare[0]
        its_list.write_text("\n".join([cluster.addresses[0], address, cluster.addresses[2]]))
        copy = cluster.spawn([programs.vesperd, "1", its_list, "--data-dir", "copy", "--log-level", "off"],
                             cwd=cluster.dir)
        wait_until(lambda: cluster.status(0)["ignored_callers"] == [{"id": 1, "address": address}], "the report")
        wait_until(lambda: f"calls as n1 from {address}" in cluster.log(0), "the line in the log")
        said = run([programs.vesperctl, "doctor", cluster.addresses[0]]).stdout
        check("A second process calls as n1" in said, said)

        cluster.kill(1)
        cluster.kill(2)
        wait_until(lambda: cluster.status(0)["role"] == "pre-candidate", "n0 is without a quorum")
        check(put(cluster.addresses[0], "split", 1).code != "success", "a put with the copy's help")
        cluster.start(1)
        cluster.put_until_done("after", 1)
        check_equal(ask(address, "GET", "/status").json["leader"], None, "the copy's leader")
        check_equal(copy.poll(), None, "the copy's exit status")


def a_copy_cannot_take_the_address_of_a_member_that_answers(programs):
    with Deployment(programs, 3) as cluster:
        cluster.serve(environment=SECRET)
        node = cluster.follower_of(cluster.wait_settled())
        copy_directory(cluster, node, f"{cluster.dir}/copy")
        client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        cluster.launch("copy", [f"--name=m{node}", "--data-dir=copy", "--listen-client-urls=" + client,
                                "--advertise-client-urls=" + client, "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer], SECRET)
        wait_until(lambda: cluster.status((node + 1) % 3)["ignored_callers"], "the report")
        done = run([*ETCDCTL, "--endpoints", client, "member", "update", str(node + 1), "--peer-urls", peer])
        check(done.returncode != 0 and "stop the copy" in done.stderr, done.stdout + done.stderr)


def a_copy_of_a_cluster_with_a_new_list_leaves_the_original_alone(programs):
    with Cluster(programs, 2, spare=1) as original, Cluster(programs, 3) as copy:
        original.start_all()
        members.promote(original, members.add(original))  # this records all addresses in the Raft log
        for node in range(3):
            members.caught_up(original, node)
            copy_directory(original, node, copy.data_dir(node))
        for value in "first start", "second start":
            copy.start_all()
            copy.put_done("key", value)
            for node in range(3):
                copy.kill(node)
        check_equal(original.get_until_answered("key").code, "fail", "the key in the original")
        check_equal(original.status(0)["ignored_callers"], [], "callers of the original")


if __name__ == "__main__":
    main([a_copy_is_named_and_never_completes_a_quorum, a_copy_cannot_take_the_address_of_a_member_that_answers,
          a_copy_of_a_cluster_with_a_new_list_leaves_the_original_alone])
