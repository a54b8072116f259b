"""Service discovery, with OpenStack's client etcd3gw, which speaks JSON.

    discovery.py HOST:PORT offer NAME   is listed for as long as this process lives
    discovery.py HOST:PORT follow       prints `up NAME` and `down NAME`"""

import sys
import time

import etcd3gw

PREFIX = "services/"
host, port = sys.argv[1].split(":")
client = etcd3gw.Etcd3Client(host=host, port=int(port), api_path="/v3/")

if sys.argv[2] == "offer":
    lease = client.lease(ttl=2)
    client.put(PREFIX + sys.argv[3], "ready", lease=lease)
    while lease.refresh() > 0:
        time.sleep(0.5)
    sys.exit("the lease has ended")

events, _ = client.watch_prefix(PREFIX, start_revision=1)
for event in events:
    name = event["kv"]["key"].decode().removeprefix(PREFIX)
    print("down" if event.get("type") == "DELETE" else "up", name, flush=True)
