"""Uses the page at / in Chromium, with real clicks and keys. With SCREENSHOTS=FOLDER, it saves what it sees."""

import json
import sys
import urllib.parse

from damage_test import flip_first_record
from support.browser import PROGRAM
from support.certificates import must
from support.harness import CALM, PATIENCE_MS, Cluster, ask, check, check_equal, main, wait_until
from support.load import Load
from support.status_page import Page
from top_test import Crowd, fill, top, under
from users_test import PASSWORDS, b64, basic, post, with_users


def the_page_follows_a_cluster_through_its_states(programs):
    with Cluster(programs, 3) as cluster, Page() as page:
        leader = cluster.start_all(*CALM)
        own, other = sorted({0, 1, 2} - {leader})
        page.visit(cluster.addresses[own])
        load = Load(cluster, seconds=4, op="put", clients=4)
        page.shows("#verdict", "Healthy.", f"n{leader} leads", "It survives 1 failure.")
        page.shows("#log", f"n{leader}")
        wait_until(page.draws_load, "the leader's requests on a follower's page")
        load.finish()
        page.click("#search button")
        page.look("healthy")

        cluster.kill(other)
        page.shows("#verdict", f"n{other} does not answer.", "One more failure would stop it.", "vesperctl doctor")
        page.look("node-down")
        cluster.kill(leader)
        page.shows("#verdict", "No quorum: reads and writes fail.")
        check(page.draws_load(), "the dead leader's requests are still drawn")
        page.look("no-majority")
        flip_first_record(cluster, other)
        cluster.start(other, *CALM)
        page.shows("#verdict", f"n{other} is in doubt")
        page.shows("#members", "in doubt")
        page.shows("#memory", "MiB of")
        page.look("in-doubt")
        cluster.start(leader, *CALM)
        page.shows("#verdict", f"The disk of n{other} corrupted its WAL", "The cluster serves requests")

        cluster.kill(own)
        page.shows("#verdict", "This node does not answer.")
        page.click(f"#verdict a[href='{cluster.addresses[other]}']")
        wait_until(lambda: f"as n{other} sees it" in page.value("document.body?.innerText ?? ''"), "another member's page")


def the_page_of_an_empty_node_has_the_init_command(programs):
    with Cluster(programs, 1) as cluster, Page() as page:
        cluster.start(0, "--initial-cluster-state=existing", "--call-timeout=100ms")
        wait_until(lambda: cluster.status(0), "the node answers")
        page.visit(cluster.addresses[0])
        page.shows("#verdict", "that its volume is mounted", f"vesperctl init {cluster.addresses[0]}")
        page.shows("#top-note", "not in a running cluster yet")
        page.shows("#found", "not in a running cluster yet")
        page.value("refreshTop(true)")  # the route fails with status 200, which must not cause an exception
        must([programs.vesperctl, "init", cluster.addresses[0], "--timeout", PATIENCE_MS])
        page.shows("#found", "0 keys")


def the_keys_follow_each_write(programs):
    with Cluster(programs, 1) as cluster, Page() as page:
        at = cluster.addresses[cluster.start_all(*CALM)]
        page.visit(at)
        page.shows("#found", "0 keys")
        for key in ("b", "b "):
            post(at, "kv/put", None, key=b64(key), value=b64("1"))
        page.shows("#keys", 'b\n"b "')
        page.click("#keys summary")
        page.shows("#keys pre", "1 byte · version 1")
        for key in ("a", "b"):
            post(at, "kv/put", None, key=b64(key), value=b64("two"))
        page.shows("#found", "3 keys")
        page.shows("#keys details[open] pre", "two", "version 2")
        post(at, "kv/deleterange", None, key=b64("b"))
        page.shows("#found", "2 keys")
        check_equal(page.focus(), "found", "the focus after its key was deleted")
        check_equal({row["operation"] for row in top(programs, at)["clients"]} - {"Put", "DeleteRange"}, set(),
                    "the page's own reads among the busiest clients")


def different_keys_and_values_look_different(programs):
    persian, family = "کتاب\u200cها", "👨\u200d👩\u200d👧"
    plain = ["name", "\u00e9", r"\xff", persian, persian.replace("\u200c", ""), family, "क्\u200dष", "א/1", "1/א"]
    shown = {key.encode(): key for key in plain} | {b"\xff": r'"\xff"'} | {key.encode(): text for key, text in {
        "\ufeffname": r'"\u{feff}name"', "na\u200cme": r'"na\u{200c}me"', "name\ufe0f": r'"name\u{fe0f}"',
        "e\u0301": r'"e\u{301}"', "name ": '"name "', '"name "': r'"\"name \""', "ر\u200cه": r'"ر\u{200c}ه"'}.items()}
    values = (("1", "application/json", "1\nJSON · 1 byte"), ("1", "text/plain", '"1"\ntext · 1 byte'),
              ("9007199254740993", "application/json", "9007199254740993\nJSON"), (b"\xff", "image/png", "\\xff\nbinary"))
    with Cluster(programs, 1) as cluster, Page() as page:
        at = cluster.addresses[cluster.start_all(*CALM)]
        for number, (value, kind, _) in enumerate(values):
            ask(at, "PUT", f"/kv/{number}.value", value, {"Content-Type": kind})
            shown[f"{number}.value".encode()] = f"{number}.value"
        for key in shown:
            ask(at, "PUT", "/kv/" + urllib.parse.quote(key), "", {"If-None-Match": "*"})
        page.visit(at)
        page.shows("#found", f"{len(shown)} keys")
        keys = page.text("#keys").split("\n")
        check_equal(keys, [shown[key] for key in sorted(shown)], "the keys")
        for number, (_, _, text) in enumerate(values):
            entry = f"#keys details:nth-child({keys.index(f'{number}.value') + 1})"
            page.activate(entry + " summary")
            page.shows(entry + " pre", text)
            check(page.text(entry + " pre").startswith(text), page.text(entry + " pre"))
        page.shows("#largest", persian)
        page.look("types", "#keys")


def the_page_outlasts_a_restart_and_logs_out_without_its_node(programs):
    with with_users(programs, 1) as (cluster, _), Page() as page:
        at = cluster.addresses[0]
        post(at, "kv/put", key=b64("secret"), value=b64("the value"))
        page.visit(at)
        page.log_in("root", PASSWORDS["root"])
        page.shows("#keys", "secret")
        check_equal(page.focus(), "user", "the focus after Log in")
        cluster.kill(0)
        page.activate("#keys summary")
        page.shows("#keys pre", "This node does not answer.")
        page.shows("#verdict", "This node does not answer.")
        check("another member" not in page.text("#verdict"), "a cluster of one offers another member")
        cluster.start(0)
        page.shows("#keys pre", "the value")
        page.shows("#log", "recovered")

        cluster.kill(0)
        page.click("#logout")
        check_equal([page.text(part) for part in ("#user", "#log", "#keys", "#clients")] + [page.value("$('name').value")],
                    [""] * 5, "the page after Log out")
        check_equal(page.focus(), "name", "the focus after Log out")
        page.look("logged-out")


def the_page_follows_the_rights_of_its_user(programs):
    with with_users(programs, 1) as (cluster, _), Page() as page:
        at = cluster.addresses[0]
        for key in ("a/1", "one", "one more", "unread"):
            post(at, "kv/put", key=b64(key), value=b64("value of " + key))
        post(at, "auth/role/add", name="single")
        for kind, key in (("READ", "one"), ("READ", "a/1"), ("WRITE", "unread")):
            post(at, "auth/role/grant", name="single", perm={"permType": kind, "key": b64(key)})
        post(at, "auth/user/grant", user="ann", role="single")
        page.visit(at)
        page.log_in("ann", PASSWORDS["ann"])
        page.shows("#found", "2 keys that you may read")
        check_equal(page.text("#keys"), "a/1\none", "the keys of two roles that overlap")
        page.activate("#keys details:last-child summary")
        page.shows("#keys", "value of one")
        page.look("rights", "#keys")

        post(at, "auth/user/revoke", name="ann", role="single")
        page.shows("#found", "1 key that you may read")
        check_equal(page.text("#keys"), "a/1", "the keys without the role")
        post(at, "auth/user/grant", user="ann", role="root")
        page.shows("#found", "4 keys")
        page.shows("#largest", "a/")
        check("ann" not in page.text("#clients"), "the page is among the busiest clients: " + page.text("#clients"))


def the_verdict_names_what_stops_writes(programs):
    with Cluster(programs, 1) as cluster, Page() as page:
        at = cluster.addresses[cluster.start_all(*CALM, "--max-store-size", "1")]
        for number in range(10):
            cluster.put_done(f"large/{number}", "x" * 92_500)
        post(at, "maintenance/alarm", None, action="ACTIVATE", alarm="CORRUPT")
        page.visit(at)
        page.shows("#verdict", "Writes are refused.", "The alarm CORRUPT was raised by hand", "The store is full")
        # fork_advice_test.py shows that a fork causes these fields.
        for fields, words in (({"forks": [{"id": 2}]}, "lacks entries of n2"),
                              ({"fork_without_quorum": True}, "neither side has a quorum")):
            verdict = page.value(f"judge({json.dumps([{'id': 0, 'status': cluster.status(0) | fields}])})")
            check(verdict[0] == "bad" and words in " ".join(verdict), verdict)


def the_page_is_cleared_when_its_login_ends(programs):
    with with_users(programs, 1) as (cluster, _), Page() as page:
        at = cluster.addresses[0]
        post(at, "kv/put", key=b64("secret"), value=b64("1"))
        page.visit(at)
        page.log_in("root", PASSWORDS["root"])
        page.shows("#keys", "secret")
        post(at, "auth/user/changepw", name="root", password=PASSWORDS["root"])
        page.shows("#found", "Log in to see keys.")
        check_equal(page.text("#keys"), "", "the keys after the change of the password")
        page.shows("#login-note", "The login of root has ended: the password was changed")
        page.look("login-ended")
        page.log_in("root", PASSWORDS["root"])
        page.shows("#user", "root")
        post(at, "auth/disable")
        wait_until(lambda: page.value("$('logout').hidden && $('login').hidden"), "a page without a login")
        page.shows("#login-note", "authentication is now disabled")
        page.shows("#keys", "secret")


def a_user_browses_her_keys_and_no_others(programs):
    with with_users(programs, 1) as (cluster, _), Page() as page:
        at, attack = cluster.addresses[0], "<img src=x onerror=fail()>"
        for key, value in (("a/" + attack, attack + " größer"), ("secret", "1"), *((f"b/{n:02}", "") for n in range(60))):
            post(at, "kv/put", key=b64(key), value=b64(value))
        page.visit(at)
        page.shows("#found", "Log in to see keys.")
        page.shows("#log", "Log in to see them.")
        page.log_in("ann", "wrong")
        page.shows("#login-note", "authentication failed")
        page.log_in("ann", PASSWORDS["ann"])
        page.shows("#user", "ann")
        page.shows("#found", "50 of 61 keys that you may read")

        page.click("h1")
        page.press("/")
        page.enter("s")
        page.shows("#found", "You may not read any key with this prefix.")
        page.enter("b/")
        page.shows("#found", "50 of 60 keys")
        page.click("#more")
        page.shows("#keys", "b/00", "b/59")
        check_equal(page.text("#found"), "60 keys", "after More")
        check_equal(page.focus(), "b/50", "the focus after More")
        page.click("#prefix")
        page.enter("a/")
        page.shows("#keys", "a/" + attack)
        page.click("#keys summary")
        page.shows("#keys pre", attack + " größer", "version 1")
        page.look("keys")
        page.click("#logout")
        page.shows("#found", "Log in to see keys.")
        check_equal(page.text("#keys"), "", "the keys after she has left")


def root_sees_who_scans_and_markup_stays_text(programs):
    with with_users(programs, 3, *CALM) as (cluster, leader), Page() as page:
        own, other = sorted({0, 1, 2} - {leader})
        at, name, prefix = cluster.addresses[leader], "<img src=x onerror=fail()>", "<svg onload=fail()>&lt;'\"/"
        post(at, "auth/user/add", name=name, password="secret")
        post(at, "auth/user/grant", user=name, role="root")
        for each, keys in ((prefix, 2000), ("/registry/pods/shop/web-", 900), ("/registry/secrets/shop/", 300), ("w" * 500, 100)):
            fill(at, each, keys)
        page.visit(cluster.addresses[own])
        page.shows("#top-note", "Log in as a user with the role root")
        page.log_in("ann", PASSWORDS["ann"])
        page.shows("#user", "ann")
        page.shows("#top-note", "Log in as a user with the role root")
        page.click("#logout")
        wait_until(lambda: page.value("!$('login').hidden"), "the form")
        page.log_in("root", PASSWORDS["root"])
        with Crowd([at], basic(name, "secret")) as crowd:
            crowd.work(under(prefix, keys_only=True))
            page.shows("#clients", f"{name} at {crowd.scanner()}")
            page.shows("#clients tr", f"{name} at {crowd.scanner()}", f"Range {prefix}")
        page.shows("#busiest tr", prefix)
        page.shows("#largest", prefix, "2,000", "/registry/pods/")
        check_equal(page.value("document.querySelectorAll('#top td *').length"), 0, "elements made of names")
        cluster.kill(other)
        page.shows("#top-note", f"n{other} does not answer")
        page.look("top", "#top")
        page.click("#logout")
        page.shows("#top-note", "Log in as a user with the role root")
        check_equal(page.value("document.querySelectorAll('#top td').length"), 0, "cells after root has left")


if __name__ == "__main__":
    if not PROGRAM:
        print("NOT run: no chromium")  # the report of tests/run says so too
        sys.exit(0)
    main([the_page_follows_a_cluster_through_its_states, a_user_browses_her_keys_and_no_others,
          the_keys_follow_each_write, the_page_is_cleared_when_its_login_ends,
          root_sees_who_scans_and_markup_stays_text, the_page_of_an_empty_node_has_the_init_command,
          the_verdict_names_what_stops_writes, different_keys_and_values_look_different,
          the_page_outlasts_a_restart_and_logs_out_without_its_node, the_page_follows_the_rights_of_its_user])
