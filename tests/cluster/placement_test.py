"""Where deployments of etcd put a member: its sockets, ports, addresses and directories."""

import json
import os
import pathlib
import re
import shutil
import socket
import subprocess

from support.certificates import must
from support.etcd_deployment import CALL, CHANGE, SECRET, UPGRADE, Deployment, flags, status_at, yaml
from support.harness import ETCDCTL, PATIENCE, ask, check, check_equal, free_ports, main, run, wait_until

ETCDUTL = ["etcdutl"] if shutil.which("etcdutl") else ETCDCTL  # etcd 3.4 has only one tool


def everywhere(url):
    return url.replace("127.0.0.1", "0.0.0.0")


def check_kept(cluster, node=0):
    check_equal(cluster.ctl(node, "get", "a"), "a\n1\n", "the key")


def a_single_member_without_a_secret_admits_no_peer(programs):
    with Deployment(programs, 2, founders=1) as cluster:
        reachable = "--listen-peer-urls=" + everywhere(cluster.peers[0])
        add = ["member", "add", "m1", "--peer-urls", cluster.peers[1]]
        cluster.serve(reachable)
        cluster.ctl(0, "put", "a", "1")
        for said in (run([*ETCDCTL, "--endpoints", cluster.addresses[0], *add]).stderr,
                     ask(cluster.addresses[0], "POST", "/members", {"add": cluster.peers[1]}).body):
            check("VESPER_PEER_SECRET" in said, said)
        check_equal(status_at(cluster.peers[0], "/members", None, "POST", CHANGE), 403, "a change at the peer port")
        cluster.kill(0)
        cluster.serve(reachable, environment=SECRET)
        cluster.ctl(0, *add)
        cluster.serve(nodes=[1], environment=SECRET)
        check_kept(cluster, 1)
        cluster.kill(0)
        cluster.refuses([*cluster.words(), reachable], "the cluster has several members", status=1)


def a_changed_wal_dir_or_volume_gives_no_empty_store(programs):
    with Deployment(programs) as cluster:
        cluster.serve(f"--wal-dir={cluster.data_dir(0)}/wal")
        cluster.ctl(0, "put", "a", "1")
        for folder in "", "disk/wal":
            cluster.kill(0)
            cluster.serve("--wal-dir=" + folder)
            check_kept(cluster)
        wait_until(pathlib.Path(cluster.dir, "disk/wal/vesper-wal-is-in-data-dir").exists, "it leaves its marker")
        cluster.kill(0)
        shutil.rmtree(cluster.data_dir(0))
        cluster.refuses([*cluster.words(), "--wal-dir=disk/wal"], "Check --data-dir and its volume", status=1)
        pathlib.Path(cluster.dir, "disk/0000000000000003-0000000000000100.wal").touch()
        cluster.refuses([*cluster.words(), "--wal-dir=disk"], "is a WAL of etcd", status=1)
        shutil.rmtree(cluster.dir + "/disk")
        cluster.serve("--wal-dir=disk/wal")


def a_restore_of_etcdutl_with_a_wal_dir_is_converted(programs):
    with Deployment(programs) as cluster:
        cluster.serve()
        cluster.ctl(0, "put", "a", "1")
        cluster.ctl(0, "snapshot", "save", "saved")
        cluster.kill(0)
        shutil.rmtree(cluster.data_dir(0))
        must([*ETCDUTL, "snapshot", "restore", "saved", "--wal-dir=wal", "--name=m0", "--data-dir", cluster.data_dir(0),
              "--initial-cluster=m0=" + cluster.peers[0], "--initial-advertise-peer-urls", cluster.peers[0]],
             cwd=cluster.dir)
        cluster.refuses(cluster.words(), "the same --wal-dir", status=1)
        for name in ("member/snap/notes", "members"):  # the conversion would delete these
            mine = pathlib.Path(cluster.data_dir(0), name)
            mine.write_text("mine")
            cluster.refuses([*cluster.words(), "--wal-dir=wal"], f"vesper has not written {mine}", status=1)
            mine.unlink()
        cluster.serve("--wal-dir=wal")
        check_kept(cluster)
        check_equal(list(pathlib.Path(cluster.dir).glob("wal/*.wal")), [], "what is left of etcd's WAL")


def the_flags_of_kubernetes_integration_tests_work(programs):
    with Deployment(programs) as cluster:
        os.mkdir(cluster.data_dir(0))
        path = cluster.data_dir(0) + "/etcd.sock"
        cluster.addresses[0] = "unix://" + path
        words = flags({"data-dir": cluster.data_dir(0), "listen-client-urls": cluster.addresses[0],
                       "advertise-client-urls": "http://127.0.0.111:0", "listen-peer-urls": "http://127.0.0.1:0",
                       "log-level": "warn", "quota-backend-bytes": 8 << 30, "listen-metrics-urls": cluster.monitors[0]})
        cluster.launch(0, words)
        cluster.wait_ready(0)
        cluster.refuses([*words, "--data-dir=second"], "another process or file has this path", status=1)
        cluster.ctl(0, "put", "a", "1")
        cluster.kill(0)
        cluster.launch(0, words)
        cluster.wait_ready(0)
        check_kept(cluster)
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(PATIENCE)
            link.connect(path)
            link.sendall(b"PUT /request HTTP/1.1\r\nHost: x\r\nContent-Length: 2000000\r\n\r\n" + bytes(2_000_000))
            check_equal(link.recv(12), b"HTTP/1.1 413", "the reply to a body that is discarded")
        check(cluster.terminate(0) == 0 and not os.path.exists(path), "a stop removes the socket")


def a_unix_socket_has_tls_and_replaces_no_other_file(programs):
    with Deployment(programs, clients="https") as cluster, socket.socket(socket.AF_UNIX) as starting:
        starting.bind(cluster.dir + "/bound")
        for path, said in ("root.key", "has this path"), ("bound", "has this path"), ("x" * 108, "at most 107 bytes"):
            cluster.refuses([*cluster.words(), "--listen-client-urls=unixs://" + path], said, status=1)
        cluster.serve("--listen-client-urls=unixs://localhost:0", "--advertise-client-urls=",
                      "--listen-peer-urls=unix://p", "--initial-advertise-peer-urls=unix://p",
                      "--initial-cluster=m0=unix://p")
        curl = ["curl", "-fk", "--unix-socket", "localhost:0", "https://localhost/members"]
        members = json.loads(must([*curl, *cluster.client], cwd=cluster.dir))["members"]
        check_equal(members[0]["name"], "m0", "the member")
        check(run(curl, cwd=cluster.dir).returncode != 0, "a client without a certificate is served")


def the_default_client_url_has_a_real_host_and_port(programs):
    with Deployment(programs) as cluster:
        cluster.serve("--listen-client-urls=http://0.0.0.0:0", "--advertise-client-urls=")
        port = wait_until(lambda: re.search(r":(\d+) for clients", cluster.log(0)), "the log has the port")[1]
        cluster.addresses[0] = "http://127.0.0.1:" + port
        wait_until(lambda: cluster.addresses[0] in cluster.ctl(0, "member", "list"), "it is advertised")


def one_port_serves_http_and_https(programs):
    with Deployment(programs, clients="https") as cluster:
        secure, plain = cluster.addresses[0], "http" + cluster.addresses[0][5:]
        cluster.serve(f"--listen-client-urls={plain},{secure}")
        must([*ETCDCTL, "--endpoints", plain, "put", "a", "1"])
        check_kept(cluster)
        check_equal([status_at(plain, "/version"), status_at(secure, "/version"),
                     status_at(secure, "/version", cluster.context())], [200, 200, None], "who is served")


def http_urls_leave_only_grpc_at_the_other_port(programs):
    with Deployment(programs) as cluster:
        url = f"http://127.0.0.1:{free_ports(1)[0]}"
        cluster.serve("--listen-client-http-urls=" + url)
        cluster.ctl(0, "put", "a", "1")
        for path in "/metrics", "/health", "/status":
            check_equal([status_at(each, path) for each in (url, cluster.addresses[0])], [200, 404], path)
        check("leader: n0" in must([programs.vesperctl, "status", url]), "the status")


def a_moved_member_updates_its_own_address(programs):
    with Deployment(programs, 3, peers="https") as cluster:
        cluster.serve(environment=SECRET)
        cluster.ctl(0, "put", "a", "1")
        cluster.kill(2)
        old = cluster.words(2)
        cluster.peers[2] = cluster.peers[2].replace("127.0.0.3", "127.0.0.9")
        moved = cluster.sign("m2", "peers", host="127.0.0.9")
        check_equal([status_at(cluster.peers[0], "/members", moved, "POST", {"move": [2], "to": cluster.peers[2]}),
                     status_at(cluster.peers[0], CALL.replace("from=1", "from=7") + cluster.peers[2], moved,
                               headers=UPGRADE)], [403, 403], "without the secret, and as no member")
        cluster.launch(2, cluster.words(2), SECRET)
        wait_until(lambda: cluster.status(2), "it runs")
        wait_until(lambda: "leader" in (cluster.status(0)["role"], cluster.status(1)["role"]), "another member leads")
        cluster.ctl(2, "member", "update", "3", "--peer-urls", cluster.peers[2])
        check_kept(cluster, 2)
        check(cluster.peers[2] in cluster.ctl(2, "member", "list"), "the new URL")

        cluster.terminate(2)
        cluster.launch(2, [*(word.replace("https:", "http:") for word in old),
                           "--listen-peer-urls=" + cluster.peers[2]], SECRET)
        cluster.wait_ready(2)  # with the old host and scheme in the initial flags


def the_initial_cluster_may_have_another_name_for_the_address(programs):
    with Deployment(programs) as cluster:
        cluster.refuses([*cluster.words(), "--initial-cluster=m0=" + cluster.peers[0].replace(".1:", ".2:")],
                        "make them equal", status=1)
        named = cluster.peers[0].replace("127.0.0.1", "localhost")
        cluster.serve("--initial-cluster=m0=" + named)
        check(named in cluster.ctl(0, "member", "list"), "the peer URL")


def values_without_an_effect_stop_no_start(programs):
    with Deployment(programs) as cluster:
        cluster.serve("--auto-compaction-mode=revision", "--auto-compaction-retention=5m",
                      "--watch-progress-notify-interval=-1s", environment={"ETCD_SNAPSHOT": "/backup/last.db"})
        cluster.terminate(0)
        check("compacts nothing" in cluster.log(0), "the warning")
        file, wrong = cluster.write(yaml(cluster.place())), {"ETCD_ELECTION_TIMEOUT": "1s"}
        cluster.refuses(cluster.words(), "ETCD_ELECTION_TIMEOUT", wrong)
        cluster.refuses(file, "ETCD_CLIENT_CERT_AUTH", {"ETCD_CLIENT_CERT_AUTH": "sure"})
        cluster.launch(0, file, wrong)
        cluster.wait_ready(0)


def programs_may_send_json_to_any_name_but_pages_may_not(programs):
    def found(**more):
        return status_at(cluster.addresses[0], "/v3/kv/range", None, "POST", {"key": "YQ=="}, host | more)
    host = {"Host": "etcd.store:2379"}
    with Deployment(programs) as cluster:
        cluster.serve()
        check_equal([found(), found(Origin="http://etcd.store:2379")], [200, 421], "a program and a page")
        check_equal([status_at(cluster.addresses[0], path, headers=host) for path in ("/version", "/cluster")],
                    [200, 421], "what a page can get without an origin")
        cluster.kill(0)
        cluster.serve("--host-whitelist=other")
        check_equal(found(), 421, "with a list")


def status_shows_members_that_all_advertise_one_url(programs):
    def shown():
        return re.findall(r"(?m)^(n\d|leader)", run([programs.vesperctl, "status", cluster.addresses[0]]).stdout)
    with Deployment(programs, 3) as cluster:
        cluster.serve("--advertise-client-urls=" + cluster.addresses[0])
        wait_until(lambda: shown() == ["n0", "n1", "n2", "leader"], "each is listed once")


def a_relative_directory_does_not_miss_the_volume_of_a_container(programs):
    with Deployment(programs) as cluster:
        working, volume = (pathlib.Path(cluster.dir, "var/lib", name) for name in ("etcd", "vesper"))
        working.mkdir(parents=True)

        def refuses(said):
            done = run([cluster.etcd, *cluster.words(0), "--data-dir=data"], cwd=working)
            check(done.returncode == 2 and said in done.stderr and f"--data-dir {volume}/data." in done.stderr, done)
            check_equal(os.listdir(working), [], "the new files")
        volume.symlink_to("/proc")  # a mount point without data
        refuses("is on a volume")
        volume.unlink()
        volume.mkdir()
        cluster.serve(f"--data-dir={volume}/data")
        cluster.ctl(0, "put", "a", "1")
        cluster.kill(0)
        refuses("has files")
        shutil.copytree(volume / "data", working / "data")
        cluster.processes[0] = cluster.spawn([cluster.etcd, *cluster.words(0), "--data-dir=data"], cwd=working,
                                             stderr=subprocess.DEVNULL)
        cluster.wait_ready(0)
        check_kept(cluster)


main([
    a_single_member_without_a_secret_admits_no_peer,
    a_changed_wal_dir_or_volume_gives_no_empty_store,
    a_restore_of_etcdutl_with_a_wal_dir_is_converted,
    the_flags_of_kubernetes_integration_tests_work,
    a_unix_socket_has_tls_and_replaces_no_other_file,
    the_default_client_url_has_a_real_host_and_port,
    one_port_serves_http_and_https,
    http_urls_leave_only_grpc_at_the_other_port,
    a_moved_member_updates_its_own_address,
    the_initial_cluster_may_have_another_name_for_the_address,
    values_without_an_effect_stop_no_start,
    programs_may_send_json_to_any_name_but_pages_may_not,
    status_shows_members_that_all_advertise_one_url,
    a_relative_directory_does_not_miss_the_volume_of_a_container,
])
