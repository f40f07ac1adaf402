"""Encryption as a user turns it on: a swap of a running lab, a rotation, a killed agent and a reboot, under a capture."""

import pytest

from moorings_core.ports.network import WIREGUARD_KEY
from moorings_labs.pytest_plugin import temporary_lab

from . import places
from .echoes import SERVICE
from .test_each_swap import swap_under_load
from .test_services_ebpf import answering
from .test_swap import route

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(600)]
CLUSTER = "lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}"
POD_TRAFFIC = "net 10.64.0.0/10 or port 8080 or port 7777 or udp port 8472"


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


def keys(lab):
    return [lab.get("node", name)["metadata"]["annotations"].get(WIREGUARD_KEY) for name in ("node-1", "node-2")]


def await_service(lab):
    lab.wait_for("both pods behind their Service", lambda: answering(lab, "one", "echo") == {"one", "two"}, timeout=180)


def test_a_running_lab_is_encrypted_and_stays_so(lab):
    lab.apply(f"{places.web('echo', one='node-1', two='node-2')}\n---\n{SERVICE}")
    pods = places.pods(lab, "default", "one", "two")
    with lab.capture("node-1", POD_TRAFFIC, interface="eth0") as packets:
        await_service(lab)
    assert len(packets) > 0

    swap_under_load(lab, pods, "network", "wireguard")
    assert "dev moorings.wg " in route(lab, "node-1", pods[1].address)
    assert lab.exec("one", "cat", "/sys/class/net/eth0/mtu").stdout.strip() == "1440"
    with lab.capture("node-1", POD_TRAFFIC, interface="eth0") as packets:
        first = keys(lab)
        lab.moorings("wireguard", "rotate-key")
        rotated = keys(lab)
        assert all(rotated) and not set(first) & set(rotated)
        await_service(lab)

        link = lab.node("node-2", "cat", "/sys/class/net/moorings.wg/ifindex")
        places.kill_agent(lab, "node-2")
        await_service(lab)
        assert lab.node("node-2", "cat", "/sys/class/net/moorings.wg/ifindex") == link

        with lab.fault("kill", "node-2"):
            pass
        await_service(lab)
        assert keys(lab) == rotated
    assert [packet.summary() for packet in packets] == []

    swap_under_load(lab, places.pods(lab, "default", "one", "two"), "network", "vxlan")
    lab.wait_for("the link to go", lambda: "moorings.wg" not in lab.node("node-1", "ip", "link"))
