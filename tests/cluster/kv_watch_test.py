"""GET /watch on real nodes, with a client of its own, with curl, with a browser, and behind nginx."""

import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess

from support import browser
from support.certificates import SecureCluster
from support.etcd_client import started
from support.harness import ask, check, check_equal, free_ports, main, run, wait_until
from support.rest_client import JSON, RestClient, next_event
from users_test import b64, post

NGINX = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
PROXY = """daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr; events {{}}
http {{ access_log off; client_body_temp_path {folder}; proxy_temp_path {folder}; fastcgi_temp_path {folder};
        uwsgi_temp_path {folder}; scgi_temp_path {folder};
        server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass {node}; }} }} }}"""


def one_event_for_each_revision(programs):
    with started(programs, 3) as (cluster, leader):
        client, other = (RestClient(cluster.addresses[(leader + offset) % 3]) for offset in (0, 1))
        start = client.put("a/0", "before")
        events, of_key = other.watch("prefix=a/"), other.watch("key=a/2")
        check_equal(next(events), (start, []), "the point at which a client without events would resume")
        first = client.put("a/1", '{"on":\r\n\nfalse}', JSON)
        client.put("b", "elsewhere")
        client.put("a/2", "line\n\nid: 9")
        client.put(b"a/\xff", b"\xfe")
        client.send("DELETE", "/kv?prefix=a/", status=200)
        odd_key = base64.b64encode(b"a/\xff").decode()
        expected = [(first, [{"key": "a/1", "value": {"on": False}}]),
                    (first + 2, [{"key": "a/2", "value": "line\n\nid: 9"}]),
                    (first + 3, [{"key_base64": odd_key, "value_base64": "/g=="}]),
                    (first + 4, [*({"key": f"a/{n}", "deleted": True} for n in range(3)),
                                 {"key_base64": odd_key, "deleted": True}])]
        check_equal([next_event(events) for _ in expected], expected, "the events")
        check_equal(next_event(of_key), expected[1], "the event of one key")
        resumed = client.watch(f"prefix=a/&after={start}", {"Last-Event-ID": str(first)})
        check_equal([next_event(resumed) for _ in expected[1:]], expected[1:], "the events after Last-Event-ID")
        post(client.address, "kv/compaction", None, revision=first + 2)
        client.send("GET", f"/watch?prefix=a/&after={first}", status=410)
        check_equal(next_event(client.watch(f"prefix=a/&after={first + 1}")), expected[1], "the oldest event")


def long_values_and_revisions_arrive_whole(programs):
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        events = client.watch("prefix=")
        text, blob, document = 'é€\n"😀' * 90_000, os.urandom(1_000_001), ["x\n"] * 50_000
        client.put("text", text)
        client.put("blob", blob)
        client.put("json", json.dumps(document, indent=1), JSON)
        puts = [{"request_put": {"key": b64(f"many/{n:03}"), "value": b64("v" * 500)}} for n in range(128)]
        post(client.address, "kv/txn", None, success=puts)
        expected = [[{"key": "text", "value": text}],
                    [{"key": "blob", "value_base64": base64.b64encode(blob).decode()}],
                    [{"key": "json", "value": document}],
                    [{"key": f"many/{n:03}", "value": "v" * 500} for n in range(128)]]
        for name, source in (("live", events), ("from the history", client.watch("after=0"))):
            check([next_event(source)[1] for _ in expected] == expected, f"the events {name}")


def stalled_watchers_hold_no_copies(programs):
    watchers, puts = 100, 30
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        stalled = [client.watch("key=k") for _ in range(watchers)]
        revisions = [client.put("k", "\1" * 500_000) for _ in range(puts)]
        replies = int(re.search(r'memory_bytes{\w+="replies"} (\d+)', ask(client.address, "GET", "/metrics").body)[1])
        check(replies < watchers * 200_000, f"the unsent replies take {replies} bytes")
        check_equal([next_event(stalled[0])[0] for _ in revisions], revisions, "the events after the stall")


def a_watch_ends_when_its_member_has_no_leader(programs):
    with started(programs, 2, "--election-timeout-min", "500ms", "--election-timeout-max", "1s") as (cluster, leader):
        events = RestClient(cluster.addresses[1 - leader]).watch("prefix=")
        cluster.kill(leader)
        check_equal([changes for _, changes in events if changes], [], "the events until the end")


def curl_follows(cluster, client, address, *options):
    revision = client.put("k", "old")
    curl = cluster.spawn(["curl", "-sN", *options, f"{address}/watch?key=k&after={revision}"], stdout=subprocess.PIPE)
    for value in ("1", "2"):
        client.put("k", value)
        line = next(line for line in curl.stdout if line.startswith(b"data"))
        check_equal(line, b'data: {"changes":[{"key":"k","value":"%b"}]}\n' % value.encode(), "what curl prints")
    curl.kill()


def http2_serves_both_routes(programs):
    with SecureCluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.wait_leader()
        client, address = RestClient(cluster.addresses[0]), cluster.addresses[0]
        options = ["--http2", *cluster.client]
        curl_follows(cluster, client, address, *options)
        done = run(["curl", "-s", *options, "-H", "If-None-Match: *", "-w", "%{http_version} %{http_code}",
                    address + "/kv/k"])
        check_equal(done.stdout, "2 304", "a conditional read")
        text = "é" * 100_000
        client.put("long", text)
        done = run(["curl", "-s", *options, "-w", "%{content_type}", address + "/kv/long"])
        check(done.stdout == text + "text/plain; charset=utf-8", f"a long value: {done.stdout[-80:]}")
        done = run(["curl", "-s", *options, "-d", json.dumps({"then": [{"get": "long"}]}), address + "/txn"])
        check(json.loads(done.stdout)["results"][0]["value"] == text, "a long result")


@contextlib.contextmanager
def nginx_for(cluster):
    [port] = free_ports(1)
    settings = pathlib.Path(cluster.dir, "nginx.conf")
    settings.write_text(PROXY.format(folder=cluster.dir, port=port, node=cluster.addresses[0]))
    cluster.spawn([NGINX, "-e", "stderr", "-c", settings])
    address = f"http://127.0.0.1:{port}"
    wait_until(lambda: run(["curl", "-sf", address + "/version"]).returncode == 0, "nginx listens")
    yield address


def browser_follows(cluster, client, address):
    """The node restarts in between, so the browser has to resume."""
    with browser.Browser() as tab:
        tab.call("Page.navigate", url=address + "/version")
        browser.wait_until(lambda: tab.value("location.pathname") == "/version")
        tab.value("var seen = [], source = new EventSource('/watch?prefix=b/');"
                  "source.onmessage = event => seen.push(JSON.parse(event.data).changes[0].value);"
                  "new Promise(done => source.onopen = () => done(true))")
        client.put("b/1", "false", JSON)
        browser.wait_until(lambda: tab.value("seen") == [False])
        if address == client.address:
            cluster.kill(0)
            cluster.start(0)
            cluster.wait_leader()
        client.put("b/1", "two")
        browser.wait_until(lambda: tab.value("seen") == [False, "two"])


def curl_and_a_browser_follow_a_watch(programs):
    with started(programs, 1) as (cluster, _), contextlib.ExitStack() as stack:
        client = RestClient(cluster.addresses[0])
        addresses = [client.address, *([stack.enter_context(nginx_for(cluster))] if NGINX else [])]
        for address in addresses:
            check_equal(ask(address, "GET", "/kv").status, 200, "a list")
            curl_follows(cluster, client, address)
            if browser.PROGRAM:
                browser_follows(cluster, client, address)
        print(f"counts: watches in a browser: {len(addresses) if browser.PROGRAM else 0}")


main([one_event_for_each_revision, long_values_and_revisions_arrive_whole, stalled_watchers_hold_no_copies,
      a_watch_ends_when_its_member_has_no_leader, http2_serves_both_routes,
      curl_and_a_browser_follow_a_watch], calm=True)
