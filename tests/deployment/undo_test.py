"""Deletes a running apiserver's keys directly in the store, finds that delete in the audit log, and reverts it with
`vesperctl undo`."""

import json
import pathlib

from control_plane import MAPS, Apiserver, Machine, Store
from support.harness import check, check_equal, main
from testbed import Etcdctl, Testbed, eventually, must

OBJECTS = 2000
PREFIX = "/registry/configmaps/default/"


def whole_lines(file):
    return pathlib.Path(file).read_text().split("\n")[:-1]


def audited_deletes():
    entries = (json.loads(line) for file in pathlib.Path().glob("audit-*") for line in whole_lines(file))
    return [each for each in entries if each.get("operation") == "DeleteRange"]


def check_watched(*kinds):
    """Checks that kubectl's watch has printed an event of each of `kinds`, in this order, for every object."""
    expected = [[kind, f"map-{number:04}"] for kind in kinds for number in range(OBJECTS)]
    eventually(lambda: len(whole_lines("kubectl.log")) >= len(expected), f"kubectl prints {kinds}")
    check([line.split()[:2] for line in whole_lines("kubectl.log")] == expected, f"kubectl's events are not {kinds}")


def contents(api):
    return {name: (each["metadata"]["uid"], each["data"]) for name, each in api.objects(MAPS).items()}


def undo(programs, store, revision):
    pki = store.machine.pki / "etcd"
    output = must(programs.vesperctl, f"--cacert={pki}/ca.crt", f"--cert={pki}/healthcheck-client.crt",
                  f"--key={pki}/healthcheck-client.key", "undo", ",".join(store.urls), "--rev", revision, "--yes")
    check_equal(output.splitlines()[-1], f"{OBJECTS} undone, 0 skipped", "the summary")


def deleted_objects_return_without_a_restart(programs):
    with Testbed() as bed:
        machine = Machine("cp").init()
        store = Store(bed, machine, "vesper", programs.vesperd).start(flags=["--audit-log=audit-{member}"])
        # Turn the apiserver's watch cache off. The cache drops a watcher that lags during a burst of events, and
        # kubectl then exits. This happens with etcd too.
        api = Apiserver(bed, machine, store.urls, "--watch-cache-sizes=configmaps#0")
        api.create_many(MAPS, "map", OBJECTS, data={"setting": "precious"})
        before = contents(api)
        kubectl = bed.spawn("kubectl", "kubectl", "--kubeconfig", api.kubeconfig, "--cache-dir=cache", "get",
                            "configmaps", "--watch", "--output-watch-events", "--no-headers")
        check_watched("ADDED")

        authority, operator = machine.pki / "etcd/ca.crt", machine.pki / "etcd/healthcheck-client"
        deleted = Etcdctl(store.urls, authority, operator).json("del", "--prefix", PREFIX)
        check_watched("ADDED", "DELETED")
        check_equal(contents(api), {}, "the objects after the delete")
        entry, = eventually(audited_deletes, "the audit log has the delete")
        check_equal((entry["user"], entry["revision"], entry["keys"][0]["key"]),
                    ("kube-etcd-healthcheck-client", deleted["header"]["revision"], PREFIX), "the audit log")

        undo(programs, store, entry["revision"])
        check_watched("ADDED", "DELETED", "ADDED")
        check(contents(api) == before, "the objects differ")
        api.call("PUT", f"{MAPS}/map-0000", api.get(f"{MAPS}/map-0000") | {"data": {"setting": "new"}})
        check(all(each.poll() is None for each in (kubectl, api.process, *store.processes.values())), "a process ended")


def the_cache_of_the_apiserver_follows_an_undo(programs):
    with Testbed() as bed:
        machine = Machine("cp").init()
        store = Store(bed, machine, "vesper", programs.vesperd, size=1).start()
        api = Apiserver(bed, machine, store.urls)
        api.create_many(MAPS, "map", OBJECTS)
        revision = store.etcdctl.json("del", "--prefix", PREFIX)["header"]["revision"]
        cached = f"{MAPS}?resourceVersion=0"
        eventually(lambda: not api.get(cached)["items"], "the cache is empty")
        undo(programs, store, revision)
        eventually(lambda: len(api.get(cached)["items"]) == OBJECTS, "the cache has all objects")


main([deleted_objects_return_without_a_restart, the_cache_of_the_apiserver_follows_an_undo])
