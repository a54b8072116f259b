"""Uses the page at / in Chromium, with real clicks and keys. With SCREENSHOTS=FOLDER, it saves what it sees."""

import json
import sys

from damage_test import flip_first_record
from support.browser import PROGRAM
from support.harness import CALM, Cluster, check, check_equal, main, wait_until
from support.load import Load
from support.status_page import Page
from top_test import Crowd, fill, under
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
        cluster.start(0, "--initial-cluster-state=existing")
        wait_until(lambda: cluster.status(0), "the node answers")
        page.visit(cluster.addresses[0])
        page.shows("#verdict", "that its volume is mounted", f"vesperctl init {cluster.addresses[0]}")
        page.shows("#top-note", "cannot tell at the moment")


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
        page.log_in("root", PASSWORDS["root"])
        page.shows("#user", "root")
        post(at, "auth/disable")
        wait_until(lambda: page.value("$('logout').hidden && $('login').hidden"), "a page without a login")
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
        page.shows("#refused", "authentication failed")
        page.log_in("ann", PASSWORDS["ann"])
        page.shows("#user", "ann")
        page.shows("#found", "You may not read all keys")

        page.click("h1")
        page.press("/")
        page.enter("b/")
        page.shows("#found", "50 of 60 keys")
        page.click("#more")
        page.shows("#keys", "b/00", "b/59")
        check_equal(page.text("#found"), "60 keys", "after More")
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
          the_verdict_names_what_stops_writes])
