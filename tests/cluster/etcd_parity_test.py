"""With etcd's flags, a node gives clients and operators the behaviour that they know from etcd."""

import http.client
import itertools
import json
import socket

import h2.events
from etcd3.etcdrpc import rpc_pb2 as pb

from grpc_test import Connection, framed
from support.certificates import must
from support.etcd_client import Client
from support.etcd_deployment import Deployment, yaml
from support.harness import PATIENCE, PATIENCE_MS, ask, check, check_equal, main, wait_until, with_lifetime

KEY = {"key": "YQ=="}
ORIGIN = "http://admin.example:8080"
ALLOW = "Access-Control-Allow-Origin"


def connect(cluster):
    return http.client.HTTPConnection(cluster.addresses[0].removeprefix("http://"), timeout=PATIENCE)


def tokens_without_passwords_are_refused(programs):
    with Deployment(programs) as cluster:
        public = "jwt,sign-method=ES256,pub-key=issuer.crt"
        cluster.sign("issuer", None)
        open(cluster.dir + "/empty.key", "w").close()
        for value in public, public + ",priv-key=", public + ",priv-key=empty.key":
            cluster.refuses([*cluster.words(), "--auth-token=" + value], "no passwords")
            cluster.refuses(cluster.write(yaml(cluster.place() | {"auth-token": f"'{value}'"})), "no passwords")
        cluster.serve(f"--auth-token={public},priv-key=issuer.key")


def an_empty_auth_token_refuses_passwords_and_tokens(programs):
    login = {"name": "root", "password": "secret"}
    with Deployment(programs) as cluster:
        def post(path, body, **headers):
            return ask(cluster.addresses[0], "POST", "/v3/" + path, json.dumps(body), headers=headers)

        cluster.serve()
        for path, body in ("user/add", login), ("user/grant", {"user": "root", "role": "root"}), ("enable", {}):
            check_equal(post("auth/" + path, body).status, 200, path)
        token = post("auth/authenticate", login).json["token"]
        check_equal(post("kv/put", KEY, Authorization=token).status, 200, "a token without the flag")
        cluster.kill(0)
        flags = [*cluster.words(), "--auth-token="]
        cluster.refuses(flags, "has another value", {"ETCD_AUTH_TOKEN": "simple"})
        cluster.refuses([*cluster.write(yaml(cluster.place())), "--auth-token="], "move it there")
        for words in flags, cluster.write(yaml(cluster.place() | {"auth-token": "''"})):
            cluster.launch(0, words)
            cluster.wait_ready(0)
            check("authentication failed" in post("auth/authenticate", login).json["message"], "a password")
            check_equal(post("kv/put", KEY, Authorization=token).status, 401, "an earlier token")
            cluster.kill(0)


def token_options_that_fail_in_etcd_are_refused(programs):
    with Deployment(programs) as cluster:
        must(["sh", "-ec", "openssl genrsa -out rsa 1024; openssl pkey -in rsa -pubout -out rsa.pub; echo x > text;"
              "openssl ecparam -genkey -name prime256v1 -out parameters; openssl ec -in parameters -out ec"],
             cwd=cluster.dir)

        def jwt(*forms):
            return ["jwt,sign-method=" + form.replace(" ", ",priv-key=") for form in forms]
        for said, values in {
            "NAME=VALUE": ["simple,", "simple,a=b=c", "simple,a=b,a=c"],
            "valid sign-method": ["jwt", "jwt, sign-method=RS256,priv-key=rsa", *jwt("none rsa", "rs256 rsa")],
            "cannot read": jwt("RS256 missing", "HS256 text,pub-key=missing"),
            "priv-key must": jwt("RS256 text", "RS256 ec", "RS256 rsa.pub", "PS512 rsa", "ES384 ec",
                                 "ES256 parameters"),
            "pub-key must": jwt("RS256 rsa,pub-key=rsa", "ES256 ec,pub-key=rsa.pub"),
            "positive duration": jwt("HS256 text,ttl=0s", "HS256 text,ttl=-1m"),
        }.items():
            for value in values:
                cluster.refuses([*cluster.words(), "--auth-token=" + value], said)
        for value in "simple,a=b", *jwt("RS256 rsa,pub-key=rsa.pub", "ES256 ec", "HS256 text,ttl="):
            cluster.serve("--auth-token=" + value)
            cluster.kill(0)


def only_the_origins_in_cors_are_served(programs):
    with Deployment(programs) as cluster:
        cluster.serve(f"--cors=https://other.example,{ORIGIN}", "--host-whitelist=db.example")
        link = connect(cluster)

        def outcome(method, path, body=None, **headers):
            link.request(method, path, body and json.dumps(body), headers)
            reply = link.getresponse()
            if path != "/v3/watch":
                reply.read()
            return reply.status, reply.headers[ALLOW]
        preflight = ask(cluster.addresses[0], "OPTIONS", "/v3/kv/put", headers={"Origin": ORIGIN})
        check(preflight.status == 200 and "authorization" in preflight.headers["Access-Control-Allow-Headers"],
              preflight)
        for path, body, status in ("put", KEY | {"value": "eHh4" * 50_000}, 200), ("range", KEY, 200), ("put", 1, 400):
            check_equal(outcome("POST", "/v3/kv/" + path, body, Origin=ORIGIN), (status, ORIGIN), path)
        check_equal(outcome("GET", "/version"), (200, None), "no origin")
        for other in ORIGIN + "0", ORIGIN.replace("http", "https"), "null", "*":
            check_equal(outcome("POST", "/v3/kv/put", KEY, Origin=other), (403, None), other)
        check_equal(outcome("GET", "/members", Origin=ORIGIN), (403, None), "a route that etcd lacks")
        check_equal(outcome("GET", "/version", Origin=ORIGIN, Host="x.example")[0], 421, "another host")
        check_equal(ask(cluster.peers[0], "GET", "/version", headers={"Origin": ORIGIN}).status, 403, "the peer port")
        check_equal(outcome("POST", "/v3/watch", {"create_request": KEY}, Origin=ORIGIN), (200, ORIGIN), "a stream")


def cors_for_all_origins_works_over_http2(programs):
    with Deployment(programs, clients="https") as cluster:
        cluster.serve("--cors=*")
        reply = must(["curl", "-si", "--http2", "--noproxy", "*", *cluster.client, "-H", "Origin: " + ORIGIN,
                      "-d", json.dumps(KEY), cluster.addresses[0] + "/v3/kv/range"], cwd=cluster.dir)
        check(reply.startswith("HTTP/2 200") and ALLOW.lower() + ": *" in reply, reply)
        # A browser would send its client certificate with this request of any page. The request has no body, because
        # curl 7.88 fails if the refusal's RST_STREAM (NO_ERROR) arrives before curl has sent the body.
        reply = must(["curl", "-si", "--http2", "--noproxy", "*", *cluster.client, "-H", "Origin: " + ORIGIN,
                      "-X", "POST", cluster.addresses[0] + "/txn"], cwd=cluster.dir)
        check(reply.startswith("HTTP/2 403"), reply)


@with_lifetime(1)
def a_quiet_watcher_is_pinged_and_a_silent_one_is_closed(programs, seconds):
    with Deployment(programs) as cluster:
        cluster.serve("--grpc-keepalive-interval=1s", f"--grpc-keepalive-timeout={seconds}s")
        quiet, silent = Connection(cluster.addresses[0]), Connection(cluster.addresses[0])
        for client in quiet, silent:
            client.call(framed(pb.WatchRequest(create_request={"key": b"k"}).SerializeToString()), "Watch/Watch")
            client.until(h2.events.DataReceived)
        for _ in range(2):
            quiet.until(h2.events.PingReceived)
        quiet.ping()
        wait_until(lambda: not silent.socket.recv(1 << 16), "the node closes the silent connection")


def large_json_puts_wait_for_their_turn(programs):
    """The node reads four bodies of 1 MiB at a time. The clients delay their bodies, so later requests must queue."""
    with Deployment(programs) as cluster:
        cluster.serve("--unsafe-no-fsync", "--request-timeout=500", "--call-timeout", PATIENCE_MS)
        body = json.dumps(KEY).encode().ljust(1 << 20)
        links = [connect(cluster) for _ in range(9)]
        for link in links:
            link.request("POST", "/v3/kv/put", None, {"Content-Length": len(body), "Expect": "100-continue"})
        for link in links:
            check_equal(link.sock.recv(1 << 16), b"HTTP/1.1 100 Continue\r\n\r\n", "the end of the wait")
        for link in links:
            link.send(body)
        check_equal({link.getresponse().status for link in links}, {200}, "the replies")


def clients_that_half_close_get_their_replies(programs):
    """Fifty requests arrive at once, so that the node postpones reading from some of the sockets."""
    with Deployment(programs) as cluster:
        cluster.serve("--unsafe-no-fsync", "--call-timeout", PATIENCE_MS)
        body = json.dumps(KEY | {"value": "eHh4" * 2000})
        for _ in range(10):
            links = [connect(cluster) for _ in range(50)]
            cluster.pause(0)
            for link in links:
                link.request("POST", "/v3/kv/put", body)
                link.sock.shutdown(socket.SHUT_WR)
            cluster.resume(0)
            check_equal({link.getresponse().status for link in links}, {200}, "the replies")


def an_old_directory_is_named_as_the_cause_of_a_stuck_bootstrap(programs):
    with Deployment(programs, 2, founders=1) as cluster:
        warning = "the data directory of m0 belongs to another cluster"
        cluster.serve()
        cluster.kill(0)
        cluster.serve()
        cluster.terminate(0)
        check(warning not in cluster.log(0), "a warning after an ordinary restart")
        cluster.founders = 2
        cluster.launch(1, cluster.words(1))
        wait_until(lambda: cluster.status(1), "the new member waits")
        cluster.serve(nodes=[0])
        wait_until(lambda: warning in cluster.log(0) and warning in cluster.log(1), "both members name the cause")


def watch(client, *watchers):
    replies = client.watch.Watch((pb.WatchRequest(create_request=each) for each in watchers), timeout=10 * PATIENCE)
    check(all(next(replies).created for _ in watchers), "the watchers are created")
    return replies


def only_a_backlog_has_several_revisions_in_a_message(programs):
    with Deployment(programs) as cluster:
        cluster.serve("--call-timeout", PATIENCE_MS)
        client = Client(cluster, 0)
        for value in b"short", bytes(5000):
            replies, link = watch(client, {"key": b"a"}), connect(cluster)
            link.request("POST", "/v3/watch", json.dumps({"create_request": KEY}))
            lines = link.getresponse()
            lines.readline()
            puts = [client.kv.Put.future(pb.PutRequest(key=b"a", value=value)) for _ in range(40)]
            revisions = sorted(each.result().header.revision for each in puts)
            for revision, reply, line in zip(revisions, replies, lines):
                check_equal([(reply.header.revision, each.kv.mod_revision, each.kv.value) for each in reply.events],
                            [(revision, revision, value)], "a message")
                check_equal([each["kv"]["mod_revision"] for each in json.loads(line)["result"]["events"]],
                            [str(revision)], "a line")
            check(len(next(watch(client, {"key": b"a", "start_revision": revisions[0]})).events) > 1, "the backlog")


@with_lifetime(2)
def only_vespers_own_compaction_causes_unasked_notifications(programs, seconds):
    """Each stream has a quiet and a busy watcher. A progress notification with the watch id -1 applies to the whole
    stream."""
    for flag, expected in ((f"--auto-compaction-retention={seconds}s", [set(), set()]),
                           (f"--history-time={seconds}", [{-1}, {0}])):
        with Deployment(programs) as cluster:
            cluster.serve(flag, "--watch-progress-notify-interval=1h")
            client = Client(cluster, 0)
            streams = [watch(client, *({"key": key, "progress_notify": asks} for key in (b"quiet", b"busy")))
                       for asks in (False, True)]
            wait_until(lambda: client.put(b"busy") and cluster.status(0)["compacted"] > 2, "a compaction")
            last = client.put(b"quiet")
            for replies, ids in zip(streams, expected):
                before = itertools.takewhile(lambda each: each.header.revision < last, replies)
                check_equal({each.watch_id for each in before if not each.events}, ids, flag)


def a_burst_on_many_connections_waits(programs):
    """The quorum is missing for a while, so all calls wait at the same time."""
    with Deployment(programs, 2) as cluster:
        options = ["--memory-limit=1GiB", "--call-timeout=600000"]
        cluster.serve(*options)
        cluster.kill(1)
        wait_until(lambda: cluster.status(0)["leader"] is None, "the leader is lost")
        clients, puts = [Client(cluster, 0) for _ in range(5)], []
        for client in clients:
            puts += [client.kv.Put.future(pb.PutRequest(key=b"k")) for _ in range(1000)]
            client.range(b"k", serializable=True)
        cluster.serve(*options, nodes=[1])
        check_equal(len({each.result().header.revision for each in puts}), len(puts), "the revisions")


@with_lifetime(2)
def questions_about_the_cluster_wait_for_the_bootstrap(programs, seconds):
    with Deployment(programs, 2) as cluster:
        timeout = f"--election-timeout={seconds}000"
        cluster.launch(0, [*cluster.words(0), timeout])
        wait_until(lambda: cluster.status(0), "the port is open")
        links = [connect(cluster) for _ in range(3)]
        links[0].request("POST", "/v3/cluster/member/list", "{}")
        links[1].request("POST", "/v3/maintenance/status", "{}")
        links[2].request("GET", "/health")
        check_equal(cluster.status(0)["phase"], "forming", "vesper's own status, meanwhile")
        cluster.launch(1, [*cluster.words(1), timeout])
        members, status, health = replies = [json.load(each.getresponse()) for each in links]
        check("members" in members and "leader" in status and health["health"] == "true", replies)
        check_equal(members["members"][0].get("clientURLs"), cluster.addresses[:1], "its own client URLs")


def a_probe_with_bare_line_feeds_is_answered(programs):
    with Deployment(programs) as cluster:
        cluster.serve()
        with socket.create_connection(("127.0.0.1", connect(cluster).port), PATIENCE) as link:
            link.sendall(b"GET /livez HTTP/1.1\nHost: localhost\n\n" * 2)
            check_equal(link.makefile().read().count("HTTP/1.1 200"), 1, "the replies before the connection ends")


if __name__ == "__main__":
    main([
        tokens_without_passwords_are_refused,
        an_empty_auth_token_refuses_passwords_and_tokens,
        token_options_that_fail_in_etcd_are_refused,
        only_the_origins_in_cors_are_served,
        cors_for_all_origins_works_over_http2,
        a_quiet_watcher_is_pinged_and_a_silent_one_is_closed,
        large_json_puts_wait_for_their_turn,
        clients_that_half_close_get_their_replies,
        an_old_directory_is_named_as_the_cause_of_a_stuck_bootstrap,
        only_a_backlog_has_several_revisions_in_a_message,
        only_vespers_own_compaction_causes_unasked_notifications,
        a_burst_on_many_connections_waits,
        questions_about_the_cluster_wait_for_the_bootstrap,
        a_probe_with_bare_line_feeds_is_answered,
    ])
