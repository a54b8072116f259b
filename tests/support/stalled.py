"""A gRPC client that stays connected, but stalls its calls: until read() is called, the node can send no more of each
reply than the initial HTTP/2 flow-control window allows."""

import collections
import contextlib
import select
import socket
import struct
import time

import h2.connection
import h2.events
import h2.settings

from support.harness import PATIENCE, check


class Stalled:
    def __init__(self, address: str, method: str, request: bytes, count: int = 1, window: int = 1000) -> None:
        self.socket = socket.create_connection(("127.0.0.1", int(address.rsplit(":", 1)[1])), timeout=PATIENCE)
        self.h2 = h2.connection.H2Connection()
        self.h2.initiate_connection()
        self.h2.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: window})
        self.h2.increment_flow_control_window(1 << 30)
        self.data: dict[int, bytearray] = collections.defaultdict(bytearray)
        self.ended: set[int] = set()
        self.streams = range(1, 2 * count, 2)
        for stream in self.streams:
            self.h2.send_headers(stream, [(":method", "POST"), (":scheme", "http"), (":authority", "localhost"),
                                          (":path", "/etcdserverpb." + method), ("content-type", "application/grpc")])
            self.h2.send_data(stream, struct.pack(">BI", 0, len(request)) + request, end_stream=True)
        while len(self.data.keys() | self.ended) < count:
            self.receive()

    def receive(self) -> None:
        self.socket.sendall(self.h2.data_to_send())
        received = self.socket.recv(1 << 20)
        if not received:
            raise ConnectionResetError("the node has closed the connection")
        for event in self.h2.receive_data(received):
            if isinstance(event, h2.events.DataReceived):
                self.data[event.stream_id] += event.data
            elif isinstance(event, (h2.events.StreamReset, h2.events.StreamEnded)):
                self.ended.add(event.stream_id)

    def keep_alive(self) -> None:
        """Empties the socket: a node closes a connection that stays blocked."""
        with contextlib.suppress(OSError):
            while select.select([self.socket], [], [], 0)[0]:
                self.receive()

    def read(self, stream: int, pause: float = 0) -> bytes | None:
        """Resumes reading the stream, and sleeps for `pause` seconds before each 100 KB. Returns the next message, or
        None if the call ends first."""
        check(stream in self.streams, "there is no such call")
        data = self.data[stream]
        while len(data) < (end := 5 + int.from_bytes(data[1:5], "big")):
            if stream in self.ended:
                return None
            if not pause or self.h2.remote_flow_control_window(stream) == 0:
                time.sleep(pause)
                self.h2.increment_flow_control_window(100_001, stream)
            self.receive()
        message = bytes(data[5:end])
        del data[:end]
        return message
