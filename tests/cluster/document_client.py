"""A client that does only what the document's client does: it sends a JSON body with GET and PUT, and repeats the
request at `payload.message` if the reply has one. It waits longer than that client's one second.

usage: document_client.py ADDRESS KEY [VALUE]"""

import sys

import requests

from support.harness import PATIENCE

HOPS_MAX = 10  # the document's client has no limit, but a test must end


def send(address, method, message):
    for _ in range(HOPS_MAX):
        try:
            response = requests.request(method, address + "/request", json=message, timeout=PATIENCE)
        except requests.RequestException as error:
            return {"code": "fail", "error": type(error).__name__}
        if response.status_code != 200:
            return {"code": "fail", "error": response.status_code}
        answer = response.json()
        address = answer.get("payload", {}).get("message")
        if address is None:
            return answer
    return {"code": "fail", "error": "too many hops"}


def get(address, key):
    return send(address, "GET", {"type": "get", "payload": {"key": key}})


def put(address, key, value):
    return send(address, "PUT", {"type": "put", "payload": {"key": key, "value": value}})


if __name__ == "__main__":
    _, ADDRESS, KEY, *VALUE = sys.argv
    print(put(ADDRESS, KEY, VALUE[0]) if VALUE else get(ADDRESS, KEY))
