"""What a service manager and a monitoring system see of a node: its configuration file, its log and its metrics."""

import json
import pathlib
import re
import socket

import h2.events
from etcd3.etcdrpc import rpc_pb2 as pb

from grpc_test import Connection, framed
from support.certificates import SecureCluster
from support.etcd_client import Client, error_of, started
from support.harness import CALM, PATIENCE, PATIENCE_MS, Cluster, ask, check, check_equal, get, main, run, wait_until
from users_test import b64, post

ALERTS = pathlib.Path(__file__).resolve().parents[2] / "apps/packaging/etc/alerts.yml"


def metrics_of(address):
    lines = ask(address, "GET", "/metrics").body.splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))}


def a_node_reads_its_file_tells_systemd_and_logs_json(programs):
    with Cluster(programs, 1) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(f"{cluster.dir}/notify")
        systemd.settimeout(PATIENCE)
        file = pathlib.Path(cluster.dir, "vesperd.conf")
        file.write_text(f'id = 0\nip-list-file = "{cluster.ip_list}"\ndata-dir = "{cluster.data_dir(0)}"\nlog-format = "json"\n')
        with open(cluster.log_file(0), "w") as log:
            cluster.processes[0] = cluster.spawn([programs.vesperd, "--config", file, "--insecure"], stderr=log,
                                                 env={"NOTIFY_SOCKET": systemd.getsockname()})
        check_equal(systemd.recv(100), b"READY=1", "the first message")
        check_equal(ask(cluster.addresses[0], "GET", "/livez").status, 200, "it serves when it says so")
        cluster.put_done("key", 1)
        check_equal((cluster.terminate(0), systemd.recv(100)), (0, b"STOPPING=1"), "the end")
        lines = [json.loads(line) for line in cluster.log(0).splitlines()]
        check_equal({tuple(line) for line in lines}, {("time", "level", "node", "term", "index", "event", "message")}, "fields")
        check(any(line["event"] == "role" and "lead" in line["message"] and line["term"] == 1 for line in lines), lines)

        file.write_text(file.read_text() + "data-directory = 1\n")
        refused = run([programs.vesperd, "--config", file])
        check(refused.returncode == 2 and str(file) in refused.stderr and "data-directory" in refused.stderr, refused)


def the_metrics_count_requests_and_have_what_the_alerts_need(programs):
    with SecureCluster(programs, 1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        cluster.put_done("key", 0)
        before = metrics_of(at)
        for number in range(5):
            cluster.put_done("key", number)
            post(at, "kv/put", {}, key=b64("other"))
            get(at, "key")
        after = metrics_of(at)
        more = {name: after[name] - before[name] for name in before}
        check_equal(more["vesper_request_duration_seconds_count"], 15, "requests")
        for name in ("vesper_commit_duration_seconds_count", "etcd_disk_wal_fsync_duration_seconds_count"):
            check(10 <= more[name] <= 25, f"{name} grew by {more[name]} for 10 writes")
        wait_until(lambda: sum(second[0] for second in ask(at, "GET", "/status?recent").json["recent"]) >= 16, "by seconds")
        needed = set(re.findall(r"\b(?:etcd|vesper)_\w+", ALERTS.read_text()))
        check(len(needed) > 5, needed)
        check_equal(needed - {name.partition("{")[0] for name in after}, set(), "metrics that only the alerts know")


def what_etcds_alerts_and_dashboard_read_is_measured(programs):
    with started(programs, 2, *CALM, "--snapshot-entries", "3") as (cluster, leader):
        client, other = Client(cluster, leader), f'"{2 - leader}"'
        watch = client.watch.Watch(iter([pb.WatchRequest(create_request={"key": b"w"})]))
        next(watch)
        for _ in range(5):
            client.put(b"k", bytes(10_000))
        client.kv.Txn(pb.TxnRequest(success=[{"request_range": {"key": b"k"}}, {"request_delete_range": {"key": b"x"}}]))
        size = client.maintenance.Status(pb.StatusRequest()).dbSize
        failures = f"etcd_network_peer_sent_failures_total{{To={other}}}"
        active = f'etcd_network_active_peers{{Local="{leader + 1}",Remote={other}}}'
        put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"'
        exact = {"etcd_server_has_leader": 1, "etcd_server_proposals_failed_total": 0, active: 1,
                 "etcd_mvcc_db_total_size_in_bytes": size, "etcd_mvcc_db_total_size_in_use_in_bytes": size,
                 "etcd_mvcc_put_total": 5, "etcd_mvcc_txn_total": 1, "etcd_mvcc_delete_total": 1, "etcd_mvcc_range_total": 1,
                 "etcd_debugging_mvcc_keys_total": 1, "etcd_debugging_mvcc_watcher_total": 1,
                 f"grpc_server_started_total{{{put}}}": 5, f'grpc_server_handled_total{{grpc_code="OK",{put}}}': 5,
                 f'grpc_server_handling_seconds_bucket{{{put},le="+Inf"}}': 5,
                 'grpc_server_started_total{grpc_method="LeaseKeepAlive",grpc_service="etcdserverpb.Lease",grpc_type="bidi_stream"}': 0}
        before = metrics_of(client.address)
        check_equal({name: before[name] for name in exact}, exact, "the counts")

        def wait_for_least(least):
            for name, value in least.items():
                wait_until(lambda: metrics_of(client.address)[name] >= value, name)

        wait_for_least({
            "etcd_server_leader_changes_seen_total": 1, "etcd_server_quota_backend_bytes": size,
            "etcd_server_proposals_committed_total": 6, "etcd_server_proposals_applied_total": 6,
            "etcd_network_client_grpc_received_bytes_total": 50_000, "etcd_network_client_grpc_sent_bytes_total": 10_000,
            f"etcd_network_peer_sent_bytes_total{{To={other}}}": 50_000, f"etcd_network_peer_received_bytes_total{{From={other}}}": 1,
            f'etcd_network_peer_round_trip_time_seconds_bucket{{To={other},le="+Inf"}}': 2,
            'etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"}': 5, 'etcd_disk_backend_commit_duration_seconds_bucket{le="+Inf"}': 1,
            "process_resident_memory_bytes": 1, "process_open_fds": 5, "process_max_fds": 5, "process_start_time_seconds": 1e9})
        cluster.kill(1 - leader)
        error_of(client.kv.Put, pb.PutRequest(key=b"k"), timeout=1)
        wait_for_least({failures: before[failures] + 1, "etcd_server_proposals_failed_total": 1})
        check_equal(metrics_of(client.address)[active], 0, "a dead member")


def wait_for_metrics(address, expected):
    for name, value in expected.items():
        wait_until(lambda: metrics_of(address)[name] == value, f"{name} is {value}")


def leases_events_and_compactions_are_counted(programs):
    with started(programs, 1, "--call-timeout", PATIENCE_MS) as (cluster, _):
        client = Client(cluster, 0)
        at = client.address
        for lease, seconds in (1, 1), (2, 600), (3, 600):
            client.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=seconds))
        error_of(client.lease.LeaseGrant, pb.LeaseGrantRequest(ID=2, TTL=600))
        client.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=3))
        list(client.lease.LeaseKeepAlive(pb.LeaseKeepAliveRequest(ID=lease) for lease in (2, 3)))
        watcher = Connection(at)
        watcher.call(framed(pb.WatchRequest(create_request={"key": b"k"}).SerializeToString()), "Watch/Watch")
        watcher.until(h2.events.DataReceived)
        client.put(b"k")
        watcher.until(h2.events.DataReceived)
        revision = client.put(b"k", bytes(200_000))  # more than the watcher's flow-control window
        wait_for_metrics(at, {"etcd_debugging_mvcc_events_total": 2, "etcd_debugging_mvcc_pending_events_total": 1})
        watcher.socket.close()
        client.kv.Compact(pb.CompactionRequest(revision=revision))
        ask(at, "POST", "/snapshot")
        wait_until(lambda: ask(at, "GET", "/health").status == 200, "the node is healthy")
        put = '{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}'
        watch = '{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"}'
        wait_for_metrics(at, {
            "etcd_debugging_lease_granted_total": 3, "etcd_debugging_lease_renewed_total": 1, "vesper_leases": 1,
            "etcd_debugging_lease_revoked_total": 2, "etcd_debugging_server_lease_expired_total": 1,
            "grpc_server_msg_received_total" + put: 2, "grpc_server_msg_sent_total" + put: 2,
            "grpc_server_msg_received_total" + watch: 1, "grpc_server_msg_sent_total" + watch: 3,
            "etcd_debugging_mvcc_pending_events_total": 0, "etcd_debugging_mvcc_db_compaction_keys_total": 1,
            "etcd_debugging_snap_save_total_duration_seconds_count": 1, "etcd_server_health_success": 1})
        found = metrics_of(at)
        check(found["process_virtual_memory_bytes"] > found["process_resident_memory_bytes"], "the virtual memory")


def failed_reads_and_health_checks_are_counted(programs):
    with started(programs, 2, "--call-timeout", "500") as (cluster, _):
        at = cluster.addresses[0]

        def read_without_quorum():
            """Raft gets the read only if the node has not yet noticed that its peer is gone."""
            cluster.resume(1)
            cluster.wait_settled()
            cluster.pause(1)
            check_equal(ask(at, "POST", "/v3/kv/range", {"key": b64("k")}).status, 503, "a read")
            return metrics_of(at)["etcd_server_read_indexes_failed_total"]
        wait_until(read_without_quorum, "a read index fails")
        check_equal(ask(at, "GET", "/health").status, 503, "the health check")
        wait_for_metrics(at, {"etcd_server_health_failures": 1, "etcd_server_health_success": 0})
        check(metrics_of(at)["etcd_server_slow_read_indexes_total"] >= 1, "the read is not counted")


if __name__ == "__main__":
    main([a_node_reads_its_file_tells_systemd_and_logs_json, the_metrics_count_requests_and_have_what_the_alerts_need,
          what_etcds_alerts_and_dashboard_read_is_measured, leases_events_and_compactions_are_counted,
          failed_reads_and_health_checks_are_counted])
