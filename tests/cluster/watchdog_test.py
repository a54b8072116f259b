"""A node whose event loop is stuck ends. tests/net/loop_watchdog_test.cc has all kinds of stuck and slow loops."""

import json
import pathlib

from support.harness import PATIENCE, Cluster, check, check_equal, main


def a_deadlocked_node_ends_and_a_paused_one_goes_on(programs):
    """The pause lasts longer than the watchdog takes to find the deadlock."""
    library = pathlib.Path(programs.vesperd).parents[1] / "tests/cluster/libfaulty_machine.so"
    with Cluster(programs, 1) as paused, Cluster(programs, 1) as stuck:
        paused.start_all()
        paused.pause(0)
        process = stuck.start(0, "--log-format", "json", environment={"LD_PRELOAD": str(library), "FAULTS": stuck.dir})
        stuck.put_done("key", "value")
        pathlib.Path(stuck.dir, "deadlock").touch()
        stuck.pause(0)  # after SIGCONT, some threads wait in restart_syscall, which the watchdog must count as idle
        stuck.resume(0)
        check_equal(process.wait(PATIENCE), 4, "the exit status")
        last = json.loads(stuck.log(0).splitlines()[-1])
        check(last["level"] == "error" and "the event loop is deadlocked" in last["message"], last)
        stuck.start_all()
        check_equal(stuck.get_until_answered("key").json["payload"]["value"], "value", "the key after a restart")

        paused.resume(0)
        paused.put_done("key", "value")
        check_equal(paused.terminate(0), 0, "the exit status of the paused node")


main([a_deadlocked_node_ends_and_a_paused_one_goes_on], calm=True)
