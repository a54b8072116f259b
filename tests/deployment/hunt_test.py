"""Follows "Kubernetes" in apps/manual/simulate/shards.md. A real apiserver and Job controller make the pods of
apps/engines/hunt-kubernetes.yaml, which then run in the image."""

import contextlib
import os
import pathlib
import re
import signal

import yaml

from control_plane import Apiserver, Machine, Store
from pods import Image, Pod
from support.console_blocks import commands_of
from support.harness import check, check_equal, main, run
from support.parts import ROOT
from testbed import PATIENCE, Testbed, eventually, must

MANIFEST = pathlib.Path("apps/engines/hunt-kubernetes.yaml")
NAMESPACE = "/api/v1/namespaces/default"
SHARDS, SEEDS = 2, "1..24"
KILLED = 128 + signal.SIGKILL
FAILING = 'version = 1\nname = "failing"\nduration = "1s"\n[[expect]]\nalways = "1 == 2"\n'


class Hunt:
    """The page's commands, and a stand-in for the kubelet that runs one pod at a time."""

    def __init__(self, bed, programs, *more_words):
        """Applies the manifest with fewer shards and seeds. The shards' command also gets `more_words`."""
        self.bed, self.image, self.seen = bed, Image(programs), set()
        machine = Machine("cp").init()
        self.api = Apiserver(bed, machine, Store(bed, machine, "store", "vesperd", size=1).start().urls)
        self.api.start_controllers("job")
        self.environment = {**os.environ, "KUBECONFIG": self.api.kubeconfig}
        self.shell("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")

        settings, _, shards, _ = documents = list(yaml.safe_load_all((ROOT / MANIFEST).read_text()))
        settings["data"] |= {"SHARDS": str(SHARDS), "SEEDS": SEEDS}
        shards["spec"]["completions"] = SHARDS
        pod = shards["spec"]["template"]["spec"]
        pod["containers"][0]["command"] += more_words
        MANIFEST.parent.mkdir(parents=True)
        MANIFEST.write_text(yaml.safe_dump_all(documents))
        self.results = pathlib.Path("results")
        self.results.mkdir()
        os.chown(self.results, 0, pod["securityContext"]["fsGroup"])
        self.results.chmod(0o2770)

        # The last command, kubectl logs, needs a kubelet.
        apply, wait, self.resume_merge, _ = commands_of(ROOT / "apps/manual/simulate/shards.md", "shell-session")
        self.shell(apply.text)
        self.waiting = bed.spawn("wait", "sh", "-c", wait.text, env=self.environment)

    def shell(self, command):
        done = run(["sh", "-c", command], env=self.environment, timeout=PATIENCE)
        check_equal((done.returncode, done.stderr), (0, ""), command)
        return done.stdout

    @contextlib.contextmanager
    def next_pod(self, prefix, status):
        """Runs the next new pod whose name begins with `prefix`. The pod must end with the exit status `status`."""
        def new_pods():
            pods = self.api.objects(f"{NAMESPACE}/pods")
            return [pods[name] for name in pods.keys() - self.seen if name.startswith(prefix)]
        [spec] = eventually(new_pods, f"a new pod {prefix}")
        name = spec["metadata"]["name"]
        self.seen.add(name)
        pod = Pod(self.bed, self.bed.add_host(name), self.image, spec, {"results": self.results},
                  self.api.objects(f"{NAMESPACE}/configmaps"))
        yield pod
        ended = pod.process.wait(PATIENCE)
        if status != KILLED:  # unshare does not pass on that SIGKILL has ended its child
            check_equal(ended, status, f"the exit status of {name}")
        spec = self.api.get(f"{NAMESPACE}/pods/{name}")
        spec["status"] |= {"phase": "Failed" if status else "Succeeded", "containerStatuses": [
            {"name": pod.container["name"], "image": self.image.name, "state": {"terminated": {"exitCode": status}}}]}
        self.api.call("PUT", f"{NAMESPACE}/pods/{name}/status", spec)

    def run_pod(self, prefix, status):
        """Returns the pod's log."""
        with self.next_pod(prefix, status) as pod:
            log = pathlib.Path(f"{pod.host.name}.log")
        return log.read_text()

    def merge(self, status):
        """Runs the rest of the page's commands. Returns the report."""
        check_equal(self.waiting.wait(PATIENCE), 0, "the status of kubectl wait")
        self.shell(self.resume_merge.text)
        report = self.run_pod("vesper-hunt-merge-", status)
        self.shell(f"kubectl wait job/vesper-hunt job/vesper-hunt-merge --timeout={PATIENCE}s "
                   f"--for=condition={'failed' if status else 'complete'}")
        check_equal(set(self.api.objects(f"{NAMESPACE}/pods")), self.seen, "the pods that the controller has made")
        return report


def without_times(report):
    return re.sub(r"events/s=\d+ wall=[\d.]+s", "", report)


def a_killed_shard_is_resumed_and_the_report_is_that_of_one_hunt(programs):
    with Testbed() as bed:
        hunt = Hunt(bed, programs)
        hunt.run_pod("vesper-hunt-0-", 0)
        file = hunt.results / f"shard_1_of_{SHARDS}.jsonl"
        with hunt.next_pod("vesper-hunt-1-", KILLED) as pod:
            while not file.exists() or file.read_bytes().count(b"\n") < 2:
                check(pod.process.poll() is None, "the shard has ended without a result")
            pod.stop(signal.SIGKILL)
        kept = file.read_text().rpartition("\n")[0]
        check(hunt.waiting.poll() is None, "kubectl wait has ended before the last shard")

        log = hunt.run_pod("vesper-hunt-1-", 0)
        check(f"has {len(kept.splitlines()) - 1} of 12 runs, continues" in log, log)
        check(file.read_text().startswith(kept), "the new pod has not kept the killed pod's results")
        single = must(programs.vesper_sim, "hunt", "--seeds", SEEDS, "--jobs", 1)
        check_equal(without_times(hunt.merge(0)), without_times(single), "the report")


def a_shard_with_a_failure_is_not_retried_and_both_jobs_fail(programs):
    with Testbed() as bed:
        hunt = Hunt(bed, programs, "/results/failing.toml", "paper_figure_8")  # the image has the second scenario
        (hunt.results / "failing.toml").write_text(FAILING)
        for shard in range(SHARDS):
            check(hunt.waiting.poll() is None, "kubectl wait has ended before the last shard")
            hunt.run_pod(f"vesper-hunt-{shard}-", 1)
        report = hunt.merge(1)
        check_equal(report.count("FAIL scenario=failing "), 1, "the reports of the one cause")
        check("\nseeds=48 failures=24 " in report, report)


main([a_killed_shard_is_resumed_and_the_report_is_that_of_one_hunt,
      a_shard_with_a_failure_is_not_retried_and_both_jobs_fail])
