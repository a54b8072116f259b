"""Finds the etcd server that a tool measures, and asks that program for its version and flags."""

import functools
import os
import pathlib
import shutil

from support import parts
from support.harness import check, run

HELP = "etcd's server (default: Debian's etcd 3.5, which is downloaded once into build-deployment)"
# Unless HTTP has its own port, etcd serves gRPC with TLS through Go's HTTP server, which triples the cost of a put.
HTTP_FLAG = "--listen-client-http-urls"


def find(given: str | None) -> pathlib.Path:
    """`given`: the value of --etcd."""
    if given is None:
        return parts.etcd() / "etcd"
    found = shutil.which(given)
    check(found, f"--etcd: {given} is not a program")
    return pathlib.Path(os.path.abspath(found))


def name(program: pathlib.Path) -> str:
    return f"etcd {run([program, '--version']).stdout.split()[2]}"


@functools.cache
def has_http_flag(program: pathlib.Path) -> bool:
    usage = run([program, "--help"])
    return HTTP_FLAG in usage.stdout + usage.stderr


def describe(program: pathlib.Path) -> str:
    if has_http_flag(program):
        return f"{name(program)} with {HTTP_FLAG}"
    return f"{name(program)}, which lacks {HTTP_FLAG} and so is slow with TLS"
