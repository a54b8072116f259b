"""The routes /kv and /txn on real nodes. RestClient checks every reply against the node's OpenAPI description."""

import base64
import json
import os

from support.etcd_client import started
from support.harness import ask, check, check_equal, main, wait_until, with_lifetime
from support.rest_client import JSON, RestClient, next_event, path_of
from users_test import ANN, b64, basic, post, with_users


def leases_at(address):
    return len(post(address, "lease/leases", None).get("leases", []))


def any_member_serves_a_key(programs):
    with started(programs, 3) as (cluster, leader):
        one, other = (RestClient(cluster.addresses[(leader + offset) % 3]) for offset in (1, 2))
        check_equal(one.send("GET", "/kv/a/b", status=404)[0].headers["Vesper-Revision"], "1", "the store's revision")
        tag = one.send("PUT", "/kv/a/b", "1", status=201)[0].headers["ETag"]
        newest = one.put("c", "")
        reply, value = other.send("GET", "/kv/a%2Fb", status=200)
        check_equal((value, reply.headers["ETag"], reply.headers["Vesper-Revision"]), (b"1", tag, str(newest)),
                    "the value, its tag and the store's revision")
        reply, value = other.send("HEAD", "/kv/a/b", status=200)
        check_equal((value, reply.headers["Content-Length"]), (b"", "1"), "HEAD")
        for tags in (tag, "W/" + tag, f'"x", {tag}', "*"):
            reply, value = other.send("GET", "/kv/a/b", headers={"If-None-Match": tags}, status=304)
            check_equal((value, reply.headers["Content-Length"]), (b"", None), "the body of a 304")
        other.send("GET", "/kv/a/b", headers={"If-Match": '"1"'}, status=412)
        check(one.send("PUT", "/kv/a/b", "2", status=200)[0].headers["ETag"] != tag, "a new tag")
        other.send("GET", "/kv/a/b", headers={"If-None-Match": tag}, status=200)
        check_equal(other.json("DELETE", "/kv/a/b"), {"deleted": 1}, "the delete")
        one.send("DELETE", "/kv/a/b", status=404)


def conditions_are_checked_with_the_write(programs):
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        for method in ("PUT", "DELETE"):
            for tags in ("*", '"1"'):
                client.send(method, "/kv/k", "", {"If-Match": tags}, status=412)
        client.send("GET", "/kv/k", status=404)
        old = client.put("k", "old", {"If-None-Match": "*"})
        now = client.put("k", "now", {"If-Match": f'"{old}"'})
        refused = [{"If-None-Match": "*"}, {"If-None-Match": f'"{old}", W/"{now}"'}, {"If-Match": f'"{old}"'},
                   {"If-Match": f'W/"{old}"'}, {"If-Match": f'"{old}", "{now + 1}"'},
                   {"If-Match": f'"{now}"', "If-None-Match": "*"}]
        for headers in refused:
            client.send("PUT", "/kv/k", "wrong", headers, status=412)
            client.send("DELETE", "/kv/k", headers=headers, status=412)
        for name in ("If-Match", "If-None-Match"):
            for tags in ('"*"', '"0"', '""', f'"0{now}"', f'"{now}-gzip"', f'"{now}", "x"'):
                for method in ("PUT", "DELETE"):
                    check("names no revision" in client.json(method, "/kv/k", "", {name: tags}, 400)["error"], tags)
        check_equal(client.json("GET", "/kv")["revision"], now, "the revision after the refusals")
        now = client.put("k", "a", {"If-Match": f'"{now}", "{old}"'})
        now = client.put("k", "b", {"If-Match": f'"{old}", "{now}"', "If-None-Match": f'"{old}"'})
        now = client.put("k", "weak", {"If-Match": f'W/"{now}"'})
        now = client.put("k", "c", {"If-Match": "*"})
        client.send("DELETE", "/kv/k", headers={"If-Match": f'"{now}"'}, status=200)


def bytes_and_types_survive(programs):
    with started(programs, 1) as (cluster, _):
        address = cluster.addresses[0]
        client = RestClient(address)
        every_byte = bytes(range(256))
        for key in (every_byte, b"a+b c", b"//", b"%41?#", "ключ".encode(), b"k" * 4096):
            for value in (b"", every_byte, b"<script>alert(1)</script>", os.urandom(1 << 20)):
                client.put(key, value, {"Content-Type": "text/html"})
                reply, found = client.send("GET", path_of(key), status=200)
                check(found == value, f"the value of {key[:20]}")
                check_equal(reply.headers["X-Content-Type-Options"], "nosniff", "the guard against sniffing")
        client.put(b"raw/\xff", b"\xfe")
        [item] = client.json("GET", "/kv?prefix=raw/")["items"]
        check_equal([base64.b64decode(item[name]) for name in ("key_base64", "value_base64")], [b"raw/\xff", b"\xfe"],
                    "an item that is not UTF-8")
        for text, value in (("false", False), ('"false"', "false"), (' {"a":\r\n[1, null]}\n', {"a": [1, None]})):
            tag = f'"{client.put("flag", text, {"Content-Type": "Application/JSON; charset=utf-8"})}"'
            reply, found = client.send("GET", "/kv/flag", status=200)
            check_equal((found.decode(), reply.headers["Content-Type"]), (text, "application/json"), "the JSON text")
            client.put("flag", found, {**JSON, "If-Match": tag})
            check_equal(client.json("GET", "/request?key=flag")["payload"]["value"], value, "the value at /request")
            check_equal(client.json("GET", "/kv?prefix=flag")["items"][0]["value"], value, "the value in a list")
        client.put("flag", "\ufeff[1]", {"Content-Type": 'application/json;charset="UTF-8"'})
        check_equal(client.send("GET", "/kv/flag")[1], b"[1]", "JSON after a byte order mark")
        long_values_keep_their_bytes_and_types(client)


def long_values_keep_their_bytes_and_types(client):
    text = ("語\0\"" * 200_000).encode()
    values = {"long/binary": text + b"\xff", "long/plain": b"x" * 900_000, "long/text": text}
    for key, value in values.items():
        client.put(key, value)
        kind = "application/octet-stream" if key == "long/binary" else "text/plain"
        # The first read scans the value, and later ones remember the result.
        for method in ("HEAD", "GET") if key == "long/plain" else ("GET", "GET", "HEAD"):
            reply, found = client.send(method, path_of(key), status=200)
            check(found == (value if method == "GET" else b""), f"the body of {method} {key}")
            check_equal((reply.headers.get_content_type(), int(reply.headers["Content-Length"])), (kind, len(value)),
                        key)
    reply, body = client.send("GET", "/kv?prefix=long/", status=200)
    results = client.txn(*({"get": key} for key in values))["results"]
    for items in json.loads(body)["items"], results:
        check({each["key"]: each["value"].encode() if "value" in each else base64.b64decode(each["value_base64"])
               for each in items} == values, "the long items")
    reply, nothing = client.send("HEAD", "/kv?prefix=long/", status=200)
    check_equal((nothing, int(reply.headers["Content-Length"])), (b"", len(body)), "HEAD of a long page")


def pages_show_one_revision(programs):
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        keys = [f"p &/{number}+%" for number in range(7)]
        for key in ["o", *keys, "q"]:
            client.put(key, "old")
        pages = [client.json("GET", "/kv?prefix=p+%26/&limit=3")]
        client.put(keys[5], "new")
        client.send("DELETE", path_of(keys[4]), status=200)
        while "next" in pages[-1]:
            pages.append(client.json("GET", pages[-1]["next"]))
        check_equal([(item["key"], item["value"]) for page in pages for item in page["items"]],
                    [(key, "old") for key in keys], "the items")
        check_equal([page["revision"] for page in pages], [pages[0]["revision"]] * 3, "the revisions of the pages")
        post(cluster.addresses[0], "kv/compaction", None, revision=client.put("o", ""))
        client.send("GET", pages[0]["next"], status=410)
        check_equal(client.json("DELETE", "/kv?prefix=p"), {"deleted": 6}, "the deleted prefix")
        check_equal([item["key"] for item in client.json("GET", "/kv")["items"]], ["o", "q"], "the other keys")
        for number in range(6):
            client.put(f"big/{number}", "x" * (1 << 20))
        page = client.json("GET", "/kv?prefix=big/")
        check_equal((len(page["items"]), len(client.json("GET", page["next"])["items"])), (4, 2), "pages of 4 MiB")
        stem = "url/" + "é" * 20_000
        keys = ["url/a", stem[:2050], *(stem + end for end in "abcde"), "url/ü" + "x" * 40_000, "url/ÿ"]
        client.txn(*({"put": key, "value": ""} for key in keys))
        for limit in (1, 2, 4):
            pages = [client.json("GET", f"/kv?prefix=url/&limit={limit}")]
            while "next" in pages[-1] and len(pages) <= len(keys):
                pages.append(client.json("GET", pages[-1]["next"]))
            check([item["key"] for page in pages for item in page["items"]] == keys, f"long keys in pages of {limit}")


def a_page_is_not_built_in_the_budget_of_replies(programs):
    with started(programs, 1, "--memory-limit", "64MiB") as (cluster, _):
        client = RestClient(cluster.addresses[0])
        client.put("zeros", bytes(1 << 20))
        check(client.json("GET", "/kv")["items"][0]["value"] == "\0" * (1 << 20), "a page of 6 MiB")


def a_transaction_changes_all_keys_or_none(programs):
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        first = client.put("queue/1", "job")
        raw = base64.b64encode(b"\xff").decode()
        events = client.watch(f"after=0&lastEventId={first}")
        conditions = [{"key": "queue/1", "revision": first}, {"key": "taken/1", "exists": False},
                      {"key": "queue/1", "exists": True}, {"key_base64": raw, "exists": False}]
        move = [{"delete": "queue/1"}, {"put": "taken/1", "value": {"by": [1, None]}, "ttl": 9999}, {"delete": "none"},
                {"put": "text", "value": 'a "b"'}, {"put": "null", "value": None},
                {"put_base64": raw, "value_base64": raw}, {"get": "taken/1"}, {"get": "queue/1"}, {"get_base64": raw}]
        written = {"revision": first + 1}
        check_equal(client.txn(*move, conditions=conditions), written | {"results": [
            {"deleted": 1}, written, {"deleted": 0}, written, written, written,
            {"key": "taken/1", "value": {"by": [1, None]}} | written, None,
            {"key_base64": raw, "value_base64": raw} | written]}, "the results")
        revision, changes = next_event(events)
        check_equal((revision, len(changes)), (first + 1, 5), "the one event")
        for key, value, kind in ("text", b'a "b"', "text/plain"), ("null", b"null", "application/json"):
            reply, found = client.send("GET", path_of(key), status=200)
            check_equal((found, reply.headers.get_content_type()), (value, kind), key)
        check_equal(client.json("POST", "/kv/taken/1?renew"), {"ttl": 9999}, "the expiry of a transaction's put")
        refusal = client.txn({"put": "late", "value": 1}, conditions=[{"key": "text", "exists": True}, *conditions],
                             status=412)
        check_equal((refusal["failed"], refusal["failed_base64"]), (["queue/1", "taken/1"], [raw]), "the failed keys")

        put = '{"then": [{"put": "k", "value": 1}, %s]}'
        guarded = '{"if": [%s], "then": [{"put": "k", "value": 1}]}'
        for body, words in [
                ("", "not JSON"), ("[]", "not an object"), ("{}", 'lacks the field "then"'), (put % "{", "not JSON"),
                ('{"then": [], "else": []}', 'unknown field "else"'), ('{"if": [], "if": [], "then": []}', "twice"),
                ('{"if": null, "then": []}', "not an array"), (put % "1", "then[1]: expected an object"),
                (put % '{"get": "a", "tll": 1}', 'then[1]: unknown field "tll"'), (put % '{"get": ""}', "empty"),
                (put % '{"get": 1}', "not a string"), (put % '{"get_base64": "?"}', "not base64"),
                (put % '{"get": "a", "get_base64": "YQ=="}', "twice"), (put % '{"delete": "k"}', "puts and deletes"),
                *((put % each, "an operation is") for each in
                  ('{"put": "a"}', '{"get": "a", "delete": "a"}', '{"delete": "a", "ttl": 5}',
                   '{"get": "a", "value": 1}')),
                (put % '{"put": "a", "value": 1, "ttl": 0}', "ttl"), (put % ", ".join(['{"get": "a"}'] * 128), "128"),
                (guarded % '{"key": "k"}', "if[0]: a condition is"), (guarded % '{"key": "k", "exists": 0}', "neither"),
                (guarded % '{"key": "k", "revision": 0}', '"exists": false'),
                (guarded % '{"key": "k", "revision": 2.5}', "whole number")]:
            error = client.json("POST", "/txn", body, status=400)["error"]
            check(words in error, f"{body[:80]}: {error}")
        client.txn({"put": "k", "value": "x" * (1600 << 10)}, status=413)
        check_equal(client.json("POST", "/txn", '\ufeff{"then": []}'), written | {"results": []}, "after the refusals")
        client.txn({"put": "k", "value": "x" * (1200 << 10)})


@with_lifetime(2)
def a_key_expires_unless_it_is_put_again(programs, seconds):
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        for key in ("kept", "renewed", "gone"):
            client.put(key, "", query=f"?ttl={seconds}")
        client.put("kept", "")
        client.put("renewed", "", query="?ttl=9999")
        client.send("PUT", "/kv/gone?ttl=9999", "", {"If-None-Match": "*"}, status=412)
        wait_until(lambda: client.send("GET", "/kv/gone")[0].status == 404, "the key expires")
        check_equal([item["key"] for item in client.json("GET", "/kv")["items"]], ["kept", "renewed"], "the others")


def an_expiry_is_renewed_and_ends_with_its_key(programs):
    with started(programs, 1) as (cluster, _):
        address = cluster.addresses[0]
        client = RestClient(address)
        old = client.put("k", "")
        client.send("POST", "/kv/k?renew", status=409)
        for _ in range(3):
            now = client.put("k", "", query="?ttl=9999")
            client.send("PUT", "/kv/k?ttl=9999", "", {"If-None-Match": "*"}, status=412)
        check_equal(leases_at(address), 1, "the leases of one key")
        for headers in {}, {"If-Match": "*"}, {"If-Match": f'"{old}", W/"{now}"'}:
            check_equal(client.json("POST", "/kv/k?renew", headers=headers), {"ttl": 9999}, f"a renewal, {headers}")
        client.send("POST", "/kv/k?renew=true", headers={"If-Match": f'"{old}"'}, status=412)
        check_equal(client.json("GET", "/kv")["revision"], now, "the revision after the renewals")
        client.send("DELETE", "/kv?prefix=k", status=200)
        check_equal(leases_at(address), 0, "the leases without a key")
        client.send("POST", "/kv/k?renew", status=404)
        client.send("POST", "/kv/k?renew", headers={"If-Match": "*"}, status=412)


def a_page_of_a_listed_origin_may_call_the_rest_routes(programs):
    page = {"Origin": "https://app.example", "Sec-Fetch-Site": "cross-site"}
    with started(programs, 1, "--cors", "http://localhost:5173,HTTPS://App.Example:443") as (cluster, _):
        address = cluster.addresses[0]
        for path in RestClient(address).description["paths"]:
            path = path.replace("{key}", "k")
            reply = ask(address, "OPTIONS", path, headers=page)
            check_equal((reply.status, reply.headers["Access-Control-Allow-Origin"]), (200, page["Origin"]), path)
            check_equal(ask(address, "OPTIONS", path, headers={"Origin": "https://app.example:444"}).status, 403, path)
        allowed = set(reply.headers["Access-Control-Allow-Headers"].split(", "))
        check(allowed >= {"authorization", "content-type", "if-match", "if-none-match", "last-event-id"}, allowed)
        client = RestClient(address, page)
        client.put("k", "x" * 300_000)
        for target in "/kv/k", "/kv/none", "/kv", "/watch":
            with client.begin("GET", target) as reply:
                shown = set(reply.headers["Access-Control-Expose-Headers"].split(", "))
                check(shown >= {"ETag", "Vesper-Revision", "Vesper-Outcome"}, f"{target}: {shown}")
        RestClient(address, {"Origin": "https://other.example"}).txn({"delete": "k"}, status=403)
        check_equal(ask(address, "GET", "/members", headers=page).status, 403, "a route of the operator")
        check_equal(ask(address, "OPTIONS", "/kv/k", headers=page | {"Host": "x.example"}).status, 421, "another host")


def bad_requests_change_nothing(programs):
    cases = [("PUT", "/kv/", {}, 400, "key is empty"), ("PUT", "/kv/%4", {}, 400, "%25"),
             ("PUT", "/kv/k?tll=2", {}, 400, '"tll": this request takes ttl'), ("GET", "/kv/k?raw", {}, 400, "none"),
             ("PUT", "/kv/k?ttl=2&ttl=3", {}, 400, "twice"), ("DELETE", "/kv/k?ttl=2", {}, 400, "unknown"),
             *(("PUT", f"/kv/k?ttl={ttl}", {}, 400, "ttl") for ttl in ("0", "-1", "1.5", "2s", "", "9" * 12, "9" * 30)),
             ("PUT", "/kv/k", JSON, 400, "not JSON"), ("PUT", "/kv/k", {"If-Match": "7"}, 400, "quotes"),
             ("PUT", "/kv/k", {"If-Match": '"1",' * 9}, 400, "more than 8"),
             ("PUT", "/kv/k", {"Idempotency-Key": "1/1"}, 400, "If-Match"),
             ("PUT", "/kv/" + "k" * 4097, {}, 413, "4096"),
             ("DELETE", "/kv", {}, 400, "empty prefix"), ("DELETE", "/kv?prefix=", {}, 400, "empty prefix"),
             ("DELETE", "/kv?prefix=k", {"If-Match": "*"}, 400, "single key"), ("GET", "/kv?limit=0", {}, 400, "limit"),
             ("GET", "/kv?prefix=b&start=a", {}, 400, "start"), ("GET", "/kv?revision=99", {}, 410, "not reached"),
             ("GET", "/watch?key=k&prefix=k", {}, 400, "either"), ("GET", "/watch?after=x", {}, 400, "after"),
             ("GET", "/watch", {"Last-Event-ID": "-1"}, 400, "Last-Event-ID"),
             ("GET", "/kv?prefix=k", {"If-Match": "*"}, 400, "single key"),
             ("PUT", "/kv/k", {"Content-Range": "bytes 0-0/9"}, 400, "whole body"),
             ("PUT", "/kv/k", {"Content-Encoding": "gzip"}, 415, "Content-Encoding"),
             ("PUT", "/kv/k", {"Content-Type": "text/plain; a=b; Charset=UTF-16LE"}, 415, "UTF-8"),
             ("POST", "/txn", {"Content-Encoding": "br"}, 415, "Content-Encoding"),
             ("POST", "/txn", {"If-Match": "*"}, 400, '"if"'), ("POST", "/txn?ttl=2", {}, 400, "query"),
             ("POST", "/kv/k", {}, 400, "?renew"), ("POST", "/kv/k?renew=30", {}, 400, "no value"),
             ("POST", "/kv/k?renew", {"If-None-Match": "*"}, 400, "If-Match"),
             ("POST", "/kv/k?renew", {"If-Match": '"x"'}, 400, "no revision"),
             ("GET", "/kv?skip=1000001", {}, 400, "skip"), ("GET", "/watch?lastEventId=x", {}, 400, "lastEventId"),
             ("GET", "/kv/k", {"Host": "example.com"}, 421, "--host-name"),
             ("GET", "/watch?after=99", {}, 410, "not reached"),
             ("PUT", "/kv/k", {"Origin": "http://example.com"}, 403, "page"),
             ("GET", "/watch", {"Sec-Fetch-Site": "cross-site"}, 403, "page")]
    with started(programs, 1) as (cluster, _):
        address = cluster.addresses[0]
        client = RestClient(address)
        for method, target, headers, status, words in cases:
            error = client.json(method, target, "x" if method == "PUT" else None, headers, status)["error"]
            check(words in error, f"{method} {target[:40]}: {error}")
        check_equal(ask(address, "OPTIONS", "/kv/k").headers["Allow"], "GET, HEAD, PUT, POST, DELETE", "the methods")
        check_equal(client.json("GET", "/kv"), {"revision": 1, "items": []}, "the store")


def request_refuses_what_it_would_ignore(programs):
    with started(programs, 1) as (cluster, _):
        client = RestClient(cluster.addresses[0])
        plain = '{"type": "put", "payload": {"key": "k", "value": 1, "message": "x"%s}%s}'
        for target, body, headers in [("", plain % ("", ""), {"If-None-Match": "*"}), ("?ttl=2", plain % ("", ""), {}),
                                      ("", plain % ("", ""), {"If-Match": '"9"'}), ("", plain % (', "ttl": 2', ""), {}),
                                      ("", plain % ("", ', "ttl": 2'), {})]:
            check("/kv" in client.json("PUT", "/request" + target, body, headers, 400)["error"], f"{body} {headers}")
        client.send("GET", "/kv/k", status=404)
        check_equal(client.json("PUT", "/request", plain % ("", ', "code": "fail"')), {"code": "success"},
                    "a plain put")
        check("client" in client.json("POST", "/session")["payload"], "a session")
        reply = ask(cluster.addresses[0], "DELETE", "/request")
        check(reply.status == 405 and "/kv" in reply.body, reply)


def permissions_apply(programs):
    with with_users(programs, 1) as (cluster, _):
        address = cluster.addresses[0]
        post(address, "auth/user/add", name="drop", password="box")
        post(address, "auth/role/add", name="writer")
        post(address, "auth/role/grant", name="writer", perm={"permType": "WRITE", "key": b64("b/1")})
        post(address, "auth/user/grant", user="drop", role="writer")
        nobody, ann, writer = (RestClient(address, headers) for headers in (None, ANN, basic("drop", "box")))
        for method, target in [("PUT", "/kv/b/1"), ("PUT", "/kv/b/1?ttl=9999"), ("DELETE", "/kv/b/1"), ("GET", "/kv/c"),
                               ("GET", "/kv"), ("DELETE", "/kv?prefix=a"), ("GET", "/watch?prefix=a")]:
            nobody.send(method, target, status=401)
            ann.send(method, target, status=403)
        ann.put("a/1", "mine", query="?ttl=9999")
        for client, status in (nobody, 401), (writer, 403), (ann, 200):
            client.send("POST", "/kv/a/1?renew", status=status)
            client.txn({"get": "a/1"}, status=status)
        writer.txn({"delete": "b/1"}, conditions=[{"key": "b/1", "exists": True}], status=403)
        writer.send("PUT", "/kv/b/1", "dropped", status=200)
        writer.send("PUT", "/kv/b/1", "", {"If-Match": "*"}, status=403)
        writer.send("GET", "/kv/b/1", status=403)
        check_equal(ann.json("GET", "/kv?prefix=b/")["items"][0]["value"], "dropped", "what the writer has put")
        events = ann.watch("prefix=b/")
        post(address, "auth/user/revoke", name="ann", role="staff")
        writer.send("DELETE", "/kv/b/1", status=200)
        check_equal([changes for _, changes in events if changes], [], "events after the loss of the permission")


def a_member_without_a_quorum_says_what_became_of_a_write(programs):
    with started(programs, 2, "--election-timeout-min", "1s", "--election-timeout-max", "2s") as (cluster, leader):
        client = RestClient(cluster.addresses[leader], {"Grpc-Timeout": "300m"})
        cluster.kill(1 - leader)
        client.send("PUT", "/kv/k", "", status=504)
        wait_until(lambda: cluster.status(leader)["role"] != "leader", "the leader steps down")
        for method, target in [("PUT", "/kv/k"), ("POST", "/kv/k?renew"), ("GET", "/kv/k"), ("GET", "/kv"),
                               ("GET", "/watch")]:
            client.send(method, target, status=503)


main([any_member_serves_a_key, conditions_are_checked_with_the_write, bytes_and_types_survive, pages_show_one_revision,
      a_page_is_not_built_in_the_budget_of_replies, a_transaction_changes_all_keys_or_none,
      a_key_expires_unless_it_is_put_again, an_expiry_is_renewed_and_ends_with_its_key,
      a_page_of_a_listed_origin_may_call_the_rest_routes, bad_requests_change_nothing,
      request_refuses_what_it_would_ignore, permissions_apply, a_member_without_a_quorum_says_what_became_of_a_write],
     calm=True)
