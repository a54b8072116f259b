"""The programs that remarks_test.py runs under vesper-sim serve: daemons.py PROGRAM API [--fixed]

Each program injects a fault, and then makes one mistake, unless it gets --fixed. The clients of HTTP close their
connection after each request, as curl and urllib do."""

import base64
import contextlib
import http.client
import itertools
import json
import os
import signal
import sys
import time

MEMBERS = [each.removeprefix("http://") for each in os.environ["ETCD_ENDPOINTS"].split(",")]
KEY = "k"


class Refused(Exception):
    """The call has ended with an error."""


@contextlib.contextmanager
def exchange(method, path, body=None, token="", address=MEMBERS[0]):
    with contextlib.closing(http.client.HTTPConnection(address)) as link:
        try:
            link.request(method, path, body and json.dumps(body), {"Authorization": token} if token else {})
            reply = link.getresponse()
            if reply.status not in (200, 201):
                raise Refused(reply.read())
            yield reply
        except (OSError, http.client.HTTPException) as error:
            raise Refused(error) from error


def ask(*request, **options):
    with exchange(*request, **options) as reply:
        return json.load(reply)


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Json:
    """etcd's JSON API. The other clients replace the calls that their API has."""
    token = ""

    def post(self, path, **body):
        return ask("POST", "/v3/" + path, body, self.token)

    def put(self, key=KEY, lease=0):
        return int(self.post("kv/put", key=b64(key), lease=lease)["header"]["revision"])

    def read(self, revision=0):
        """Returns the revision after which a watch must begin."""
        return int(self.post("kv/range", key=b64(KEY), revision=revision)["header"]["revision"])

    def watch(self, after=None):
        """Lasts until the member cancels the watch, or the stream breaks."""
        request = {"create_request": {"key": b64(KEY), "start_revision": 0 if after is None else after + 1}}
        with contextlib.suppress(Refused), exchange("POST", "/v3/watch", request, self.token) as stream:
            any(json.loads(line).get("result", {}).get("canceled") for line in stream)

    def grant(self):
        return int(self.post("lease/grant", TTL=60)["ID"])

    def register(self):
        lease = self.grant()
        self.put(lease=lease)
        return lease

    def renew(self, lease):
        return "TTL" in self.post("lease/keepalive", ID=lease)["result"]

    def log_in(self):
        self.token = ""
        self.token = self.post("auth/authenticate", name="root", password="secret")["token"]


class Kv(Json):
    """/kv and /watch."""

    def read(self, revision=0):
        page = f"&start={KEY}&revision={revision}" if revision else ""
        return ask("GET", f"/kv?prefix={KEY}{page}", token=self.token)["revision"]

    def watch(self, after=None):
        self.watch_keys("prefix", after)

    def grant(self):
        ask("PUT", f"/kv/{KEY}?ttl=60")

    register = grant

    def renew(self, lease):
        return succeeds(ask, "POST", f"/kv/{KEY}?renew")

    def watch_keys(self, parameter, after):
        path = f"/watch?{parameter}={KEY}" + ("" if after is None else f"&after={after}")
        with contextlib.suppress(Refused), exchange("GET", path, token=self.token) as stream:
            stream.read()


class Request(Kv):
    """/request, which has no watch of its own."""

    def read(self, revision=0, address=MEMBERS[0]):
        ask("GET", f"/request?key={KEY}", token=self.token, address=address)
        return 1  # the reply has no revision

    def watch(self, after=None):
        self.watch_keys("key", after)


class Grpc(Json):
    def __init__(self):
        import grpc  # only here, because these imports are slow
        from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
        channel = grpc.insecure_channel(MEMBERS[0])
        self.error, self.pb = grpc.RpcError, rpc_pb2
        self.kv, self.leases = rpc_pb2_grpc.KVStub(channel), rpc_pb2_grpc.LeaseStub(channel)
        self.watches = rpc_pb2_grpc.WatchStub(channel)

    def call(self, method, request):
        try:
            return method(request, metadata=[("token", self.token)] if self.token else [], wait_for_ready=True)
        except self.error as error:
            raise Refused(error) from error

    def read(self, revision=0):
        return self.call(self.kv.Range, self.pb.RangeRequest(key=KEY.encode(), revision=revision)).header.revision

    def watch(self, after=None):
        wanted = {"key": KEY.encode(), "start_revision": 0 if after is None else after + 1}
        stream = self.call(self.watches.Watch, iter([self.pb.WatchRequest(create_request=wanted)]))
        with contextlib.suppress(self.error):
            any(reply.canceled for reply in stream)
        stream.cancel()

    def renew(self, lease):
        return next(self.call(self.leases.LeaseKeepAlive, iter([self.pb.LeaseKeepAliveRequest(ID=lease)]))).TTL > 0


def inject(fault, method, **more):
    address = os.environ["VESPER_CONTROL"].removeprefix("http://")
    ask("POST", "/fault", {"do": fault, "on_call": {"method": method}, **more}, address=address)


def succeeds(call, *arguments):
    with contextlib.suppress(Refused):
        call(*arguments)
        return True
    return False


def for_ever():
    while True:
        yield
        time.sleep(0.5)


def lose_watch(api, fault, method):
    """Returns the revision of a read. The watch after that read has ended before it has delivered a put."""
    revision = api.read()
    api.put()
    inject(fault, method)
    api.watch(revision)
    return revision


def stops_after_compaction(api, is_fixed):
    lose_watch(api, "compact", "Watch")
    if is_fixed:
        api.watch(api.read())


def watches_from_now_after_compaction(api, is_fixed):
    lose_watch(api, "compact", "Watch")
    api.watch(api.read() if is_fixed else None)


def watches_from_now_after_break(api, is_fixed):
    revision = lose_watch(api, "lose_reply", "WatchEvents")
    api.watch(revision if is_fixed else None)


def takes_redirect_for_read(api, is_fixed):
    lose_watch(api, "lose_reply", "WatchEvents")
    leader = ask("GET", f"/request?key={KEY}", address=MEMBERS[1])["payload"]["message"]
    if is_fixed:
        api.read(address=leader.removeprefix("http://"))
    api.watch()


def watches_from_now_after_read(api, is_fixed):
    inject("lose_reply", "Put")  # so the program does not know of its own put
    revision = api.read()
    succeeds(api.put)
    api.watch(revision if is_fixed else None)


def repeats_compacted_watch(api, is_fixed):
    revision = lose_watch(api, "compact", "Watch")
    for _ in for_ever():
        api.watch(api.read() if is_fixed else revision)


def repeats_compacted_read(api, is_fixed):
    revision = api.put()
    inject("compact", "Range")
    for _ in for_ever():
        if not succeeds(api.read, revision) and is_fixed:
            revision = api.read()


def keeps_revision_after_restore(api, is_fixed):
    for _ in range(3):
        api.put()
    revision = api.read()
    inject("restore", "Put", **{"for": "100ms"})
    for _ in for_ever():
        with contextlib.suppress(Refused):
            if api.put("other") <= revision:
                break
    api.watch(api.read() if is_fixed else revision)


def renews_ended_lease(api, is_fixed):
    lease = api.grant()
    inject("end_lease", "LeaseKeepAlive")
    for _ in for_ever():
        if not api.renew(lease) and is_fixed:
            lease = api.grant()


def stops_after_end_of_lease(api, is_fixed):
    lease = api.register()
    inject("end_lease", "LeaseKeepAlive")
    assert not api.renew(lease)
    if is_fixed:
        api.register()


def lose_token(api, is_fixed):
    api.post("auth/user/add", name="root", password="secret")
    api.post("auth/user/grant", user="root", role="root")
    with exchange("POST", "/v3/auth/enable"):
        api.log_in()
    inject("error", "Put", error="invalid_token")
    assert not succeeds(api.put)
    if is_fixed:
        api.log_in()


def reads_with_old_token(api, is_fixed):
    lose_token(api, is_fixed)
    for _ in for_ever():
        succeeds(api.read)


def watches_with_old_token(api, is_fixed):
    lose_token(api, is_fixed)
    # Exits after 20 s, because --run-for would wait two minutes for a watch that succeeds.
    for _ in itertools.islice(for_ever(), 41):
        api.watch()
    sys.exit()


def main():
    api = {"grpc": Grpc, "v3": Json, "kv": Kv, "request": Request}[sys.argv[2]]()
    if sys.argv[1] == "stops_after_compaction":
        # A read during shutdown comes too late to count as a recovery from the cancelled watch.
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(api.read()))
    print("started", flush=True)
    globals()[sys.argv[1]](api, "--fixed" in sys.argv)
    time.sleep(600)


main()
