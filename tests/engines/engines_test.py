#!/usr/bin/env python3
"""A hunt that is split into shards must print the same as a single hunt. The shards run with GNU parallel on this
machine and over a fake ssh, with Slurm on a cluster of one node, and as the commands of the Kubernetes manifest and of
the manual's CI pipeline. If something cannot be started here, its test is skipped, and the suite's report says why."""

import argparse
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

from slurm_cluster import CannotStart, SlurmCluster

# Some seeds fail, because n0 does not always win the election.
LUCK = """version = 1
name = "luck"
duration = "2s"
[cluster]
nodes = 3
[[expect]]
within = "2s"
that = "role(n0) == leader"
"""
SHARDS = 2
# Takes the arguments of ssh, but runs the command here, with the SHELL of a login.
SSH = """#!/bin/bash
echo "$*" >>{log}
while [[ $1 == -* ]]; do shift; done
shift
[[ ${{1:-}} != -- ]] || shift
SHELL=/bin/sh exec sh -c "$*"
"""
program = engines = None
compared = []
skipped = []


def without_times(text):
    return re.sub(r"events/s=\d+ wall=[\d.]+s", "TIME", text)


class Engines(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.folder.chmod(0o755)
        scenario = self.folder / "luck.toml"
        scenario.write_text(LUCK)
        self.hunt = [str(scenario), "--seeds", "1..12"]
        self.environment = {**os.environ, "VESPER_SIM": str(program), "HOME": str(self.folder)}

    def run_here(self, *command, environment=None):
        return subprocess.run([str(part) for part in command], cwd=self.folder, env=environment or self.environment,
                              capture_output=True, text=True, timeout=120, check=False)

    def compare(self, name, done):
        whole = self.run_here(program, "hunt", *self.hunt)
        self.assertEqual(whole.returncode, 1, whole.stdout)
        self.assertIn("FAIL scenario=", whole.stdout)
        self.assertEqual(without_times(done.stdout), without_times(whole.stdout), done.stderr)
        self.assertEqual(done.returncode, 1)
        compared.append(name)

    def skip(self, name, why):
        skipped.append(f"SKIPPED {name}: {why}")
        self.skipTest(f"{name}: {why}")

    def need_parallel(self, name):
        if shutil.which("parallel") is None:
            self.skip(name, "parallel: not installed (Debian: parallel)")

    def load_yaml(self, name, text):
        try:
            import yaml
        except ImportError:
            self.skip(name, "yaml: not installed (Debian: python3-yaml)")
        return list(yaml.safe_load_all(text))

    def shard_files(self):
        return {path.name: path.stat().st_mtime_ns for path in (self.folder / "results").glob("*.jsonl")}

    def test_gnu_parallel(self):
        self.need_parallel("GNU parallel")
        command = [engines / "hunt-parallel", SHARDS, "results", *self.hunt]
        self.compare("GNU parallel", self.run_here(*command))
        finished = self.shard_files()
        self.assertEqual(len(finished), SHARDS)

        again = self.run_here(*command)
        self.assertEqual(again.returncode, 1)
        self.assertEqual(self.shard_files(), finished)
        other = self.run_here(*command[:-1], "1..13")
        self.assertEqual((other.returncode, other.stdout), (2, ""))
        self.assertIn("seeds 1..12, not 1..13", other.stderr)

    def test_gnu_parallel_over_ssh(self):
        self.need_parallel("GNU parallel over ssh")
        ssh, log = self.folder / "ssh", self.folder / "ssh.log"
        ssh.write_text(SSH.format(log=shlex.quote(str(log))))
        ssh.chmod(0o755)
        done = self.run_here(engines / "hunt-parallel", SHARDS, "results", *self.hunt, "--", "--ssh", ssh,
                             "--sshlogin", "1/first.example,1/second.example")
        self.compare("GNU parallel over a stand-in for ssh", done)
        for host in ("first.example", "second.example"):
            self.assertIn(f"{host} -- ", log.read_text())

    def test_slurm(self):
        try:
            with tempfile.TemporaryDirectory() as folder, SlurmCluster(folder) as cluster:
                environment = {**self.environment, **cluster.environment, "VESPER_SIM": str(program)}
                done = self.run_here(engines / "hunt-slurm", SHARDS, "results", *self.hunt, environment=environment)
        except CannotStart as reason:
            self.skip("Slurm", reason)
        self.compare("Slurm array on one node", done)
        self.assertEqual(len(self.shard_files()), SHARDS)

    def test_the_kubernetes_manifest(self):
        documents = self.load_yaml("Kubernetes manifest", (engines / "hunt-kubernetes.yaml").read_text())
        kinds = [(one["apiVersion"], one["kind"], one["metadata"]["name"]) for one in documents]
        self.assertEqual(kinds, [("v1", "ConfigMap", "vesper-hunt"), ("v1", "PersistentVolumeClaim", "vesper-hunt"),
                                 ("batch/v1", "Job", "vesper-hunt"), ("batch/v1", "Job", "vesper-hunt-merge")])
        settings, claim, hunt, merge = documents
        self.assertEqual(hunt["spec"]["completionMode"], "Indexed")
        self.assertEqual(str(hunt["spec"]["completions"]), settings["data"]["SHARDS"])
        self.assertTrue(merge["spec"]["suspend"])
        self.assertEqual(claim["spec"]["accessModes"], ["ReadWriteMany"])
        for job in (hunt, merge):
            pod = job["spec"]["template"]["spec"]
            (container,) = pod["containers"]
            self.assertEqual(pod["restartPolicy"], "Never")
            self.assertEqual([mount["name"] for mount in container["volumeMounts"]],
                             [volume["name"] for volume in pod["volumes"]])
            self.assertEqual(pod["volumes"][0]["persistentVolumeClaim"]["claimName"], claim["metadata"]["name"])
        self.compare("Kubernetes' commands without a cluster", self.run_pods(hunt, merge))

    def run_pods(self, hunt, merge):
        """Runs the containers' commands one after another, with a local folder in place of the volume.
        tests/deployment/hunt_test.py runs them in the image, under a Job controller."""
        for index in range(SHARDS):
            variables = {"SEEDS": self.hunt[-1], "SHARDS": SHARDS, "JOB_COMPLETION_INDEX": index}
            done = self.run_here(*self.command_of(hunt, variables), self.hunt[0])
            self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        return self.run_here(*self.command_of(merge, {}))

    @staticmethod
    def command_of(job, variables):
        (container,) = job["spec"]["template"]["spec"]["containers"]
        words = [re.sub(r"\$\((\w+)\)", lambda name: str(variables[name[1]]), word) for word in container["command"]]
        return [program, *(word.replace("/results", "results") for word in words[1:])]

    def test_the_nightly_pipeline_of_the_manual(self):
        page = (engines.parent / "manual/simulate/shards.md").read_text()
        (jobs,) = self.load_yaml("CI pipeline", re.search(r"```yaml\n(.*?)```", page, re.DOTALL)[1])
        (self.folder / "known").mkdir()
        for name in ("known/fixed.toml", "calm.toml"):
            (self.folder / name).write_text(LUCK.partition("[[expect]]")[0])

        def run_job(name, **variables):
            script = "\n".join(jobs[name]["script"]).replace("--minutes 60", "--minutes 0.01 --jobs 1 calm.toml")
            path = f"{program.parent}:{os.environ['PATH']}"
            return self.run_here("sh", "-ec", script, environment={**self.environment, "PATH": path, **variables})
        for shard in jobs["hunt"]["parallel"]["matrix"][0]["SHARD"]:
            done = run_job("hunt", SHARD=shard)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        done = run_job("merge")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn('name="fixed"', (self.folder / jobs["merge"]["artifacts"]["reports"]["junit"]).read_text())
        compared.append("the CI pipeline's commands")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--vesper-sim", required=True, type=pathlib.Path)
    parser.add_argument("--engines", required=True, type=pathlib.Path)
    arguments = parser.parse_args()
    program, engines = arguments.vesper_sim.resolve(), arguments.engines.resolve()
    outcome = unittest.main(argv=sys.argv[:1], exit=False).result
    print(f"counts: hunt engines: {len(compared)} {'; '.join([*compared, *skipped])}")
    sys.exit(0 if outcome.wasSuccessful() else 1)
