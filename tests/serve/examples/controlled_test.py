"""Tests that inject their own faults: vesper-sim serve --no-faults -- python3 -m pytest controlled_test.py"""
import os
import sys

import etcd3
import pytest
import requests


@pytest.fixture(autouse=True)
def control(request):
    def post(path, text="", **table):
        if "VESPER_CONTROL" not in os.environ:
            return pytest.skip("needs vesper-sim serve") if table else None
        body = text.encode(errors="replace")
        reply = requests.post(os.environ["VESPER_CONTROL"] + path, data=body, json=table or None)
        assert reply.ok, reply.text
    failures = request.session.testsfailed
    post("/test", request.node.nodeid)
    yield post
    try:
        if request.session.testsfailed > failures:
            post("/fail", repr(getattr(sys, "last_value", "")))
    finally:
        post("/calm")


@pytest.fixture
def etcd():
    return etcd3.client(os.getenv("ETCD_HOST", "localhost"), os.getenv("ETCD_PORT", "2379"), timeout=30)


def test_a_put_that_times_out_may_have_happened(control, etcd):
    control("/fault", do="error_reply", on_call={"method": "Put"})
    with pytest.raises(etcd3.Etcd3Exception):
        etcd.put("job", "mail")
    assert etcd.get("job")[0] == b"mail"


def test_two_members_are_enough(control, etcd):
    control("/step", do="crash", node="n2")
    etcd.put("job", "print")
    assert etcd.get("job")[0] == b"print"
