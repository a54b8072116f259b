"""Starts the systems that the benchmarks `threads`, `storm` and `pages` compare: etcd, a baseline build of vesper, and
the build under test with each chosen number of I/O threads."""

import argparse
import contextlib
import dataclasses
import pathlib
import sys
from collections.abc import Callable, Iterator

import security
import tool
from support import etcd_server, nodes
from support.harness import Cluster, check

KINDS = ("etcd", "base", "vesper")


@dataclasses.dataclass(frozen=True)
class System:
    name: str
    build: pathlib.Path
    etcd: pathlib.Path | None = None
    io_threads: int = 0

    @contextlib.contextmanager
    def running(self, count: int, *vesper_options: str, is_secure: bool) -> Iterator[tuple[Cluster, int]]:
        """Yields a new cluster and its leader. A secure cluster has mutual TLS and RBAC."""
        vesper = nodes.VesperWithTls if is_secure else nodes.Vesper
        with nodes.Etcd(self.etcd, self.build, count, is_secure) if self.etcd else vesper(self.build, count) as cluster:
            if is_secure:
                security.use_rsa(cluster)
            if self.etcd:
                nodes.start(cluster)
            else:
                nodes.start(cluster, *vesper_options, environment={"VESPER_IO_THREADS": str(self.io_threads)})
            if is_secure:
                security.enable_rbac(cluster, nodes.wait_leading_node(cluster))
            yield cluster, nodes.wait_leading_node(cluster)
            nodes.check_running(cluster)


def chosen(options: argparse.Namespace) -> list[System]:
    tool.check_builds(options.build, options.base)
    found = []
    if "etcd" in options.systems:
        etcd = etcd_server.find(options.etcd)
        print(f"Beside {etcd_server.describe(etcd)}.")
        found.append(System(etcd_server.name(etcd), options.build, etcd))
    if "base" in options.systems and options.base:
        found.append(System("base", options.base))
    if "vesper" in options.systems:
        found += [System(f"vesper, I/O threads: {count}", options.build, io_threads=count)
                  for count in options.io_threads]
    check(found, "--systems base needs --base")
    return found


def main(parser: argparse.ArgumentParser, work: Callable[[argparse.Namespace, list[System]], int],
         io_threads: str = "0,2") -> None:
    """Adds the options that choose the systems, and calls `work`."""
    parser.add_argument("build", type=tool.path, help="the folder with a build's programs, such as build/apps")
    parser.add_argument("--base", type=tool.path, help="another such folder, whose nodes run without I/O threads")
    parser.add_argument("--etcd", help=etcd_server.HELP)
    parser.add_argument("--systems", type=tool.words(*KINDS), default=KINDS, help="only these, as in base,vesper")
    parser.add_argument("--io-threads", type=tool.numbers, default=io_threads,
                        help="run vesper with each of these numbers of I/O threads (default: %(default)s)")
    options = parser.parse_args()
    sys.exit(tool.run(parser.prog, None, lambda: work(options, chosen(options))))
