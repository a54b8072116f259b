"""An input file with an unusual encoding or layout must either work like its plain form, or be refused with a message
that names the file, the line and the cause. A folder with other data does not become an empty store."""

import os
import pathlib
import re
import shutil

from support.certificates import Authority, SecureCluster, must
from support.harness import Cluster, ask, check, check_equal, main, run

# How editors, shells and web pages save a text.
SAVED = (lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
         lambda text: text.replace("\n", "\r\n").encode(),
         lambda text: ("\ufeff" + text.replace("\n", "\r")).encode(),
         lambda text: ("\n  " + text.replace("\n", " \u00a0\n\n\t")).encode(),
         lambda text: text.rstrip().encode())


def write(cluster, name, content):
    file = pathlib.Path(cluster.dir, name)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    return file


def refused(cluster, words, status, *said):
    done = run([cluster.programs.vesperd, *words], cwd=cluster.dir)
    check(done.returncode == status and all(each in done.stderr for each in said), f"expected {said}: {done}")


def a_configuration_is_read_however_it_is_saved(programs):
    with Cluster(programs, 1) as cluster:
        folder = "a b, #1 größer 😀/n0"
        text = (f'[default]\n; comment\nid=00\nip-list-file = ip_list.txt # bare\n"data-dir" = "{folder}" # "\n'
                "host-name = [ # names\n'a.test',\n\"b.test, c.test\",\n]\nhost-name = d.test e.test\nlease-reads\n"
                'max-store-size = 0x10\ninsecure = No\nanonymous-clients = false\nbind = ""\njoin = []\nid=00\n'
                "history-time = off\nheartbeat = 5000\nsegment-size = 1#MiB\n")
        for save in SAVED:
            command = [programs.vesperd, "--config", write(cluster, "conf", save(text)), "--heartbeat", 50,
                       "--log-level", "error"]
            cluster.processes[0] = cluster.spawn(command, cwd=cluster.dir)
            check_equal(cluster.status(cluster.wait_leader())["store_limit"], 16 << 20, "the limit")
            replies = [ask(cluster.addresses[0], "GET", "/version", headers={"Host": f"{name}.test"}).status
                       for name in "abcdef"]
            check_equal(replies, [200] * 5 + [421], "the names")
            cluster.kill(0)
            shutil.rmtree(f"{cluster.dir}/{folder}")  # fails if the node has used another directory


def a_doubtful_setting_is_refused_with_its_line(programs):
    rows = {'insecure = ""': "true or false", "anonymous-clients =": "true or false", "form = {}": "true or false",
            "insecure = 2": "true or false", 'secret-file = ""': "empty",
            'cert = ""': "empty", "cert = a": "--cacert", 'data-dir = ""': "empty", "data-dir": "needs =",
            "id = 1": "also set in line 1", 'data-dir = "a': "not closed", 'data-dir = a"': "both ends",
            "data-dir = “a”": "plain quote", "data-dir = a#1": "in quotes", "data-dir = a b": "one value",
            "data-dir = ~/a": "not expanded", 'data-dir = "a\\tb"': "backslash", "data-dir = a;": "remove the ;",
            "heartbeat = 0100": "octal", "heartbeat = 50MiB": "not a time", "heartbeat = 1,000": "one value",
            "heartbeat = 400": "less than", 'check-interval = ""': "needs a number", 'host-name = ["a"': "not closed",
            "DATA_DIR = a": "write data-dir", "data-dir: a": "name = value", "[vesperd]": "no sections",
            "bind = 127.0.0.1:80": "not a host", "config = other": "unknown option",
            "cors = https://a.example/": "not an origin", "cors = https://*.example": "not an origin",
            'data-dir = "a\u00a0b"': "no-break space", "data-dir = a\u00a0b": "no-break space"}
    with Cluster(programs, 1) as cluster:
        for line, cause in rows.items():
            write(cluster, "conf", f"id = 0\nip-list-file = ip_list.txt\n\n{line}\n")
            refused(cluster, ["--config", "conf"], 2, "conf:4: ", line.split()[0], cause)
        refused(cluster, ["--config", write(cluster, "conf", "id = 0".encode("utf-16-le"))], 2, "conf:1: ", "UTF-8")
        refused(cluster, ["--config", "/dev/zero"], 2, "longer than")
        for word, cause in (("--insecure=", "true or false"), ("--heartbeat=0100", "octal")):
            refused(cluster, [0, cluster.ip_list, word], 2, cause)
        check_equal(sorted(os.listdir(cluster.dir)), ["conf", "ip_list.txt"], "nothing was created")


def nodes_agree_however_their_lists_and_secrets_are_saved(programs):
    with Cluster(programs, len(SAVED)) as cluster:
        secret = os.urandom(32).hex() + "\n"
        lines = "".join(f"{address.upper()}/ # a node\n" for address in cluster.addresses)
        for node, save in enumerate(SAVED):
            cluster.start(node, "--segment-size", 1, ip_list=write(cluster, f"list{node}", save(lines)),
                          environment={"VESPER_SECRET_FILE": f"{write(cluster, f'secret{node}', save(secret))}\r"})
        cluster.wait_settled()
        must([programs.vesperctl, cluster.addresses[0] + "/", "key", "1"])
        listed = must([programs.vesperctl, "member", "list", cluster.addresses[1] + "/"])
        check_equal(sorted(set(re.findall(r"http\S+", listed))), sorted(cluster.addresses), "the addresses")
        cluster.kill(0)
        refused(cluster, [0, cluster.ip_list, "--secret-file", write(cluster, "bad", secret + "short")], 1, "bad:2: ")


def a_transaction_is_read_whole_or_refused(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        cluster.put_done("key", "0")

        def transact(content):
            with write(cluster, "txn", content).open() as file:
                return run([programs.vesperctl, "txn", cluster.addresses[0]], stdin=file)
        text = "version(key) > 0\n \nput key größe\nget key\n\nput key wrong\n\n"
        for save in SAVED[:3]:
            check_equal(transact(save(text)).stdout, "SUCCESS\nOK\nkey\ngröße\n", "the replies")
        for content, cause in ((text.encode("latin-1"), "input:3: this is not UTF-8"),
                               (text.encode("utf-16"), "input:1: this is not UTF-8"),
                               ("\nput key 1\n\n\nput key 2\n", "input:5: a fourth list"), ("", "is empty"),
                               ("\nput key a\rdel key\n\n\n", "input:2: a carriage return")):
            done = transact(content)
            check(done.returncode == 2 and cause in done.stderr, done)
        check_equal(cluster.get_until_answered("key").json["payload"]["value"], "größe", "the value")


def certificates_are_read_however_they_are_saved(programs):
    with SecureCluster(programs, 1) as cluster:
        cluster.start_all()
        other = pathlib.Path(Authority(programs, f"{cluster.dir}/other").file).read_text()
        authority, key, certificate = (text.decode() for text in cluster.authority.texts_for_grpc())

        def status(save, authorities):
            texts = {"CACERT": authorities, "CERT": key + certificate, "KEY": certificate + key}
            files = {f"VESPERCTL_{name}": f"{write(cluster, name, save(text))}\r" for name, text in texts.items()}
            return run([programs.vesperctl, "status", cluster.addresses[0]], env={**os.environ, **files})
        for save, between in zip(SAVED, ("\n\ufeff", "", "\nsubject=a\n", "\n", "\n")):
            done = status(save, other.strip() + between + authority)
            check(done.returncode == 0, done)
        for text, cause in (("\n" + other[:200] + "\n" + authority, "CACERT:2: this BEGIN"),
                            ("\n\n" + other.replace("MII", "AAA") + authority, "CACERT:3: "),
                            (key, "BEGIN CERTIFICATE")):
            done = status(str.encode, text)
            check(done.returncode == 2 and cause in done.stderr, done)
        done = status(lambda text: text.encode("utf-16"), authority)
        check(done.returncode == 2 and ":1: this is not UTF-8 text: save it as UTF-8" in done.stderr, done)


def a_scenario_is_read_however_it_is_saved(programs):
    with Cluster(programs, 1) as place:
        text = 'version = 1\nname = "saved"\nduration = "1s"\n[cluster]\nnodes = 1\n'
        said = [must([programs.vesper_sim, "run", write(place, "a.toml", save(text))])
                for save in (str.encode, *SAVED[:3])]
        check_equal(len({re.search(r"hash=\w+", each)[0] for each in said}), 1, "different runs")


def a_folder_with_other_data_is_refused_and_left_alone(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        backup = write(cluster, "copied/backup", "")
        must([programs.vesperctl, "backup", cluster.addresses[0], backup])
        os.mkdir(f"{cluster.dir}/above")
        must([programs.vesperctl, "restore", backup, f"{cluster.dir}/above/new", "--nodes", 3, "--segment-size", 1])
        cluster.kill(0)
        write(cluster, "etcd/default/member/wal/0-0.wal", "")
        write(cluster, "saved/snapshot.db", bytes(16) + b"\xed\xda\x0c\xed")
        write(cluster, "postgres/PG_VERSION", "15")
        rows = {"above/new": "--data-dir above/new/n0", "above": "--data-dir above/new/n0",
                "copied": "vesperctl restore copied/backup", "postgres": "another database",
                **dict.fromkeys(("etcd", "etcd/default", "etcd/default/member", "saved"), "vesperctl import")}
        before = set(pathlib.Path(cluster.dir).rglob("*"))
        for folder, remedy in rows.items():
            refused(cluster, [0, cluster.ip_list, "--data-dir", folder], 1, remedy)
        check_equal(set(pathlib.Path(cluster.dir).rglob("*")), before, "the files")


def a_users_file_with_a_name_of_vesper_is_never_replaced(programs):
    notes = ("addresses", "members", "initial-cluster", "forced", "substitute", "removed", "cluster-exists", "identity",
             "doubt", "diverged", "lineage", "last-writes", "corruptions", "backup-schedule", "restoring",
             "second-cluster")
    names = (*notes, *(name + ".tmp" for name in notes), "snapshot.tmp", "incoming.tmp", "restoring.snap", "restored",
             "lock", "member.converted/notes")
    with Cluster(programs, 1) as cluster:
        at = cluster.addresses[0]
        start = [0, cluster.ip_list, "--data-dir"]
        restore = [programs.vesperctl, "restore", "backup", "--name", "a", "--initial-cluster", f"a={at}",
                   "--initial-advertise-peer-urls", at, "--segment-size", 1, "--data-dir"]
        files = [write(cluster, f"mine/{name}", "mine\n") for name in names]
        refused(cluster, [*start, "mine"], 1, "vesper has not written", *(f"mine/{name}," for name in names))

        # What a crash can leave is no obstacle.
        for name, content in (("identity.tmp", bytes(64)), ("members.tmp", b""), ("initial-cluster", "0" * 16 + "\n")):
            write(cluster, f"data-0/{name}", content)
        cluster.start_all()
        must([programs.vesperctl, "backup", at, "backup"], cwd=cluster.dir)
        cluster.kill(0)

        for name in ("addresses", "lock", "restoring.old", "retired-staff"):
            files.append(write(cluster, f"for-{name}/{name}", "mine\n"))
            done = run([*restore, f"for-{name}"], cwd=cluster.dir)
            check(done.returncode != 0 and "is not empty" in done.stderr, done)
        must([*restore, "restored"], cwd=cluster.dir)
        files.append(write(cluster, "restored/addresses", "mine\n"))
        refused(cluster, [*start, "restored"], 1, "vesper has not written restored/addresses")
        check_equal({pathlib.Path(each).read_text() for each in files}, {"mine\n"}, "the user's files")


def harmless_content_and_linked_files_are_accepted(programs):
    with Cluster(programs, 1) as cluster:
        for name in ("lost+found/#12/identity", ".snapshot/old/identity", "README", "certs/ca.crt"):
            write(cluster, f"data-0/{name}", "VSPIDENT")
        os.symlink("nowhere", f"{cluster.data_dir(0)}/link")
        cluster.start_all()
        cluster.put_done("key", 1)
        cluster.kill(0)
        write(cluster, "data-0/member/wal/0-0.wal", "")
        segment, moved = cluster.files(0, ".log")[0], f"{cluster.dir}/moved"
        os.rename(segment, moved + ".away")
        os.symlink(moved, segment)
        refused(cluster, [0, cluster.ip_list, "--data-dir", cluster.data_dir(0)], 1, "segment-", "No such file")
        os.rename(moved + ".away", moved)
        cluster.start_all()
        check_equal(cluster.get_until_answered("key").code, "success", "the key")


if __name__ == "__main__":
    main([a_configuration_is_read_however_it_is_saved, a_doubtful_setting_is_refused_with_its_line,
          nodes_agree_however_their_lists_and_secrets_are_saved, certificates_are_read_however_they_are_saved,
          a_transaction_is_read_whole_or_refused, a_scenario_is_read_however_it_is_saved,
          a_folder_with_other_data_is_refused_and_left_alone, harmless_content_and_linked_files_are_accepted,
          a_users_file_with_a_name_of_vesper_is_never_replaced])
