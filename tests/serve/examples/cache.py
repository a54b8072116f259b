#!/usr/bin/python3
"""A cache follows a prefix. It skips the changes that a compaction has removed, unless you pass --fixed."""
import os
import sys
import threading
import time

import etcd3
import grpc

ENDPOINTS = [each.removeprefix("http://").split(":") for each in os.environ["ETCD_ENDPOINTS"].split(",")]
KEYS = [f"config/{number}".encode() for number in range(20)]
ERRORS = (etcd3.Etcd3Exception, grpc.RpcError)


def write(etcd):
    unwritten = list(KEYS)
    while unwritten:
        time.sleep(0.02)
        try:
            etcd.put(unwritten[0], "on")
            del unwritten[0]
        except ERRORS:
            pass


def follow(etcd):
    cache, start = {}, None
    while KEYS[-1] not in cache:
        try:
            if start is None:
                listed = etcd.get_prefix_response("config/")
                cache, start = {each.key: each.value for each in listed.kvs}, listed.header.revision + 1
                continue
            for event in etcd.watch_prefix("config/", start_revision=start)[0]:
                cache[event.key], start = event.value, event.mod_revision + 1
                if event.key == KEYS[-1]:
                    break
        except etcd3.exceptions.RevisionCompactedError as error:
            start = None if "--fixed" in sys.argv else error.compacted_revision
        except ERRORS:
            time.sleep(0.05)
    return cache


threading.Thread(target=write, args=[etcd3.client(*ENDPOINTS[0], timeout=2)]).start()
missing = set(KEYS) - set(follow(etcd3.client(*ENDPOINTS[-1], timeout=2)))
sys.exit(f"the cache lacks {len(missing)} of {len(KEYS)} keys" if missing else 0)
