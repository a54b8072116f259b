#!/usr/bin/python3
"""Makes ten deposits, and retries after an error. One may count twice, unless you pass --fixed."""
import os
import sys
import time

import etcd3
import grpc

etcd = etcd3.client(os.environ["ETCD_HOST"], os.environ["ETCD_PORT"], timeout=2)
txn = etcd.transactions


def retry(call):
    while True:
        try:
            return call()
        except (etcd3.Etcd3Exception, grpc.RpcError):
            time.sleep(0.05)


def deposit(receipt):
    balance = int(etcd.get("account/balance")[0] or 0)
    only_once = [txn.version(receipt) == 0] if "--fixed" in sys.argv else []
    etcd.transaction(only_once, [txn.put("account/balance", str(balance + 1)), txn.put(receipt, "")], [])


for number in range(10):
    retry(lambda: deposit(f"account/receipts/{number}"))
balance = int(retry(lambda: etcd.get("account/balance"))[0])
sys.exit(0 if balance == 10 else f"the balance is {balance}, not 10")
