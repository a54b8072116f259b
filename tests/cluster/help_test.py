"""Checks that every --help page begins with its usage and an example, and runs that example.

Each example has its own folder, shell and free ports. The tables below supply what it assumes."""

import contextlib
import multiprocessing
import os
import pathlib
import re
import shlex

from support.console_blocks import Command, Shell
from support.harness import PATIENCE, Cluster, check, check_equal, main
from support.help_texts import help_as_etcd, help_texts

PORT = 23790
ADDRESS = f"127.0.0.1:{PORT}"
# An example with ADDRESS finds a cluster of one node there, except on these pages.
NODES = {"vesperd": 0, "vesperd as etcd": 0, "vesperctl": 0, "vesperctl doctor": 3, "vesperctl move-leader": 3,
         "vesperctl member promote": 3, "vesperctl member remove": 3, "vesperctl member replace": 3}
OTHER_NODE = ["echo 127.0.0.1:2379 > other", "vesperd 0 other", "vesperctl put 127.0.0.1:2379 name Leslie"]
# The commands that run before the example, by a pattern of the page's name.
SET_UP = {
    "vesperctl (get|del|compact|watch|history|undo)": [f"vesperctl put {ADDRESS} name Leslie"],
    "vesperctl lease (put|keep-alive|show|revoke)": [f"vesperctl lease grant {ADDRESS} 5m --id a1"],
    "vesperctl member promote": [f"vesperctl member add {ADDRESS} 127.0.0.1:23793", f"vesperd 3 --join {ADDRESS}"],
    "vesperctl certs (node|client)": ["vesperctl certs authority certs"],
    "vesperctl (wal|recover).*": [*OTHER_NODE, "kill $!; wait"],
    "vesperctl import": OTHER_NODE,
    "vesperctl restore": [f"vesperctl backup {ADDRESS} my.backup"],
    "vesper-sim shrink": [r"""printf 'version=1\nname="a"\n[[expect]]\nnever="leader exists"\n' > failing.toml"""],
    "vesper-sim serve": [r"printf '#!/bin/sh\netcdctl get name; false\n' > my-tests; chmod +x my-tests"],
}
# Commands that keep running, by their beginning, each with a text that it prints once it works.
KEEP_RUNNING = {"vesperd ": "leader", "vesperctl cluster ": "Ctrl-C ends", "vesperctl watch ": "Leslie",
                "vesperctl lease keep-alive ": "300", "vesperctl member replace ": "start it with"}
# Commands that find a failure, and so exit with 1.
FAILING = ("vesper-sim shrink", "./my-tests")
# The options of vesperd that a scenario's [cluster] has as keys. It lacks those that follow from the machine's memory,
# such as --max-requests and --max-store-size, because a simulated machine has no limit unless the scenario sets one.
SCENARIO_KEYS = {
    "--election-timeout-min": "election_timeout_min", "--election-timeout-max": "election_timeout_max",
    "--heartbeat": "heartbeat_interval", "--request-timeout": "request_timeout", "--call-timeout": "call_timeout",
    "--check-interval": "check_interval", "--clock-drift": "lease_drift_ppm", "--join-timeout": "join_timeout",
    "--segment-size": "segment_bytes", "--snapshot-size": "snapshot_bytes", "--snapshot-entries": "snapshot_entries",
    "--trailing-entries": "trailing_entries", "--history-size": "history_bytes_max", "--history-time": "history_time",
    "--max-request-bytes": "request_bytes_max", "--max-txn-ops": "transaction_operations_max",
}
DIFFERENCES = {"--segment-size"}  # tests/sim/defaults_test.cc has the reason


def pages(programs):
    return {**help_texts(programs), "vesperd as etcd": help_as_etcd(programs)}


def example_of(page, text):
    found = re.match(r"Usage: (?:.+\n)+\nExample:\n((?:  .+\n)+)", text)
    check(found, f"the help of {page} does not begin with its usage and an example")
    lines = [line.partition(" #")[0].strip() for line in found[1].replace("\\\n", "").splitlines()]
    check(any(line.startswith(page.removesuffix(" as etcd") + " ") for line in lines), f"{page} is not in {lines}")
    return lines


def command_of(page, number, line):
    command = Command(page, number, line)
    for beginning, printed in KEEP_RUNNING.items():
        if line.startswith(beginning):
            command.text, command.expected = line + " &", [printed + "..."]
    if any(each in line for each in FAILING):
        command.status, command.expected = "1", ["FAIL..."]
    return command


def run_example(programs, page, example):
    lines = [line for pattern, set_up in SET_UP.items() if re.fullmatch(pattern, page) for line in set_up] + example
    nodes = NODES.get(page, 1 if any(ADDRESS in line for line in lines) else 0)
    with Cluster(programs, nodes) as cluster, Shell(cluster.dir) as shell:
        shell.run(Command(page, 0, f"PATH={shlex.quote(os.path.dirname(programs.vesperctl))}:$PATH"))
        if page == "vesperctl init":
            cluster.start(0, "--initial-cluster-state=existing")
        elif nodes:
            cluster.start_all("--segment-size", "1")
            cluster.wait_settled()
        if nodes:
            shell.replaced[str(PORT)] = cluster.addresses[0].rpartition(":")[2]
        for number, line in enumerate(lines, 1):
            shell.run(command_of(page, number, line), PATIENCE)


def every_page_begins_with_an_example_that_works(programs):
    examples = [(programs, page, example_of(page, text)) for page, text in pages(programs).items()]
    # An example mostly waits for its nodes. Each process takes its own block of ports.
    with contextlib.closing(multiprocessing.Pool(3)) as pool:
        pool.starmap(run_example, examples)
    pool.join()


def every_command_has_one_line(programs):
    for page, text in pages(programs).items():
        for items in re.findall(r"commands:\n((?:  .*\n)+)", text):
            check_equal(re.findall(r".*\n   .*", items), [], f"commands of {page} whose first sentence is too long")


def amount(text):
    number, unit = re.fullmatch(r"(\d+)(\D*)", text).groups()
    return int(number) * {"": 1, "ms": 1, "s": 1000, "m": 60_000, "MiB": 1 << 20}[unit]


def scenarios_have_the_defaults_of_vesperd(programs):
    text = " ".join(pages(programs)["vesperd"].split())
    # Another test keeps these two pages equal to the simulator's code.
    root = pathlib.Path(__file__).resolve().parents[2]
    keys = (root / "apps/manual/reference/scenario-keys.md").read_text() + (root / "sim/KNOBS.md").read_text()
    for option, key in SCENARIO_KEYS.items():
        real = re.search(rf" {option} [A-Z]+ .*?default: (\w+)\)", text)[1]
        simulated = re.search(rf'`{key}="?(\w+)', keys)[1]
        check_equal(amount(simulated) == amount(real), option not in DIFFERENCES, f"{option}: {simulated}, {real}")


if __name__ == "__main__":
    main([every_page_begins_with_an_example_that_works, every_command_has_one_line,
          scenarios_have_the_defaults_of_vesperd], calm=True)
