"""The page that a node serves at /, in Chromium. With SCREENSHOTS=FOLDER, look() saves what it sees."""

import os

from support.browser import Browser
from support.harness import Failure, check, wait_until


class Page(Browser):
    def visit(self, address):
        self.call("Page.navigate", url=address)
        wait_until(lambda: self.value("document.querySelector('#members tr') !== null"), "the page")

    def shows(self, selector, *texts):
        try:
            wait_until(lambda: all(text in self.text(selector) for text in texts), texts)
        except Failure:
            check(False, f"{selector} lacks {texts}: {self.text(selector)}")

    def click(self, selector):
        self.value(f"document.querySelector({selector!r}).scrollIntoView({{block: 'nearest'}})")
        super().click(selector)

    def enter(self, text):
        """Replaces the text in the field that has the focus, and presses Enter."""
        self.value("document.activeElement.select()")
        self.call("Input.insertText", text=text)
        self.press_enter()

    def activate(self, selector):
        """Presses Enter on an element. Unlike a click, this cannot miss while the tables above the element grow."""
        self.value(f"document.querySelector({selector!r}).focus()")
        self.press_enter()

    def press_enter(self):
        self.call("Input.dispatchKeyEvent", type="keyDown", key="Enter", text="\r", windowsVirtualKeyCode=13)

    def log_in(self, user, password):
        self.click("#name")
        self.value("$('name').select()")
        self.call("Input.insertText", text=user)
        self.call("Input.dispatchKeyEvent", type="keyDown", key="Tab", windowsVirtualKeyCode=9)
        self.enter(password)

    def focus(self):
        """The id of the element that has the focus, or else its text."""
        return self.value("document.activeElement.id || document.activeElement.innerText")

    def draws_load(self):
        return int(self.text("#rate-top").replace(",", "")) >= 20

    def look(self, state, part=None):
        """On a phone in the dark, and on a desk."""
        for width, scheme in ((390, "dark"), (1280, "light")):
            self.call("Emulation.setDeviceMetricsOverride", width=width, height=900, deviceScaleFactor=1,
                      mobile=width < 500)
            self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            check(self.value("document.documentElement.scrollWidth") <= width, f"{state} is wider than {width} pixels")
            if folder := os.environ.get("SCREENSHOTS"):
                if part:
                    self.value(f"document.querySelector({part!r}).scrollIntoView({{block: 'center'}})")
                self.screenshot(f"{folder}/{state}-{scheme}.png")
