"""What the long-running tools in this folder share: parsing of options, and cleanup, however they end."""

import argparse
import os
import pathlib
import resource
import shutil
import signal
import sys
import tempfile

from harness import Failure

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
