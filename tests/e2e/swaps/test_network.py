"""Swaps of the network's backend, parameters and MTU in a dual-stack lab under traffic."""

import json
import os
import signal
import socket
import threading
from contextlib import ExitStack, contextmanager

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_core.network.probe_pod import ECHO_PORT
from moorings_core.swaps.requests import SwapRefused
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.access.test_backend_swaps import MANIFESTS
from tests.e2e.check.running import check, not_ok
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import bulk
from tests.support.traffic import ask_tcp

from .freezing import frozen
from .network_lab import PINGS, NetworkLab, inside
from .swapper import swapper_kubeconfig

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
CLUSTER = """
network: {podCIDRs: [10.201.0.0/16, "fd20:1::/48"], nodePrefix: 25}
storage: []
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 3}]
"""
POD_SOURCES = "ip saddr 10.201.0.0/16"
ALL_PASSED = ["probes passed on 6 paths between nodes"]
HOLD_IN_SWITCH = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: hold-in-switch}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [nodes]}]
  validations:
  - expression: >-
      object.metadata.name != 'node-3' || !('moorings.dev/swap-network' in object.metadata.annotations) ||
      !object.metadata.annotations['moorings.dev/swap-network'].contains('switch-')
    message: the swap has to wait for node-3
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: hold-in-switch}
spec: {policyName: hold-in-switch, validationActions: [Deny]}
"""
"""Refuses node-3's report that it has switched, so a swap stays in that stage while the node is Ready"""


@pytest.fixture(scope="module")
def running(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield NetworkLab(lab, 3)


@pytest.fixture
def net(running):
    yield running
    running.swap("vxlan", replace=True)
    for node in running.nodes:
        assert len(running.tunnels(node)) == 1
        assert "proto 79" not in running.on(node, "ip", "route", "show", "table", "all")
    running.lab.wait_for("no probe pod", lambda: "moorings.probe" not in running.on("node-1", "ip", "link"))


def test_every_pair_of_backends_is_probed_and_loses_nothing(net):
    with net.lossless():
        for backend in ("routed", "underlay", "vxlan", "underlay", "routed", "vxlan"):
            assert net.notes_of_swap(backend) == ALL_PASSED
            assert ("moorings.vx" in net.route()) == bool(net.tunnels("node-2")) == (backend == "vxlan")


@pytest.mark.parametrize(
    ("dropped", "spec", "loss"),
    [
        (POD_SOURCES, {"backend": "routed"}, "no answer from 10.201."),
        ("ip6 saddr fd20:1::/48", {"backend": "underlay"}, "no answer from fd20:1:"),
        (f"{POD_SOURCES} ip length > 1499", {"backend": "routed", "settings": {"mtu": 1500}}, ".* small packets but not 1500 bytes"),
        ("udp dport 4789", {"parameters": {"port": 4789}}, "no answer"),
        (f"{POD_SOURCES} ip protocol != icmp", {"backend": "routed"}, "no answer"),
        (f"{POD_SOURCES} ip protocol tcp", {"backend": "routed"}, "no TCP connection"),
    ],
    ids=["sources", "ipv6", "mtu", "port", "all-but-ping", "tcp"],
)
def test_a_doomed_swap_names_the_pair_and_costs_no_request(net, dropped, spec, loss):
    with net.dropping(dropped), net.lossless(), pytest.raises(SwapRefused, match=rf"node-1 -> node-2 \({loss}"):
        net.swap(**spec)
    (tunnel,) = net.tunnels("node-1")
    assert "dstport 8472" in tunnel and "moorings.vx" in net.route()
    assert "mtu 1450" in inside(net.pods[0], "ip", "link", "show", "eth0")


def test_the_manuals_manifest_swaps_by_kubectl_with_the_manuals_rights(net, tmp_path):
    as_swapper = ("--kubeconfig", str(swapper_kubeconfig(net.lab, tmp_path)))
    net.lab.kubectl(*as_swapper, "apply", "-f", "-", stdin=json.dumps(MANIFESTS["BackendSwap"]))
    net.lab.kubectl(*as_swapper, "wait", "backendswap/to-routed", "--for=jsonpath={.status.phase}=Completed", "--timeout=50s")
    assert net.tunnels("node-1") == []


def test_a_forced_swap_is_not_probed_and_a_broken_network_can_be_left(net):
    with net.dropping(POD_SOURCES), places.echoing(net.pods):
        assert net.notes_of_swap("routed", options={"force": True})[-1] == "not verified by traffic: the swap was forced"
        assert net.notes_of_swap("vxlan") == ALL_PASSED
        assert ask_tcp(net.pods[0].netns, net.pods[1].address)


def test_swaps_and_checks_need_no_ping(net):
    with net.firewall(*PINGS, "udp dport 4789"), pytest.raises(SwapRefused, match=r"node-1 -> node-2 \(no answer"):
        net.swap(parameters={"port": 4789})
    with net.firewall(*PINGS):
        with net.dropping(f"{POD_SOURCES} ip length > 1499"), pytest.raises(SwapRefused, match="small packets but not 1500 bytes"):
            net.swap("routed", settings={"mtu": 1500})
        assert net.notes_of_swap("routed") == ALL_PASSED
        assert not not_ok(check(net.lab, "--skip=volume", "--skip=loadbalancer", "--skip=ingress", "--skip=policy"))


def test_without_a_working_probe_no_pod_traffic_moves(net):
    with net.firewall(*PINGS, f"udp dport {{ 4789, {ECHO_PORT} }}", f"tcp dport {ECHO_PORT}"), net.lossless():
        with pytest.raises(SwapRefused, match=r"node-1 \(no full-size probe.*--skip-probes"):
            net.swap(parameters={"port": 4789})
        net.swap("routed", options={"skipProbes": True})


def test_a_pair_that_was_broken_before_does_not_prevent_a_swap(net):
    one, three = (net.on(node, "ip", "-br", "link", "show", "eth0").split()[2] for node in ("node-1", "node-3"))
    with net.dropping(f"ether saddr {one} ether daddr {three}"):
        excused, passed = net.notes_of_swap("routed")
    assert excused.endswith(": node-1 -> node-3, node-3 -> node-1") and "4 paths" in passed


def test_port_vni_and_device_are_swapped(net):
    changes = [({"port": 4789}, "dstport 4789"), ({"vni": 70000}, "id 70000"), ({"device": "pods0", "vni": 7}, "pods0:")]
    with net.lossless():
        for parameters, shown in changes:
            assert net.notes_of_swap(parameters=parameters) == ALL_PASSED
            (tunnel,) = net.tunnels("node-2")
            assert shown in tunnel
    net.lab.wait_for("one guard", lambda: net.on("node-2", "nft", "list table inet moorings_net").count("goto from_node") == 1)


@pytest.mark.parametrize(
    ("other", "reason"), [("id 1", "device other uses"), ("external", "device other uses"), ("id 9 gbp", "swap was rolled back")]
)
def test_a_port_of_another_program_is_left_alone(net, other, reason):
    net.swap("routed")
    net.on("node-2", *f"ip link add other up type vxlan dstport 4790 {other}".split())
    try:
        with pytest.raises(SwapRefused, match=reason):
            net.swap("vxlan", parameters={"port": 4790, "vni": 1})
        assert len(net.tunnels("node-2")) == 1
        net.lab.wait_for("no rules for the port", lambda: "dport 4790" not in net.on("node-2", "nft", "list", "ruleset"))
    finally:
        net.on("node-2", "ip", "link", "delete", "other")


def test_the_name_of_another_interface_is_refused(net):
    with pytest.raises(SwapRefused, match="eth0 belongs to another program"):
        net.swap(parameters={"device": "eth0"})


def test_no_masquerade_applies_to_running_pods(net):
    net.swap(parameters={"noMasquerade": ["198.51.100.0/24"]})
    assert "198.51.100.0/24" in net.on("node-3", "nft", "list set inet moorings_net inside4")


@pytest.mark.parametrize(
    ("spec", "reason"), [({"settings": {"mtu": 1200}}, "IPv6 needs at least 1280"), ({"parameters": {"binDir": "/opt/x"}}, "binDir can't")]
)
def test_what_running_pods_cannot_follow_is_refused(net, spec, reason):
    with pytest.raises(SwapRefused, match=reason):
        net.swap(**spec)


@contextmanager
def large_datagrams(sender, receiver):
    """Send datagrams that fill an MTU of 1500, each once: unlike TCP, they show a single dropped packet."""
    out, into = (call_in(place.netns, lambda: socket.socket(type=socket.SOCK_DGRAM)) for place in (sender, receiver))
    ended = threading.Event()
    arrivals = []

    def send():
        while not ended.wait(0.005):
            try:
                out.sendto(bytes(1472), (receiver.address, 7778))
                arrivals.append(len(into.recv(2000)))
            except OSError as error:
                arrivals.append(repr(error))

    with out, into:
        into.bind(("", 7778))
        into.settimeout(2)
        thread = threading.Thread(target=send)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
    assert set(arrivals) == {1472}


def test_running_pods_get_the_mtu_of_each_choice(net):
    changes = [("routed", {"swapTo": []}, 1500), ("vxlan", {}, 1450), ("vxlan", {"mtu": 1300}, 1300), ("routed", {"mtu": None}, 1500)]
    with net.lossless(bulk), large_datagrams(*net.pods[:2]):
        for backend, settings, mtu in changes:
            assert net.notes_of_swap(backend, settings=settings) == ALL_PASSED
            for pod in net.pods:
                assert f"mtu {mtu}" in inside(pod, "ip", "link", "show", "eth0")
                assert "mtu" not in inside(pod, "ip", "route") + inside(pod, "ip", "-6", "route")


def test_a_foreign_node_is_not_waited_for(net):
    status = {"conditions": [{"type": "Ready", "status": "True"}]}
    net.lab.apply(json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "windows"}, "status": status}))
    try:
        assert net.swap("routed")["nodes"] == "3/3"
    finally:
        net.lab.delete("node", "windows")


def in_each_stage(action):
    """Return a progress callback that acts when the status first shows a stage, and the stages so far."""
    stages = []

    def progress(status):
        stage = status.get("nodeStates", {}).get("node-1", "").partition(":")[0]
        if stage and stage not in stages:
            stages.append(stage)
            action(stage)

    return progress, stages


def kill_agent(net):
    node_processes.send(places.agent_pid(net.lab, "node-2"))  # the victim of the last stage may be just ending


@pytest.mark.parametrize("spec", [{"backend": "routed"}, {"parameters": {"port": 4789}}], ids=["backend", "port"])
def test_an_agent_is_killed_in_each_stage(net, spec):
    progress, stages = in_each_stage(lambda stage: kill_agent(net))
    with net.lossless():
        with frozen(net.lab, "node-2", "agent"):  # until the first kill: no stage passes before the swap is watched
            net.swap(progress=progress, settings={"mtu": 1400}, **spec)
        net.lab.wait_for("the agent", lambda: net.swap()["nodes"] == "3/3", 60)
    assert {"prepare", "switch", "verify", "retire"} <= set(stages)
    assert "8472" not in "".join(net.tunnels("node-2"))
    assert "mtu 1400" in inside(net.pods[1], "ip", "link", "show", "eth0")


def test_pods_are_not_cut_off_while_their_agent_is_away_for_longer_than_its_lease(net):
    agent = places.agent_pid(net.lab, "node-2")

    def resume(status):
        if status.get("waitingFor") == "node-2 to be Ready again":
            os.kill(agent, signal.SIGCONT)

    with net.lossless():
        os.kill(agent, signal.SIGSTOP)
        try:
            assert net.swap(progress=resume, parameters={"port": 4789})["nodes"] == "3/3"
        finally:
            os.kill(agent, signal.SIGCONT)


def test_an_agent_is_killed_in_each_stage_of_a_rollback(net):
    progress, stages = in_each_stage(lambda stage: kill_agent(net))
    with net.dropping(POD_SOURCES), net.lossless(), pytest.raises(SwapRefused, match="does not pass over routed"):
        net.swap("routed", progress)
    assert "discard" in stages


def test_a_node_that_loses_power_during_a_swap_catches_up(net):
    """The last test: the third pod gets another namespace."""
    with ExitStack() as outage, net.lossless():
        outage.callback(net.lab.moorings, "node", "start", "node-3")
        net.lab.kubectl("create", "-f", "-", stdin=HOLD_IN_SWITCH)
        outage.callback(net.lab.kubectl, "delete", "-f", "-", stdin=HOLD_IN_SWITCH)

        def power_off(stage):
            if stage == "switch":
                net.lab.moorings("node", "poweroff", "node-3")

        unchecked = {"skipHealthCheck": True}  # otherwise the loss of the node's pod rolls the swap back
        assert net.swap(progress=in_each_stage(power_off)[0], parameters={"vni": 9}, options=unchecked)["nodes"] == "2/3"
        assert net.swap("routed", settings={"mtu": 1400})["nodes"] == "2/3"
    net.lab.wait_for("no tunnel", lambda: not any(map(net.tunnels, net.nodes)), 90)
    net.lab.wait_for("traffic", lambda: net.lab.exec("pod-3", "wget", "-qO-", f"http://{net.pods[0].address}:8080/name").stdout, 90)
    assert "mtu 1400" in net.lab.exec("pod-3", "ip", "link", "show", "eth0").stdout
