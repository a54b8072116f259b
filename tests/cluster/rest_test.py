"""Every rule of the documented REST API, tested with a real cluster."""

import ast
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import urllib.parse

from support.console_blocks import files_of
from support.harness import PATIENCE, PATIENCE_MS, Cluster, ask, check, check_equal, get, main, put, run, wait_until

# As JSON text, because Python's numbers would lose digits.
VALUES = [
    '"Leslie Lamport"', '""', '"\\u0000"', '"\\"\\\\\\/\\b\\f\\n\\r\\t"', '"Grüße, 世界 🙂"', '"\\ud83d\\ude42"',
    "null", "true", "false", "0", "-0", "-1", "1e400", "-1.5E-300", "3.141592653589793238462643383279",
    "12345678901234567890123456789012345678901234567890", "18446744073709551615",
    "-9223372036854775809", "1.0", "1.10", "[]", "{}", "[[[[[]]]]]",
    '{"a":{"b":[1,2.50,{"c":null}]},"":"","a b":"ü"}', '[1,"two",null,true,{"three":3.0}]',
    '{"b":1,"a":2,"b":3}',
]
BAD_REQUESTS = [
    ("PUT", b"", "no body"),
    ("GET", b"", "no body"),
    ("PUT", b"name=Leslie", "not JSON"),
    ("PUT", b'{"type":"put","payload":{"key":"k","value":1}', "JSON cut short"),
    ("PUT", b'{"payload":{"key":"k","value":1}} x', "something after the JSON"),
    ("PUT", b'{"payload":{"key":"k","value":01}}', "an invalid number"),
    ("PUT", b'{"payload":{"key":"k","value":"\xff\xfe"}}', "a value that is not UTF-8"),
    ("PUT", b'{"payload":{"key":"\xc3","value":1}}', "a key that is not UTF-8"),
    ("PUT", b"[]", "not an object"),
    ("PUT", b'"k"', "not an object"),
    ("PUT", b'{"type":"put"}', "no payload"),
    ("PUT", b'{"payload":[]}', "a payload that is not an object"),
    ("PUT", b'{"payload":{"value":1}}', "no key"),
    ("GET", b'{"payload":{}}', "no key"),
    ("PUT", b'{"payload":{"key":"","value":1}}', "an empty key"),
    ("GET", b'{"payload":{"key":""}}', "an empty key"),
    ("PUT", b'{"payload":{"key":7,"value":1}}', "a key that is a number"),
    ("GET", b'{"payload":{"key":null}}', "a key that is null"),
    ("GET", b'{"payload":{"key":["k"]}}', "a key that is an array"),
    ("PUT", b'{"payload":{"key":"k"}}', "a PUT without value"),
]


def put_text(address, key, text):
    body = f'{{"type":"put","payload":{{"key":{json.dumps(key)},"value":{text}}}}}'
    return ask(address, "PUT", "/request", body)


def meaning(text):
    """Parses a JSON text, and keeps all digits of its numbers."""
    return json.loads(text, parse_float=lambda digits: ("number", digits),
                      parse_int=lambda digits: ("number", digits), object_pairs_hook=tuple)


def values_come_back_as_they_were_sent(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        for count, text in enumerate(VALUES):
            cluster.put_done(f"k{count}", text, send=put_text)
        for count, text in enumerate(VALUES):
            reply = cluster.get_until_answered(f"k{count}")
            check_equal(reply.status, 200, f"status of GET {text}")
            expected = meaning(f'{{"code":"success","payload":{{"key":"k{count}","value":{text}}}}}')
            check_equal(meaning(reply.body), expected, f"GET of {text}")
            check(reply.headers["Content-Type"].startswith("application/json"), "Content-Type")


def keys_are_any_text_up_to_four_kibibytes(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        keys = ["k", " ", "a/b", "a%2Fb", "a\nb", "Grüße", "🙂", "\x00", '"', "x" * 4096, "get", "put"]
        for key in keys:
            cluster.put_done(key, "of " + key[:9])
        for key in keys:
            expected = {"code": "success", "payload": {"key": key, "value": "of " + key[:9]}}
            check_equal(cluster.get_until_answered(key).json, expected, f"GET {key[:20]!r}")


def type_is_optional_and_the_method_rules(programs):
    with Cluster(programs) as cluster:
        at = cluster.addresses[cluster.start_all()]
        body = {"type": "get", "payload": {"key": "k", "value": "1"}}
        check_equal(ask(at, "PUT", "/request", body).code, "success", "a PUT of type get")
        found = ask(at, "GET", "/request", {"type": "put", "payload": {"key": "k", "value": "2"}})
        check_equal(found.json["payload"]["value"], "1", "a GET of type put reads")
        found = ask(at, "GET", "/request", {"payload": {"key": "k"}})
        check_equal(found.json["payload"]["value"], "1", "a GET without a type")


def an_absent_key_and_an_election_differ(programs):
    with Cluster(programs) as cluster:
        leader = cluster.start_all()
        absent = get(cluster.addresses[leader], "nobody")
        check_equal((absent.status, absent.json, absent.outcome), (200, {"code": "fail"}, None),
                    "GET of an absent key")
        for node in [n for n in range(5) if n != leader][:3]:
            cluster.kill(node)
        wait_until(lambda: not any((cluster.status(n) or {"role": "leader"})["role"] == "leader"
                                   for n in cluster.up()), "the leader steps down")
        wait_until(lambda: not get(cluster.addresses[leader], "k").message, "no leader is known")
        for reply in (get(cluster.addresses[leader], "nobody"),
                      put(cluster.addresses[leader], "nobody", 1)):
            check_equal((reply.status, reply.json, reply.outcome), (200, {"code": "fail"}, "rejected"),
                        "without a leader")


def a_get_may_name_its_key_in_the_query(programs):
    with Cluster(programs, 3) as cluster:
        cluster.start_all()
        place = cluster.wait_settled()
        leader, follower = cluster.addresses[place], cluster.addresses[(place + 1) % 3]

        def read(query, address=leader, body=None):
            reply = ask(address, "GET", "/request?" + query, body)
            check_equal((reply.status, reply.headers.get("Cache-Control")), (200, "no-store, no-transform"), query)
            return reply.json.get("payload")

        for value, key in enumerate(["a b", "a+b", "/é/🙂", "a&read=follower#?", "%41", "\0\r\n", "é" * 2048]):
            check_equal(put(leader, key, value).code, "success", key)
            for quote in (urllib.parse.quote, urllib.parse.quote_plus):
                check_equal(read("key=" + quote(key)), {"key": key, "value": value}, key)
        check_equal(read("key=absent"), None, "an absent key")
        check_equal(read("key=a+b", follower), {"key": "a b", "message": leader}, "a redirect")
        for query in ("key=a%2bb&read=follower", "read=follower&key=a%2Bb&"):
            check_equal(read(query, follower)["value"], 1, query)
        for query in ("key=a+b", "key=%"):
            check_equal(read(query, body={"payload": {"key": "a+b"}})["value"], 1, "the body wins")

        for method, query, status, words in [
                ("GET", "", 400, "GET /request?key="), ("GET", "key=", 400, "empty"), ("GET", "key", 400, "empty"),
                ("GET", "key=5%", 400, "%25"), ("GET", "key=%4", 400, "%25"), ("GET", "key=%-1", 400, "%25"),
                ("GET", "key=%ff", 400, "UTF-8"), ("GET", "key=a&key=b", 400, "second"), ("GET", "key=a&b", 400, "%26"),
                ("GET", "key=" + "k" * 4097, 413, "4096"), ("PUT", "key=a&value=b", 400, '{"payload":')]:
            reply = ask(leader, method, "/request?" + query)
            check(reply.status == status and words in reply.json["error"], f"{method} {query}: {reply.body}")

        for path in ("/request?key=a+b", "//request?key=a+b"):
            for name, value, status in [("Origin", "http://other.example", 403), ("Host", "other.example", 421),
                                        ("Sec-Fetch-Site", "cross-site", 403), ("Sec-Fetch-Site", "same-site", 403),
                                        ("Sec-Fetch-Site", "same-origin", 200), ("Sec-Fetch-Site", "none", 200)]:
                reply = ask(leader, "GET", path, headers={name: value})
                check_equal(reply.status, status, f"{path} with {name}: {value}")
            check_equal(reply.headers["Cross-Origin-Resource-Policy"], "same-origin", "for browsers that send neither")


def the_clients_of_the_manual_work_through_a_follower(programs):
    with Cluster(programs, 3) as cluster, tempfile.TemporaryDirectory() as folder:
        cluster.start_all()
        follower = cluster.addresses[(cluster.wait_settled() + 1) % 3]
        texts, key = dict(files_of("apps/manual/reference/request.md")), 'a b+c/größe 世界&"\\%'
        for program, name in (("sh", "client.sh"), (sys.executable, "client.py"), ("node", "client.mjs")):
            pathlib.Path(folder, name).write_text(texts[name])
            for address in (follower, follower + "/"):
                value = f"{name} at {address}"
                said = subprocess.check_output([program, name, address, key, value], cwd=folder, timeout=PATIENCE,
                                               encoding="utf-8")
                check_equal([ast.literal_eval(line) for line in said.splitlines()],
                            [{"code": "success"}, {"code": "success", "payload": {"key": key, "value": value}}], value)


def a_follower_names_the_leader_by_its_line(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        leader = cluster.wait_settled()
        value = {"big": 12345678901234567890, "null": None}
        for node in [n for n in range(5) if n != leader]:
            reply = get(cluster.addresses[node], "k")
            expected = {"key": "k", "message": cluster.addresses[leader]}
            check_equal((reply.status, reply.json), (200, {"code": "fail", "payload": expected}),
                        f"GET at follower {node}")
            check_equal(reply.outcome, "rejected", f"the outcome of a GET at follower {node}")
            reply = put(cluster.addresses[node], "k", value)
            check_equal((reply.status, reply.json),
                        (200, {"code": "fail", "payload": {**expected, "value": value}}),
                        f"PUT at follower {node}")
            check_equal(reply.outcome, "rejected", f"the outcome of a PUT at follower {node}")


def a_leader_cut_off_from_its_majority_answers_with_a_failure(programs):
    with Cluster(programs) as cluster:
        cluster.start_all("--request-timeout", "400")
        cluster.put_until_done("k", "before")
        leader = cluster.wait_settled()
        at = cluster.addresses[leader]
        for node in [n for n in range(5) if n != leader][:3]:
            cluster.pause(node)
        as_leader = [get(at, "k"), put(at, "k", "during")]
        wait_until(lambda: cluster.status(leader)["role"] != "leader", "the leader steps down")
        for reply in as_leader + [get(at, "k"), put(at, "k", "after")]:
            check_equal((reply.status, reply.code), (200, "fail"), "cut off")
            check(reply.outcome in ("rejected", "unknown"), f"the outcome is reported: {reply}")


def bad_input_is_refused_and_changes_nothing(programs):
    with Cluster(programs) as cluster:
        cluster.start_all()
        at = cluster.addresses[cluster.put_done("k", "before")]
        for method, body, why in BAD_REQUESTS:
            reply = ask(at, method, "/request", body)
            check_equal((reply.status, reply.code), (400, "fail"), f"{method} with {why} {body}")
            check(reply.json["error"], f"{method} with {why}: the error says what")
        reply = cluster.get_until_answered("k")
        check_equal(reply.json["payload"]["value"], "before", "the value afterwards")


def other_methods_paths_and_sizes_are_refused(programs):
    with Cluster(programs) as cluster:
        at = cluster.addresses[cluster.start_all()]
        for method in ("POST", "DELETE", "PATCH"):
            reply = ask(at, method, "/request", {"payload": {"key": "k", "value": 1}})
            check_equal((reply.status, reply.code), (405, "fail"), method)
            allowed = {one.strip() for one in reply.headers.get("Allow", "").split(",")}
            check({"GET", "PUT"} <= allowed, f"{method}: Allow names GET and PUT: {allowed}")
        for path in ("/index.html", "/requests", "/request/k", "/favicon.ico"):
            reply = ask(at, "GET", path, {"payload": {"key": "k"}})
            check_equal((reply.status, reply.code), (404, "fail"), path)
        reply = put(at, "k" * 4097, 1)
        check_equal((reply.status, reply.code), (413, "fail"), "a key over 4 KiB")
        check_equal(get(at, "k" * 4097).status, 413, "GET of a key over 4 KiB")
        try:
            reply = put(at, "k", "v" * (1 << 20))
            check_equal((reply.status, reply.code), (413, "fail"), "a body over 1 MiB")
        except (BrokenPipeError, ConnectionResetError):
            pass  # refused by its header while this side was still writing
        cluster.put_done("k", "v" * 1_000_000)  # a body under 1 MiB
        reply = cluster.get_until_answered("k")
        check_equal(len(reply.json["payload"]["value"]), 1_000_000, "and back")


def a_body_over_the_limit_is_refused_by_its_head(programs):
    with Cluster(programs) as cluster:
        at = cluster.addresses[cluster.start_all()]
        host, port = at.removeprefix("http://").split(":")
        with socket.create_connection((host, int(port)), timeout=PATIENCE) as connection:
            connection.sendall(b"PUT /request HTTP/1.1\r\nHost: x\r\nContent-Length: 1048577\r\n\r\n")
            answer = connection.recv(4096)
        check(answer.startswith(b"HTTP/1.1 413"), f"413 before the body: {answer[:80]}")


def a_kept_connection_serves_many_requests(programs):
    with Cluster(programs, nodes=1) as cluster:
        at = cluster.addresses[cluster.start_all()]
        host, port = at.removeprefix("http://").split(":")
        connection = http.client.HTTPConnection(host, int(port), timeout=PATIENCE)
        connection.connect()
        first = connection.sock
        for count in range(200):
            body = json.dumps({"payload": {"key": "k", "value": count}})
            connection.request("PUT", "/request", body)
            check_equal(json.loads(connection.getresponse().read()), {"code": "success"}, "PUT")
            connection.request("GET", "/request", '{"payload":{"key":"k"}}')
            found = json.loads(connection.getresponse().read())
            check_equal(found["payload"]["value"], count, "GET with a body on the same connection")
        check(connection.sock is first, "the connection was kept")
        connection.close()


def an_overloaded_node_says_so_at_once(programs):
    with Cluster(programs, nodes=1) as cluster, contextlib.ExitStack() as idle:
        at = cluster.addresses[0]
        host, port = at.removeprefix("http://").split(":")
        cluster.start(0, "--max-connections", "8")
        cluster.wait_leader()
        # The asking connection keeps its seat: the node might see its close only after the new connections.
        asking = idle.enter_context(contextlib.closing(http.client.HTTPConnection(host, int(port), timeout=PATIENCE)))

        def connections():
            asking.request("GET", "/status")
            return json.load(asking.getresponse())["connections"]
        wait_until(lambda: connections() == 1, "only the one that asks")
        for _ in range(7):
            idle.enter_context(socket.create_connection((host, int(port)), timeout=PATIENCE))
        for method in (lambda: get(at, "k"), lambda: put(at, "k", 1)):
            reply = wait_until(lambda asked=method: overload_of(asked), "a 503 while the others stay connected")
            check_equal((reply.code, reply.outcome), ("fail", "rejected"), "overloaded")
            check(int(reply.headers["Retry-After"]) >= 0, "Retry-After")
            check(reply.json["error"], "the error says what")
        idle.close()
        wait_until(lambda: (cluster.status(0) or {}).get("connections") == 1, "they are gone")
        check_equal(get(at, "k").json, {"code": "fail"}, "the PUT that was refused has no effect")


def requests_beyond_the_bound_are_refused_at_once(programs):
    """Requests count against the limit until they are answered."""
    with Cluster(programs, nodes=3) as cluster:
        for node in range(3):
            # Long timeouts: without followers, the leader must not step down while its requests wait.
            cluster.start(node, "--max-requests", "4", "--request-timeout", PATIENCE_MS,
                          "--election-timeout-min", "3000", "--election-timeout-max", "3500")
        leader = cluster.put_done("k", 0)
        at = cluster.addresses[leader]
        others = [node for node in range(3) if node != leader]
        for node in others:
            cluster.pause(node)
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            asked = [pool.submit(put, at, f"k{number}", number) for number in range(10)]
            wait_until(lambda: sum(request.done() for request in asked) >= 6, "refusals while the others wait")
            check_equal(ask(at, "GET", "/status").status, 200, "an operator is served")
            for node in others:
                cluster.resume(node)
            replies = [request.result() for request in asked]
        waited = [reply for reply in replies if reply.code == "success" or reply.outcome == "unknown"]
        refused = [reply for reply in replies if reply.status == 503]
        check_equal((len(waited), len(refused)), (4, 6), f"as many as may wait, and the rest: {replies}")
        for reply in refused:
            check_equal((reply.code, reply.outcome), ("fail", "rejected"), "overloaded")
            check(int(reply.headers["Retry-After"]) >= 0, "Retry-After")
        cluster.put_until_done("k", 1)


def overload_of(method):
    # The node may close the connection before it has read the request, which resets it.
    with contextlib.suppress(ConnectionResetError, BrokenPipeError):
        reply = method()
        return reply if reply.status == 503 else None


def a_wrong_ip_list_is_named_by_file_and_line(programs):
    with Cluster(programs, nodes=1) as cluster:
        first = cluster.addresses[0]
        cases = [
            (f"{first}\nhttp://127.0.0.1\n", 2, "no port"),
            (f"{first}\n\n# more\nftp://127.0.0.1:5001\n", 4, "another scheme"),
            (f"{first}\nhttp://127.0.0.1:99999\n", 2, "an invalid port"),
            (f"{first}\nhttp://127.0.0.1:0\n", 2, "port 0"),
            (f"{first}\n{first}", 2, "a repeated line"),
            (f"{first}\n{first.removeprefix('http://')}", 2, "a repeated line without its scheme"),
            (f"https://127.0.0.1:5000\n{first}", 2, "only some with TLS"),
            (f"{first}\nhttp://127.0.0.1:5001/path\n", 2, "a path"),
        ]
        for text, line, why in cases:
            file = os.path.join(cluster.dir, "bad.txt")
            with open(file, "w") as out:
                out.write(text)
            done = run([programs.vesperd, "0", file, "--data-dir", cluster.data_dir(0)])
            check(done.returncode not in (0, -6, -11), f"{why}: exit status {done.returncode}")
            named = f"{file}:{line}" in done.stderr or (file in done.stderr and
                                                        f"line {line}" in done.stderr)
            check(named, f"{why}: file and line {line} are named: {done.stderr!r}")
        with open(file, "w") as out:
            out.write(f"# one node\n\n{first}\n\n")
        done = run([programs.vesperd, "1", file, "--data-dir", cluster.data_dir(0)])
        check(done.returncode not in (0, -6, -11), "an id beyond the list is refused")
        cluster.start(0, ip_list=file)
        cluster.wait_leader()
        check_equal(put(first, "k", 1).code, "success", "blank lines and comments are skipped")


main([
    values_come_back_as_they_were_sent,
    keys_are_any_text_up_to_four_kibibytes,
    type_is_optional_and_the_method_rules,
    an_absent_key_and_an_election_differ,
    a_get_may_name_its_key_in_the_query,
    the_clients_of_the_manual_work_through_a_follower,
    a_follower_names_the_leader_by_its_line,
    a_leader_cut_off_from_its_majority_answers_with_a_failure,
    bad_input_is_refused_and_changes_nothing,
    other_methods_paths_and_sizes_are_refused,
    a_body_over_the_limit_is_refused_by_its_head,
    a_kept_connection_serves_many_requests,
    an_overloaded_node_says_so_at_once,
    requests_beyond_the_bound_are_refused_at_once,
    a_wrong_ip_list_is_named_by_file_and_line,
], calm=True)
