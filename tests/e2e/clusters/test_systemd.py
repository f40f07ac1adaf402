"""Creation and deletion with the real systemd, sshd and sudo."""

import pytest

from tests.contracts.runtime.systemd_machine import SystemdMachine
from tests.vm import machine

pytestmark = [
    pytest.mark.skipif(not machine.is_inside(), reason="systemd is PID 1 in the virtual machine alone: make test-vm"),
    pytest.mark.timeout(3000),
]


def test_a_cluster_is_created_and_deleted_under_systemd(tmp_path):
    host = SystemdMachine(tmp_path)
    try:
        host.start()
        seen = host.run("tests.e2e.clusters.on_systemd", str(host.socket), str(tmp_path), seconds=2700)
    finally:
        host.close()
    assert seen == {"checks": ["nodes", "service", "dns"], "etcd": "true", "enabled": ["enabled"] * 3, "active": ["active"] * 3, "left": ""}
