"""What the long-running tools in this folder share: parsing of options, tables, and cleanup, however they end."""

import argparse
import os
import pathlib
import resource
import shutil
import signal
import sys
import tempfile

from support.harness import Failure, check

FILES_MAX = 65536


def numbers(text):
    return sorted({int(float(number)) for number in text.split(",")})


def path(text):
    return pathlib.Path(text).resolve()


def words(*known):
    def parse(text):
        chosen = text.split(",")
        if not set(chosen) <= set(known):
            raise argparse.ArgumentTypeError(f"known: {', '.join(known)}")
        return [word for word in known if word in chosen]
    return parse


def check_builds(*builds: pathlib.Path | None) -> None:
    for build in filter(None, builds):
        check((build / "vesperd").is_file(), f"{build} has no vesperd: name a folder such as build-quickstart/apps")


def print_row(*cells: object) -> None:
    """Prints a row of a Markdown table."""
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def print_head(method: str, *titles: str) -> None:
    print(f"{method} Cores that the nodes share with the clients: {len(os.sched_getaffinity(0))}.\n")
    print_row(*titles)
    print("|---" * len(titles) + "|", flush=True)


def raise_file_limit():
    """Allows more open files, also for the nodes and the clients, which inherit this."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = FILES_MAX if most == resource.RLIM_INFINITY else min(FILES_MAX, most)
    resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, most))


def run(name, place, work):
    """Calls work(), and returns its exit status. All temporary folders are in one at `place`, which is deleted at the
    end."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))  # runs the cleanup code
    raise_file_limit()
    if place:
        os.makedirs(place, exist_ok=True)
    folder = tempfile.mkdtemp(prefix="vesper-compare-", dir=place)
    tempfile.tempdir = folder
    try:
        return work()
    except Failure as failure:
        print(f"{name}: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("ended by Ctrl-C", file=sys.stderr)
        return 1
    finally:
        shutil.rmtree(folder, ignore_errors=True)
