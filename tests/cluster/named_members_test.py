#!/usr/bin/python3
"""Tests nodes that start with a name instead of an id, and have separate client and peer URLs. Covers the bootstrap,
kubeadm's join and reset, and a lost volume."""

import json
import os
import shutil

from support.harness import ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, free_ports, main, put, run, wait_until


def new_url():
    return f"http://127.0.0.1:{free_ports(1)[0]}"


class Pods(Cluster):
    """`addresses` are the client URLs. The peer URLs are sorted, so an initial member's id equals its pod number."""

    def __init__(self, programs, pods):
        super().__init__(programs, pods)
        self.peers = [[url] for url in sorted(new_url() for _ in range(pods))]

    def identity(self, pod, initial):
        pairs = [f"pod{each}={url}" for each in initial or range(len(self.peers)) for url in self.peers[each]]
        return [f"--name=pod{pod}", "--data-dir=" + self.data_dir(pod),
                "--initial-cluster=" + ",".join(pairs[pod:] + pairs[:pod]),
                "--initial-advertise-peer-urls=" + ",".join(self.peers[pod])]

    def start(self, pod, *options, initial=None, has_identity=True):
        """Starts the pod's node. If the pod has several peer URLs, the node listens only at the last one."""
        identity = self.identity(pod, initial)[:None if has_identity else 2]
        with open(self.log_file(pod), "a") as log:
            self.processes[pod] = self.spawn(
                [self.programs.vesperd, *identity, "--listen-peer-urls=" + self.peers[pod][-1], *options,
                 *(f"--{kind}-client-urls={self.addresses[pod]}" for kind in ("listen", "advertise"))],
                stdout=log, stderr=log, cwd=self.dir)
        return self.processes[pod]

    def is_refused(self, pod, words, *options, **more):
        check_equal(self.start(pod, *options, **more).wait(PATIENCE), 1, "the exit status")
        check(words in self.log(pod).splitlines()[-1], f"the error has {words!r}")

    def etcdctl(self, pod, *words):
        return run([*ETCDCTL, "--endpoints", self.addresses[pod], *words])

    def member(self, pod, *words):
        done = self.etcdctl(pod, "member", *words, "-w", "json")
        check_equal(done.returncode, 0, f"member {words}: {done.stderr}")
        return json.loads(done.stdout)

    def id_at(self, pod, asked):
        """Returns the member id of `pod` in hex. Like kubeadm, looks up its peer URLs in the member list of `asked`."""
        members = self.member(asked, "list")["members"]
        return next(f"{each['ID']:x}" for each in members if each["peerURLs"] == self.peers[pod])

    def wait_voters(self, *pods):
        wanted = [{"name": f"pod{pod}", "peerURLs": self.peers[pod], "clientURLs": [self.addresses[pod]]}
                  for pod in pods]

        def listed(pod):
            members = ask(self.addresses[pod], "POST", "/v3/cluster/member/list", {}).json.get("members", [])
            return [{name: value for name, value in each.items() if name != "ID"} for each in members]
        for pod in pods:
            wait_until(lambda: self.status(pod) and listed(pod) == wanted, f"pod{pod} lists {wanted}")


def clients_are_sent_only_to_client_urls(programs):
    with Pods(programs, 3) as pods:
        for pod in range(3):
            pods.start(pod, f"--initial-cluster-token={'other' if pod == 2 else 'one'}")
        wait_until(lambda: "n2 has another initial cluster or token" in pods.log(0), "the wrong token is named")
        check_equal(pods.status(0)["phase"], "forming", "the phase")
        pods.kill(2)
        pods.start(2, "--initial-cluster-token=one")
        pods.wait_voters(0, 1, 2)
        leader = pods.wait_settled()
        follower = pods.follower_of(leader)
        at = pods.addresses[follower]
        check_equal(put(at, "k", 1).message, pods.addresses[leader], "the redirect")
        check_equal(pods.status(follower)["nodes"], pods.addresses, "the nodes of /status")
        shown = ask(at, "GET", "/cluster").json["members"]
        check_equal([(each["name"], each["address"], each["status"]["id"]) for each in shown],
                    [(f"pod{pod}", pods.addresses[pod], pod) for pod in range(3)], "the page's members")
        for words in ([at, "k", "v"], ["status", at], ["member", "list", at], ["move-leader", at]):
            done = run([programs.vesperctl, *words])
            check(done.returncode == 0 and "unreachable" not in done.stdout, f"{words}: {done.stdout}{done.stderr}")
        doctor = run([programs.vesperctl, "doctor", at]).stdout
        check("A cluster of 3" in doctor and "does not answer" not in doctor, doctor)

        for pod in range(3):
            run([programs.vesperctl, "backup", pods.addresses[pod], os.path.join(pods.dir, f"backup{pod}")], check=True)
        for pod in range(3):
            pods.kill(pod)
        pods.addresses[1] = new_url()
        for pod in range(3):
            pods.start(pod, has_identity=False)
        pods.wait_voters(0, 1, 2)


def kubeadm_joins_a_member_and_resets_the_first(programs):
    with Pods(programs, 2) as pods:
        pods.peers[1] = sorted(pods.peers[1] + [new_url()])
        first = pods.start(0, initial=[0])
        pods.wait_voters(0)
        check_equal(pods.etcdctl(0, "put", "k", "v").returncode, 0, "a put")
        pods.is_refused(1, "has no member at", "--initial-cluster-state=existing")
        added = pods.member(0, "add", "pod1", "--learner", "--peer-urls", ",".join(reversed(pods.peers[1])))["member"]
        check_equal(added, {"ID": 2, "peerURLs": pods.peers[1], "isLearner": True}, "the new member")
        check("2, unstarted, , " in pods.etcdctl(0, "member", "list").stdout, "it is unstarted")
        for words, error in ((["add", "x", "--peer-urls", pods.peers[1][1]], "already exists"),
                             (["remove", "0"], "not found")):
            check(error in pods.etcdctl(0, "member", *words).stderr, f"{words} is refused")
        pods.start(1, "--initial-cluster-state=existing")
        wait_until(lambda: pods.etcdctl(0, "member", "promote", "2").returncode == 0, "the promotion")
        pods.wait_voters(0, 1)

        pods.peers[0] = sorted(pods.peers[0] + [pods.peers[0][0].replace("127.0.0.1", "localhost")])
        pods.member(1, "update", "1", "--peer-urls", ",".join(pods.peers[0]))
        pods.member(1, "remove", pods.id_at(0, asked=1))
        first.wait(PATIENCE)
        pods.wait_voters(1)
        check_equal(pods.etcdctl(1, "get", "k").stdout, "k\nv\n", "the key")


def a_pod_that_lost_its_volume_rejoins_with_its_old_command(programs):
    with Pods(programs, 3) as pods:
        pods.start_all()
        pods.put_done("k", "v")
        for pod in range(3):
            pods.kill(pod)
        shutil.rmtree(pods.data_dir(0))
        alone = pods.start(0)
        wait_until(lambda: os.path.exists(os.path.join(pods.data_dir(0), "identity")), "it tries its old id")
        for pod in (1, 2):
            pods.start(pod)
        check_equal(alone.wait(PATIENCE), 1, "the exit status")
        pods.is_refused(0, "etcdctl member remove 1")
        pods.member(1, "remove", pods.id_at(0, asked=1))
        pods.member(2, "add", "pod0", "--peer-urls", pods.peers[0][0])
        pods.start(0)
        pods.wait_voters(1, 2, 0)
        # Until the joint configuration has ended, pod1 is still needed for a quorum.
        wait_until(lambda: not any(pods.status(pod)["joint"] for pod in (0, 2)), "the promotion is complete")
        for pod in (0, 1):
            pods.kill(pod)
        pods.start(0)
        wait_until(lambda: pods.etcdctl(0, "get", "k").stdout == "k\nv\n", "its vote counts")
        check_equal(pods.status(0)["id"], 3, "its id")


def a_member_that_is_restored_a_second_time_is_refused(programs):
    with Pods(programs, 3) as pods:
        backup = os.path.join(pods.dir, "backup")
        pods.start(0, initial=[0])
        pods.wait_role(0, "leader")
        run([programs.vesperctl, "backup", pods.addresses[0], backup], check=True)
        pods.kill(0)

        def restore(pod):
            shutil.rmtree(pods.data_dir(pod), ignore_errors=True)
            run([programs.vesperctl, "restore", backup, *pods.identity(pod, None)], check=True)
        for pod in range(3):
            restore(pod)
            pods.start(pod)
        pods.wait_voters(0, 1, 2)
        pods.kill(2)
        restore(2)
        pods.is_refused(2, "has another data directory")


def the_ids_of_an_ip_list_are_not_guessed_from_sorted_urls(programs):
    with Pods(programs, 3) as pods:
        pods.addresses.sort(reverse=True)
        pods.peers = [[url] for url in pods.addresses]
        with open(pods.ip_list, "w") as file:
            file.write("\n".join(pods.addresses))
        for pod in range(3):
            Cluster.start(pods, pod)
        pods.wait_settled()
        pods.kill(1)
        pods.addresses[1] = new_url()
        pods.is_refused(1, "has no addresses of the other members")

        Cluster.start(pods, 1)
        add = ["member", "add", "x", "--learner", "--peer-urls", new_url()]
        wait_until(lambda: pods.etcdctl(0, *add).returncode == 0, "a change of the members")
        pods.member(0, "remove", "4")
        wait_until(lambda: run([*ETCDCTL, "--endpoints", pods.peers[1][0], "get", "k"]).returncode == 0, "n1 has it")
        pods.kill(1)
        pods.start(1)
        wait_until(lambda: "pod1" in pods.etcdctl(0, "member", "list").stdout, "it has its name")
        check_equal([each["peerURLs"] for each in pods.member(1, "list")["members"]], pods.peers, "the peer URLs")


if __name__ == "__main__":
    main([clients_are_sent_only_to_client_urls, kubeadm_joins_a_member_and_resets_the_first,
          a_pod_that_lost_its_volume_rejoins_with_its_old_command, a_member_that_is_restored_a_second_time_is_refused,
          the_ids_of_an_ip_list_are_not_guessed_from_sorted_urls])
