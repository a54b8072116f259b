"""vesperctl bench: its connections, how it counts each failure, and its own limits."""

import contextlib
import http.server
import json
import os
import pathlib
import subprocess
import tempfile
import threading
import time

from support.certificates import SecureCluster, must
from support.harness import ETCDCTL, Cluster, check, check_equal, main, run, wait_until

KINDS = ("ok", "rejected", "unknown", "overloaded", "refused", "unreachable")


class Scripted(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/status":
            return reply(body={"cluster": "1", "nodes": [self.server.address, *self.server.peers]})(self)
        self.server.requests.append(self)
        self.server.keys.append(self.headers.get("Idempotency-Key"))
        script = self.server.script
        return (script.pop(0) if len(script) > 1 else script[0])(self)

    do_GET = do_PUT = do_POST = answer

    def log_message(self, *_):
        pass


def reply(status=200, body=None, **headers):
    text = json.dumps(body or {"code": "fail"}).encode()

    def send(handler):
        handler.send_response(status)
        for name, value in {**headers, "Content-Length": len(text)}.items():
            handler.send_header(name.replace("_", "-"), value)
        handler.end_headers()
        handler.wfile.write(text)
    return send


def success(**payload):
    return reply(body={"code": "success", "payload": payload})


def redirect(address):
    return reply(body={"code": "fail", "payload": {"message": address}})


def hang_up(handler):
    handler.close_connection = True


def stay_silent(_):
    pass


@contextlib.contextmanager
def fake_node(*script):
    """Yields a server that handles each request, except /status, with the next function of `script`. The last function
    handles all further requests."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Scripted) as server:
        server.address = f"http://127.0.0.1:{server.server_port}"
        server.script, server.requests, server.keys, server.peers = list(script), [], [], []
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def bench(command, address, *options, clients=1):
    done = run([*command, "bench", address, "--clients", clients, "--seconds", 1, "--json", *options])
    check(done.stdout, f"{done}")
    told = json.loads(done.stdout)
    check_equal(done.returncode, 0 if told["ok"] else 1, f"{done}")
    return {**told, "kinds": {kind for kind in KINDS if told[kind]}, "stderr": done.stderr}


def fill(programs, node, *options):
    """Lets bench preload its keys, which has no time limit, until the node refuses a put. Returns the outcome of each
    put, and the stderr of bench."""
    with tempfile.NamedTemporaryFile("r") as history:
        done = run([programs.vesperctl, "bench", node.address, "--op", "get", "--clients", 1,
                    "--history", history.name, *options])
        check(done.returncode == 1 and "a node refused a put" in done.stderr, f"{done}")
        return [json.loads(line)["outcome"] for line in history], done.stderr


def each_failure_is_counted_as_its_kind(programs):
    for op, step, kind in (("put", reply(503), "overloaded"), ("put", reply(507), "rejected"),
                           ("put", reply(401, Connection="close"), "refused"),
                           ("put", hang_up, "unknown"), ("get", hang_up, "unreachable")):
        with fake_node(*[success()] * (op == "get"), step) as node:
            check_equal(bench([programs.vesperctl], node.address, "--op", op, "--keys", 1)["kinds"], {kind}, op)


def a_put_is_unknown_only_if_it_got_no_answer(programs):
    with fake_node(stay_silent, hang_up, redirect("no address"), success(), reply(413)) as node:
        check_equal(fill(programs, node)[0], ["unknown", "unknown", "fail", "ok", "fail"], "outcomes")


def it_follows_a_redirect_to_a_name_and_keeps_the_connection(programs):
    with fake_node(success(), success(), reply(413)) as leader:
        host = f"localhost:{leader.server_port}"
        with fake_node(redirect(f"http://{host}")) as follower:
            follower.peers = [f"http://{host}"]
            check_equal(fill(programs, follower)[0], ["fail", "ok", "ok", "fail"], "outcomes")
        check_equal([one.headers["Host"] for one in set(leader.requests)], [host], "connections")


def a_session_repeats_a_put_with_the_same_key(programs):
    unknown = reply(Vesper_Outcome="unknown")
    with fake_node(reply(503), success(client=7), hang_up, reply(503), success(), unknown, reply(410),
                   success(client=8), reply(413)) as node:
        check_equal(fill(programs, node, "--sessions")[0], ["ok", "unknown", "fail"], "outcomes")
        check_equal(node.keys, [None, None, "7/1", "7/1", "7/1", "7/2", "7/2", None, "8/1"], "Idempotency-Key")


def it_uses_tls_and_a_password_also_for_large_values(programs):
    with SecureCluster(programs, 1) as cluster:
        at = cluster.addresses[cluster.start_all()]
        done = run([programs.vesperctl, "bench", at])
        check_equal((done.returncode, done.stderr.count(f"TLS: {at} ")), (3, 1), f"an unknown authority: {done}")
        for words in "user add root:pw", "user grant-role root root", "auth enable":
            must([*ETCDCTL, *cluster.client, "--endpoints", at, *words.split()])
        command = [programs.vesperctl, *cluster.client, "--user", "root:pw"]
        told = bench(command, at, "--op", "get", "--keys", 2, "--value-size", 1_000_000, clients=3)
        check(told["ok"] and not told["refused"], f"{told}")


def many_clients_share_few_threads_and_raise_the_file_limit(programs):
    with Cluster(programs, 1) as cluster:
        at = cluster.addresses[cluster.start_all()]
        told = bench(["prlimit", "--nofile=100:100", programs.vesperctl], at, clients=200)
        check(told["unreachable"] and "raise ulimit -n to 264" in told["stderr"], f"{told}")
        process = cluster.spawn(["prlimit", "--nofile=100:1000", programs.vesperctl, "bench", at, "--clients", 200,
                                 "--seconds", 3600], stdout=subprocess.DEVNULL)
        about = pathlib.Path(f"/proc/{process.pid}")
        wait_until(lambda: len(os.listdir(about / "fd")) > 200, "a connection for each client")
        check(len(os.listdir(about / "task")) <= 20, "few threads")


def it_says_when_it_was_the_limit(programs):
    def slow(handler):
        time.sleep(0.3)
        success()(handler)

    command = ["taskset", "-c", min(os.sched_getaffinity(0)), programs.vesperctl]
    costly_to_parse = reply(body={"payload": {"value": [0] * 500_000}, "code": "success"})
    for step, is_limit in (slow, False), (costly_to_parse, True):
        with fake_node(step) as node:
            wait_until(lambda: bench(command, node.address, clients=4)["tool_limited"] is is_limit, f"JSON: {is_limit}")
            as_text = [*command, "bench", node.address, "--clients", 4, "--seconds", 1]
            wait_until(lambda: ("this tool was the limit" in run(as_text).stderr) is is_limit, f"text: {is_limit}")


main([
    each_failure_is_counted_as_its_kind,
    a_put_is_unknown_only_if_it_got_no_answer,
    it_follows_a_redirect_to_a_name_and_keeps_the_connection,
    a_session_repeats_a_put_with_the_same_key,
    it_uses_tls_and_a_password_also_for_large_values,
    many_clients_share_few_threads_and_raise_the_file_limit,
    it_says_when_it_was_the_limit,
], calm=True)
