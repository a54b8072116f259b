"""Runs the Kubernetes apiserver, controller manager and scheduler on a vesper cluster of three members."""

import concurrent.futures
import signal
import threading

from control_plane import AN_EVENT, EVENTS, MAPS, Apiserver, Machine, Store
from support.harness import check, check_equal, main
from testbed import PATIENCE, Testbed, eventually


def deploy(api, name):
    labels = {"app": name}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "none"}]}}
    api.create("/apis/apps/v1/namespaces/default/deployments", name,
               spec={"replicas": 20, "selector": {"matchLabels": labels}, "template": template})
    placed = f"/api/v1/pods?labelSelector=app={name}&fieldSelector=spec.nodeName!="
    eventually(lambda: len(api.get(placed)["items"]) == 20, f"the pods of {name} have nodes")


def check_conflicts(api):
    old = api.create(MAPS, "contested")
    api.call("PUT", f"{MAPS}/contested", old | {"data": {"by": "first"}})
    check_equal(api.send("PUT", f"{MAPS}/contested", old | {"data": {"by": "second"}}).status, 409, "a stale update")


def check_expiry_and_compaction(api):
    """The apiserver has no cache for events, so these requests reach the store."""
    seen = api.watch(EVENTS)
    revision = api.create(EVENTS, "brief", **AN_EVENT)["metadata"]["resourceVersion"]
    eventually(lambda: ("DELETED", "brief") in seen, "an event ends with its lease")
    past = f"{EVENTS}?resourceVersion={revision}&resourceVersionMatch=Exact"
    eventually(lambda: api.send("GET", past).status == 410, "the apiserver compacts")


def check_failures(api, store):
    seen, written, stop = api.watch(MAPS), [], threading.Event()

    def write():
        while not stop.wait(0.05):
            body = {"metadata": {"name": f"write-{len(written)}"}}
            if api.send("POST", MAPS, body).status in (201, 409):  # 409: an earlier try has succeeded
                written.append(body["metadata"]["name"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            for member, how in [(store.leader(), signal.SIGKILL), *((each, signal.SIGTERM) for each in store.members)]:
                store.processes[member].send_signal(how)
                store.processes[member].wait(PATIENCE)
                goal = len(written) + 10
                eventually(lambda: writer.done() or len(written) >= goal, f"writes without member {member}")
                store.start(member)
        finally:
            stop.set()
    writer.result()
    eventually(lambda: len(seen) >= len(written), "the watcher has all writes")
    check_equal(seen[:len(written)], [("ADDED", name) for name in written], "the watcher's events")
    check(set(written) <= set(api.objects(MAPS)), "a write is lost")


def a_control_plane_works_through_compactions_a_crash_and_a_rolling_restart(programs):
    with Testbed() as bed:
        machine = Machine("cp").init()
        store = Store(bed, machine, "vesper", programs.vesperd).start()
        api = Apiserver(bed, machine, store.urls, "--etcd-compaction-interval=10s", "--event-ttl=10s")
        api.start_controllers("deployment", "replicaset")
        api.start("kube-scheduler")
        api.create_many("/api/v1/nodes", "node", 3, status={"allocatable": {"pods": "100"}})
        deploy(api, "before")
        check_conflicts(api)
        check_expiry_and_compaction(api)
        check_failures(api, store)
        deploy(api, "after")


main([a_control_plane_works_through_compactions_a_crash_and_a_rolling_restart])
