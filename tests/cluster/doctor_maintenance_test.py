"""The remedies of vesperctl doctor for clocks, certificates and upgrades work (support/doctor_steps.py)."""

import contextlib
import http.server
import json
import pathlib
import shutil
import threading

from support.certificates import SecureCluster
from support.doctor_steps import advises, fault, is_healthy, obey, patient, restart, single
from support.harness import CALM, ask, check, free_ports, main, run


def a_clock_is_wrong(programs):
    with patient(programs, *CALM) as (cluster, node), fault(cluster, node, "wrong-clock"):
        advises(cluster, f"The clock of n{node} is 90 s ahead", "Set the clock")


def a_certificate_expires_soon(programs):
    with patient(programs, kind=SecureCluster) as (cluster, _):
        cluster.authority.certs("node", "node", "127.0.0.1", "--renew", "--days", "3")
        remedy = advises(cluster, "The certificate of n0 expires within 3 days")
        cluster.authority.forge("client", "/CN=client", "clientAuth", days=-1)
        advises(cluster, "TLS fails", "the doctor's own")
        cluster.authority.certs("client", "client", "--renew")
        obey(cluster, remedy, DIR=cluster.authority.folder, NAME="node", HOST=["127.0.0.1"])


def the_authority_expires_soon(programs):
    with SecureCluster(programs, 3) as cluster:
        authority = cluster.authority
        used, new = pathlib.Path(authority.folder), pathlib.Path(cluster.dir, "new")
        shutil.rmtree(used)
        authority.certs("authority", "--days", "3")
        authority.certs("node", "node", "127.0.0.1")
        authority.certs("client", "client")
        cluster.use_scheme("https")
        cluster.start_all()
        cluster.put_until_done("kept", 1)

        remedy = advises(cluster, "The certificate of the authority expires within 3 days")
        obey(cluster, remedy, "certs authority", NEWDIR=new)
        with open(authority.file, "a") as trusted:
            trusted.write((new / "ca.crt").read_text())
        for kind in "node", "client":
            obey(cluster, remedy, f"certs {kind}", NEWDIR=new, NAME=kind, HOST=["127.0.0.1"])
            for file in new.glob(f"{kind}.*"):
                shutil.copy(file, used)
        shutil.copy(new / "ca.crt", used)
        cluster.use_scheme("https")
        is_healthy(cluster)


@contextlib.contextmanager
def reporting(cluster, node, **fields):
    """The address of a proxy that changes these fields in the node's /status. The proxy stands in for another release,
    or for a state that is too brief for a test to catch."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            reply = ask(cluster.addresses[node], self.command, self.path, sent or None)
            body = (json.dumps(reply.json | fields) if self.path == "/status" else reply.body).encode()
            self.send_response_only(reply.status)
            for name, value in (reply.headers | {"Content-Length": len(body), "Connection": "close"}).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)
        do_GET = do_POST = forward

    with http.server.ThreadingHTTPServer(("127.0.0.1", *free_ports(1)), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def a_node_runs_a_later_release(programs):
    """The proxy stands in for a node whose directory has the next format. A restart without the proxy ends that."""
    with patient(programs) as (cluster, node):
        later = cluster.status(node)["highest_version"] + 1
        with reporting(cluster, node, version="99.0.0", highest_version=later, format=later) as proxy:
            advises(cluster, "The nodes run different versions", "Finish the upgrade", proxy)
            advises(cluster, f"cannot take part in a cluster of version {later}", "Install the release", proxy)
            advises(cluster, f"version {later} was interrupted", "needs all members up", proxy)
        restart(cluster, node)


def a_raise_is_due_or_was_interrupted(programs):
    with single(programs) as cluster:
        later = cluster.status(0)["highest_version"] + 1
        with reporting(cluster, 0, highest_version=later) as proxy:
            said = run([programs.vesperctl, "doctor", proxy]).stdout
            check(f"raise it to {later} for good: vesperctl raise-version" in said, said)
        with reporting(cluster, 0, highest_version=later, format=later) as proxy:
            obey(cluster, advises(cluster, "was interrupted", "vesperctl raise-version", proxy))


if __name__ == "__main__":
    main([a_clock_is_wrong, a_certificate_expires_soon, the_authority_expires_soon, a_node_runs_a_later_release,
          a_raise_is_due_or_was_interrupted])
