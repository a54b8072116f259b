"""Tests the script apps/packaging/image, and that the container image has all files that its programs need."""

import filecmp
import os
import shutil

from pods import Image, build_image
from support.harness import ETCDCTL, check, check_equal, main, run
from support.parts import ROOT
from testbed import Testbed, kill, must, wait_ready


def the_default_command_runs_a_cluster_by_variables_and_the_tools_reach_it(programs):
    with Testbed() as bed:
        image = Image(programs, "--add", shutil.which("etcdctl"), transport="docker-archive")
        check((image.root / "usr/share/doc/rapidjson-dev/copyright").is_file(), "no notice of a compiled-in library")
        hosts, secret = [bed.add_host(name) for name in "abc"], os.urandom(32).hex()
        bed.name({host.name: host.address for host in hosts})

        def start(host):
            os.makedirs(host.name, exist_ok=True)
            return bed.spawn(host.name, *host.enter, *image.command([], {"/var/lib/etcd": host.name}, {
                "ETCD_NAME": host.name, "ETCD_INITIAL_CLUSTER": "a=http://a:2380,b=http://b:2380,c=http://c:2380",
                "ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379", "ETCD_LISTEN_PEER_URLS": "http://0.0.0.0:2380",
                "ETCD_ADVERTISE_CLIENT_URLS": f"http://{host.name}:2379",
                "ETCD_INITIAL_ADVERTISE_PEER_URLS": f"http://{host.name}:2380", "VESPER_PEER_SECRET": secret}))

        def inside(*words):
            return must(*image.command(words, {}, {}))
        nodes = [start(host) for host in hosts]
        for node, host in zip(nodes, hosts):
            wait_ready(node, lambda: must("curl", "--fail", f"http://{host.name}:2379/health"), host.name)
        inside(*ETCDCTL, "--endpoints=a:2379", "put", "key", "value")
        check(all(os.path.exists(f"{name}/{name}.etcd/identity") for name in "abc"), "data outside the volumes")
        kill(nodes[0])
        wait_ready(nodes[1], lambda: inside("vesperctl", "http://b:2379", "later", "1"), "the rest of the cluster")
        check_equal(inside(*ETCDCTL, "--endpoints=c:2379", "get", "key").split(), ["key", "value"], "the value")


def the_same_programs_give_the_same_file(programs):
    with Testbed():
        for file in ("one", "other"):
            build_image(programs, "--output", file)
        check(filecmp.cmp("one", "other", shallow=False), "the files differ")


def wrong_options_are_named_and_leave_no_file(programs):
    script = ROOT / "apps/packaging/image"
    with Testbed():
        for option, words in (("--programs=nowhere", "nowhere/vesperd: No such file"),
                              ("--name=host:5000/untagged", "write REPOSITORY:TAG"),
                              (f"--add={script}", "not a compiled program")):
            done = run([script, "--programs", os.path.dirname(programs.vesperd), "--output=image", option])
            check(done.returncode != 0 and words in done.stderr and not os.path.exists("image"), f"{option}: {done}")


main([the_default_command_runs_a_cluster_by_variables_and_the_tools_reach_it, the_same_programs_give_the_same_file,
      wrong_options_are_named_and_leave_no_file])
