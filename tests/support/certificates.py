"""Authorities and certificates for the tests, and a cluster that uses them."""

import pathlib
import ssl

from support import harness
from support.harness import Cluster, check, run


def must(command, **options):
    done = run(command, **options)
    check(done.returncode == 0, f"{command}: {done.stdout}{done.stderr}")
    return done.stdout


class Authority:
    """Has the certificates `node`, for 127.0.0.1, and `client`."""

    def __init__(self, programs, folder):
        self.programs, self.folder, self.file = programs, folder, f"{folder}/ca.crt"
        self.certs("authority")
        self.certs("node", "node", "127.0.0.1")
        self.certs("client", "client")

    def certs(self, kind, *words):
        must([self.programs.vesperctl, "certs", kind, self.folder, *words])

    def forge(self, name, subject, uses, days=1):
        """A certificate for 127.0.0.1 that vesperctl would not make."""
        certificate, key = self.pair(name)
        request = must(["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-keyout", key, "-subj", subject, "-addext", f"extendedKeyUsage={uses}",
                        "-addext", "subjectAltName=IP:127.0.0.1"])
        must(["openssl", "x509", "-req", "-CA", self.file, "-CAkey", self.pair("ca")[1], "-copy_extensions", "copy",
              "-days", days, "-out", certificate], input=request)
        return self.pair(name)

    def pair(self, name):
        return f"{self.folder}/{name}.crt", f"{self.folder}/{name}.key"

    def options(self, pair, prefix="--"):
        """For vesperd, vesperctl, etcdctl and curl."""
        return [prefix + "cacert", self.file, *([prefix + "cert", pair[0], prefix + "key", pair[1]] if pair else [])]

    def context(self, pair):
        context = ssl.create_default_context(cafile=self.file)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        if pair:
            context.load_cert_chain(*pair)
        return context

    def texts_for_grpc(self):
        return [pathlib.Path(file).read_bytes() for file in (self.file, *reversed(self.pair("client")))]


class SecureCluster(Cluster):
    def __init__(self, programs, nodes, spare=0, scheme="https", options=()):
        super().__init__(programs, nodes, spare)
        self.options = options  # of every node
        self.authority = Authority(programs, f"{self.dir}/certs")
        self.client = self.authority.options(self.authority.pair("client"))
        self.pairs = {}  # of the nodes that do not use the certificate `node`
        self.use_scheme(scheme)

    def use_scheme(self, scheme):
        for addresses in (self.addresses, self.spare):
            addresses[:] = [scheme + address[address.index(":"):] for address in addresses]
        with open(self.ip_list, "w") as file:
            file.write("\n".join(self.addresses[:self.founders]))
        self.use_context(self.authority.context(self.authority.pair("client")))

    def use_context(self, context):
        harness.TLS_CONTEXTS.update(dict.fromkeys(self.addresses + self.spare, context))

    def start(self, node, *options, **more):
        options += self.options
        # Without this machine's settings, which may be safer than those of OpenSSL.
        more["environment"] = {"OPENSSL_CONF": "/dev/null", **(more.get("environment") or {})}
        if self.addresses[node].startswith("https"):
            options += tuple(self.authority.options(self.pairs.get(node, self.authority.pair("node"))))
        return super().start(node, *options, **more)
