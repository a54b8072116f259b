"""Transactions, values and addresses mean what the user typed, or are refused."""

import json
import pathlib
import random
import re
import shutil
import subprocess

from support.harness import ETCDCTL, PATIENCE, PATIENCE_MS, Cluster, check, check_equal, get, main, run
from support.nodes import Etcd

PIECES = ["a", "b", " ", "\t", "'", "`", ")", "(", "=", "#", "ü", "🙂", r"\"", r"\\", r"\a", r"\b", r"\f", r"\n", r"\r",
          r"\t", r"\v", r"\x23", r"\x00", r"\xFf", r"\101", r"\377", r"\u00e9", r"\U0001F642"]
BAD_ESCAPES = [r"\q", r"\'", r"\x2", r"\xg0", r"\400", r"\18", r"\u12", r"\U00110000", r"\x-1", r"\ "]
PLAIN_WORDS = ["v", "7", '{"a":1}', r"a\nb", "it's", 'a"b"', "`raw`", "größe", "a=b", "-", "a,b"]
KEYS = ['"a"', '"a/1"', r'"a\x2f2"', '"b c"', r'"\u00e9"', r'"k\n"', '"x)y"', r'"\xff"']


def quoted(draw):
    text = "".join(draw.choices(PIECES, k=draw.randrange(5)))
    return f'"{text}{draw.choice(BAD_ESCAPES) if draw.random() < 0.04 else ""}"'


def condition(draw):
    target = draw.choice(["value", "val", "version", "ver", "create", "c", "mod", "m"])
    wanted = draw.choice([quoted(draw), '"v"', r"`a\nb`"] if target[:2] == "va" else ['"0"', '"+2"', '"010"',
                                                                                      r'"\x31"'])
    return f"{target}({draw.choice([*KEYS, '`a/1`'])}) {draw.choice(['=', '!=', '<', '>'])} {wanted}"


def operation(draw):
    """No single quotes: etcdctl before 3.6 cuts such a word at a wrong place."""
    key = draw.choice([*KEYS, "a", "a/1"])
    value = quoted(draw) if draw.random() < 0.7 else draw.choice(PLAIN_WORDS)
    keys = draw.choice([[key], [key, "z"], [key, "--prefix"], ["--from-key", key], ['""', "--prefix"],
                        [key, "--prefix=false"]])
    return draw.choice([" ", "  ", "\t"]).join(draw.choice([
        ["put", key, value], ["put", key, value], ["put", "--prev-kv", key, value], ["put", key, "--", "-1"],
        ["put", key, "--ignore-value"], ["put", key, value, draw.choice(["--ignore-lease", "--lease=0", "--nothing"])],
        ["get", *keys], ["get", *keys, draw.choice(["--limit=2", "--limit 1", "--keys-only", "--rev=1"])],
        ["get", *keys, "--sort-by=" + draw.choice(["KEY", "create", "MODIFY"]), "--order",
         draw.choice(["ASCEND", "descend"])],
        ["del", key], ["del", *keys, "--prev-kv"]]))


def is_refused_on_purpose(lists):
    """What etcdctl accepts, although an unset or unquoted variable can cause it."""
    widened = (re.match(r'del\s+(""\s|.*\sz\s)', line) for lines in lists[1:] for line in lines)
    return not (lists[0] or lists[1]) or (lists[2] and not lists[0]) or any(widened)


def txn_reads_generated_input_as_etcdctl_does(programs):
    """etcdctl talks to etcd if that is installed, and else to a second node."""
    has_etcd = shutil.which("etcd")
    print(f"the reference is etcdctl with {has_etcd or 'vesperd'}")
    reference = Etcd("etcd", pathlib.Path(programs.vesperctl).parent, 1, False) if has_etcd else Cluster(programs, 1)
    with Cluster(programs, 1) as own, reference:
        own.start_all(), reference.start_all()
        theirs, ours = reference.addresses[0], own.addresses[0]

        def store(address):
            return json.loads(run([*ETCDCTL, "--endpoints", address, "get", "", "--prefix", "-w",
                                   "json"]).stdout).get("kvs")

        draw, statuses = random.Random(1), []
        while len(statuses) < 150:
            lists = [[make(draw) for _ in range(draw.randrange(3))] for make in (condition, operation, operation)]
            if is_refused_on_purpose(lists):
                continue
            text = "".join("".join(line + "\n" for line in lines) + "\n" for lines in lists)
            wanted, found = (subprocess.run(command, input=text.encode(), capture_output=True, timeout=PATIENCE)
                             for command in ([*ETCDCTL, "--endpoints", theirs, "txn"],
                                             [programs.vesperctl, "txn", ours, "--timeout", PATIENCE_MS]))
            # etcdctl prints an empty line before each reply, and its usage after a wrong flag.
            check_equal([line for line in found.stdout.split(b"\n") if line],
                        [line for line in wanted.stdout.split(b"\n") if line and wanted.returncode == 0],
                        f"the replies to {text!r} ({found.stderr}, {wanted.stderr[-200:]})")
            check_equal(store(ours), store(theirs), f"the keys after {text!r}")
            statuses.append(found.returncode)
        check(all(statuses.count(status) > 5 for status in (0, 1, 2)), f"every outcome is reached: {statuses}")


def txn_drops_no_part_of_a_line(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        txn = [programs.vesperctl, "txn", cluster.addresses[0]]
        for option, line, cause in (("--then", 'put k "a', 'closing "'), ("--then", "put k a b", "KEY and VALUE"),
                                    ("--then", r'put k "C:\data"', r"\d is not"),
                                    ("--then", r'put k "\ud800"', "escape"),
                                    ("--then", "put k --prefix", "no flag --prefix"),
                                    ("--then", "get k --limit 010", "zeros"),
                                    ("--then", "del a z --prefix", "at most one"),
                                    ("--if", 'mod(k) = "1" x', "after the value"),
                                    ("--if", "mod(k) = one", "not a decimal number"), ("--if", " ", "expected a form")):
            done = run([*txn, option, line])
            check(done.returncode == 2 and cause in done.stderr, done)
        run([programs.vesperctl, "lease", "grant", cluster.addresses[0], "600", "--id", "10"])
        check_equal(run([*txn, "--then", r"put k 'a \n b' --lease 10", "--then", "put n -1"]).returncode, 0, "the puts")
        check_equal(run([*txn, "--if", "lease(k) = 10", "--then", "get k z"]).stdout, "SUCCESS\nk\na \\n b\nn\n-1\n",
                    "the keys")


def txn_refuses_a_cut_off_input_and_a_widened_delete(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        txn = [programs.vesperctl, "txn", cluster.addresses[0]]
        whole = "ver(a) = 0\n\nput a 90\nput b 110\n\nget a\n\n"
        refused = {whole[:size]: "ends early" for size in range(1, len(whole))}
        refused |= {"\n\n\n": "only empty lines", "\n\nput a 1\n\n\n": "no condition"}
        for text, cause in refused.items():
            done = run(txn, input=text)
            check(done.returncode == 2 and cause in done.stderr, f"{text!r}: {done}")
        check_equal(run(txn, input=whole).stdout, "SUCCESS\nOK\nOK\n", "the whole input, in a store without a")

        for key in "cd":
            cluster.put_done(key, "v")
        for words, cause in {'"" --prefix': "del --all", '"" --from-key': "del --all", '"" z --range': "del --all",
                             'a "" --range': "is empty", r'"\x00" --from-key': "del --all", "a z": "add --range",
                             r'"\x00" "\x00" --range': "del --all", "a --range": "needs KEY and RANGE_END",
                             "a --all": "excludes", "--prefix": "needs KEY"}.items():
            done = run([*txn, "--then", "del " + words])
            check(done.returncode == 2 and cause in done.stderr, done)
        for words in ("a c --range", "--all"):
            check_equal(run([*txn, "--then", "del " + words]).stdout, "SUCCESS\n2\n", words)


def txn_reads_a_pipe_to_its_end(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        txn = [programs.vesperctl, "txn", cluster.addresses[0]]
        # No single read of a pipe gets both the third list and the fourth.
        done = run(txn, input="\nput k 1\n\n\n" + "\n" * 200_000 + "put k 2\n")
        check(done.returncode == 2 and "a fourth list" in done.stderr, done)
        check_equal(get(cluster.addresses[0], "k").code, "fail", "nothing is written")
        still_open = cluster.spawn([*txn, "--timeout", "3s"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE)
        still_open.stdin.write(b"\nput k 1\n\n\n")
        still_open.stdin.flush()
        still_open.wait(PATIENCE)
        check(b"still open" in still_open.stderr.read(), "the warning")


def put_takes_its_value_from_a_pipe_or_after_dashes(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start_all()
        at = cluster.addresses[0]
        for words, given, key, value in (
                ([at, "k"], "one\r\n\0two ü\n", "k", "one\r\n\0two ü\n"),
                (["k", "--timeout", PATIENCE_MS], "x" * 200_000, "k", "x" * 200_000),
                (["k", "word"], "unread", "k", "word"), (["k", "--", "-1"], "", "k", "-1"),
                (["user:1", "--", "-1"], "", "user:1", "-1"),
                ([at, "--", "-k", "-v"], "", "-k", "-v"), (["k", "--", "--timeout=5"], "", "k", "--timeout=5"),
                ([at.removeprefix("http://"), "k", "--", "-2", "--timeout", PATIENCE_MS], "", "k", "-2"),
                (["k", "--"], "", "k", "--"),
                ([at, "--", "-k"], "piped", "-k", "piped")):
            done = run([programs.vesperctl, "put", *words], input=given,
                       env={"VESPER_ENDPOINTS": at, "PATH": "/usr/bin:/bin"})
            check_equal((done.returncode, get(at, key).json["payload"]["value"]), (0, value), f"{words}")
        for given, cause in ("", "VALUE is missing"), ("größe", "not UTF-8"):
            done = run([programs.vesperctl, "put", at, "k"], input=given, encoding="latin-1")
            check(done.returncode == 2 and cause in done.stderr, done)
        pathlib.Path(cluster.dir, "list").write_text("k\nother 1\n")
        loop = f"while read k v; do {programs.vesperctl} put {at} $k $v || exit; done"
        put = f"{programs.vesperctl} put {at} redirected"
        for shell, line, status in (("sh", f"{loop} <list", 2), ("bash", f"cat list | {loop}", 2),
                                    *((shell, f"{put} <list && cat list | {put} && {put} <<END\ntext\nEND", 0)
                                      for shell in ("sh", "bash"))):
            done = run([shell, "-c", line + "\nexit"], cwd=cluster.dir)
            check(done.returncode == status and ("calling shell" in done.stderr) == (status == 2), done)
        done = run(["bash", "-c", f"{programs.vesperctl} txn {at} --if 'ver(k) > 0' <list; exit"], cwd=cluster.dir)
        check(done.returncode == 2 and "give the operations with --then" in done.stderr, done)
        check_equal(run([programs.vesperctl, "put", at, "k", "--timeout=9s"], input="piped").returncode, 2,
                    "an option as VALUE")
        done = run([programs.vesperctl, "put", at.removeprefix("http://"), "k"], input="piped",
                   env={"VESPER_ENDPOINTS": at})
        check(done.returncode == 2 and f"write {at}" in done.stderr, done)
        check_equal(get(at, "k").json["payload"]["value"], "--", "the value after the refusals")


def an_address_that_the_system_would_misread_is_refused(programs):
    with Cluster(programs, 1) as cluster:
        port = cluster.addresses[0].rsplit(":", 1)[1]
        for host, cause in (("127.0.0.010", "as 127.0.0.8"), ("0x7f.1", "as 127.0.0.1"), ("127.1.2", "as 127.1.0.2"),
                            ("2130706433", "as 127.0.0.1"), ("127.0.0.09", "as a name")):
            address, url = f"{host}:{port}", f"http://{host}:{port}"
            pathlib.Path(cluster.dir, "padded").write_text(address + "\n")
            node = [["0", "padded"], ["1", "--join", address], ["0", cluster.ip_list, "--bind", host],
                    ["--name", "a", "--listen-client-urls", url, "--advertise-client-urls", cluster.addresses[0]],
                    ["--name", "a", "--initial-advertise-peer-urls", url]]
            tool = [[address, "k"], ["put", url, "k", "v"], ["status", address], ["doctor", address], ["doctor", url],
                    ["member", "add", cluster.addresses[0], address], ["backup", url, "file"], ["export", url, "file"],
                    ["import", url, cluster.addresses[0]], ["history", url],
                    ["undo", url, "--rev", "2", "--exact", "k"]]
            for command in [[programs.vesperd, *words] for words in node] + [[programs.vesperctl, *words]
                                                                             for words in tool]:
                done = run(command, cwd=cluster.dir)
                check(done.returncode == 2 and f"{host} {cause}" in done.stderr, done)


if __name__ == "__main__":
    main([
        txn_reads_generated_input_as_etcdctl_does,
        txn_drops_no_part_of_a_line,
        txn_refuses_a_cut_off_input_and_a_widened_delete,
        txn_reads_a_pipe_to_its_end,
        put_takes_its_value_from_a_pipe_or_after_dashes,
        an_address_that_the_system_would_misread_is_refused,
    ], calm=True)
