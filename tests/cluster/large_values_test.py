"""Small requests are served while others write large values and one follower is paused."""

import json
import subprocess

from support.harness import PATIENCE, Cluster, check, check_equal, main, wait_until

SECONDS = 8
# The default history would keep nearly all puts of this test, and hide what a paused follower costs.
HISTORY_MIB = 8
# The log from one snapshot to the next (64 MiB) and before it (16 MiB), the values and their history, a snapshot
# that is being sent, and messages to four followers (4 MiB each). This is far less than the size of all puts.
LEADER_MIB_MAX = 300


def peak_mib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as lines:
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) / 1024


def small_requests_go_on_beside_large_values_and_a_follower_that_stands_still(programs):
    with Cluster(programs) as cluster:
        cluster.start_all("--history-size", str(HISTORY_MIB))
        leader = cluster.wait_settled()
        stands_still = cluster.follower_of(leader)
        term = cluster.status(leader)["term"]
        cluster.pause(stands_still)

        def bench(*options):
            return cluster.spawn([programs.vesperctl, "bench", cluster.addresses[leader], "--seconds", str(SECONDS),
                                  "--op", "put", "--json", *options], stdout=subprocess.PIPE, text=True)
        running = {"large": bench("--clients", "4", "--keys", "8", "--value-size", "1000000"),
                   "small": bench("--clients", "16", "--keys", "100", "--value-size", "100")}
        found = {name: json.loads(process.communicate(timeout=PATIENCE)[0]) for name, process in running.items()}

        for name, one in found.items():
            failed = sum(one[how] for how in ("rejected", "unknown", "overloaded", "refused", "unreachable"))
            check_equal(failed, 0, f"PUTs that failed, of {name}: {one}")
        check(found["small"]["ok"] > found["large"]["ok"] > 0, f"small requests stall: {found}")
        check_equal(cluster.status(leader)["term"], term, "the term")
        peak = peak_mib(cluster.processes[leader].pid)
        check(peak < LEADER_MIB_MAX, f"the leader takes {peak:.0f} MiB for {found['large']['ok']} values of 1 MB")

        cluster.resume(stands_still)
        wait_until(lambda: (cluster.status(stands_still) or {}).get("applied", 0) >= cluster.status(leader)["commit"],
                   "the paused follower catches up")
        small, large = found["small"], found["large"]
        print(f"{small['ok']} small PUTs, p99 {small['p99_ms']:.0f} ms, beside {large['ok']} of 1 MB; the leader's "
              f"memory {peak:.0f} MiB at most")


if __name__ == "__main__":
    main([small_requests_go_on_beside_large_values_and_a_follower_that_stands_still], calm=True)
