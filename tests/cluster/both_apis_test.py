"""Five nodes lose their leader, and keep what was written through the REST API and through etcd's API."""

import grpc

from support.etcd_client import Client
from support.harness import Cluster, check, check_equal, main, wait_until


def etcd_put(client, key, value):
    """Repeats the put during an election. Each attempt writes the same value, so a repetition does no harm."""
    def tried():
        try:
            return client.put(key.encode(), value.encode())
        except grpc.RpcError as error:
            check_equal(error.code(), grpc.StatusCode.UNAVAILABLE, f"the error of a put: {error}")
            return None
    wait_until(tried, f"a put of {key} that succeeds")


def both_apis_keep_their_writes_through_a_failover(programs):
    written = {}
    with Cluster(programs) as cluster:
        def write(node, when):
            cluster.put_until_done(f"rest {when}", f"{when} by /request")
            etcd_put(Client(cluster, node), f"etcd {when}", f"{when} by gRPC")
            written.update({f"rest {when}": f"{when} by /request", f"etcd {when}": f"{when} by gRPC"})

        cluster.start_all()
        old = cluster.wait_settled()
        write(cluster.follower_of(old), "before")
        cluster.kill(old)
        write(cluster.follower_of(old), "after")
        check(cluster.wait_leader() != old, "another node leads")
        cluster.start(old)
        cluster.wait_settled()

        for key, value in written.items():
            check_equal(cluster.get_until_answered(key).json["payload"]["value"], value, f"{key} at /request")
        for node in range(5):
            found = Client(cluster, node).range(b"a", range_end=b"z").kvs
            check_equal({each.key.decode(): each.value.decode() for each in found}, written, f"the keys at n{node}")


main([both_apis_keep_their_writes_through_a_failover], calm=True)
