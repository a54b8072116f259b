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

from support.harness import check

ACT_ALLOW, ACT_NOTIFY, FLAG_CONTINUE = 0x7FFF0000, 0x7FC00000, 1
NOTIF_RECV, NOTIF_SEND, NOTIF_BYTES = 0xC0502100, 0xC0182101, 80
POLL_MS, IDLE_POLL_MS = 10, 200


def intercept_syncs() -> int:
    """Returns a seccomp file descriptor that reports the syncs of this thread and of its future child processes."""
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
    library.seccomp_reset(None, 0)  # closes `listener`, so that the next filter gets a new descriptor
    return own


class SyncGate:
    """Delays each sync of the process that start() launches by `delay` seconds. A new value of `delay` also applies to
    the syncs that are already waiting."""

    def __init__(self, start: Callable[[], None]) -> None:
        self.delay, self.delayed, self.is_open = 0.0, 0, True
        self.thread = ThreadPoolExecutor(1)  # a separate thread, because a seccomp filter cannot be removed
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
        """Runs a seccomp ioctl. Returns False if a signal has interrupted the sync, which the process then retries."""
        try:
            fcntl.ioctl(self.listener, request, data)
        except OSError as error:
            check(error.errno == errno.ENOENT, f"cannot delay a sync: {error}")
            return False
        return True
