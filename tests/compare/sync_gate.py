"""Delays the fsync and fdatasync calls of any program, with seccomp_unotify(2). Unlike a frozen file system or a
cgroup, this needs no root and leaves nothing behind."""

import collections
import ctypes
import errno
import fcntl
import os
import select
import struct
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness import check

ACT_ALLOW, ACT_NOTIFY, FLAG_CONTINUE = 0x7FFF0000, 0x7FC00000, 1
NOTIF_RECV, NOTIF_SEND, NOTIF_BYTES = 0xC0502100, 0xC0182101, 80
POLL_MS, IDLE_POLL_MS = 10, 200


def intercept_syncs() -> int:
    """Returns a file that reports the syncs of this thread and of its future children."""
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(library.seccomp_init(ACT_ALLOW))
    errors = [library.seccomp_rule_add(rules, ACT_NOTIFY, library.seccomp_syscall_resolve_name(name), 0)
              for name in (b"fsync", b"fdatasync")]
    errors.append(library.seccomp_load(rules))
    listener = library.seccomp_notify_fd(rules)
    library.seccomp_release(rules)
    check(not any(errors) and listener >= 0, "cannot intercept syncs: seccomp refuses user notifications")
    own = os.dup(listener)
    library.seccomp_reset(None, 0)  # closes the library's file, so that the next filter gets a new one
    return own


class SyncGate:
    """Each sync of the process that start() makes waits for `delay` seconds. A change affects waiting syncs too."""

    def __init__(self, start: Callable[[], None]) -> None:
        self.delay, self.delayed, self.is_open = 0.0, 0, True
        self.thread = ThreadPoolExecutor(1)  # a thread keeps its filter for life
        self.listener = self.thread.submit(intercept_syncs).result()
        self.thread.submit(start).result()
        self.serving = self.thread.submit(self.serve)

    def close(self) -> None:
        self.is_open = False
        self.thread.shutdown()
        os.close(self.listener)
        self.serving.result()

    def serve(self) -> None:
        waiting, poll = collections.deque(), select.poll()
        poll.register(self.listener, select.POLLIN)
        while self.is_open:
            call = bytearray(NOTIF_BYTES)
            if poll.poll(POLL_MS if waiting else IDLE_POLL_MS) and self.control(NOTIF_RECV, call):
                waiting.append((time.monotonic(), call[:8]))
                self.delayed += self.delay > 0
            while waiting and waiting[0][0] + self.delay <= time.monotonic():
                self.control(NOTIF_SEND, waiting.popleft()[1] + struct.pack("qiI", 0, 0, FLAG_CONTINUE))

    def control(self, request: int, data: bytearray) -> bool:
        """False if a signal has interrupted the sync. The process then calls it again."""
        try:
            fcntl.ioctl(self.listener, request, data)
        except OSError as error:
            check(error.errno == errno.ENOENT, f"cannot delay a sync: {error}")
            return False
        return True
