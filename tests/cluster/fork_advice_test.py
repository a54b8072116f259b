"""Two of three members run on old copies of their directories. The doctor and recover-with-data-loss must say which
side has which writes, and each way on that they print must keep the chosen side."""

import contextlib
import os
import re
import shlex
import shutil

from support import members
from support.certificates import must
from support.doctor_steps import advises, examine, is_healthy, obey, obey_rebuild
from support.harness import ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, main, run

INTACT = 2


@contextlib.contextmanager
def forked(programs):
    """Only n2, which is down, has the keys lost0 to lost2. Only n0 and n1 have the key `other`."""
    with Cluster(programs, 3) as cluster:
        def put_everywhere_and_stop(*keys):
            cluster.start_all()
            for key in keys:
                cluster.put_until_done(key, 1)
            for node in range(3):
                members.caught_up(cluster, node)
            for node in range(3):
                cluster.kill(node)

        put_everywhere_and_stop("common")
        for node in (0, 1):
            shutil.copytree(cluster.data_dir(node), f"{cluster.dir}/copy{node}")
        put_everywhere_and_stop("lost0", "lost1", "lost2")
        for node in (0, 1):
            shutil.rmtree(cluster.data_dir(node))
            shutil.copytree(f"{cluster.dir}/copy{node}", cluster.data_dir(node))
            cluster.start(node)
        cluster.put_until_done("other", 1)
        for node in (0, 1):
            members.caught_up(cluster, node)
        yield cluster


def let_the_intact_member_stop(cluster):
    check(cluster.start(INTACT).wait(PATIENCE) != 0, "the exit status")
    return advises(cluster, "n2 has stopped because its history differs", without="systemctl start")


def check_keys(cluster, **wanted):
    check_equal({key: cluster.get_until_answered(key).code == "success" for key in wanted}, wanted, "the keys")


def the_doctor_leads_to_the_running_clusters_side(programs):
    with forked(programs) as cluster:
        remedy = let_the_intact_member_stop(cluster)
        problem, = (each for each in examine(cluster, members.at(cluster)) if "history differs" in each)
        common = cluster.status(0)["forks"][0]["common"]
        check(f"up to {common} (revision 2)" in problem and f"n2 has its own entries {common + 1} to" in problem
              and "(revisions 3 to 3)" in problem, problem)
        check("gives up the stopped member's writes" in remedy and "gives up the running cluster's" in remedy, remedy)

        for method, target, status in (("PUT", "/kv/a", 409), ("GET", "/health", 503), ("GET", "/readyz", 503)):
            reply = ask(members.at(cluster), method, target, "1" if method == "PUT" else None)
            check(reply.status == status and "forked" in reply.body and "entries of n2" in reply.body, reply)
        check_equal(cluster.status(0)["manual_alarms"], [], "the alarms besides that of the fork")

        os.rename(cluster.data_dir(INTACT), f"{cluster.dir}/saved")
        cluster.start(INTACT, "--auto-replace")
        remedy = advises(cluster, "history differs", "n2 is no longer a member. Keep its old data directory")
        must([*ETCDCTL, *shlex.split(re.search("etcdctl (.*? alarm disarm)", remedy)[1])])
        is_healthy(cluster, {"common": 1, "other": 1})
        check_keys(cluster, lost0=False)


def the_doctor_leads_from_a_fork_without_a_quorum_to_the_stopped_members_side(programs):
    with forked(programs) as cluster:
        for node in (0, 1):
            cluster.kill(node)
        for node in (0, INTACT):
            cluster.start(node)
        advises(cluster, "neither side has a quorum", "Start the members that are down", cluster.addresses[0],
                without="each other's ports")
        witness = next(node for node in (0, INTACT) if cluster.status(node)["fork_without_quorum"])
        check("forked" in ask(cluster.addresses[witness], "GET", "/readyz").body, "the reason of a probe")

        cluster.start(1)
        check(cluster.processes[INTACT].wait(PATIENCE) != 0, "the exit status")
        advises(cluster, "n2 has stopped because its history differs", without="neither side")
        check(not cluster.status(0)["fork_without_quorum"], "a fork without a quorum, beside a leader")
        (problem, remedy), = examine(cluster, cluster.data_dir(INTACT)).items()
        check('revision 5, and has last changed "lost2", "lost1", "lost0", "common"' in problem, problem)
        obey(cluster, remedy, "backup", ADDRESS=members.at(cluster), FILE="given up")
        obey_rebuild(cluster, remedy, "recover-with-data-loss")
        is_healthy(cluster, {"common": 1, "lost0": 1, "lost2": 1})
        check_keys(cluster, other=False)


def a_recovery_chooses_no_side(programs):
    for has_stopped in (False, True):
        with forked(programs) as cluster:
            if has_stopped:
                let_the_intact_member_stop(cluster)
            for node in (0, 1):
                cluster.kill(node)
            done = run([programs.vesperctl, "recover-with-data-loss", *map(cluster.data_dir, range(3)), "copy0",
                        "--into", "the new one", "--nodes", 1], cwd=cluster.dir)
            check(done.returncode == 1 and not os.path.exists(f"{cluster.dir}/the new one"), done)
            sides = re.findall(r"^  (.*)\n    vesperctl (.*)$", done.stderr, re.MULTILINE)
            check_equal(len(sides), 2, f"the sides in {done.stderr}")
            cluster.addresses, cluster.voters = cluster.addresses[:1], {0}
            with open(cluster.ip_list, "w") as file:
                file.write(cluster.addresses[0])
            for side, command in sides:
                is_intact = side.startswith(cluster.data_dir(INTACT))
                writes = ('(revisions 3 to 5), which have last changed "lost2", "lost1", "lost0".' if is_intact else
                          '(revisions 3 to 3), which have last changed "other".')
                check(writes in side and ("node has stopped" in side) == (is_intact and has_stopped), side)
                must([programs.vesperctl, *shlex.split(command)], cwd=cluster.dir)
                cluster.start(0, data_dir="the new one/n0")
                check_keys(cluster, common=True, lost2=is_intact, other=not is_intact)
                cluster.kill(0)
                shutil.rmtree(f"{cluster.dir}/the new one")


if __name__ == "__main__":
    main([the_doctor_leads_to_the_running_clusters_side, a_recovery_chooses_no_side,
          the_doctor_leads_from_a_fork_without_a_quorum_to_the_stopped_members_side])
