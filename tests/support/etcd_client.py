"""A gRPC client of one node, for the tests of etcd's API."""

import contextlib

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb
from etcd3.etcdrpc import rpc_pb2_grpc as stubs

from support.harness import PATIENCE, Cluster, Failure

ALL = {"key": b"\0", "range_end": b"\0"}


class Client:
    def __init__(self, cluster, node):
        self.address = cluster.addresses[node]
        scheme, host = self.address.split("://")
        options = [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1)]
        if scheme == "https":
            channel = grpc.secure_channel(host, grpc.ssl_channel_credentials(*cluster.authority.texts_for_grpc()), options)
        else:
            channel = grpc.insecure_channel(host, options)
        self.channel = channel
        self.members, self.maintenance = stubs.ClusterStub(channel), stubs.MaintenanceStub(channel)
        self.kv, self.lease, self.watch = stubs.KVStub(channel), stubs.LeaseStub(channel), stubs.WatchStub(channel)

    def put(self, key, value=b"v", **more):
        return self.kv.Put(pb.PutRequest(key=key, value=value, **more), timeout=PATIENCE).header.revision

    def range(self, key, **more):
        return self.kv.Range(pb.RangeRequest(key=key, **more), timeout=PATIENCE)


@contextlib.contextmanager
def started(programs, nodes, *options):
    with Cluster(programs, nodes) as cluster:
        for node in range(nodes):
            cluster.start(node, *options)
        yield cluster, cluster.wait_settled()


def error_of(call, *arguments, **more):
    try:
        call(*arguments, **more)
    except grpc.RpcError as error:
        return f"{error.code().name} {error.details().removeprefix('etcdserver: ')}"
    raise Failure("the call succeeded")


def cause_of(call, *arguments):
    """The trailer vesper-cause of a call that must fail."""
    try:
        call(*arguments)
    except grpc.RpcError as error:
        return dict(error.trailing_metadata()).get("vesper-cause", "")
    raise Failure("the call succeeded")
