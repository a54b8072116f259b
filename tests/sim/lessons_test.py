#!/usr/bin/env python3
"""Opens the picture of each lesson in Chromium, and compares each of its sentences with the text trace of the same run.
A sentence of an unknown kind fails the test, and so does a kind that no lesson has."""

import argparse
import dataclasses
import pathlib
import re
import subprocess
import sys
import tempfile
import tomllib
import unittest
from collections.abc import Callable

from support import browser

ROOT = pathlib.Path(__file__).resolve().parents[2]
LESSONS = [*sorted((ROOT / "scenarios").glob("lesson_*.toml")), ROOT / "scenarios" / "split_vote.toml"]
# The trace lacks the results of expectations, and the clients' figures, which picture_agreement_test.py checks.
FACTS = """run.moments.flatMap(moment => moment.facts)
    .filter(fact => fact.text && !fact.code && !/figures|outage/.test(fact.topic))
    .map(fact => [run.times[fact.m], fact.text])"""


def nodes_in(text: str) -> set[str]:
    return set(re.findall(r"n\d+", text))


@dataclasses.dataclass
class Trace:
    """A run's trace, seen from the time of one sentence. Times are in microseconds."""
    lines: list[tuple[int, str]]
    scenario: dict
    now: int = 0
    subject: str = ""  # the first node that the sentence's fact names

    def find(self, pattern: str, begin: int = 0, end: int | None = None) -> list[re.Match[str]]:
        """The lines that begin with the pattern, by default up to now."""
        last = self.now if end is None else end
        return [found for time, line in self.lines if begin <= time <= last and (found := re.match(pattern, line))]

    def has_now(self, pattern: str) -> bool:
        return bool(self.find(pattern, self.now))

    def leads(self, node: str, end: int | None = None) -> str:
        """The term that the node leads, or ""."""
        role = self.find(rf"{node} (is (leader|follower|candidate|pre-candidate)\b|crashes).*", end=end)[-1][0]
        return role.split()[-1] if "is leader" in role else ""

    def members(self, node: str) -> dict[str, str]:
        """Each member that the node knows, with its standing; "" for a voter."""
        said = self.find(rf"{node} has the members (.*)")
        founders = " ".join(f"n{each}" for each in range(self.scenario["cluster"]["nodes"]))
        return dict(re.findall(r"(n\d+)(?: \((\w+)\))?", said[-1][1] if said else founders))

    def with_standing(self, *standings: str) -> set[str]:
        leader = self.find(r"(n\d+) is leader")[-1][1]
        return {node for node, standing in self.members(leader).items() if standing in standings}

    def logs(self, end: int) -> dict[str, list[int]]:
        """The term of each entry of each node. A write of entries from several terms repeats another node's log."""
        logs = {each["node"]: list(each["entries_terms"]) for each in self.scenario.get("preset", [])}
        for write in self.find(r"(n\d+) writes .*entries (\d+)/(\d+) to (\d+)/(\d+)", end=end):
            first_term, first, term, last = map(int, write.groups()[1:])
            source = [term] * last if first_term == term else next(
                log for log in logs.values() if log[last - 1:last] == [term])
            logs[write[1]] = logs.get(write[1], [])[:first - 1] + source[first - 1:last]
        return logs

    def applied(self, node: str = r"n\d+") -> int:
        return max((int(each[1]) for each in self.find(rf"{node} (?:applies|restores) \d+/(\d+)")), default=0)

    def running(self) -> set[str]:
        lives = {each[1]: each[2] for each in self.find(r"(n\d+) (starts life|crashes)")}
        return {node for node, life in lives.items() if life != "crashes"}

    def reaches_majority(self, node: str) -> bool:
        lost: set[str] = set()
        for fault in self.find(r"fault (heal|cut|partition)(.*)"):
            if fault[1] == "heal":
                lost = set()
            elif fault[1] == "partition":
                lost |= {other for side in map(nodes_in, fault[2].split("|")) if node not in side for other in side}
            elif node in nodes_in(fault[2]):
                lost |= nodes_in(fault[2]) - {node}
        voters = set(self.members(node))
        return 2 * len(voters & self.running() - lost) > len(voters)


def is_elected(trace: Trace, node: str, term: str, voters: str, count: str, total: str) -> bool:
    texts = [line for _, line in trace.lines]
    before = "\n".join(texts[:texts.index(f"{node} is leader in term {term}")])
    votes = {node, *re.findall(rf"{node} < (n\d+) #\d+ VoteReply term {term} granted", before)}
    return (trace.has_now(f"{node} is leader in term {term}$") and nodes_in(voters) == votes
            and (int(count), int(total)) == (len(votes), len(trace.members(node))))


def has_committed(trace: Trace, index: str) -> bool:
    term = trace.logs(trace.now)[trace.subject][int(index) - 1]
    return trace.applied() == int(index) and bool(trace.find(rf"n\d+ applies {term}/{index} "))


def is_split(trace: Trace, term: str, shares: str) -> bool:
    told = {(voter, share.split()[-1]) for share in shares.split("; ") for voter in nodes_in(share.split(" for ")[0])}
    cast = {each.groups() for each in trace.find(rf"(n\d+) writes \d+: term {term} vote (n\d+)", end=sys.maxsize)}
    return told == cast


def stays_without_leader(trace: Trace) -> bool:
    term = trace.find(r"n\d+ writes \d+: term (\d+) vote")[-1][1]
    return not trace.find(rf"n\d+ is leader in term {term}$", end=sys.maxsize)


def overwrites(trace: Trace, node: str, first: str, last: str | None, terms: str, index: str, term: str) -> bool:
    old = trace.logs(trace.now - 1)[node]
    return (trace.has_now(rf"{node} writes \d+: cut from {first} entries {term}/{index} ")
            and len(old) == int(last or first)
            and set(old[int(first) - 1:]) == set(map(int, re.findall(r"\d+", terms))))


def was_uncommitted(trace: Trace, holders: str = "") -> bool:
    index = int(trace.find(rf"{trace.subject} writes \d+: cut from (\d+)")[-1][1])
    entries = {node: log[index - 1:index] for node, log in trace.logs(trace.now - 1).items()}
    same = {node for node, entry in entries.items() if entry == entries[trace.subject]}
    return (same == nodes_in(holders or trace.subject)
            and not trace.find(rf"n\d+ applies {entries[trace.subject][0]}/{index} "))


def is_asked(trace: Trace, node: str, verb: str, key: str, value: str | None) -> bool:
    return trace.has_now(rf"c\d+ asks {node}: {verb} {key}{' ' + value if value else ''} ")


def is_answered(trace: Trace, node: str, verb: str, key: str, value: str | None, answer: str) -> bool:
    asked = trace.find(rf"c\d+ asks {node}: {verb} {key}{' ' + value if value else ''} \(operation (\d+)\)")
    wanted = "success " + answer if answer[0] in '"0123456789' else answer.removeprefix("outcome ")
    return any(trace.has_now(rf"operation {each[1]} {wanted} ?$") for each in asked)


def read_fails(trace: Trace, node: str) -> bool:
    asked = trace.find(rf"c\d+ asks {node}: get .*\(operation (\d+)\)")[-1]
    return trace.has_now(f"operation {asked[1]} (?!success)")


def was_unconfirmed(trace: Trace, node: str) -> bool:
    begin = max(time for time, line in trace.lines if time <= trace.now and f"asks {node}: get" in line)
    heard = {each[1] for each in trace.find(rf"{node} < (n\d+) #\d+ HeartbeatReply", begin)}
    return bool(trace.leads(node, begin)) and 2 * (len(heard) + 1) <= len(trace.members(node))


def steps_down(trace: Trace, node: str, term: str, later: str | None) -> bool:
    return (trace.leads(node, trace.now - 1) == term and trace.has_now(f"{node} is follower .* term {later or term}$")
            and (bool(later) or not trace.reaches_majority(node)))


def lacked_entries(trace: Trace, last: str, leader: str, dropped: str) -> bool:
    return (len(trace.logs(trace.now)[trace.subject]) == int(last)
            and bool(trace.find(f"{leader} has a snapshot up to entry {dropped}$")))


def has_committed_before_election(trace: Trace) -> bool:
    return bool(re.search(r"(?s) applies .* is leader ", "\n".join(line for _, line in trace.lines)))


# For each kind of sentence: a test that gets the trace and the groups of the pattern.
KINDS: dict[str, Callable[..., bool]] = {
    r"(n\d) is elected leader of term (\d+) by (.*): (\d) of (\d) voters": is_elected,
    r"Its log has every committed entry \(up to (\d+)\)": has_committed,
    r"The vote of term (\d+) is split: (.*)": is_split,
    r"Nobody leads this term": stays_without_leader,
    r"(n\d) stops leading term (\d+): it (?:has heard of term (\d+)|does not reach a majority)": steps_down,
    r"(n\d) overwrites its entr(?:y|ies) (\d+)(?: to (\d+))? \(terms? (.*)\) with the leader's entry (\d+) "
    r"\(term (\d+)\)": overwrites,
    r"No node had committed it": was_uncommitted,
    r"Entry \d+ was on (.*), but no node had committed it": was_uncommitted,
    r'A client asks (n\d): (put|get) "(\w+)"(?: = (\S+))?': is_asked,
    r'The request to (n\d) ends: (put|get) "(\w+)"(?: = (\S+))? → (.*)': is_answered,
    r"The read at (n\d) fails": read_fails,
    r"A leader may answer only after .*, and no majority has answered (n\d)": was_unconfirmed,
    r"In fact, (n\d) leads term (\d+)": lambda t, node, term: t.leads(node) == term,
    r"(n\d) hands over to (n\d) with the message TimeoutNow":
        lambda t, old, new: t.has_now(rf"{new} < {old} #\d+ TimeoutNow"),
    r"So (n\d) asks for votes in term (\d+) at once":
        lambda t, node, term: t.has_now(f"{node} is candidate in term {term}$"),
    r"(n\d) installs a snapshot from (n\d), up to entry (\d+)": lambda t, node, leader, index: (
        t.has_now(rf"{node} restores \d+/{index} ") and bool(t.find(rf"{node} < {leader} #\d+ SnapshotRequest"))),
    r"Its own log ended at (\d+), and (n\d) has dropped the entries up to (\d+)": lacked_entries,
    r"(.*) (?:is a learner|are learners), without a vote":
        lambda t, nodes: nodes_in(nodes) == t.with_standing("learner"),
    r"The voters are (?:now )?(.*)": lambda t, nodes: nodes_in(nodes) == t.with_standing(""),
    r"Joint consensus: .* old voters \((.*)\) and a majority of the new ones \((.*)\)": lambda t, old, new: (
        (nodes_in(old), nodes_in(new)) == (t.with_standing("", "outgoing"), t.with_standing("", "incoming"))),
    r"(.*) times? out":
        lambda t, nodes: nodes_in(nodes) == {each[1] for each in t.find(r"fault timeout of (.*)", t.now)},
    r"(n\d)(?: \(leader of term (\d+)\))? crashes":
        lambda t, node, term: t.has_now(f"{node} crashes") and t.leads(node, t.now - 1) == (term or ""),
    r"(n\d) (restart|start)s": lambda t, node, verb: t.has_now(f"fault {verb} {node}$"),
    r"The network splits: (.*)": lambda t, sides: t.has_now(f"fault partition {re.escape(sides)}$"),
    r"The network heals": lambda t: t.has_now("fault heal$"),
    r"Links are cut: (.*)": lambda t, links: (
        set(links.split(", ")) == {"→".join(each.groups()) for each in t.find(r"fault cut (.*) -> (.*)", t.now)}),
    r"The leader (n\d) (still reaches|does not reach) a majority":
        lambda t, node, verb: bool(t.leads(node)) and t.reaches_majority(node) == (verb == "still reaches"),
    r"The (clock of .*)": lambda t, what: t.has_now(f"fault {what}$"),
    r"An operator asks (n\d) to hand over its leadership(.*)":
        lambda t, node, to: t.has_now(f"fault transfer from {node}{to}$"),
    r"(n\d) tells the operator that (n\d) leads now":
        lambda t, old, new: bool(t.leads(new)) and t.has_now(f"{old} is follower of {new} "),
    r"An operator asks for the voters (.*)": lambda t, nodes: t.has_now(f"fault members {nodes}$"),
    r"The run has passed": lambda t: t.now == t.lines[-1][0],
    r"Checked: (.*)": lambda t, names: ("Leader Completeness" in names) == has_committed_before_election(t),
    r"Not tested: Leader Completeness": lambda t: not has_committed_before_election(t),
    r"No entry was committed before a later election, .*": lambda t: not has_committed_before_election(t),
    r"At the end, the simulator has tested the cluster with a write of its own":
        lambda t: bool(t.find(r"c\d+ asks n\d: put progress ")),
    r"All (\d) running nodes have committed up to entry (\d+)":
        lambda t, count, index: [t.applied(node) for node in t.running()] == [int(index)] * int(count),
}


class Lessons(unittest.TestCase):
    program = ""

    def test_each_lesson_is_in_the_manual_and_explains_each_step(self) -> None:
        page = (ROOT / "apps" / "manual" / "start" / "learn-raft.md").read_text()
        self.assertCountEqual(re.findall(r"(?m)^\| `(\w+)` \|", page), [lesson.stem for lesson in LESSONS])
        for lesson in LESSONS:
            with self.subTest(lesson.stem):
                self.assertNotIn("clients", tomllib.loads(lesson.read_text()), "a lesson has no background load")
                # Steps at the same time may share a comment.
                steps = re.findall(r"(?m)^(#.*\n)?\[\[step]]\n(?:name.*\n)?(.*)", lesson.read_text())
                self.assertEqual({trigger for comment, trigger in steps if comment}, {trigger for _, trigger in steps})

    def run_lesson(self, lesson: pathlib.Path, page: pathlib.Path) -> Trace:
        output = subprocess.run([self.program, "run", lesson, "--strict", "--trace", "-", "--html", page], text=True,
                                capture_output=True, check=True).stdout
        lines = re.findall(r"(?m)^ *\d+ +(\d+)\.(\d{6})\d{3}s (.*)", output)
        # The lessons' sentences are about a node's new role, and not about the reason that follows the term.
        lines = [(whole, part, re.sub(r"^(n\d+ is .* in term \d+): .*", r"\1", line)) for whole, part, line in lines]
        return Trace([(int(whole + part), line) for whole, part, line in lines], tomllib.loads(lesson.read_text()))

    @unittest.skipUnless(browser.PROGRAM, "there is no chromium: apps/install-packages browser")
    def test_each_sentence_of_a_picture_agrees_with_the_trace(self) -> None:
        page = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "run.html")
        tab = self.enterContext(browser.Browser())
        seen = []
        for lesson in LESSONS:
            trace = self.run_lesson(lesson, page)
            tab.open(page)
            for trace.now, text in tab.value(FACTS):
                trace.subject = "".join(re.findall(r"n\d+", text)[:1])
                for sentence in text.removesuffix(".").split(". "):
                    with self.subTest(lesson.stem, microseconds=trace.now, sentence=sentence):
                        found = [each for kind in KINDS if (each := re.fullmatch(kind, sentence))]
                        self.assertEqual(len(found), 1, "each kind of sentence needs one entry in KINDS")
                        seen.append(found[0].re.pattern)
                        self.assertTrue(KINDS[seen[-1]](trace, *found[0].groups()))
        self.assertEqual(set(seen), set(KINDS))
        print(f"counts: sentences of lessons compared with the trace: {len(seen)} sentences of {len(KINDS)} kinds")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--vesper-sim", required=True)
    Lessons.program = parser.parse_args().vesper_sim
    unittest.main(argv=sys.argv[:1], verbosity=2)
