"""The steps of tests/clients/wire, with python-etcd3."""

import concurrent.futures
import os
import sys
import threading

import etcd3
from etcd3 import etcdrpc


def connect(user=None):
    host, port = sys.argv[1].split(":")
    made = etcd3.client(host, port, user=user, password=user, grpc_options=[("grpc.use_local_subchannel_pool", 1)])
    made.call_credentials = None  # gRPC allows call credentials only with TLS; the metadata has the token too
    return made


def say(*words):
    os.write(1, (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


def follow(key, **options):
    def on_reply(reply):
        if isinstance(reply, Exception):
            say("error", reply)
        else:
            say(key, len(reply.events), reply.header.revision)
    client.add_watch_callback(key, on_reply, **options)


client, step, number = connect(), sys.argv[2], int(sys.argv[3])
threads, calls = concurrent.futures.ThreadPoolExecutor(100), []
if step == "watch":
    follow("busy")
    follow("quiet")
    say("ready")
    threading.Event().wait()
elif step == "history":
    follow("busy", start_revision=number, progress_notify=True)
    threading.Event().wait()
elif step == "put":
    pool = [connect() for _ in range(4)]
    say("ready")
    calls = [pool[i % 4].kvstub.Put.future(etcdrpc.PutRequest(key=b"k")) for i in range(number)]
elif step == "renew":
    lease = client.lease(600)
    calls = [threads.submit(lease.refresh) for _ in range(number)]
elif step == "login":
    calls = [threads.submit(lambda user: connect(user).get("k"), f"user{i}") for i in range(number)]
elif step == "members":
    say("ready")
    calls = [threads.submit(lambda: say(len(list(client.members))))]
for call in calls:
    if call.exception():
        say("error", call.exception())
