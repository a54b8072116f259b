"""Drives headless Chromium through its DevTools pipe, with real clicks and keys, and checks the picture of a run."""

import base64
import json
import os
import pathlib
import select
import shutil
import subprocess
import tempfile
import time

PROGRAM = shutil.which("chromium")
PATIENCE = 120  # seconds
FLAGS = ("--headless", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-quic", "--remote-debugging-pipe")


class Browser:
    """One tab, for a `with` block. An exception in the page fails the test."""

    def __enter__(self):
        self.home = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        flags = [*FLAGS, f"--user-data-dir={self.home.name}", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        self.log = tempfile.NamedTemporaryFile()
        # Chromium reads commands from descriptor 3 and answers on 4.
        self.process = subprocess.Popen(["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", PROGRAM, *flags],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log,
                                        env={**os.environ, "TMPDIR": self.home.name})
        self.number, self.unread, self.session = 0, b"", {}
        tab = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **tab)
        self.call("Runtime.enable")
        self.resize(1600, 860)
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.communicate()
        self.log.close()
        self.home.cleanup()

    def receive(self):
        while b"\0" not in self.unread:
            assert select.select([self.process.stdout], [], [], PATIENCE)[0], "Chromium does not answer"
            piece = os.read(self.process.stdout.fileno(), 1 << 20)
            assert piece, f"Chromium has ended: {pathlib.Path(self.log.name).read_text()[-2000:]}"
            self.unread += piece
        message, _, self.unread = self.unread.partition(b"\0")
        return json.loads(message)

    def call(self, method, **params):
        self.number += 1
        self.process.stdin.write(json.dumps({"id": self.number, "method": method, "params": params, **self.session}).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self.receive()).get("id") != self.number:
            assert message.get("method") != "Runtime.exceptionThrown", message
        assert "error" not in message and "exceptionDetails" not in message["result"], message
        return message["result"]

    def resize(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def value(self, expression):
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)["result"].get("value")

    def text(self, selector):
        return self.value(f"document.querySelector({selector!r}).innerText")

    def open(self, page, link=""):
        """Returns the milliseconds until the page showed its run."""
        self.call("Page.navigate", url="about:blank")
        self.call("Page.navigate", url=pathlib.Path(page).resolve().as_uri() + link)
        wait_until(lambda: self.value("typeof started") != "undefined")
        return self.value("started.then(() => performance.now())")

    def click(self, selector):
        box = self.value(f"document.querySelector({selector!r}).getBoundingClientRect().toJSON()")
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1,
                      x=box["x"] + box["width"] / 2, y=box["y"] + box["height"] / 2)

    def press(self, key):
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key)

    def screenshot(self, file):
        pathlib.Path(file).write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))


def wait_until(is_true):
    end = time.monotonic() + PATIENCE
    while not is_true():
        assert time.monotonic() < end, "the page did not get there"
        time.sleep(0.02)


def check_states(tab):
    """Follows links to events, and compares the table of nodes with what the nodes said there. Returns how many."""
    checks = tab.value("run.checks")
    for event, *nodes in checks:
        tab.value(f"openLink('#event={event}')")
        rows = tab.value("[...$('nodes').rows].map(row => [...row.cells].map(cell => cell.innerText.trim()))")
        table = {row[0]: row[1:7] for row in rows}
        for node, said in enumerate(nodes):
            if said is None:
                continue
            role, term, vote, *indexes, terms = said
            shown_role, *shown = table[f"n{node}"]
            where = f"event {event}: n{node} said {said}, and the page shows {shown_role} {shown}"
            assert shown_role in (("follower", "pre-candidate", "candidate", "leader")[role], "paused", "stalled", "stopped"), where
            assert shown == [str(term), f"n{vote - 1}" if vote else "–", *map(str, indexes)], where
            state = tab.value(f"run.stateAt({node}, cursor)")
            assert terms == sum(part["term"] * len(range(max(part["from"], state["base"] + 1), part["to"]))
                                for part in state["log"]), where
    return len(checks)


def painted(tab):
    """The texts that are inside the canvas."""
    return tab.value("""(() => {
      const c = lanes.getContext("2d"), texts = [];
      c.fillText = (text, x, y) => x >= 0 && x < lanes.clientWidth && y < lanes.clientHeight && texts.push(String(text));
      draw();
      delete c.fillText;
      return texts;
    })()""")


def check_moments(tab):
    """Steps through all moments with the arrow keys. Returns the text of each."""
    tab.value("goToMoment(run.moments[0])")
    texts = []
    for place, m in enumerate(tab.value("run.moments.map(each => each.m)")):
        if place:
            tab.press(("ArrowDown", "ArrowRight")[place % 2])
        number, text = tab.text(".moment.current").split("\n", 1)
        assert (number, tab.value("cursor")) == (str(place + 1), m), (place, number, text)
        assert number in painted(tab), f"the time line does not show moment {number}"
        texts.append(text)
    return texts


def check_witnesses(tab):
    """The first screen shows each witness, at its time."""
    texts = "\n".join(painted(tab))
    for text, x in tab.value("causes.story.map(each => [each.text, (px(each.start) - measured.left) / width()])"):
        assert text[:20] in texts and 0 <= x <= 1, (text, x)


def check_causes(tab, violation):
    """Goes to the violation, and from there back to its first cause."""
    tab.click("#go")
    assert violation in tab.text("#verdict"), tab.text("#verdict")
    if not tab.value("run.witnesses.length + run.operations.length"):
        return
    assert tab.value("$('led').checked"), "nothing led to the violation"
    places = [None, tab.value("cursor")]
    while places[-1] != places[-2] and len(places) < 20:
        tab.press("ArrowLeft")
        places.append(tab.value("cursor"))
    first = tab.value("causes.first")
    assert first <= places[-1] < places[1] or first == places[1], places


def check_picture(tab, page, violation=None):
    """Uses the page as a person would."""
    tab.open(page)
    if violation:
        check_witnesses(tab)
        check_causes(tab, violation)
    assert check_states(tab) >= 10 or tab.value("run.events.length") < 100, "too few states to compare"
    wanted = tab.value("run.text(run.lines[run.lines.length >> 1])")
    tab.press("/")
    tab.call("Input.insertText", text=wanted)
    tab.press("Enter")
    marked = tab.value("[...document.querySelectorAll('#lines .now')].map(line => line.textContent)")
    assert any(all(word in line for word in wanted.split()) for line in marked), wanted
    link = tab.value("location.hash")
    tab.open(page, link)
    assert tab.text("#now").startswith(f"event {link.removeprefix('#event=').split('&')[0]} "), link
