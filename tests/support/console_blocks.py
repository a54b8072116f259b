"""Reads the commands in the manual's `console` blocks, runs them in a shell, and compares what they print.
tests/cluster/documents_test.py describes the rules of the comparison."""

import os
import pathlib
import queue
import re
import signal
import subprocess
import threading
import time

from support.harness import PATIENCE, check, dying_with_parent, free_ports

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMAND_SECONDS = 300
END = "\x01"
# Numbers that are replaced in later commands: ports and process ids, and the ids of clients.
REPLACED = re.compile(r"\b\d{4,}\b|(?<=\bpid )\d+")
CLIENT = re.compile(r'"client":(\d+)')


class Command:
    def __init__(self, page, line, text):
        self.where = f"{page}:{line}"
        self.text = text
        self.expected = []


def commands_of(page, marker="console"):
    """The commands in a page's console blocks, each with the lines that it must print."""
    commands, is_console = [], False
    for number, line in enumerate((ROOT / page).read_text().splitlines(), 1):
        if line.startswith("```"):
            is_console = line == "```" + marker
        elif is_console and line.startswith("$ "):
            commands.append(Command(page, number, line[2:]))
        elif is_console:
            check(commands, f"{page}:{number}: a console block begins with a command: $ ...")
            commands[-1].expected.append(line)
    return commands


def pattern_of(line):
    """Matches the line also with other numbers and another leader."""
    words = []
    for word in line.removesuffix("...").split():
        if word in ("leader", "follower"):
            words.append("(?:leader|follower)")
        elif re.match(r"\w+=", word):
            words.append(re.escape(word))
        else:
            parts = re.split(r"([0-9a-f]{16}|\d+)", word)  # every second one is a number
            parts[1::2] = [r"\d+" if part.isdigit() else "[0-9a-f]{16}" for part in parts[1::2]]
            parts[::2] = [re.escape(part) for part in parts[::2]]
            words.append("".join(parts))
    return re.compile(r"\s+".join(words) + ("" if line.endswith("...") else r"\s*$"))


class Shell:
    def __init__(self, folder, program=("bash",)):
        self.lines = queue.Queue()
        self.replaced = {}
        self.process = subprocess.Popen(dying_with_parent(program), cwd=folder, text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace",
                                        process_group=0)
        threading.Thread(target=self.read, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        """Ends the page's background processes."""
        self.process.stdin.write("kill -TERM $(jobs -p) 2>/dev/null; wait; exit\n")
        self.process.stdin.close()
        try:
            self.process.wait(timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            os.killpg(self.process.pid, signal.SIGKILL)  # with everything that the page's commands started
            self.process.wait()

    def read(self):
        for line in self.process.stdout:
            self.lines.put(line.rstrip("\n"))

    def with_real_numbers(self, text):
        if first := re.search(r"vesperctl cluster .*--port (\d+)", text):
            free = set(free_ports(20))
            real = min(port for port in free if free.issuperset(range(port, port + 5)))
            self.replaced.update({str(int(first[1]) + node): str(real + node) for node in range(5)})
        for port in re.findall(r"127\.0\.0\.1:(\d+)", text):
            if port not in self.replaced:
                self.replaced[port] = str(free_ports(1)[0])
        text = REPLACED.sub(lambda found: self.replaced.get(found.group(), found.group()), text)
        return re.sub(r"(?<=Idempotency-Key: )\d+", lambda found: self.replaced.get("client", found.group()), text)

    def learn(self, expected, printed):
        """Remembers which printed numbers replace the page's numbers."""
        shown, real = REPLACED.findall(expected), REPLACED.findall(printed)
        for old, new in zip(shown, real):
            self.replaced.setdefault(old, new)
        if client := CLIENT.search(printed):
            self.replaced["client"] = client.group(1)

    def run(self, command, seconds=COMMAND_SECONDS):
        text = self.with_real_numbers(command.text)
        self.process.stdin.write(f"{text}\nprintf '{END}%s\\n' $?\n")
        self.process.stdin.flush()
        printed, status, missing = [], None, list(command.expected)
        deadline = time.monotonic() + seconds
        while status is None or (missing and status == "0"):
            try:
                line = self.lines.get(timeout=max(0.0, deadline - time.monotonic()))
            except queue.Empty:
                break
            if END in line:
                line, status = line.split(END)
                deadline = min(deadline, time.monotonic() + COMMAND_SECONDS)
            printed.append(line)
            if missing and pattern_of(missing[0]).search(line):
                self.learn(missing.pop(0), line)
        said = "\n".join(printed)
        check(status is not None, f"{command.where}: does not end: {text}\n{said}")
        check(status == "0", f"{command.where}: status {status}: {text}\n{said}")
        check(not missing, f"{command.where}: {text}\ndoes not print: {missing[:1]}\nbut:\n{said}")


def files_of(page):
    """The files that the page asks to save: "Save this as `NAME`", then a block."""
    text = (ROOT / page).read_text()
    return re.findall(r"Save this as `([^`]+)`.*?\n```\w+\n(.*?)^```$", text, re.DOTALL | re.MULTILINE)
