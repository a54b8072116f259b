#!/usr/bin/python3
"""Two workers add to a counter under a lock. One may write after its lease has expired, unless you pass --fixed."""
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import etcd3
import grpc

ENDPOINTS = [each.removeprefix("http://").split(":") for each in os.environ["ETCD_ENDPOINTS"].split(",")]


def retry(call):
    while True:
        try:
            if result := call():
                return result
        except (etcd3.Etcd3Exception, grpc.RpcError):
            pass
        time.sleep(0.02)


def add_one(etcd):
    lease, txn = etcd.lease(ttl=2), etcd.transactions
    if not etcd.put_if_not_exists("lock", str(lease.id), lease):
        return False
    counter = int(etcd.get("counter")[0] or 0)
    fence = [txn.value("lock") == str(lease.id)] if "--fixed" in sys.argv else []
    is_written, _ = etcd.transaction(fence, [txn.put("counter", str(counter + 1))], [])
    lease.revoke()
    return is_written


def work(endpoint):
    etcd = etcd3.client(*endpoint, timeout=5)
    for _ in range(5):
        retry(lambda: add_one(etcd))
        time.sleep(0.02)


with ThreadPoolExecutor() as workers:
    list(workers.map(work, (ENDPOINTS[0], ENDPOINTS[-1])))
# After an error a write may have happened, so more than 10 is right too.
counter = int(retry(lambda: etcd3.client(*ENDPOINTS[0], timeout=5).get("counter"))[0])
sys.exit(0 if counter >= 10 else f"the counter is {counter} after 10 acknowledged updates")
