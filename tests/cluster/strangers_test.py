"""Calls every route and RPC from another network namespace: at a node in protected mode, and under RBAC without
credentials. The tables must have a row for each route and RPC in the source."""

import base64
import contextlib
import json
import os
import pathlib
import queue
import re
import sys

import grpc

from hosts_test import ISOLATED, Machine
from support.certificates import must
from support.harness import ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, main, run, wait_until

SOURCE = pathlib.Path(__file__).resolve().parents[2]
WAYS = ("--cert", "auth enable", "--anonymous-clients")
# Who is served without credentials: everybody, everybody once RBAC is enabled, or nobody.
PROBE, PUBLIC, PRIVATE = "probe", "public", "private"
PAYLOAD = {"payload": {"key": "k", "value": 1}}
# By the path's text in the table of routes: the requests, each as method, target, body and access.
ROUTES = {
    '"/request"': [("GET", "/request?key=k", None, PRIVATE), ("PUT", "/request", PAYLOAD, PRIVATE)],
    "kKeyPath": [("GET", "/kv/k", None, PRIVATE), ("PUT", "/kv/k?ttl=99", "1", PRIVATE),
                 ("POST", "/kv/k?renew", None, PRIVATE), ("DELETE", "/kv/k", None, PRIVATE)],
    '"/txn"': [("POST", "/txn", {"then": []}, PRIVATE), ("POST", "/txn", {"then": [{"delete": "k"}]}, PRIVATE)],
    '"/kv"': [("GET", "/kv", None, PRIVATE), ("DELETE", "/kv?prefix=k", None, PRIVATE)],
    '"/watch"': [("GET", "/watch?prefix=k", None, PRIVATE)],
    '"/openapi.json"': [("GET", "/openapi.json", None, PUBLIC)],
    '"/session"': [("POST", "/session", {}, PRIVATE)],
    '"/members"': [("GET", "/members", None, PROBE), ("POST", "/members", {"remove": [0]}, PRIVATE),
                   ("POST", "/members?relayed", {"remove": [0]}, PRIVATE)],
    '"/snapshot"': [("POST", "/snapshot", {}, PRIVATE), ("GET", "/snapshot?index=1&offset=0", None, PRIVATE)],
    '"/move-leader"': [("POST", "/move-leader", {}, PRIVATE)],
    '"/raise-version"': [("POST", "/raise-version", {}, PRIVATE)],
    '"/init"': [("POST", "/init", {}, PRIVATE)],
    '"/version"': [("GET", "/version", None, PROBE)],
    '"/health"': [("GET", "/health", None, PROBE), ("OPTIONS", "/health", None, PROBE)],
    '"/livez"': [("GET", "/livez", None, PROBE)],
    '"/readyz"': [("GET", "/readyz", None, PROBE), ("GET", "/readyz/linearizable_read", None, PROBE)],
    '"/metrics"': [("GET", "/metrics", None, PUBLIC)],
    '"/"': [("GET", "/", None, PUBLIC)],
    '"/status"': [("GET", "/status", None, PUBLIC)],
    '"/cluster"': [("GET", "/cluster", None, PUBLIC)],
    '"/top"': [("GET", "/top", None, PRIVATE)],
    '"/debug/vars"': [("GET", "/debug/vars", None, PUBLIC)],
    "BackupSchedule::kPath": [("GET", "/backup-schedule", None, PUBLIC),
                              ("POST", "/backup-schedule?interval=60", {}, PRIVATE)],
}
# These routes check their callers themselves, and never answer a client with 200.
ROUTES_OF_MEMBERS = {'"/peer"': ("GET", "/peer"), "ReplaceMember::kPath": ("POST", "/peer/replace"),
                     "top::kMemberPath": ("GET", "/top/member")}

# A valid request of each RPC, in protobuf and in JSON.
K = base64.b64encode(b"k").decode()
EMPTY, KEY, NAME, ROLE = (b"", {}), (b"\n\1k", {"key": K}), (b"\n\1k", {"name": "k"}), (b"\n\1k", {"role": "k"})
ID, REVISION, LOCK = (b"\x08\1", {"ID": 1}), (b"\x08\1", {"revision": 1}), (b"\n\1k\x10\1", {"name": K, "lease": 1})
TXN = (b"\x12\5\n\3\n\1k", {"success": [{"request_range": {"key": K}}]})
LEADER = (b"\n\x08\n\1k\x12\1k\x18\1", {"leader": {"name": K, "key": K, "rev": 1}})
URL = "http://192.0.2.9:2379"
RPCS = {
    "Range": KEY, "RangeStream": KEY, "Put": KEY, "DeleteRange": KEY, "Txn": TXN, "Compact": REVISION,
    "Import": TXN, "Restore": TXN, "Skip": REVISION, "Watch": (b"\n\3\n\1k", {"create_request": {"key": K}}),
    "LeaseGrant": (b"\x08\x3c", {"TTL": 60}), "LeaseRevoke": ID, "LeaseKeepAlive": ID, "LeaseTimeToLive": ID,
    "LeaseLeases": EMPTY, "Lock": LOCK, "Unlock": KEY, "Campaign": LOCK, "Proclaim": LEADER, "Resign": LEADER,
    "Leader": (b"\n\1k", {"name": K}), "Observe": (b"\n\1k", {"name": K}),
    "MemberList": EMPTY, "MemberAdd": (b"\n\x15" + URL.encode(), {"peerURLs": [URL]}), "MemberRemove": ID,
    "MemberPromote": ID, "MemberUpdate": (b"\x08\1\x12\x15" + URL.encode(), {"ID": 1, "peerURLs": [URL]}),
    "Alarm": (b"\x08\1\x18\1", {"action": "ACTIVATE", "alarm": "NOSPACE"}), "Status": EMPTY, "Defragment": EMPTY,
    "Hash": EMPTY, "HashKV": EMPTY, "Snapshot": EMPTY, "MoveLeader": (b"\x08\1", {"targetID": 1}),
    "Downgrade": EMPTY,
    "AuthEnable": EMPTY, "AuthDisable": EMPTY, "AuthStatus": EMPTY,
    "Authenticate": (b"\n\4root\x12\5wrong", {"name": "root", "password": "wrong"}),
    "UserAdd": (b"\n\1k\x12\1k", {"name": "k", "password": "k"}), "UserGet": NAME, "UserList": EMPTY,
    "UserDelete": NAME, "UserChangePassword": (b"\n\1k\x12\1k", {"name": "k", "password": "k"}),
    "UserGrantRole": (b"\n\1k\x12\1k", {"user": "k", "role": "k"}),
    "UserRevokeRole": (b"\n\1k\x12\1k", {"name": "k", "role": "k"}),
    "RoleAdd": NAME, "RoleGet": ROLE, "RoleList": EMPTY, "RoleDelete": ROLE,
    "RoleGrantPermission": (b"\n\1k\x12\3\x12\1k", {"name": "k", "perm": {"key": K}}),
    "RoleRevokePermission": (b"\n\1k\x12\1k", {"role": "k", "key": K}),
    "Health/Check": EMPTY, "Health/Watch": EMPTY,
}
RPC_ACCESS = {"Health/Check": PROBE, "Health/Watch": PROBE, "MemberList": PUBLIC, "Status": PUBLIC,
              "AuthStatus": PUBLIC}
# Everybody gets the refusal of a downgrade.
NEEDS_USER = re.compile("user name is empty|authentication failed|invalid downgrade")


def rpcs_in_source():
    """Yields each RPC's row, its gRPC path, and its JSON path or None."""
    text = "".join(each.read_text() for each in (SOURCE / "net/api/etcd").glob("*.cc"))
    for path, json_path in re.findall(r'"(/[\w.]+\.\w+/\w+)",\s*(?:(?:\.json_path = )?"([\w/]+)")?', text):
        name = path.removeprefix("/grpc.health.v1.") if "Health" in path else path.rpartition("/")[2]
        yield name, path, json_path and "/v3/" + json_path


def the_tables_are_complete(_programs):
    rows = re.findall(r"^    \{\w+\((.*?)\), (\w+)", (SOURCE / "net/api/route_table.cc").read_text(), re.MULTILINE)
    check_equal({path for path, handler in rows if handler != "NotFound"}, {*ROUTES, *ROUTES_OF_MEMBERS}, "the routes")
    check_equal({name for name, _, _ in rpcs_in_source()}, set(RPCS), "the RPCs")


@contextlib.contextmanager
def machines_of(programs, count, *options):
    """Starts a node with a secret on each of `count` machines. This process is a further machine of their network."""
    with Cluster(programs, count) as cluster:
        cluster.addresses = [f"http://192.0.2.{node + 1}:2379" for node in range(count)]
        pathlib.Path(cluster.ip_list).write_text("\n".join(cluster.addresses))
        secret = pathlib.Path(cluster.dir, "secret")
        secret.write_text(os.urandom(32).hex())
        must(["sh", "-ec", "ip link add lan type bridge; ip address add 192.0.2.100/24 dev lan; ip link set lan up"])
        try:
            machines = [Machine(cluster, node, "") for node in range(count)]
            for machine in machines:
                wire = f"wire{machine.pid}"
                must(["sh", "-ec", f"ip link add {wire} type veth peer name wire netns {machine.pid};"
                                   f"ip link set {wire} master lan up"])
                machine.do(f"ip address add 192.0.2.{machine.node + 1}/24 dev wire; ip link set wire up")
                machine.start(*(["--secret-file", secret] if "--insecure" not in options else []), *options)
            ctl(machines[0], "init")
            yield cluster, machines
        finally:
            must(["ip", "link", "delete", "lan"])


def ctl(machine, *words):
    """Runs vesperctl on the machine, with the address of that machine's node."""
    cluster = machine.cluster
    return must([*machine.enter, cluster.programs.vesperctl, *words, "--timeout", "30s"],
                env={**os.environ, "VESPER_ENDPOINTS": cluster.addresses[machine.node]})


def etcdctl(machine, *words):
    return must([*machine.enter, *ETCDCTL, "--endpoints", machine.cluster.addresses[machine.node], *words])


def call_rpc(channel, path, request):
    """Returns the call's error, or the text of its first reply."""
    call = channel.stream_stream(path)(iter([request]), timeout=PATIENCE)
    try:
        return "served: " + next(call).decode(errors="replace")
    except grpc.RpcError as error:
        return error.details()
    finally:
        call.cancel()


def answers_to_rpcs(address):
    """Yields the name of each RPC, and the answers that it gets over gRPC and as JSON."""
    with grpc.insecure_channel(address.removeprefix("http://")) as channel:
        for name, path, json_path in rpcs_in_source():
            yield name, call_rpc(channel, path, RPCS[name][0])
            if json_path:
                # A stream may stay open after its refusal.
                done = run(["curl", "-sN", "--max-time", 1 if name == "Watch" else PATIENCE, address + json_path, "-d",
                            json.dumps(RPCS[name][1])])
                yield name, ("served: " if '"error"' not in done.stdout else "") + done.stdout


def check_routes(address, served, is_refusal):
    for method, target, body, access in (row for rows in ROUTES.values() for row in rows):
        reply = ask(address, method, target, body)
        check(reply.status == 200 if access in served else is_refusal(target, reply), f"{method} {target}: {reply}")
    for method, target in ROUTES_OF_MEMBERS.values():
        check(ask(address, method, target, "0 1" if method == "POST" else None).status >= 400, target)


def names_the_ways(text):
    return "protected mode" in text and all(way in text for way in WAYS)


def a_stranger_gets_only_probes_and_under_rbac_nothing_private(programs):
    with machines_of(programs, 1) as (cluster, (machine,)):
        address = cluster.addresses[0]
        ctl(machine, "put", "k", "secret")
        check(names_the_ways(cluster.log(0)), "the log at the start")
        check_routes(address, {PROBE}, lambda _, reply: reply.status == 403 and names_the_ways(reply.body))
        for name, answer in answers_to_rpcs(address):
            check(answer.startswith("served") if RPC_ACCESS.get(name) == PROBE else names_the_ways(answer),
                  f"{name}: {answer}")
        for target in ("/status", "/members", "/move-leader?relayed", "/request"):
            reply = ask(address, "GET" if target == "/status" else "POST", target, {}, {"Vesper-Proof": "00" * 32})
            check_equal(reply.status, 403, f"{target} with a wrong proof")
        headers = "-H 'Host: other.test' -H 'Vesper-Proof: 00'"
        check("this node is not" in machine.do(f"curl -s {headers} {address}/members"),
              "another Host with a wrong proof")
        machine.logs("refused request from 192.0.2.100")
        check(names_the_ways(machine.do(f"curl -s --interface 127.0.0.6 {address}/kv/k")), "a sidecar's request")
        for doctor in (run([programs.vesperctl, "doctor", address]),
                       run([*machine.enter, programs.vesperctl, "doctor", address])):
            check(names_the_ways(" ".join(doctor.stdout.split())), doctor)
        check('"secret"' in ctl(machine, "get", "k"), "the key is unchanged")

        etcdctl(machine, "user", "add", "root:password")
        etcdctl(machine, "user", "grant-role", "root", "root")
        etcdctl(machine, "auth", "enable")
        check_routes(address, {PROBE, PUBLIC}, lambda target,
                     reply: reply.status == (403 if "relayed" in target else 401))
        wrong = [(name, answer) for name, answer in answers_to_rpcs(address)
                 if not (answer.startswith("served") if name in RPC_ACCESS else NEEDS_USER.search(answer))]
        check_equal(wrong, [], "the RPCs under RBAC")
        check('"secret"' in must([programs.vesperctl, "--user", "root:password", "get", address, "k"]), "a user's get")

        # A stream may open without credentials, but must get no watcher once RBAC is gone.
        with grpc.insecure_channel(address.removeprefix("http://")) as channel:
            requests = queue.Queue()
            stream = channel.stream_stream("/etcdserverpb.Watch/Watch")(iter(requests.get, None), timeout=PATIENCE)
            check(call_rpc(channel, "/etcdserverpb.Auth/AuthStatus", b"").startswith("served"), "a later call")
            etcdctl(machine, "--user", "root:password", "auth", "disable")
            requests.put(RPCS["Watch"][0])
            check(names_the_ways(stream.details()), "the end of the open stream")
            requests.put(None)
        check_equal(ask(address, "GET", "/request?key=k").status, 403, "the status after RBAC is disabled")


def a_node_on_all_addresses_serves_loopback(programs):
    with machines_of(programs, 1, "--bind", "0.0.0.0") as (_, (machine,)):
        ctl(machine, "put", "k", "secret")
        for host in ("127.0.0.1", "127.0.1.1"):
            check_equal(machine.do(f"curl -s -H 'Host: localhost' http://{host}:2379/kv/k"), "secret", host)


def an_option_opens_the_node(programs):
    for option in ("--anonymous-clients", "--insecure"):
        with machines_of(programs, 1, option) as (cluster, _):
            must([programs.vesperctl, "put", cluster.addresses[0], "k", "1"])
            check("protected mode" not in cluster.log(0), "a warning")


def a_protected_cluster_serves_each_members_machine(programs):
    with machines_of(programs, 3) as (cluster, machines):
        for machine in machines:
            ctl(machine, "put", f"k{machine.node}", "1")
            check('"success"' in ctl(machine, "get", "k0"), "a get")
            etcdctl(machine, "put", "other", "1")
            ctl(machine, "backup", f"{cluster.dir}/backup")
            nodes = json.loads(ctl(machine, "status", "--json"))["nodes"]
            check(all(each["reachable"] and each["release"] for each in nodes), nodes)

        def follows(machine):
            status = json.loads(machine.do(f"curl -s {cluster.addresses[machine.node]}/status"))
            return status["role"] == "follower"

        def follower():
            return wait_until(lambda: next(filter(follows, machines), None), "a follower")
        ctl(follower(), "move-leader")
        ctl(follower(), "member", "add", URL)
        ctl(follower(), "member", "remove", "3")
        etcdctl(follower(), "member", "add", "new", "--learner", "--peer-urls", URL)
        said = run([*machines[0].enter, programs.vesperctl, "doctor", cluster.addresses[0]]).stdout
        check("own machines: n0, n1, n2" in " ".join(said.split()) and "Release" in said, said)


def a_leader_takes_a_relay_under_the_name_that_its_peers_dial(programs):
    with Cluster(programs, 2) as cluster:
        machine = Machine(cluster, 0, "127.0.0.1 peer\n")
        for node in range(2):
            lines = [f"http://{'127.0.0.1' if at == node else 'peer'}:{2379 + at}" for at in range(2)]
            pathlib.Path(cluster.dir, f"list{node}").write_text("\n".join(lines))
            cluster.spawn([*machine.enter, programs.vesperd, node, f"{cluster.dir}/list{node}", "--insecure",
                           "--initial-cluster-state", "new", "--log-level", "error", "--data-dir",
                           cluster.data_dir(node)])
        for port in (2379, 2380):
            wait_until(lambda: '"success"' in run([*machine.enter, "curl", "-s", "-d", "{}",
                                                   f"http://127.0.0.1:{port}/raise-version?relay"]).stdout, "a relay")


if __name__ == "__main__":
    os.environ["PATH"] += ":/usr/sbin"
    on_machines = []
    if os.environ.get("HOSTS_TEST_IS_ISOLATED"):
        must(["ip", "link", "set", "lo", "up"])
        on_machines = [a_stranger_gets_only_probes_and_under_rbac_nothing_private, an_option_opens_the_node,
                       a_node_on_all_addresses_serves_loopback, a_protected_cluster_serves_each_members_machine,
                       a_leader_takes_a_relay_under_the_name_that_its_peers_dial]
    elif run([*ISOLATED, "ip", "link", "add", "type", "veth"]).returncode == 0:
        os.execvpe("unshare", [*ISOLATED, sys.executable, "-B", *sys.argv],
                   {**os.environ, "HOSTS_TEST_IS_ISOLATED": "1"})
    print(f"counts: tests from another machine: {len(on_machines)}", "" if on_machines else "no namespaces")
    main([the_tables_are_complete, *on_machines])
