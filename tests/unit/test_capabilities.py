"""What the built-in backends say that they offer."""

import pytest

from moorings_core.config.backends import installed
from moorings_core.config.parameters import capabilities
from moorings_core.ports.parameters import Capability


def test_only_backends_that_leave_the_job_to_another_program_declare_nothing():
    ports = ("network", "storage", "cloud", "gateway", "store")
    silent = {(port, name) for port in ports for name in installed(port) if capabilities(port, name, {}) is None}
    assert silent == {("network", "external"), ("network", "none"), ("storage", "external")}  # the first two are one backend
    assert capabilities("cloud", "none", {}) == capabilities("gateway", "none", {}) == frozenset()


@pytest.mark.parametrize(
    ("port", "backend", "more", "less", "difference"),
    [
        ("storage", "image", {"poolFsType": "xfs"}, {}, Capability.SNAPSHOTS),
        ("storage", "image", {"class": {"encrypted": "true"}}, {"encrypted": "false"}, Capability.ENCRYPTION),
        ("storage", "aws", {"luks": True}, {}, Capability.ENCRYPTION),
        ("storage", "gce", {"disk-encryption-kms-key": "key"}, {}, Capability.ENCRYPTION),
        ("storage", "nfs", {}, {"allowVolumeExpansion": False}, Capability.GROWTH),
        ("storage", "hostpath", {"shared": True}, {}, Capability.SHARED_VOLUMES),
        ("cloud", "metal", {"pools": ["192.0.2.0/28"]}, {}, Capability.LOAD_BALANCERS),
        ("cloud", "aws", {}, {"routes": "none"}, Capability.ROUTES),
        ("network", "routed", {"bgp": {"peers": [{"address": "192.0.2.1", "asn": 64513}]}}, {}, Capability.ROUTES),
    ],
)
def test_capabilities_follow_the_parameters(port, backend, more, less, difference):
    expected = {difference, Capability.GROUP_SNAPSHOTS} if difference is Capability.SNAPSHOTS else {difference}
    assert capabilities(port, backend, more) - capabilities(port, backend, less) == expected
