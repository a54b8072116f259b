"""Tests unattended backups: the packaged systemd timer and CronJob, --keep, pipes, and the doctor's report when backups
stop."""

import contextlib
import http.client
import http.server
import json
import os
import re
import string
import subprocess
from pathlib import Path

import yaml

from monitoring_test import metrics_of
from support.certificates import SecureCluster, must
from support.doctor_steps import advises, is_healthy, obey, patient
from support.harness import PATIENCE, Cluster, ask, check, check_equal, main, run, wait_until
from users_test import ANN, ROOT, with_users

PACKAGING = Path(__file__).resolve().parents[2] / "apps/packaging"
LARGE = "x" * 400_000  # more than a pipe holds, and more than one piece of a backup


@contextlib.contextmanager
def one_node(programs, kind=Cluster):
    with kind(programs, 1) as cluster:
        cluster.start_all()
        for key in "abc":
            cluster.put_done(key, LARGE)
        yield cluster


def backup_command(cluster, *words):
    return [cluster.programs.vesperctl, "backup", cluster.addresses[cluster.up()[0]], *words]


def check_restored(cluster, folder):
    cluster.kill(0)
    cluster.start(0, data_dir=f"{folder}/n0")
    for key in "abc":
        check(cluster.get_until_answered(key).json["payload"]["value"] == LARGE, f"the restored key {key}")


def timer_job(folder):
    settings = dict(re.findall(r"^(\w+)=(.*)", (PACKAGING / "etc/backup.conf").read_text(), re.MULTILINE))
    unit = (PACKAGING / "debian/vesper.vesper-backup.service").read_text()
    check_equal("/var/lib/" + re.findall("StateDirectory=(.*)", unit)[0], settings["DIRECTORY"], "the writable folder")
    words = re.findall("ExecStart=/usr/bin/vesperctl (.*)", unit)[0].split()
    return [string.Template(word).substitute(settings, DIRECTORY=folder) for word in words], settings


def cron_job(folder):
    _, job = yaml.safe_load_all((PACKAGING / "backup-cronjob.yaml").read_text())
    container, = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    program, *words, target = container["command"]
    check_equal((program, target), ("vesperctl", container["volumeMounts"][0]["mountPath"]), "the command")
    return [*words, folder], {each["name"]: each.get("value", "") for each in container["env"]}


def the_backups_of_the_timer_and_the_cronjob_restore(programs):
    for job in (timer_job, cron_job):
        with one_node(programs, SecureCluster) as cluster:
            cluster.authority.certs("client", "backup")
            words, settings = job(f"{cluster.dir}/backups")
            settings = {name: text.replace("/etc/vesper", cluster.authority.folder) for name, text in settings.items()}
            must([programs.vesperctl, *words], env={**os.environ, **settings, "VESPER_ENDPOINTS": cluster.addresses[0]})
            check_equal(metrics_of(cluster.addresses[0])["vesper_backup_interval_seconds"], 3 * 3600, "the schedule")
            file, = Path(cluster.dir, "backups").iterdir()
            must([programs.vesperctl, "restore", file, f"{cluster.dir}/new", "--nodes", 1])
            check_restored(cluster, f"{cluster.dir}/new")


def keep_removes_only_its_own_oldest_files_even_if_the_clock_went_back(programs):
    with one_node(programs) as cluster:
        folder = Path(cluster.dir, "my backups")
        command = backup_command(cluster, folder, "--keep", 2, "--json")
        first = Path(json.loads(must(command))["file"])
        first = first.rename(first.with_name(re.sub(r"\d{8}T", "29990101T", first.name)))
        others = {folder / name for name in ("notes", first.name + ".gz", "kept-" + first.name,
                                             first.name.replace(cluster.status(0)["cluster"], 16 * "f"))}
        for file in (*others, Path(f"{first}.part-killed")):
            file.touch()

        second, third = (json.loads(must(command)) for _ in range(2))
        check_equal((second["removed"], third["removed"]), ([], [str(first)]), "the removed files")
        check_equal(set(folder.iterdir()), others | {Path(second["file"]), Path(third["file"])}, "the files")

        runs = [cluster.spawn(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for _ in range(3)]
        check_equal([each.wait(PATIENCE) for each in runs], [0, 0, 0], "the statuses of overlapping runs")
        check_equal({file.name.split("-")[2] for file in set(folder.iterdir()) - others}, {"000005", "000006"}, "kept")


def the_job_warns_of_a_store_that_came_up_empty(programs):
    with one_node(programs) as cluster:
        def back_up():
            done = run(backup_command(cluster, f"{cluster.dir}/backups", "--keep", 1, "--json"))
            check_equal(done.returncode, 0, done.stderr)
            return json.loads(done.stdout)["file"], done.stderr

        real, said = back_up()
        check_equal(said, "", "the first run")
        cluster.kill(0)
        cluster.start(0, data_dir=f"{cluster.dir}/empty")
        cluster.wait_leader()
        _, said = back_up()
        check(f"warning: the previous backup, {real}, belongs to another cluster" in said, said)
        check_equal((back_up()[1], os.path.exists(real)), ("", True), "the next run, and the real backup")


def rotation_keeps_later_writes_after_a_repeated_restore(programs):
    with one_node(programs) as cluster:
        def restore(name):
            cluster.kill(0)
            must([programs.vesperctl, "restore", "seed", "--name", "n0", "--data-dir", name,
                  "--initial-advertise-peer-urls", cluster.addresses[0],
                  "--initial-cluster", f"n0={cluster.addresses[0]}"], cwd=cluster.dir)
            cluster.start(0, data_dir=f"{cluster.dir}/{name}")
            cluster.wait_leader()

        def write_and_back_up(puts):
            for count in range(puts):
                cluster.put_done(f"k{count}", "v")
            done = run(backup_command(cluster, f"{cluster.dir}/backups", "--keep", 2, "--json"))
            check_equal(done.returncode, 0, done.stderr)
            return json.loads(done.stdout), done.stderr

        must(backup_command(cluster, "seed"), cwd=cluster.dir)
        restore("first")
        (older, _), (newer, said) = write_and_back_up(30), write_and_back_up(1)
        check_equal((newer["protected"], said), ([], ""), "before the store goes back")
        later = [older["file"], newer["file"]]
        restore("second")
        runs = [write_and_back_up(1)]
        os.remove(newer["file"] + ".protected")  # as if that run had been killed before it wrote this marker
        runs += [write_and_back_up(puts) for puts in (60, 1)]
        check(runs[1][0]["index"] > newer["index"], "the log has passed the old position again")
        for summary, said in runs:
            check_equal(summary["protected"], later, "the protected backups")
            check("the store has gone back" in said and newer["file"] in said, said)
        check_equal(runs[2][0]["removed"], [runs[0][0]["file"]], "the other backups still rotate")
        check(all(map(os.path.exists, later)), "the later writes are still there")

        for file in later:
            os.remove(file)
            os.remove(file + ".protected")
        check_equal(write_and_back_up(1)[1], "", "the warnings after the operator has let them go")


def start_job(cluster, *words):
    """Starts a backup that takes all members from the environment, as the shipped jobs do."""
    log = Path(cluster.dir, "job.log")
    with log.open("w") as output:
        job = cluster.spawn([cluster.programs.vesperctl, "backup", "--timeout", "10m", *words], cwd=cluster.dir,
                            env={**os.environ, "VESPER_ENDPOINTS": ",".join(cluster.addresses)}, stdout=output,
                            stderr=output)
    return job, log


def a_job_at_boot_waits_for_a_quorum_of_any_members(programs):
    for early, reason in (([0], "quorum"), ([], "no node could be reached")):
        with Cluster(programs, 3) as cluster:
            cluster.start_all()
            cluster.put_done("key", "value")
            cluster.wait_settled()
            for node in range(3):
                cluster.kill(node)
            for node in early:
                cluster.start(node)
            job, log = start_job(cluster, "saved")
            wait_until(lambda: reason in log.read_text(), "the job says why it waits")
            for node in (1, 2):
                cluster.start(node)
            check_equal(job.wait(PATIENCE), 0, log.read_text())
            check("1 keys" in log.read_text(), log.read_text())


class DyingMember(http.server.BaseHTTPRequestHandler):
    """Passes requests on to the member at `server.target`, and closes its port after one piece of a snapshot."""

    def do_GET(self):
        connection = http.client.HTTPConnection(self.server.target.removeprefix("http://"), timeout=PATIENCE)
        connection.request(self.command, self.path)
        reply = connection.getresponse()
        body = reply.read()
        self.send_response(reply.status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
        self.server.has_sent_piece = "offset=" in self.path

    do_POST = do_GET


def a_job_goes_on_at_another_member_if_its_own_dies_in_the_transfer(programs):
    with one_node(programs) as cluster, http.server.HTTPServer(("127.0.0.1", 0), DyingMember) as dying:
        dying.target, dying.has_sent_piece, dying.timeout = cluster.addresses[0], False, PATIENCE
        members = f"http://127.0.0.1:{dying.server_port},{cluster.addresses[0]}"
        job = cluster.spawn([programs.vesperctl, "backup", "--timeout", "10m", members, "saved"], cwd=cluster.dir)
        while not dying.has_sent_piece:
            check(job.poll() is None, "the job has ended before its transfer")
            dying.handle_request()
        dying.server_close()
        check_equal(job.wait(PATIENCE), 0, "the exit status")
        check_equal([each.name for each in Path(cluster.dir).glob("saved*")], ["saved"], "the files")
        must([programs.vesperctl, "restore", "saved", "new", "--nodes", 1], cwd=cluster.dir)
        check_restored(cluster, f"{cluster.dir}/new")


def bad_options_are_refused(programs):
    with one_node(programs) as cluster:
        for words, status, said in (("b --keep 0", 2, "--keep"), ("- --keep 1", 2, "needs a directory"),
                                    ("b --keep 1 --local", 2, "--local"), ("b --next-within soon", 2, "--next-within"),
                                    ("b --next-within=-1s", 2, "--next-within"),
                                    ("ip_list.txt --keep 1", 1, "name a directory"), ("a/b --keep 1", 1, "create a/b")):
            done = run(backup_command(cluster, *words.split()), cwd=cluster.dir)
            check(done.returncode == status and said in done.stderr, done)


def a_backup_restores_through_a_pipe(programs):
    with one_node(programs) as cluster:
        must(["bash", "-o", "pipefail", "-c", '"$0" "$@" | "$0" restore - new --nodes 1',
              *backup_command(cluster, "-")], cwd=cluster.dir)
        check_restored(cluster, f"{cluster.dir}/new")


def a_failure_at_either_end_of_a_pipe_is_noticed(programs):
    with one_node(programs) as cluster:
        def begin():
            process = cluster.spawn(backup_command(cluster, "-", "--next-within", "1h"),
                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
            return process, process.stdout.read(1)

        backup, _ = begin()
        backup.stdout.close()
        check(backup.wait(PATIENCE) == 1 and b"write standard output" in backup.stderr.read(), "the reader has ended")

        backup, start = begin()
        cluster.kill(0)
        cluster.start_all()
        rest, said = backup.communicate(timeout=PATIENCE)
        check(backup.returncode == 1 and b"Discard the output" in said, said)
        check_equal(metrics_of(cluster.addresses[0])["vesper_backup_timestamp_seconds"], 0, "the last backup")
        for partial in (start + rest, b""):
            done = subprocess.run([programs.vesperctl, "restore", "-", "new"], input=partial, capture_output=True,
                                  cwd=cluster.dir, timeout=PATIENCE)
            check(done.returncode == 1 and b"standard input" in done.stderr, done.stderr)
            check(not Path(cluster.dir, "new").exists(), "a failed restore creates nothing")


def the_doctor_notices_stopped_backups_also_after_a_restart(programs):
    with patient(programs) as (cluster, node):
        def back_up(interval):
            must(backup_command(cluster, f"{cluster.dir}/backups", "--keep", 1, "--next-within", interval))

        back_up("1s")
        for each in range(3):
            wait_until(Path(cluster.data_dir(each), "backup-schedule").exists, "the saved schedule")
            cluster.kill(each)
        cluster.start_all()
        advises(cluster, "Backups have stopped", "run the job again")

        cluster.kill(node)  # this member misses the next backup
        cluster.wait_leader()
        back_up("1h")
        cluster.start(node)
        is_healthy(cluster)

        back_up("1s")
        obey(cluster, advises(cluster, "Backups have stopped"), FILE=f"{cluster.dir}/last")


def only_root_sets_the_schedule(programs):
    with with_users(programs, 1) as (cluster, _):
        at = cluster.addresses[0]
        for query, user, status in (("interval=7", ROOT, 200), ("interval=0", ANN, 403), ("interval=0", None, 401),
                                    ("interval=-1", ROOT, 400), ("interval=0&cluster=1", ROOT, 400)):
            check_equal(ask(at, "POST", "/backup-schedule?" + query, headers=user).status, status, query)
        check_equal(ask(at, "GET", "/backup-schedule").json["interval"], 7, "the interval")


def the_commands_for_files_print_json(programs):
    with one_node(programs) as cluster:
        said = must([programs.vesperctl, "export", cluster.addresses[0], f"{cluster.dir}/etcd.db", "--json"])
        check_equal(json.loads(said)["keys"], 3, "the exported keys")
        cluster.terminate(0)
        for words in (["restore", "etcd.db", "--data-dir", "a"], ["restore", "etcd.db", "b", "--nodes", 1],
                      ["recover-with-data-loss", cluster.data_dir(0), "--into", "c", "--nodes", 1]):
            said = must([programs.vesperctl, *words, "--segment-size", "1MiB", "--json"], cwd=cluster.dir)
            check(Path(cluster.dir, json.loads(said)["members"][0]["directory"], "identity").exists(), said)
        for folder, expected in ((cluster.data_dir(0), (0, "whole")), (cluster.dir, (2, "damaged"))):
            done = run([programs.vesperctl, "wal", "verify", folder, "--json"])
            check_equal((done.returncode, json.loads(done.stdout)["verdict"]), expected, folder)


def an_export_restores_through_a_pipe(programs):
    with one_node(programs) as cluster:
        os.mkdir(temporary := f"{cluster.dir}/temporary")

        def shell(line, status, said):
            done = run(["bash", "-o", "pipefail", "-c", line, programs.vesperctl, cluster.addresses[0]],
                       cwd=cluster.dir, env={**os.environ, "TMPDIR": temporary})
            check(done.returncode == status and said in done.stderr, done)
            check_equal(os.listdir(temporary) + list(Path(cluster.dir).glob("-*")), [], "leftover files")

        shell('"$0" export $1 - --json | "$0" restore - new --nodes 1', 0, '"keys":3')
        shell('"$0" backup $1 - | "$0" export - - > etcd.db', 0, "standard output: for etcd")
        shell('"$0" export etcd.db - | true', 1, "write standard output")
        shell('"$0" export $1 - >&-', 1, "standard output")
        shell('TMPDIR=absent "$0" export $1 - > direct.db', 0, "3 keys")
        shell('TMPDIR=absent "$0" export - - < etcd.db', 1, "Set TMPDIR")
        check_restored(cluster, f"{cluster.dir}/new")
        cluster.kill(0)
        shell('"$0" export $1 - --timeout 100ms', 3, "no node could be reached")


if __name__ == "__main__":
    main([the_backups_of_the_timer_and_the_cronjob_restore,
          keep_removes_only_its_own_oldest_files_even_if_the_clock_went_back, bad_options_are_refused,
          rotation_keeps_later_writes_after_a_repeated_restore, a_job_at_boot_waits_for_a_quorum_of_any_members,
          a_job_goes_on_at_another_member_if_its_own_dies_in_the_transfer, the_job_warns_of_a_store_that_came_up_empty,
          a_backup_restores_through_a_pipe, a_failure_at_either_end_of_a_pipe_is_noticed,
          the_doctor_notices_stopped_backups_also_after_a_restart, only_root_sets_the_schedule,
          the_commands_for_files_print_json,
          an_export_restores_through_a_pipe])
