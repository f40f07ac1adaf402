"""Pods where systemd manages the cgroups: with the real systemd, containerd and runc."""

import pytest

from tests.vm import machine

from .systemd_machine import SYSTEMD, SystemdMachine

pytestmark = [
    pytest.mark.skipif(not machine.is_inside(), reason="systemd is PID 1 in the virtual machine alone: make test-vm"),
    pytest.mark.skipif(not SYSTEMD.exists(), reason=f"no {SYSTEMD}"),
    pytest.mark.timeout(1500),
]


@pytest.fixture
def host(tmp_path):
    host = SystemdMachine(tmp_path)
    try:
        host.start()
        yield host
    finally:
        host.close()


def test_a_pod_gets_a_systemd_slice_with_its_limits(host):
    found = host.run("tests.contracts.runtime.on_systemd", str(host.socket), str(host.root / "logs"))
    assert found["parent"] == "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod11aa_22bb.slice"
    assert found["scopes"] == [f"cri-containerd-{each}.scope" for each in found["ids"]]
    assert found["known"] == ["11aa-22bb"]
    assert found["pod"] == {"cpu.weight": "20", "cpu.max": "150000 100000", "memory.max": str(64 << 20)}
    assert found["class"]["cpu.weight"] == "20"
    assert found["score"] == -997, "the kernel kills a guaranteed pod last"
    assert found["left"] == []


def test_a_server_and_a_node_are_installed_as_units_and_pods_end_only_when_the_machine_shuts_down(host):
    found = host.run("tests.contracts.runtime.install_on_systemd", str(host.socket), str(host.root), seconds=1350)
    assert found == {"enabled": ["enabled", "enabled"], "label": "odd", "after restart": "Running 0", "after shutdown": "q\np\n"}
