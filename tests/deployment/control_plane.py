"""Sets up a Kubernetes control plane: kubeadm's files, a cluster of etcd or vesper, and the Kubernetes servers."""

import base64
import concurrent.futures
import http.client
import json
import pathlib
import ssl
import threading

import yaml

from support.harness import ask, check
from support.parts import KUBERNETES
from testbed import NETWORK, PATIENCE, Etcdctl, eventually, kill, must, wait_ready

MAPS = "/api/v1/namespaces/default/configmaps"
EVENTS = "/api/v1/namespaces/default/events"
AN_EVENT = {"involvedObject": {"kind": "Pod", "name": "any", "namespace": "default"}}
ADDRESS = f"{NETWORK}254"


class Machine:
    """The files of one control-plane node. They are in a folder that kubeadm uses as its root directory (--rootfs)."""

    def __init__(self, name, address=ADDRESS, enter=()):
        self.name, self.address, self.enter, self.root = name, address, enter, pathlib.Path(name).resolve()
        self.etc, self.pki = self.root / "etc/kubernetes", self.root / "etc/kubernetes/pki"
        (self.pki / "etcd").mkdir(parents=True)
        (self.root / "proc").mkdir()
        self.registration = {"nodeRegistration": {"name": name, "criSocket": "unix:///none"}}
        self.endpoint = {"localAPIEndpoint": {"advertiseAddress": address}}

    def configure(self, **kinds):
        documents = [{"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": kind, **kinds[kind]} for kind in kinds]
        (self.root / "kubeadm.yaml").write_text(yaml.safe_dump_all(documents))

    def kubeadm(self, words):
        return [*self.enter, "unshare", f"--mount-proc={self.root}/proc", "kubeadm", "--rootfs", self.root,
                *words.split()]

    def phases(self, workflow, *phases):
        for phase in phases:
            must(*self.kubeadm(f"{workflow} phase {phase} --config /kubeadm.yaml"))

    def init(self, **cluster):
        self.configure(InitConfiguration=self.registration | self.endpoint, ClusterConfiguration={
            "kubernetesVersion": KUBERNETES, "controlPlaneEndpoint": f"{self.address}:6443", **cluster})
        self.phases("init", "certs all", "kubeconfig super-admin")
        return self

    def etcdctl(self, *endpoints):
        return Etcdctl(endpoints, self.pki / "etcd/ca.crt", self.pki / "apiserver-etcd-client")


class Store:
    """Members on loopback, with kubeadm's certificates. `program` is etcd or vesperd: both get the same flags."""

    def __init__(self, bed, machine, name, program, size=3):
        self.bed, self.machine, self.name, self.program, self.members = bed, machine, name, program, range(size)
        self.urls, self.peers = ([f"https://127.0.0.1:{port + i}" for i in self.members] for port in (2100, 2200))
        self.probes = [f"http://127.0.0.1:{2300 + i}" for i in self.members]
        self.etcdctl, self.processes = machine.etcdctl(self.urls[0]), {}

    def identity(self, member):
        """Returns the flags that identify `member`. Both the server and a snapshot restore take these flags."""
        return [f"--name=m{member}", f"--data-dir={self.name}-{member}",
                f"--initial-advertise-peer-urls={self.peers[member]}",
                "--initial-cluster=" + ",".join(f"m{i}={self.peers[i]}" for i in self.members)]

    def start(self, *members, flags=()):
        pki = self.machine.pki / "etcd"
        tls = [f"--{side}{flag}" for side, file in (("", "server"), ("peer-", "peer")) for flag in (
            f"cert-file={pki / file}.crt", f"key-file={pki / file}.key", f"trusted-ca-file={pki}/ca.crt",
            "client-cert-auth")]
        for i in members or self.members:
            self.processes[i] = self.bed.spawn(
                f"{self.name}-{i}", self.program, *self.identity(i), *tls, f"--listen-client-urls={self.urls[i]}",
                f"--advertise-client-urls={self.urls[i]}", f"--listen-peer-urls={self.peers[i]}",
                f"--listen-metrics-urls={self.probes[i]}", "--election-timeout=2000",
                "--experimental-watch-progress-notify-interval=5s", *(flag.format(member=i) for flag in flags))
        for i in members or self.members:
            wait_ready(self.processes[i], lambda: ask(self.probes[i], "GET", "/readyz").status == 200, self.name)
        return self

    def stop(self):
        kill(*self.processes.values())

    def leader(self):
        def leads(member):
            return "\netcd_server_is_leader 1" in ask(self.probes[member], "GET", "/metrics").body
        return eventually(lambda: [*filter(leads, self.members)], "a leader")[0]


class Apiserver:
    def __init__(self, bed, machine, endpoints, *options):
        self.bed, self.address, pki = bed, machine.address, machine.pki
        self.kubeconfig = machine.etc / "super-admin.conf"
        user = yaml.safe_load(self.kubeconfig.read_text())["users"][0]["user"]
        (pki / "admin.pem").write_bytes(b"".join(map(base64.b64decode, user.values())))
        self.tls = ssl.create_default_context(cafile=pki / "ca.crt")
        self.tls.load_cert_chain(pki / "admin.pem")
        self.process = bed.spawn(
            "apiserver", *machine.enter, "kube-apiserver", f"--advertise-address={self.address}",
            "--etcd-servers=" + ",".join(endpoints), "--etcd-cafile=etcd/ca.crt",
            "--etcd-certfile=apiserver-etcd-client.crt", "--etcd-keyfile=apiserver-etcd-client.key",
            "--tls-cert-file=apiserver.crt", "--tls-private-key-file=apiserver.key", "--client-ca-file=ca.crt",
            "--service-account-issuer=https://localhost", "--service-account-key-file=sa.pub",
            "--service-account-signing-key-file=sa.key", "--service-cluster-ip-range=10.96.0.0/24",
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition", *options, cwd=pki)
        wait_ready(self.process, lambda: self.send("GET", "/readyz").status == 200
                   and self.get("/api/v1/namespaces/default"), "the apiserver")

    def start(self, program, *options):
        """Starts kube-controller-manager or kube-scheduler as a client of this apiserver."""
        return self.bed.spawn(program, program, "--kubeconfig", self.kubeconfig, "--secure-port=0",
                              "--leader-elect-lease-duration=90s", "--leader-elect-renew-deadline=60s", *options)

    def start_controllers(self, *names):
        return self.start("kube-controller-manager", "--controllers=" + ",".join(names))

    def connect(self):
        return http.client.HTTPSConnection(self.address, 6443, context=self.tls, timeout=PATIENCE)

    def send(self, method, path, body=None, connection=None):
        connection = connection or self.connect()
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return connection.getresponse()

    def call(self, method, path, body=None, connection=None):
        reply = self.send(method, path, body, connection)
        text = reply.read()
        check(reply.status < 300, f"{method} {path}: {reply.status} {text[:400]}")
        return json.loads(text)

    def get(self, path):
        return self.call("GET", path)

    def create(self, path, name, connection=None, **fields):
        return self.call("POST", path, {"metadata": {"name": name}, **fields}, connection)

    def create_many(self, path, prefix, count, **fields):
        def create_share(first):
            connection = self.connect()
            for number in range(first, count, 8):
                self.create(path, f"{prefix}-{number:04}", connection, **fields)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(create_share, range(8)))

    def objects(self, path):
        """Lists the objects at `path` page by page, and returns a dict from name to object."""
        found, token = {}, ""
        while token is not None:
            page = self.get(f"{path}?limit=300&continue={token}")
            found |= {each["metadata"]["name"]: each for each in page["items"]}
            token = page["metadata"].get("continue")
        return found

    def watch(self, path):
        """Returns a list that gets the type and the name of each later change."""
        since, events = self.get(f"{path}?limit=1")["metadata"]["resourceVersion"], []
        reply = self.send("GET", f"{path}?watch=1&resourceVersion={since}")

        def read():
            try:
                for event in map(json.loads, reply):
                    events.append((event["type"], event["object"]["metadata"].get("name")))
            except (OSError, http.client.HTTPException) as error:
                events.append(("BROKEN", repr(error)))
        threading.Thread(target=read, daemon=True).start()
        return events
