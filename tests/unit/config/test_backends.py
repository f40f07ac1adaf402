"""Backends say before anything is made that they can't work on this machine, or with these parameters."""

import pytest

from moorings_core.config import backends
from moorings_core.config.backends import UnknownBackend
from moorings_core.ports.errors import MooringsError
from moorings_proxy.ebpf.compiler import prebuilt

BGP = {"bgp": {"peers": [{"address": "192.0.2.1", "asn": 64512}]}}


@pytest.mark.parametrize(
    ("port", "name", "parameters", "reason"),
    [
        ("store", "etcd", {"endpoints": "10.0.0.5"}, "is not a valid URL such as https://"),
        ("store", "etcd", {"ca": "/nowhere/ca.crt"}, "file /nowhere/ca.crt not found"),
        ("cloud", "metal", {"pools": "192.0.2.1"}, "pools"),
        ("network", "routed", {"bgp": {"peers": []}}, "no router is named"),
    ],
)
def test_invalid_parameters_are_rejected_with_the_reason(port, name, parameters, reason):
    with pytest.raises(MooringsError, match=reason):
        backends.check(port, name, parameters)


def test_a_program_that_is_not_installed_is_named(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("moorings_core.base.programs.SEARCH", str(tmp_path))
    with pytest.raises(MooringsError, match="apt-get install bird2"):
        backends.check("network", "routed", BGP)
    if not prebuilt().exists():
        with pytest.raises(MooringsError, match=r"ebpf can.t work here: .*apt-get install"):
            backends.check("proxy", "ebpf", {})


def test_a_backend_without_a_check_is_accepted():
    backends.check("store", "memory", {})
    backends.check("network", "underlay", {})
    with pytest.raises(UnknownBackend):
        backends.check("proxy", "iptables", {})
