#!/usr/bin/env python3
"""Opens pictures of failed runs of vesper-sim serve in Chromium.

If its first argument names one of its functions, this script acts as the failing program under test instead. That
program makes a new connection for each call."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest

from support import browser

KEY = b"k/</script><img>\xff\x00"
SHOWN = r'"k/</script><img>\377\000"'
LOST_REPLY = 'fault = [{ on_call = { method = "Put", key = "k/", nth = 21 }, do = "lose_reply" }]\n'


def call(path: str, request: dict) -> dict:
    member = http.client.HTTPConnection(os.environ["ETCD_HOST"], int(os.environ["ETCD_PORT"]))
    with contextlib.closing(member):
        member.request("POST", "/v3/" + path, json.dumps(request, default=lambda raw: base64.b64encode(raw).decode()))
        return json.loads(member.getresponse().readline())


def retries() -> None:
    for number in range(40):
        put = {"key": KEY, "value": b"%d" % number}
        try:
            call("kv/put", put)
        except OSError:
            call("kv/put", put)


def runs_long() -> None:
    retries()
    while int(call("kv/range", {"key": KEY})["header"]["revision"]) < 8000:
        time.sleep(0.2)


def watches_late() -> None:
    for prefix, start in (b"right", 2), (b"wrong", 0):
        keys = {"key": prefix + b"/", "range_end": prefix + b"0"}
        call("kv/range", keys)
        for key in b"other", prefix + b"/a":
            call("kv/put", {"key": key, "value": b"1"})
        call("watch", {"create_request": {**keys, "start_revision": start}})


def abandons_watch() -> None:
    call("kv/range", {"key": KEY})
    call("kv/put", {"key": KEY})
    member = http.client.HTTPConnection(os.environ["ETCD_HOST"], int(os.environ["ETCD_PORT"]))
    watch = {"key": base64.b64encode(KEY).decode(), "start_revision": 2}
    member.request("POST", "/v3/watch", json.dumps({"create_request": watch}))
    stream = member.getresponse()
    assert b"created" in stream.readline() and b"compact_revision" in stream.readline()
    time.sleep(22)


@unittest.skipUnless(browser.PROGRAM, "there is no chromium: apps/install-packages browser")
class Pictures(unittest.TestCase):
    tab: browser.Browser

    @classmethod
    def setUpClass(cls) -> None:
        cls.tab = cls.enterClassContext(browser.Browser())

    def open(self, function: str, scenario: str = "") -> str:
        """Runs `function` under vesper-sim serve, and opens the picture. Returns the texts on the canvas's first
        screen."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "run.toml").write_text('version = 1\nname = "run"\ncluster = { nodes = 3 }\n' + scenario)
        done = subprocess.run([sys.argv[2], "serve", str(folder / "run.toml"), "--out", str(folder), "--timeout", "5m",
                               "--shrink-seconds", "0", "--", sys.executable, __file__, function],
                              capture_output=True, check=False)
        self.assertEqual(done.returncode, 1, done)
        (page,) = folder.glob("*.html")
        self.tab.open(page)
        self.assertEqual(self.tab.text("#output"), "it is <b>wrong")
        browser.check_witnesses(self.tab)
        return "\n".join(browser.painted(self.tab))

    def check_lost_reply(self, canvas: str) -> None:
        for text in "the reply to the 21st Put on k/ was lost", f'put {SHOWN} = "20"', "the same write again":
            self.assertIn(text, canvas)
            self.assertIn(text, self.tab.text("#why"))
        self.assertTrue(self.tab.value("cursor === run.faults[0].m"))

    def test_opens_at_the_fault_among_many_connections(self) -> None:
        canvas = self.open("retries", LOST_REPLY)
        self.check_lost_reply(canvas)
        self.assertNotIn('= "39"', canvas)
        self.assertIn("lost reply: done at revision 22", self.tab.text("#why"))
        self.assertEqual(self.tab.value("run.rows.map(row => row.name)"), ["revisions", "all connections"])
        self.assertEqual(self.tab.value("document.images.length"), 0)

    def test_a_long_run_keeps_its_early_fault(self) -> None:
        load = 'clients = [{ count = 8, rate = "2000/s", keys = 20 }]'
        self.check_lost_reply(self.open("runs_long", LOST_REPLY + load))
        self.assertIn("leaves out the last", self.tab.text("#why"))

    def test_marks_the_change_between_a_list_and_its_watch(self) -> None:
        self.assertIn('missed: r5 put "wrong/a" = "1"', self.open("watches_late"))
        self.assertIn('watch "wrong/" from now', self.tab.text("#why"))

    def test_shows_a_remark_at_its_watch(self) -> None:
        self.open("abandons_watch", 'fault = [{ on_call = { method = "Watch" }, do = "compact" }]')
        self.assertIn("remark: abandoned watch", self.tab.text("#why"))


if __name__ == "__main__":
    if sys.argv[1] == "--vesper-sim":
        unittest.main(argv=sys.argv[:1] + sys.argv[3:])
    globals()[sys.argv[1]]()
    sys.exit("it is <b>wrong")
