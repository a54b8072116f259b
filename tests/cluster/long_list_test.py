"""vesperctl get with a list that is too long for one request."""

import base64
import contextlib
import http.server
import itertools
import subprocess
import threading

from support.certificates import SecureCluster, must
from support.etcd_client import Client, pb, started
from support.harness import (ETCDCTL, PATIENCE, PATIENCE_MS, ask, check, check_equal, free_ports, has_jemalloc, main,
                             run)

# Far more than the buffers of a socket and a pipe hold.
LARGE = {b"p/%04d" % number: b"%04d" % number * 25_000 for number in range(800)}


@contextlib.contextmanager
def node_with(programs, pairs):
    with started(programs, 1) as (cluster, leader):
        client = Client(cluster, leader)
        for key, value in pairs.items():
            client.put(key, value)
        yield cluster, client


def text_of(pairs):
    return b"".join(b"%s\n%s\n" % pair for pair in sorted(pairs.items()))


def command(programs, address, *words):
    return [programs.vesperctl, "get", address, "p/", "--prefix", "--timeout", PATIENCE_MS, *map(str, words)]


def listed(programs, address, *words):
    return subprocess.run(command(programs, address, *words), capture_output=True, check=True, timeout=PATIENCE).stdout


def begun(cluster, *words):
    """Returns a command that has printed something, and now waits for its reader."""
    process = cluster.spawn(command(cluster.programs, cluster.addresses[0], *words), stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)
    process.stdout.peek(1)
    return process


def rest_of(process):
    return process.stdout.read(), process.stderr.read().decode(), process.wait(PATIENCE)


def change_and_compact(client):
    revision = client.kv.DeleteRange(pb.DeleteRangeRequest(key=b"p/", range_end=b"p0")).header.revision
    client.kv.Compact(pb.CompactionRequest(revision=revision, physical=True), timeout=PATIENCE)


@contextlib.contextmanager
def proxy_without_grpc(address, after_request):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            reply = ask(address, "POST", self.path, self.rfile.read(int(self.headers["Content-Length"])))
            after_request()
            self.send_response(reply.status)
            self.end_headers()
            self.wfile.write(reply.body.encode())

        def log_message(self, *_):
            pass
    port, = free_ports(1)
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{port}"
        finally:
            server.shutdown()


def each_option_prints_what_one_request_returns(programs):
    pairs = {b"p/%c" % number: bytes([number]) * (number % 5) for number in range(256)}
    with node_with(programs, pairs | {b"p": b"before", b"p0": b"after"}) as (cluster, client):
        old = client.range(b"p").header.revision
        client.lease.LeaseGrant(pb.LeaseGrantRequest(ID=7, TTL=100_000), timeout=PATIENCE)
        client.put(b"p/\1", b"new", lease=7)
        client.put(b"p/y", b"new", lease=7)
        cluster.put_done("p/z", {"a": 1})
        whole = {"key": base64.b64encode(b"p/").decode(), "range_end": base64.b64encode(b"p0").decode()}
        for words, fields in (([], {}), (["--rev", old], {"revision": old}), (["--keys-only"], {"keys_only": True}),
                              (["--count-only"], {"count_only": True}),
                              *((["--limit", limit], {"limit": limit}) for limit in (1, 16, 17, 255, 256, 257))):
            reply = ask(client.address, "POST", "/v3/kv/range", whole | fields).body
            check_equal(listed(programs, client.address, "--json", *words).decode(), reply.strip() + "\n", words)
        for words, expected in (([], text_of(pairs)), (["--limit", 20], text_of(dict([*pairs.items()][:20]))),
                                (["--keys-only"], b"\n".join([*pairs, b""])), (["--count-only"], b"256\n"),
                                (["--value-only"], b"\n".join([*pairs.values(), b""]))):
            check_equal(listed(programs, client.address, "--rev", old, *words), expected, words)


def a_list_needs_less_memory_than_its_output(programs):
    if not has_jemalloc(programs):
        return print("left out: a sanitizer needs more addresses")
    with node_with(programs, LARGE) as (_, client):
        for words in ([], ["--json"]):
            done = run(["prlimit", f"--data={64 << 20}", *command(programs, client.address, *words)])
            check(done.returncode == 0 and len(done.stdout) >= len(text_of(LARGE)), done.stderr)


def a_compaction_does_not_disturb_a_list_that_has_begun(programs):
    with node_with(programs, LARGE) as (cluster, client):
        process = begun(cluster)
        change_and_compact(client)
        check(rest_of(process) == (text_of(LARGE), "", 0), "the list is not that of its first revision")


def a_list_streams_with_tls_and_a_password(programs):
    """Without the stream, the command would continue with pages, which the compaction ends."""
    with SecureCluster(programs, 1) as cluster:
        client = Client(cluster, cluster.start_all())
        for key, value in LARGE.items():
            client.put(key, value)
        etcdctl = [*ETCDCTL, "--endpoints", client.address, *cluster.client]
        for words in ("user add root:secret", "user grant-role root root", "auth enable"):
            must([*etcdctl, *words.split()])
        process = begun(cluster, *cluster.client, "--user", "root:secret")
        for words in ("del p/ --prefix", f"compact {len(LARGE) + 2} --physical"):
            must([*etcdctl, "--user", "root:secret", *words.split()])
        check(rest_of(process) == (text_of(LARGE), "", 0), "the list is not that of its first revision")


def a_list_continues_at_its_revision_after_a_restart(programs):
    with node_with(programs, LARGE) as (cluster, client):
        process = begun(cluster)
        client.put(b"p/0799", b"later")
        cluster.kill(0)
        cluster.start_all()
        check(rest_of(process) == (text_of(LARGE), "", 0), "the list is not that of its first revision")


def a_broken_list_ends_with_a_whole_key_and_status_3(programs):
    with node_with(programs, LARGE) as (cluster, _):
        as_text, as_json = begun(cluster), begun(cluster, "--json")
        cluster.kill(0)
        output, said, status = rest_of(as_text)
        count = output.count(b"\n") // 2
        check(status == 3 and f"it has {count} of the 800 keys" in said, said)
        check(output == text_of(dict([*LARGE.items()][:count])), "the output is not the list's beginning")
        output, said, status = rest_of(as_json)
        check(status == 3 and "incomplete" in said and b"]" not in output, "the JSON must stay open")


def a_proxy_without_grpc_gives_pages_of_one_revision(programs):
    pairs = {b"p/%03d" % number: b"v" for number in range(100)}
    with node_with(programs, pairs) as (_, client):
        with proxy_without_grpc(client.address, lambda: client.put(b"p/099", b"later")) as address:
            check_equal(listed(programs, address), text_of(pairs), "the list")


def a_compaction_before_any_output_restarts_the_list(programs):
    pairs = {b"p/%03d" % number: b"v" for number in range(100)}
    with node_with(programs, pairs) as (_, client):
        def compacting_after(request, *words):
            answered = itertools.count(1)

            def after_request():
                if next(answered) == request:
                    client.put(b"p/099", b"later")
                    client.kv.Compact(pb.CompactionRequest(revision=client.range(b"p").header.revision))
            with proxy_without_grpc(client.address, after_request) as address:
                return run(command(programs, address, *words))
        done = compacting_after(1)
        check_equal((done.returncode, done.stdout.encode()), (0, text_of(pairs | {b"p/099": b"later"})), done.stderr)
        done = compacting_after(1, "--rev", client.range(b"p").header.revision)
        check(done.returncode == 1 and "compacted" in done.stderr and not done.stdout, done)
        done = compacting_after(2)
        check(done.returncode == 3 and "compacted" in done.stderr and "48 of the 100 keys" in done.stderr, done)


if __name__ == "__main__":
    main([each_option_prints_what_one_request_returns, a_list_needs_less_memory_than_its_output,
          a_compaction_does_not_disturb_a_list_that_has_begun, a_list_continues_at_its_revision_after_a_restart,
          a_broken_list_ends_with_a_whole_key_and_status_3, a_proxy_without_grpc_gives_pages_of_one_revision,
          a_compaction_before_any_output_restarts_the_list, a_list_streams_with_tls_and_a_password],
         calm=True)
