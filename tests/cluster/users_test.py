#!/usr/bin/python3
"""Users, roles and permissions on all doors, with real clients and with users who try what they may not."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import queue
import time

from etcd3.etcdrpc import rpc_pb2 as pb
from etcd3.etcdrpc import rpc_pb2_grpc as stubs

from support.certificates import SecureCluster, must
from support.etcd_client import Client, error_of, started
from support.harness import ETCDCTL, PATIENCE, ask, check, check_equal, main, run, wait_until, with_lifetime

DENIED = "PERMISSION_DENIED permission denied"
PASSWORDS = {"root": "the password of root", "ann": "the password of ann"}


def b64(text):
    return base64.b64encode(text.encode()).decode()


def basic(user, password=None):
    return {"Authorization": "Basic " + b64(f"{user}:{password or PASSWORDS[user]}")}


ROOT, ANN = basic("root"), basic("ann")


def post(address, path, headers=ROOT, **fields):
    reply = ask(address, "POST", "/v3/" + path, fields, headers)
    check(reply.status == 200, f"{path}: {reply}")
    return reply.json


def add_users(at):
    """ann may read and write a/, and read b/."""
    for name, password in PASSWORDS.items():
        post(at, "auth/user/add", name=name, password=password)
    post(at, "auth/role/add", name="staff")
    for kind, prefix in (("READWRITE", "a"), ("READ", "b")):
        post(at, "auth/role/grant", name="staff", perm={"permType": kind, "key": b64(prefix + "/"), "range_end": b64(prefix + "0")})
    post(at, "auth/user/grant", user="ann", role="staff")
    post(at, "auth/user/grant", user="root", role="root")
    post(at, "auth/enable")


@contextlib.contextmanager
def with_users(programs, nodes, *options):
    with started(programs, nodes, *options) as (cluster, leader):
        add_users(cluster.addresses[leader])
        yield cluster, leader


def token_of(at, user):
    return post(at, "auth/authenticate", {}, name=user, password=PASSWORDS[user])["token"]


def bytes_of(token):
    return base64.urlsafe_b64decode(token + "==")


def request(at, method, key, headers):
    return ask(at, method, "/request", {"payload": {"key": key, "value": 1}}, headers)


def disabling_authentication_ends_all_tokens(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]

        def statuses(*tokens):
            return [ask(at, "POST", "/v3/kv/range", {"key": b64("a/1")}, {"Authorization": each}).status
                    for each in tokens]

        used, unused = token_of(at, "ann"), token_of(at, "root")
        post(at, "auth/enable")
        check_equal(statuses(used), [200], "after enabling twice")
        post(at, "auth/disable")
        check_equal(statuses(used), [200], "while nobody needs a token")
        post(at, "auth/enable")
        new = token_of(at, "ann")
        check_equal(statuses(used, unused, new), [401, 401, 200], "after enabling again")
        cluster.kill(0)
        cluster.start_all()
        check_equal(statuses(used, unused, new), [401, 401, 200], "after a restart")


def a_user_with_the_option_no_password_never_gets_one(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        post(at, "auth/user/add", name="bob", options={"no_password": True})
        for name, status in (("bob", 400), ("ann", 200)):
            for password in ("", "new"):
                post(at, "auth/user/changepw", name=name, password=password)
            login = ask(at, "POST", "/v3/auth/authenticate", {"name": name, "password": "new"})
            check_equal(login.status, status, name)
        emptied = ask(at, "POST", "/v3/auth/user/changepw", {"name": "root", "password": ""}, ROOT)
        check(emptied.status == 400 and "could not log in" in emptied.body, emptied)


def a_certificate_that_names_no_user_may_only_list_alarms(programs):
    with SecureCluster(programs, 1) as cluster:
        client = Client(cluster, cluster.start_all())
        add_users(client.address)
        must([*ETCDCTL, *cluster.client, "--endpoints", client.address, "endpoint", "health"])
        check_equal(list(client.maintenance.Alarm(pb.AlarmRequest()).alarms), [], "the alarms")
        for action in ("ACTIVATE", "DEACTIVATE"):
            check_equal(error_of(client.maintenance.Alarm, pb.AlarmRequest(action=action, alarm="NOSPACE")),
                        DENIED, action)


def a_password_can_be_given_as_its_bcrypt_hash(programs):
    hashed = "$2a$04$abcdefghijklmnopqrstuu5MkBOcCyBG.X9zg2RzyE6JQpW7ogdUC"  # of ann's password
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        old_token = token_of(at, "ann")
        for wrong in ("no hash", hashed[:-1], hashed.replace("$04$", "$31$")):
            reply = ask(at, "POST", "/v3/auth/user/add", {"name": "bob", "hashedPassword": b64(wrong)}, ROOT)
            check(reply.status == 400 and "bcrypt" in reply.body, f"{wrong}: {reply}")
        post(at, "auth/user/add", name="bob", hashedPassword=b64(hashed))
        post(at, "auth/user/changepw", name="ann", hashedPassword=b64(hashed))
        revision = post(at, "auth/status")["authRevision"]
        for headers in (basic("ann", hashed), basic("ann", PASSWORDS["ann"] + "\0x"), {"Authorization": old_token}):
            check_equal(request(at, "PUT", "a/1", headers).status, 401, f"a put with {headers}")
        check_equal(request(at, "PUT", "a/1", ANN).status, 200, "a put with the password")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            tokens = list(pool.map(lambda _: token_of(at, "ann"), range(4)))
        post(at, "auth/authenticate", {}, name="bob", password=PASSWORDS["ann"])
        cluster.kill(0)
        cluster.start(0)
        cluster.wait_leader()
        check_equal([request(at, "PUT", "a/1", {"Authorization": each}).status for each in tokens], [200] * 4, "the first tokens")
        check_equal(post(at, "auth/status")["authRevision"], revision, "the revision of the rules after the logins")


def every_door_checks_the_same_rights(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        token = token_of(at, "ann")
        for headers in (ANN, {"Authorization": token}, {"Authorization": "Bearer " + token}):
            found = [request(at, method, key, headers).status for method in ("PUT", "GET") for key in ("a/1", "b/1", "c")]
            check_equal(found, [200, 403, 403, 200, 200, 403], "/request")
            check_equal(ask(at, "POST", "/v3/kv/put", {"key": b64("b/1")}, headers).status, 403, "JSON")
        for headers in ({}, basic("ann", "wrong"), basic("nobody", "x"), {"Authorization": "A" * 80}, {"Authorization": "?"}):
            check_equal(request(at, "GET", "a/1", headers).status, 401, f"with {headers}")
        check_equal(ask(at, "POST", "/session").status, 401, "a session of nobody")
        check_equal(post(at, "auth/user/get", ANN, name="ann")["roles"], ["staff"], "her roles")
        check_equal(post(at, "auth/role/get", ANN, role="staff")["perm"][1], {"key": b64("b/"), "range_end": b64("b0")}, "her role")
        for method, path, body in (
                ("POST", "/snapshot", None), ("GET", "/snapshot?index=1&offset=0", None), ("POST", "/move-leader", None),
                ("POST", "/members", {"add": "http://127.0.0.1:1"}), ("POST", "/v3/kv/compaction", {"revision": 1}),
                ("POST", "/v3/vesper/skip", {"revision": 99}), ("POST", "/v3/auth/user/get", {"name": "root"}),
                ("POST", "/v3/auth/user/changepw", {"name": "root", "password": "x"}), ("POST", "/v3/lock/lock", {"name": b64("b")}),
                ("POST", "/v3/election/leader", {"name": b64("c")}),
                *(("POST", "/v3/" + path, {}) for path in (
                    "auth/disable", "auth/user/list", "auth/role/list", "maintenance/snapshot", "maintenance/hashkv",
                    "maintenance/defragment", "maintenance/transfer-leadership", "cluster/member/add", "cluster/member/remove"))):
            check_equal(ask(at, method, path, body, ANN).status, 403, f"{path} by ann")
            check(ask(at, method, path, body).status in (400, 401), f"{path} by nobody")
        for path in ("/status", "/health", "/metrics", "/members", "/version"):
            check_equal(ask(at, "GET", path).status, 200, path)
        check(post(at, "lock/lock", ANN, name=b64("a/lock"))["key"], "her own lock")


def a_revoked_right_ends_a_watch_a_nested_transaction_and_a_forwarded_write(programs):
    with SecureCluster(programs, 3) as cluster:
        leader = cluster.start_all()
        at = cluster.addresses[leader]
        add_users(at)
        client, ann = Client(cluster, cluster.follower_of(cluster.wait_settled())), [("token", token_of(at, "ann"))]
        requests = queue.Queue()
        news = client.watch.Watch(iter(requests.get, None), metadata=ann, timeout=PATIENCE)
        for key in (b"a/1", b"c"):
            requests.put(pb.WatchRequest(create_request={"key": key}))
        check_equal([(reply.created, reply.canceled) for reply in (next(news), next(news))], [(True, False), (True, True)], "watchers")
        write = pb.PutRequest(key=b"a/1", value=b"allowed")
        nested = pb.TxnRequest(failure=[{"request_txn": {"success": [{"request_put": write}]}}])
        client.kv.Txn(nested, metadata=ann)
        client.kv.Put(write, metadata=ann)
        check_equal(next(news).events[0].kv.value, b"allowed", "the event")

        post(at, "auth/user/revoke", name="ann", role="staff")
        post(at, "kv/put", key=b64("a/1"), value=b64("secret"))
        last = next(news)
        check(last.canceled and not last.events and "permission denied" in last.cancel_reason, f"the watch: {last}")
        check_equal(error_of(client.kv.Txn, nested, metadata=ann), DENIED, "the transaction")
        check_equal(error_of(client.kv.Put, write, metadata=ann), DENIED, "the forwarded write")
        check_equal(post(at, "kv/range", key=b64("a/1"))["kvs"][0]["value"], b64("secret"), "the value")
        requests.put(None)


def a_lease_does_not_reach_the_keys_of_others(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        for lease, key, user in ((1, "c", ROOT), (2, "a/1", ANN)):
            post(at, "lease/grant", user, ID=lease, TTL=600)
            post(at, "kv/put", user, key=b64(key), lease=lease)
        for path, body in (("lease/revoke", {"ID": 1}), ("lease/timetolive", {"ID": 1, "keys": True}),
                           ("kv/put", {"key": b64("a/2"), "lease": 1}), ("lease/keepalive", {"ID": 1}), ("lease/leases", {})):
            check_equal(ask(at, "POST", "/v3/" + path, body, ANN).status, 403, path)
        check_equal(post(at, "lease/keepalive", basic("ann"), ID=2)["result"]["TTL"], "600", "her keep-alive")
        check_equal(ask(at, "POST", "/v3/lease/keepalive", {"ID": 2}).status, 400, "a keep-alive of nobody")
        post(at, "lease/revoke", ID=1)
        check_equal(post(at, "lease/leases", ANN)["leases"], [{"ID": "2"}], "the list, when she may read all")
        post(at, "lease/revoke", ANN, ID=2)


def a_session_belongs_to_its_user(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        once = {"Idempotency-Key": f"{ask(at, 'POST', '/session', None, ROOT).json['payload']['client']}/1"}
        check_equal(request(at, "PUT", "a/1", {**ANN, **once}).status, 403, "another user's put")
        check_equal(request(at, "PUT", "c", {**ROOT, **once}).code, "success", "the owner's put")


def a_token_works_at_a_node_that_lags_and_after_a_restart_and_a_restore(programs):
    with started(programs, 3) as (cluster, leader):
        late, at = cluster.follower_of(leader), cluster.addresses[leader]
        cluster.pause(late)
        add_users(at)
        ann = {"Authorization": token_of(at, "ann")}
        cluster.resume(late)
        post(cluster.addresses[late], "kv/put", ann, key=b64("a/1"))
        done = run([programs.vesperctl, "--user", "ann:" + PASSWORDS["ann"], "backup", at, cluster.dir + "/backup"])
        check(done.returncode == 1 and "permission denied" in done.stderr, f"ann's backup: {done}")
        must([programs.vesperctl, "backup", at, cluster.dir + "/backup"], env={"VESPERCTL_USER": "root:" + PASSWORDS["root"]})
        must([programs.vesperctl, "restore", "backup", "restored", "--nodes", 3, "--segment-size", 1], cwd=cluster.dir)
        for folder in (cluster.data_dir, lambda node: f"{cluster.dir}/restored/n{node}"):
            for node in range(3):
                cluster.kill(node)
            for node in range(3):
                cluster.start(node, data_dir=folder(node))
            at = cluster.addresses[cluster.wait_settled()]
            check_equal(post(at, "kv/range", ann, key=b64("a/1"))["count"], "1", "her key")
            check_equal(ask(at, "POST", "/v3/kv/range", {"key": b64("c")}, ann).status, 403, "another key")


def a_node_that_restarts_alone_does_not_go_back_to_the_rules_of_its_snapshot(programs):
    with started(programs, 2) as (cluster, leader):
        at = cluster.addresses[leader]
        post(at, "kv/put", key=b64("c"))
        index = ask(at, "POST", "/snapshot").json["index"]
        wait_until(lambda: cluster.status(leader)["snapshot"] >= index, "the snapshot")
        add_users(at)
        for node in range(2):
            cluster.kill(node)
        cluster.start(leader, "--call-timeout", "300")
        index = wait_until(lambda: cluster.status(leader), "it starts")["snapshot"]
        check_equal(ask(at, "POST", "/v3/kv/range", {"key": b64("c"), "serializable": True}).status, 503, "a read")
        check_equal(ask(at, "GET", f"/snapshot?index={index}&offset=0").outcome, "rejected", "the snapshot")


def requests_behind_a_denied_watcher_keep_their_order(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        post(at, "kv/put", key=b64("a/1"))
        requests = [{"create_request": {"key": b64("a/1"), "start_revision": 1}}, {"create_request": {"key": b64("c")}},
                    {"cancel_request": {}}]
        with contextlib.closing(http.client.HTTPConnection(at.removeprefix("http://"), timeout=PATIENCE)) as link:
            link.request("POST", "/v3/watch", "".join(map(json.dumps, requests)), {"Authorization": token_of(at, "ann")})
            stream = link.getresponse()
            replies = [json.loads(stream.readline())["result"] for _ in range(4)]
        check_equal([sorted(set(each) & {"created", "canceled", "events"}) for each in replies],
                    [["created"], ["events"], ["canceled", "created"], ["canceled"]], "the replies")


@with_lifetime(3)
def a_token_ends_with_its_time_and_with_its_password(programs, seconds):
    with with_users(programs, 1, "--token-time", str(seconds)) as (cluster, _):
        def status(headers):
            return request(at, "GET", "a/1", headers).status
        at = cluster.addresses[0]
        root, ann = (token_of(at, user) for user in PASSWORDS)
        raw = bytes_of(ann)
        for forged in (raw[:39] + b"\1" + raw[40:], raw[:40] + b"root"):  # a later time, another user
            check_equal(status({"Authorization": base64.b64encode(forged).decode()}), 401, "a changed token")
        check_equal(status({"Authorization": token_of(at, "ann")}), 200, "a new token")
        post(at, "auth/user/changepw", name="ann", password="new")
        check_equal([status(each) for each in ({"Authorization": ann}, ANN, basic("ann", "new"))], [401, 401, 200], "afterwards")
        await_expiry(root)
        check_equal(status({"Authorization": root}), 401, "root's unused token")


def await_expiry(token, meanwhile=lambda: True):
    """Until the time that the token got at its login is over."""
    expires = int.from_bytes(bytes_of(token)[32:40], "little")
    wait_until(lambda: meanwhile() and time.time() > expires + 0.1, "the time of the token")


def open_stream(method, token):
    """A function that sends a request and returns the next reply."""
    requests = queue.Queue()
    replies = method(iter(requests.get, None), metadata=[("token", token)], timeout=PATIENCE)
    return lambda message: requests.put(message) or next(replies)


@with_lifetime(3)
def a_token_in_use_stays_valid_and_an_unused_one_opens_no_watcher(programs, seconds):
    with with_users(programs, 3, "--token-time", str(seconds)) as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        at, create = client.address, pb.WatchRequest(create_request={"key": b"a/1"})
        root = token_of(at, "root")
        renew, watch = open_stream(client.lease.LeaseKeepAlive, root), open_stream(client.watch.Watch, token_of(at, "ann"))
        check(not watch(create).canceled, "the first watcher")
        await_expiry(token_of(at, "ann"), lambda: renew(pb.LeaseKeepAliveRequest(ID=1)))
        check("invalid auth token" in watch(create).cancel_reason, "a watcher with an expired token")
        post(at, "kv/put", {"Grpc-Metadata-Token": root, "Authorization": "for a proxy"}, key=b64("c"))
        client.kv.Put(pb.PutRequest(key=b"c"), metadata=[("token", root), ("authorization", "for a proxy")])
        # The leader has seen no use of the token.
        post(at, "cluster/member/add", {"Authorization": "Bearer " + root}, peerURLs=["http://127.0.0.1:1"], isLearner=True)


def each_keep_alive_of_a_stream_needs_its_user_and_the_rights(programs):
    with with_users(programs, 3) as (cluster, leader):
        at, client = cluster.addresses[leader], Client(cluster, cluster.follower_of(leader))
        for lease, change, error in (
                (1, lambda: post(at, "kv/put", key=b64("b/1"), lease=1), DENIED),
                (2, lambda: post(at, "auth/user/delete", name="ann"), "UNAUTHENTICATED invalid auth token")):
            post(at, "lease/grant", ID=lease, TTL=600)
            renew = open_stream(client.lease.LeaseKeepAlive, token_of(at, "ann"))
            check_equal(renew(pb.LeaseKeepAliveRequest(ID=lease)).TTL, 600, "before the change")
            change()
            check_equal(error_of(renew, pb.LeaseKeepAliveRequest(ID=lease)), error, "after the change")


def a_watcher_and_a_waiting_lock_outlive_a_password_but_not_their_user(programs):
    with with_users(programs, 1) as (cluster, _), concurrent.futures.ThreadPoolExecutor() as pool:
        at, client = cluster.addresses[0], Client(cluster, 0)
        held = post(at, "lock/lock", name=b64("a/l"))["key"]
        news = client.watch.Watch(iter([pb.WatchRequest(create_request={"key": b"a/", "range_end": b"a0"})]),
                                  metadata=[("token", token_of(at, "ann"))], timeout=PATIENCE)
        next(news)
        waiting = pool.submit(post, at, "lock/lock", ANN, name=b64("a/l"))
        check(next(news).events, "her place in the queue")
        post(at, "auth/user/changepw", name="ann", password="new")
        post(at, "lock/unlock", key=held)
        check(next(news).events and waiting.result()["key"], "the event and the lock")
        post(at, "auth/user/delete", name="ann")
        check(next(news).canceled, "the watcher of a deleted user")


def a_certificate_names_its_user_for_every_client(programs):
    with SecureCluster(programs, 3, spare=1) as cluster:
        cluster.start_all()
        leader, ours = cluster.wait_settled(), cluster.authority
        at, other = cluster.addresses[leader], cluster.addresses[cluster.follower_of(leader)]
        add_users(at)
        for name in PASSWORDS:
            ours.certs("client", name)
        root, ann = ours.options(ours.pair("root")), ours.options(ours.pair("ann"))
        password = [*cluster.client, "--user", "ann:" + PASSWORDS["ann"]]  # it counts before the certificate
        for who, key, is_allowed in ((ann, "a/1", True), (ann, "c", False), (root, "c", True), (cluster.client, "a/1", False),
                                     (password, "a/1", True), (password, "c", False),
                                     (ours.options(ours.forge("two", "/CN=ann/CN=root", "clientAuth")), "a/1", False)):
            for command in ([*ETCDCTL, *who, "--endpoints", other, "put", key, "v"], [programs.vesperctl, *who, other, key, "v"],
                            ["curl", "-sf", *who, other + "/v3/kv/put", "-d", f'{{"key":"{b64(key)}"}}']):
                done = run(command, env={**os.environ, "ETCDCTL_API": "3"})
                check_equal(done.returncode == 0, is_allowed, f"{done}")
        client = Client(cluster, leader)
        login = pb.AuthenticateRequest(name="ann", password=PASSWORDS["ann"])
        client.kv.Put(pb.PutRequest(key=b"a/2"), metadata=[("token", stubs.AuthStub(client.channel).Authenticate(login).token)])
        add = ["--endpoints", other, "member", "add", "n3", "--learner", "--peer-urls", cluster.spare[0]]
        check("permission denied" in run([*ETCDCTL, *ann, *add]).stderr, "ann adds a member through a follower")
        must([*ETCDCTL, *root, *add])


def root_changes_the_members_through_a_follower_and_imports_with_passwords(programs):
    with with_users(programs, 3) as (source, leader), with_users(programs, 1) as (target, _):
        other = source.addresses[source.follower_of(leader)]
        post(other, "cluster/member/add", peerURLs=["http://127.0.0.1:1"], isLearner=True)
        post(other, "kv/put", key=b64("c"), value=b64("copied"))
        login = "root:" + PASSWORDS["root"]
        post(other, "auth/role/add", name="root")  # it lists a range from the empty key
        post(other, "auth/role/add", name="wide")
        post(other, "auth/role/grant", name="wide", perm={"range_end": b64("m")})
        done = run([programs.vesperctl, "--user", login, "import", other, *target.addresses, "--until-quiet", 0,
                    "--etcd-user", login, "--users"])
        check(done.returncode == 0 and done.stderr.count("left out") == 1, f"the import: {done}")
        check("perm" not in post(target.addresses[0], "auth/role/get", role="wide"), "it allows nothing in etcd")
        check_equal(post(target.addresses[0], "kv/range", key=b64("c"))["kvs"][0]["value"], b64("copied"), "the copy")


def no_file_and_no_error_has_a_password_or_a_token(programs):
    with with_users(programs, 1, "--record", "recording") as (cluster, _):
        at = cluster.addresses[0]
        token = token_of(at, "ann")
        replies = [request(at, "PUT", key, {"Authorization": each}) for key in ("a/1", "c") for each in (token, token[1:])]
        replies += [ask(at, "POST", "/v3/auth/authenticate", f'{{"name":"root","password":"{PASSWORDS["ann"]}"{end}') for end in "}x"]
        cluster.terminate(0)
        dump = must([programs.vesperctl, "wal", "dump", cluster.data_dir(0)])
        check("add user 'ann'" in dump and 'as "ann"' in dump, dump)
        must([programs.vesper_sim, "replay", cluster.dir + "/recording"])
        texts = [path.read_bytes() for path in pathlib.Path(cluster.dir).rglob("*") if path.is_file()]
        for secret in (*(each.encode() for each in PASSWORDS.values()), token[1:].encode(), bytes_of(token)[:32]):
            check(not any(secret in text for text in texts + [reply.body.encode() for reply in replies]), f"found {secret}")


def wrong_passwords_of_one_address_keep_nobody_else_out(programs):
    def log_in(password, source):
        with contextlib.closing(http.client.HTTPConnection(at.removeprefix("http://"), timeout=120, source_address=(source, 0))) as link:
            link.request("POST", "/v3/auth/authenticate", f'{{"name":"ann","password":"{password}"}}')
            return link.getresponse().status
    with with_users(programs, 1) as (cluster, _), concurrent.futures.ThreadPoolExecutor(90) as pool:
        at = cluster.addresses[0]
        guesses = [pool.submit(log_in, number, "127.0.0.2") for number in range(90)]
        wait_until(lambda: any(each.done() for each in guesses), "the first guess is answered")
        check_equal(log_in(PASSWORDS["ann"], "127.0.0.3"), 200, "another address")
        check(sum(not each.done() for each in guesses) > 30, "the other address has waited for the guesses")
        # If these needed a hash, they would take turns with the guesses, which are fewer.
        check_equal({log_in(PASSWORDS["ann"], "127.0.0.3") for _ in range(90)}, {200}, "further logins")
        check(not all(each.done() for each in guesses), "logins are not remembered")
        check_equal({each.result() for each in guesses if each.done()}, {400}, "the guesses wait, and are not refused")
        guesses = [pool.submit(log_in, number, "127.0.0.4") for number in range(90, 95)]
        wait_until(lambda: any(each.done() for each in guesses), "a guess is answered")
        check_equal(cluster.terminate(0), 0, "the exit status while passwords wait")


def users_at_one_address_have_their_own_shares(programs):
    with with_users(programs, 3, "--max-requests", "18") as (cluster, leader):
        at = cluster.addresses[leader]
        root, ann = ({"Authorization": token_of(at, user)} for user in PASSWORDS)
        for node in set(cluster.up()) - {leader}:
            cluster.pause(node)  # so that writes wait
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            writes = [pool.submit(ask, at, "POST", "/v3/kv/put", {"key": b64("a/1")}, ann) for _ in range(30)]
            wait_until(lambda: sum(each.done() for each in writes) == 14, "ann has used up her share")
            read = {"key": b64("a/1"), "serializable": True}
            check_equal([ask(at, "POST", "/v3/kv/range", read, each).status for each in (ann, root)], [429, 200], "reads")
            for node in list(cluster.paused):
                cluster.resume(node)


if __name__ == "__main__":
    main([every_door_checks_the_same_rights,
          a_revoked_right_ends_a_watch_a_nested_transaction_and_a_forwarded_write,
          a_lease_does_not_reach_the_keys_of_others,
          a_session_belongs_to_its_user,
          a_token_works_at_a_node_that_lags_and_after_a_restart_and_a_restore,
          a_node_that_restarts_alone_does_not_go_back_to_the_rules_of_its_snapshot,
          requests_behind_a_denied_watcher_keep_their_order,
          a_token_ends_with_its_time_and_with_its_password,
          a_token_in_use_stays_valid_and_an_unused_one_opens_no_watcher,
          each_keep_alive_of_a_stream_needs_its_user_and_the_rights,
          a_watcher_and_a_waiting_lock_outlive_a_password_but_not_their_user,
          a_certificate_names_its_user_for_every_client,
          root_changes_the_members_through_a_follower_and_imports_with_passwords,
          disabling_authentication_ends_all_tokens,
          a_user_with_the_option_no_password_never_gets_one,
          a_certificate_that_names_no_user_may_only_list_alarms,
          a_password_can_be_given_as_its_bcrypt_hash,
          no_file_and_no_error_has_a_password_or_a_token,
          wrong_passwords_of_one_address_keep_nobody_else_out,
          users_at_one_address_have_their_own_shares], calm=True)
