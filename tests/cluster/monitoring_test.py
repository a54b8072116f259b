"""What a service manager and a monitoring system see of a node: its configuration file, its log and its metrics."""

import json
import pathlib
import re
import socket

from certificates import SecureCluster
from harness import PATIENCE, Cluster, ask, check, check_equal, get, main, run, wait_until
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


if __name__ == "__main__":
    main([a_node_reads_its_file_tells_systemd_and_logs_json, the_metrics_count_requests_and_have_what_the_alerts_need])
