"""What the tests of vesperctl doctor share. Each test causes a finding, and follows the printed remedy. Then the
doctor must find nothing, and the cluster must have every acknowledged write."""

import contextlib
import json
import pathlib
import re
import shlex
import subprocess

from support import members
from support.certificates import must
from support.harness import CALM, PATIENCE, Cluster, Failure, check, check_equal, run, wait_until

# Other programs of this machine can make its disk slow, or cause elections, at any time.
REAL_FAULT = re.compile(r"The disk of n\d is slow|There were \d+ leaders")


def examine(cluster, place):
    """Runs the doctor on `place`, an address or a data directory. Maps each reported problem to its remedy."""
    done = run([cluster.programs.vesperctl, *getattr(cluster, "client", []), "doctor", place, "--json"])
    if done.returncode == 3:  # the node is starting, or the machine has stalled
        return {done.stderr: ""}
    said = json.loads(done.stdout)
    groups = said["findings"]
    check_equal(len({each["remedy"] for each in groups}), len(groups), f"different remedies in {done.stdout}")
    found = {problem: each["remedy"] for each in groups for problem in each["problems"]}
    check_equal((done.returncode, said["healthy"]), (int(bool(found)), not found), done.stdout + done.stderr)
    return found


def await_findings(cluster, place, condition, what):
    """Repeats examine() until its result meets `condition`. The doctor may need a moment to see that a fault has begun
    or ended."""
    reports = []

    def holds():
        reports.append(examine(cluster, place or members.at(cluster)))
        return condition(reports[-1])
    try:
        return wait_until(holds, what)
    except Failure as failure:
        raise Failure(f"{failure}. The last report: {reports[-1:]}") from None


def advises(cluster, problem, remedy="", place=None, without=None):
    """Waits for a finding whose problem contains `problem` and whose remedy contains `remedy`. Returns the whole
    remedy. No finding in that report of the doctor may contain `without`."""
    def matching(found):
        remedies = [said for each, said in found.items() if problem in each and remedy in said]
        check(not (remedies and without and without in str(found)), f"the doctor says {without!r}")
        return remedies
    return await_findings(cluster, place, matching, f"the doctor says {problem!r} and {remedy!r}")[0]


def command_in(cluster, remedy, name="", **values):
    """Returns the remedy's last `vesperctl NAME` command as a list of arguments. `values` has a word for each
    placeholder, or a list for a placeholder such as DIR..."""
    text = re.split(r"(?:(?<!\.)|(?<=\.{3}))\.(?: |$)|, ", remedy[remedy.rindex(f"vesperctl {name}"):])[0]
    command = [cluster.programs.vesperctl]
    for word in shlex.split(text)[1:]:
        command += values[word[:-3]] if word.endswith("...") else [values.get(word, word)]
    return command


def obey(cluster, remedy, name="", **values):
    return must(command_in(cluster, remedy, name, **values), cwd=cluster.dir)


def obey_replace(cluster, remedy, old):
    """Runs the remedy's `member replace`, and starts the new node as that command says."""
    cluster.addresses.append(cluster.spare.pop(0))
    command = command_in(cluster, remedy, "member replace", ADDRESS=members.at(cluster), ID=old,
                         NEW_ADDRESS=cluster.addresses[-1])
    process = cluster.spawn(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    *_, new, _, join = next(line for line in process.stdout if "start it with" in line).split()
    cluster.start(int(new), join=join.split(","))
    said = process.communicate(timeout=PATIENCE)
    check_equal(process.returncode, 0, said)
    cluster.voters = cluster.voters - {old} | {int(new)}


def obey_rebuild(cluster, remedy, name, **values):
    """Stops all nodes, runs the remedy's restore or recovery, and starts the new cluster."""
    for node in cluster.up():
        cluster.kill(node)
    obey(cluster, remedy, name, NEWDIR="new", **values)
    check_equal(len(list(pathlib.Path(cluster.dir, "new").glob("n*"))), cluster.founders, "the new data directories")
    for node in range(cluster.founders):
        cluster.start(node, data_dir=f"new/n{node}")


def restart(cluster, node, *options, **more):
    cluster.terminate(node)
    cluster.start(node, *options, **more)
    members.caught_up(cluster, node)


class RecordingCluster(Cluster):
    """Remembers the acknowledged writes. Repeats a put after a timeout, which a busy machine can cause."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.acknowledged = {}

    def put_until_done(self, key, value, seconds=PATIENCE):
        super().put_until_done(key, value, seconds)
        self.acknowledged[key] = value


def is_healthy(cluster, expected=None, despite=None):
    def is_clean(found):
        # The doctor rightly warns that a single node has no spare voter.
        return all(REAL_FAULT.match(each) or "takes 1 of the 1 voters" in each or (despite and despite in each)
                   for each in found)
    cluster.wait_settled()
    await_findings(cluster, None, is_clean, "the doctor finds nothing after the remedy")
    cluster.put_until_done("after the remedy", 1)
    for key, value in (expected or getattr(cluster, "acknowledged", {"kept": 1})).items():
        check_equal(cluster.get_until_answered(key).json["payload"]["value"], value, f"the key {key}")


@contextlib.contextmanager
def patient(programs, *options, kind=RecordingCluster):
    """Yields a cluster of three nodes, and a follower for the test to break. The `with` block must leave the cluster
    healthy."""
    with kind(programs, 3, spare=1) as cluster:
        cluster.start_all(*options)
        cluster.put_until_done("kept", 1)
        # Never choose n0. An empty node at n0's address would be taken for the wiped initial member, and would not
        # bootstrap a cluster.
        node = 1 if cluster.wait_settled() == 2 else 2
        members.caught_up(cluster, node)
        yield cluster, node
        is_healthy(cluster)


@contextlib.contextmanager
def single(programs, *options):
    """Yields a cluster of one node, for a fault that needs no peer. The `with` block must leave the node healthy."""
    with RecordingCluster(programs, 1) as cluster:
        cluster.start_all(*options)
        cluster.put_until_done("kept", 1)
        yield cluster
        is_healthy(cluster)


def faulty(cluster):
    """Returns environment variables that load faulty_machine.cc into a node. The node then has a fault while a file
    with the fault's name exists in cluster.dir."""
    library = pathlib.Path(cluster.programs.vesperd).parents[1] / "tests/cluster/libfaulty_machine.so"
    return {"LD_PRELOAD": str(library), "FAULTS": cluster.dir}


@contextlib.contextmanager
def fault(cluster, node, name, *options):
    """During the block, the node's machine has this fault."""
    restart(cluster, node, *CALM, *options, environment=faulty(cluster))
    pathlib.Path(cluster.dir, name).touch()
    yield
    pathlib.Path(cluster.dir, name).unlink(missing_ok=True)
