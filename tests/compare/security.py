"""Secures a cluster of vesper or etcd with RSA certificates of 2,048 bits, which kubeadm makes too, and with RBAC."""

import base64
import functools
import shutil
import tempfile

from support import nodes
from support.certificates import SecureCluster, must
from support.harness import ask, check

SUBJECTS = {"node": "/OU=vesper node/CN=node", "client": "/CN=client", "root": "/CN=root", "nameless": "/O=vesper"}


@functools.cache
def rsa_folder() -> str:
    folder = tempfile.mkdtemp()

    def make(name: str, subject: str, *options: str) -> None:
        must(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", subject, "-keyout", f"{name}.key",
              "-out", f"{name}.crt", *options], cwd=folder)
    make("ca", "/CN=ca", "-addext", "keyUsage=keyCertSign")
    for name, subject in SUBJECTS.items():
        uses = "serverAuth,clientAuth" if name == "node" else "clientAuth"
        make(name, subject, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:false",
             "-addext", f"extendedKeyUsage={uses}", "-addext", "subjectAltName=IP:127.0.0.1")
    return folder


def use_rsa(cluster: SecureCluster) -> None:
    """Replaces the certificates of a cluster that has not started."""
    shutil.copytree(rsa_folder(), cluster.authority.folder, dirs_exist_ok=True)
    # With RBAC, etcd's HTTP gateway refuses a certificate that has a common name.
    observer = "nameless" if isinstance(cluster, nodes.Etcd) else "root"
    cluster.use_context(cluster.authority.context(cluster.authority.pair(observer)))


def enable_rbac(cluster: SecureCluster, leader: int) -> None:
    """The certificate in cluster.client becomes a user who may read and write only below /registry/."""
    address = (cluster.http_addresses if isinstance(cluster, nodes.Etcd) else cluster.addresses)[leader]

    def call(path: str, **fields: object) -> None:
        reply = ask(address, "POST", f"/v3/auth/{path}", fields)
        check(reply.status == 200, f"{cluster.name}, auth/{path}: {reply}")
    for name in "root", "client":
        call("user/add", name=name, options={"no_password": True})
        call("role/add", name=name)
        call("user/grant", user=name, role=name)
    key, end = (base64.b64encode(each).decode() for each in (b"/registry/", b"/registry0"))
    call("role/grant", name="client", perm={"permType": "READWRITE", "key": key, "range_end": end})
    call("enable")
