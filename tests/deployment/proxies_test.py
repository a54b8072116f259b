"""The configurations of nginx and HAProxy in apps/manual/reference/rest.md, in front of three nodes."""

import contextlib
import json
import secrets

from rest_site import PROXY, Site, begin, reply_on, send
from support.harness import CALM, Failure, check, check_equal, main, wait_until
from testbed import NETWORK, Testbed, must

# Longer than a health check, and short enough for a socket's buffer.
MARKED = "x" * 8000


def new_path():
    return "/kv/" + secrets.token_hex()


def a_page_of_the_proxy_writes(_site):
    for origin, status in ((f"http://{PROXY}", 201), ("http://other.example", 403)):
        check_equal(send(PROXY, "PUT", new_path(), "1", {"Origin": origin}).status, status, f"a put from {origin}")


def compare_and_set(encoding):
    path = new_path()
    send(PROXY, "PUT", path + "?ttl=600", MARKED)
    read = send(PROXY, "GET", path)
    check_equal((read.headers["Content-Encoding"], read.body == MARKED), (encoding, True), "the value")
    condition = {"If-Match": read.headers["ETag"]}
    check_equal(condition["If-Match"].startswith("W/"), bool(encoding), "the tag is weak")
    statuses = [send(PROXY, *request, condition).status
                for request in [("POST", path + "?renew", None), ("PUT", path, "1"), ("PUT", path, "2")]]
    check_equal(statuses, [200, 200, 412], "a renewal and two puts with one tag")


def the_tag_of_a_compressed_value_works(_site):
    compare_and_set("gzip")


def a_value_is_not_compressed(_site):
    compare_and_set(None)


def an_encoded_key_arrives_unchanged(_site):
    name = secrets.token_hex()
    send(PROXY, "PUT", f"/kv/{name}%2Fusers%2F..%2F%2Fconfig", "1")
    keys = [item["key"] for item in send(PROXY, "GET", f"/kv?prefix={name}").json["items"]]
    check_equal(keys, [f"{name}/users/..//config"], "the keys")


def the_largest_requests_pass(_site):
    check_equal(send(PROXY, "PUT", new_path(), "x" * 2**20).status, 201, "a put of 1 MiB")
    puts = [{"put": key, "value_base64": "AAAA" * 250_000} for key in "ab"]
    check_equal(send(PROXY, "POST", "/txn", {"then": puts}).status, 200, "a transaction of 1.5 MB")


def each_event_arrives_before_the_next_write(_site):
    key = secrets.token_hex()
    with contextlib.closing(begin(PROXY, "GET", f"/watch?key={key}")) as connection:
        stream = connection.getresponse()
        check_equal((stream.status, stream.headers["Content-Encoding"]), (200, None), "the watch")
        for value in ("one", MARKED, "three"):
            send(PROXY, "PUT", f"/kv/{key}", value)
            data = next(line for line in stream if line.startswith(b"data: ")).removeprefix(b"data: ")
            check_equal((json.loads(data), stream.readline()), ({"changes": [{"key": key, "value": value}]}, b"\n"),
                        "the event")


def sockets_of(site, node):
    """The state and the unread bytes of the node's connections from this host, by this host's address and port."""
    lines = must(*site.hosts[node].enter, "ss", "-Htn", "dst", f"{NETWORK}254").splitlines()
    return {peer: (state, int(unread)) for state, unread, _, _, peer in map(str.split, lines)}


def receiver_of_marked(site):
    """Requires: the nodes are paused. Returns the node to which the proxy has sent MARKED, and the connection."""
    return wait_until(lambda: [(node, peer) for node in site.nodes for peer, (_, unread) in
                               sockets_of(site, node).items() if unread > len(MARKED)], "a node gets the put")[0]


def a_write_is_not_repeated(site):
    with site.paused():
        connection = begin(PROXY, "PUT", new_path(), MARKED)
        node, _ = receiver_of_marked(site)
        site.kill(node)
    reply = reply_on(connection)
    site.start(node)
    site.wait_serving()
    check_equal((reply.status, reply.outcome), (502, None), "the reply after the node's death")


def an_abandoned_write_is_dropped(site):
    path = new_path()
    with site.paused():
        with contextlib.closing(begin(PROXY, "PUT", path, MARKED)):
            node, peer = receiver_of_marked(site)
        wait_until(lambda: sockets_of(site, node).get(peer, [None])[0] != "ESTAB", "the proxy passes the close on")
    wait_until(lambda: peer not in sockets_of(site, node), "the node closes the connection")
    site.wait_serving()
    check_equal(send(site.addresses[node], "GET", path).status, 404, "the abandoned key")


COMMON = (a_page_of_the_proxy_writes, an_encoded_key_arrives_unchanged, the_largest_requests_pass,
          each_event_arrives_before_the_next_write, a_write_is_not_repeated)
# A proxy, a text of its configuration, a replacement, and the check that must then fail.
MISTAKES = [
    ("nginx", "$http_host", "$host", a_page_of_the_proxy_writes),
    ("nginx", "http://vesper;", "http://vesper/;", an_encoded_key_arrives_unchanged),
    ("nginx", "client_max_body_size", "#", the_largest_requests_pass),
    ("nginx", "gzip on;", "", the_tag_of_a_compressed_value_works),
    ("nginx", "proxy_next_upstream off;", "", a_write_is_not_repeated),
    ("haproxy", "mode http", "mode http\nretry-on all-retryable-errors", a_write_is_not_repeated),
]


def nginx_keeps_the_promises_of_the_page(programs):
    with Testbed() as bed, (site := Site(bed, programs, 3, *CALM)).behind("nginx"):
        for each in (the_tag_of_a_compressed_value_works, *COMMON):
            each(site)


def haproxy_keeps_the_promises_of_the_page(programs):
    with Testbed() as bed:
        site = Site(bed, programs, 3, *CALM)
        with site.behind("haproxy"):
            for each in COMMON:
                each(site)
        with site.behind("haproxy", "mode http", "mode http\ncompression algo gzip"):
            check_equal(send(PROXY, "GET", "/metrics").headers["Content-Encoding"], "gzip", "another route")
            a_value_is_not_compressed(site)
            each_event_arrives_before_the_next_write(site)


def both_proxies_pass_a_close_on(programs):
    """Their timeouts are raised, because a timeout would close the connection too."""
    with Testbed() as bed:
        site = Site(bed, programs, 3, *CALM)
        for proxy in ("haproxy", "nginx"):
            with site.behind(proxy, "60s", "1h"):
                an_abandoned_write_is_dropped(site)


def mistakes_in_a_configuration_are_found(programs):
    with Testbed() as bed:
        site = Site(bed, programs, 3, *CALM)
        for proxy, old, new, finder in MISTAKES:
            with site.behind(proxy, old, new):
                try:
                    finder(site)
                except Failure as failure:
                    print(f"{proxy} with {new!r} for {old!r}: {failure}")
                else:
                    check(False, f"{finder.__name__} passes with {new!r} for {old!r}")


main([nginx_keeps_the_promises_of_the_page, haproxy_keeps_the_promises_of_the_page, both_proxies_pass_a_close_on,
      mistakes_in_a_configuration_are_found])
