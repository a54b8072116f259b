"""A cluster with each node on its own host, and the proxies of the manual's REST page in front of it."""

import contextlib
import gzip
import http.client
import json
import re
import shutil
import signal
import socket

from support import parts
from support.harness import PATIENCE, Reply, check, thread_states, wait_until
from testbed import NETWORK, eventually, kill, must, wait_ready

PAGE = parts.ROOT / "apps/manual/reference/rest.md"
NAME = "kv.example.org"
PROXY = f"{NAME}:8080"
BROKEN = (OSError, http.client.HTTPException)
# What a distribution's nginx.conf has around the page's text.
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
scgi_temp_path .; include site.conf; }"""


def begin(address, method, target, body=None, headers=None, timeout=PATIENCE):
    """Sends a request that accepts gzip, as a browser does, and returns its connection. A dict is sent as JSON."""
    connection = http.client.HTTPConnection(address, timeout=timeout)
    connection.connect()
    # The head and the body leave together, because HAProxy can repeat only a request that has arrived whole.
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    connection.request(method, target, json.dumps(body) if isinstance(body, dict) else body,
                       {"Accept-Encoding": "gzip", **(headers or {})})
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
    return connection


def reply_on(connection):
    with contextlib.closing(connection):
        reply = connection.getresponse()
        body = reply.read()
    is_compressed = reply.headers["Content-Encoding"] == "gzip"
    return Reply(reply.status, reply.headers, (gzip.decompress(body) if is_compressed else body).decode())


def send(*request, **options):
    return reply_on(begin(*request, **options))


class Site:
    """The hosts have the addresses that the page shows. The proxies and the clients run on the test's own host."""

    def __init__(self, bed, programs, count, *options):
        self.bed, self.nodes, self.processes = bed, range(count), {}
        self.hosts = [bed.add_host(f"n{node}") for node in self.nodes]
        self.addresses = [f"{host.address}:2379" for host in self.hosts]
        self.vesperd, self.options = programs.vesperd, ("--insecure", "--host-name", NAME, *options)
        bed.name({NAME: f"{NETWORK}254"})
        (bed.folder / "nodes").write_text("".join(f"http://{address}\n" for address in self.addresses))
        for node in self.nodes:
            self.start(node)
        must(programs.vesperctl, "init", f"http://{self.addresses[0]}")
        self.wait_serving()

    def start(self, node):
        self.processes[node] = self.bed.spawn(f"n{node}", *self.hosts[node].enter, self.vesperd, node, "nodes",
                                              "--data-dir", f"data-{node}", *self.options)
        wait_ready(self.processes[node], lambda: send(self.addresses[node], "GET", "/status"), f"n{node}")

    def kill(self, node):
        kill(self.processes.pop(node))

    def wait_serving(self):
        for address in self.addresses:
            eventually(lambda: send(address, "PUT", "/kv/ready", "").status < 300, f"{address} takes writes")

    def leader(self):
        """Requires: all nodes are up."""
        def agreed():
            leaders = {send(address, "GET", "/status").json["leader"] for address in self.addresses}
            return len(leaders) == 1 and None not in leaders and leaders
        return eventually(agreed, "all nodes follow one leader").pop()

    @contextlib.contextmanager
    def paused(self):
        for process in self.processes.values():
            process.send_signal(signal.SIGSTOP)
            wait_until(lambda: thread_states(process.pid) == {"T"}, "a node stops")
        try:
            yield
        finally:
            for process in self.processes.values():
                process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def killed(self, node):
        self.kill(node)
        yield
        self.start(node)

    @contextlib.contextmanager
    def cut_off(self, *minority):
        """Clients and proxies still reach every node."""
        def routes(verb):
            lines = "".join(f"route {verb} blackhole {self.hosts[node].address}\n"
                            for node in self.nodes if node not in minority)
            for node in minority:
                must(*self.hosts[node].enter, "ip", "-batch", "-", input=lines)
        routes("add")
        yield
        routes("delete")

    def configuration(self, proxy):
        """The page's block, with its line for the first node repeated for each node that the page lacks."""
        [text] = re.findall(rf"^```{proxy}\n(.*?)^```$", PAGE.read_text(), re.DOTALL | re.MULTILINE)
        [line] = re.findall(rf"^.*{self.addresses[0]}.*\n", text, re.MULTILINE)
        further = [line.replace(self.addresses[0], address).replace("n0", f"n{node}")
                   for node, address in enumerate(self.addresses) if address not in text]
        return text.replace(line, "".join([line, *further]))

    @contextlib.contextmanager
    def behind(self, proxy, old="", new=""):
        """Runs `proxy`, which is nginx or haproxy, with the page's configuration, in which `new` replaces `old`."""
        text, folder = self.configuration(proxy), self.bed.folder
        check(old in text, f"the page's configuration of {proxy} lacks {old}")
        (folder / "site.conf").write_text(text.replace(old, new))
        (folder / "nginx.conf").write_text(NGINX)
        options = ("-p", folder, "-e", "stderr", "-c", "nginx.conf") if proxy == "nginx" else ("-db", "-f", "site.conf")
        process = self.bed.spawn(proxy, shutil.which(proxy) or f"/usr/sbin/{proxy}", *options)
        try:
            wait_ready(process, lambda: send(PROXY, "GET", "/readyz").status == 200, proxy)
            yield
        finally:
            kill(process)
