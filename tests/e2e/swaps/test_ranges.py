"""`moorings apply` adds and replaces pod ranges, and makes a cluster dual-stack, while a Service with two replicas loses no request."""

import json
import time
from contextlib import contextmanager
from ipaddress import ip_address, ip_network
from types import SimpleNamespace

import pytest

from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.config.range_record import RETIRED, encode_retired
from moorings_core.ports.ranges import RetiredRange
from moorings_core.swaps.choice import POD_CIDRS, SERVICE_CIDRS
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places

from .network_lab import NetworkLab, inside
from .ranges_lab import NEW, OLD, SERVICES, SHOP, RangesLab, deployment
from .test_network_routers import peering, router

pytestmark = [pytest.mark.lab, pytest.mark.timeout(480)]
NODES = [{"name": "server", "roles": ["server"]}, {"count": 2}]
PODS6 = "fd70::/56"
SERVICES6 = "fd96::/112"
GUARDS = """
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: held}
spec: {minAvailable: 1, selector: {matchLabels: {app: held}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: held}
spec: {podSelector: {matchLabels: {app: held}}, ingress: [{from: [{podSelector: {matchLabels: {app: client}}}]}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web}
spec:
  podSelector: {matchLabels: {app: web}}
  ingress: [{from: [{podSelector: {}}, {namespaceSelector: {}}, {ipBlock: {cidr: NODES}}]}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: by-address}
spec: {podSelector: {matchLabels: {app: idle}}, ingress: [{from: [{ipBlock: {cidr: 10.64.0.0/16}}]}]}
"""
IMPATIENT_SWAP = f"""
apiVersion: {BACKEND_SWAPS.api_version}
kind: BackendSwap
metadata: {{name: impatient}}
spec: {{port: ranges, settings: {{{POD_CIDRS}: [{NEW}], {SERVICE_CIDRS}: [{SERVICES}]}}, options: {{drainSeconds: 25}}}}
"""


@contextmanager
def ranges_lab(request, directory, lab=(), **sections):
    config = {"storage": [], **sections, "lab": {"nodes": NODES, **dict(lab)}}
    with temporary_lab(config, request) as cluster:
        yield RangesLab(cluster, config, directory)


def is_in(cidr, addresses):
    return bool(addresses) and all(ip_address(address) in ip_network(cidr) for address in addresses)


def leaves_its_node(net, address):
    """Whether a packet to an address is seen on the link, from a pod or from its node. A later packet to another one is awaited."""
    pod = net.pods("client")[0]["metadata"]["name"]
    marker = places.layout(net.lab).subnet[1]
    with net.lab.capture("node-1", f"icmp[0] == 8 and (dst host {address} or dst host {marker})", interface="eth0") as packets:
        net.lab.exec(pod, "ping", "-c1", "-W1", address, check=False)
        net.lab.node("node-1", "busybox", "ping", "-c1", "-W1", address, check=False)
        net.lab.node("node-1", "busybox", "ping", "-c1", "-W1", str(marker), check=False)
        net.lab.wait_for("the later packet", lambda: any(packet["IP"].dst == str(marker) for packet in packets))
        return any(packet["IP"].dst == address for packet in packets)


def network_state(lab):
    script = "ip route show table all; ip rule; ip address; nft list ruleset"
    return "\n".join(lab.node(node, "sh", "-c", script) for node in ("node-1", "node-2"))


def opens_after(net, address, annotation):
    assert not leaves_its_node(net, address)
    net.lab.kubectl("annotate", "--overwrite", "configmap", "moorings", "-n", "kube-system", annotation)
    net.lab.wait_for("the retired range to open", lambda: leaves_its_node(net, address))


def test_a_full_range_is_reported_and_an_added_one_serves_a_new_node_without_a_restart(request, tmp_path):
    small = "10.64.0.0/23"
    with ranges_lab(request, tmp_path, network={"backend": "routed", "podCIDRs": [small]}) as net:
        lab = net.lab
        net.deploy(SHOP)
        assert "0 of 2 ranges for nodes are free" in lab.moorings("cluster", "status").stdout
        assert "which Services use" in net.refusal([small, "10.96.4.0/22"])
        assert "contains the addresses of the nodes" in net.refusal([small, str(places.layout(lab).subnet)])
        lab.node("node-2", "ip", "route", "add", "10.71.8.0/24", "dev", "eth0", "table", "52")
        assert "node-2: 10.71.0.0/16 contains its route to 10.71.8.0/24 on eth0" in net.refusal([small, "10.71.0.0/16"])
        lab.node("server", "ip", "address", "add", "10.72.0.5/32", "dev", "lo")
        assert "server: 10.72.0.0/16 contains its route to 10.72.0.5/32" in net.refusal([small, "10.72.0.0/16"])
        pods = {pod["metadata"]["uid"] for pod in net.pods()}
        with net.lossless():
            with NetworkLab.dropping(net, f"ip saddr {NEW}"):
                assert f"pod traffic does not pass over {NEW}" in net.apply([small, NEW], check=False)
            with NetworkLab.dropping(net, "ip saddr 10.64.2.0/23"):
                assert "pod traffic does not pass over 10.64.2.0/23" in net.apply(["10.64.0.0/22"], check=False)
            net.uses_only(small)
            assert RETIRED not in lab.get("configmap", "moorings", "-n", "kube-system")["metadata"]["annotations"]
            said = net.apply([small, NEW], [SERVICES, "10.97.0.0/24"])
        assert "passed on 2 paths" in said and "all nodes reached a Service in 10.97.0.0/24" in said
        net.uses_only(small)
        assert {pod["metadata"]["uid"] for pod in net.pods()} == pods
        assert "are free" not in lab.moorings("cluster", "status").stdout
        assert "already matches" in net.apply([small, NEW], [SERVICES, "10.97.0.0/24"])

        lab.moorings("node", "add", "node-3")
        net.deploy(deployment("client", node="node-3"))
        lab.kubectl("expose", "deployment", "web", "--name=further", "--cluster-ip=10.97.0.80", "--port=80", "--target-port=8080")
        assert is_in(NEW, client := net.addresses("client"))
        assert [net.source_seen_by("client", address) for address in net.addresses("web")] == client * 2
        lab.wait_for("the Service in the further range", lambda: net.fetch("client", "http://further/").startswith("web-"))
        assert net.fetch("web", "http://further/cgi-bin/peer") and net.source_seen_by("web", client[0]) in net.addresses("web")


@pytest.mark.alone  # beside other labs, the restarts delay packets for seconds, and httpd's listen queue overflows
@pytest.mark.parametrize(("transport", "proxy"), [("vxlan", "nftables"), ("wireguard", "ebpf")])
def test_a_replaced_range_keeps_old_and_new_pods_connected_resumes_and_goes_back(request, tmp_path, transport, proxy):
    sections = {"network": {"backend": transport}, "services": {"backend": proxy}, "cloud": {"backend": "metal"}}
    patient = {"profile": "default"}  # no restart of an agent makes its pods unready, which would free them from their budget
    with ranges_lab(request, tmp_path, patient, **sections, gateway={"backend": "haproxy"}) as net:
        lab = net.lab
        guards = GUARDS.replace("NODES", str(places.layout(lab).subnet))
        net.deploy(
            SHOP, deployment("client", node="node-1"), deployment("stranger", node="node-1"), deployment("held", node="node-2"), guards
        )
        lab.kubectl("create", "ingress", "web", "--rule=/*=web:80")
        ingress = lab.wait_for("the Ingress", lambda: lab.get("ingress", "web")["status"]["loadBalancer"]["ingress"][0]["ip"])
        plan = net.apply([NEW], [SERVICES], "--dry-run")
        assert "the present effect of the policies default/by-address (10.64.0.0/16);" in plan
        assert "allow no eviction now: default/held" in plan

        def await_mixed_pods():
            lab.wait_for("new pods", lambda: is_in(NEW, net.addresses("client")) and is_in(NEW, net.addresses("stranger")), timeout=90)
            lab.wait_ready(*(net.pods(app)[0]["metadata"]["name"] for app in ("client", "stranger")))
            lab.wait_for("both agents", lambda: all(net.fetch(app, "http://localhost:8080/") for app in ("held", "client")))
            ((held,), (client,)) = net.addresses("held"), net.addresses("client")
            assert is_in(OLD, [held])
            assert net.source_seen_by("client", held) == client
            assert net.source_seen_by("held", client) == held
            assert net.source_seen_by("stranger", held) == ""
            for app, address in (("client", client), ("held", held)):
                assert net.fetch(app, "http://web/cgi-bin/peer").endswith(f"{address}]")

        with net.lossless((f"http://{ingress}/", "server")):
            with net.applying([NEW]) as swap:
                await_mixed_pods()
                lab.delete("backendswap", swap, timeout=120)
            net.uses_only(OLD)
            if transport == "wireguard":
                opens_after(net, "10.70.1.3", f"{RETIRED}-")
            with net.applying([NEW]):
                lab.wait_for("the held pod's turn", lambda: "pods on node-2" in lab.kubectl("get", "backendswaps", "-owide").stdout, 90)
                lab.fault("kill", "node-2", program="agent")
                lab.fault("kill", "server", program="server")
                await_mixed_pods()
                lab.delete("poddisruptionbudget", "held")
                said = net.apply([NEW])
        net.uses_only(NEW)
        if transport == "wireguard":
            assert f"nodes drop packets to {OLD} for 16 minutes" in said
            opens_after(net, "10.64.1.3", f"{RETIRED}={encode_retired([RetiredRange(OLD, int(time.time()) + 15)])}")
            lab.wait_for("both nodes to open it", lambda: "10.64." not in network_state(lab))
        assert "10.64." not in network_state(lab)


def test_a_range_that_an_unfinished_swap_has_left_is_emptied_and_then_closed(request, tmp_path):
    network = {"backend": "wireguard", "podCIDRs": [OLD, "10.80.0.0/16"]}
    with ranges_lab(request, tmp_path, {"profile": "default"}, network=network) as net:
        lab = net.lab
        net.deploy(deployment("client", node="node-1"), deployment("held", node="node-2"))
        assert not leaves_its_node(net, "10.80.0.6")
        lab.kubectl("create", "pdb", "held", "--selector=app=held", "--min-available=1")
        lab.apply(IMPATIENT_SWAP)
        lab.wait_for("a new pod", lambda: is_in(NEW, net.addresses("client")), timeout=90)
        lab.wait_ready(net.pods("client")[0]["metadata"]["name"])
        lab.kubectl("create", "pdb", "client", "--selector=app=client", "--min-available=1")
        lab.delete("backendswap", "impatient", timeout=120)
        (address,) = net.addresses("client")
        assert is_in(NEW, [address])
        assert f"pods may still be in {NEW}" in lab.moorings("cluster", "status").stdout
        lab.delete("poddisruptionbudget", "client")
        assert f"nodes drop packets to {NEW}" in net.apply(network["podCIDRs"], [SERVICES], "--dry-run")
        net.apply(network["podCIDRs"])
        net.uses_only(OLD)
        assert "already matches" in net.apply(network["podCIDRs"])
        assert f"nodes drop packets to {NEW}" in lab.moorings("cluster", "status").stdout
        assert not leaves_its_node(net, address)
        assert f"unreachable {NEW}" in lab.node("node-1", "ip", "route")


def test_a_cluster_becomes_dual_stack_and_goes_back(request, tmp_path):
    with ranges_lab(request, tmp_path, lab={"ipv6": True}) as net:
        lab = net.lab
        net.deploy(SHOP, places.web("bare", bare="node-1"))
        lab.wait_ready("bare")
        first = lab.get("service", "web")["spec"]["clusterIP"]
        assert "default/bare" in net.refusal([OLD, PODS6], [SERVICES, SERVICES6])
        with net.lossless():
            said = net.apply([OLD, PODS6], [SERVICES, SERVICES6], "--allow-unowned-pods")
            assert f"all nodes reached a Service in {SERVICES6}" in said
            net.uses_only(OLD, PODS6)
            kept, second = lab.get("service", "web")["spec"]["clusterIPs"]
            assert kept == first and is_in(SERVICES6, [second])
            own = net.addresses("bare")[1]
            assert [net.source_seen_by("bare", address) for address in net.addresses("web")[1::2]] == [own, own]
            lab.wait_for("the second address", lambda: net.fetch("bare", f"http://[{second}]/").startswith("web-"))

            lab.kubectl("expose", "deployment", "web", "--name=six", "--port=80", "--cluster-ip=fd96::60")
            assert "default/six (fd96::60)" in net.refusal([OLD])
            lab.delete("service", "six")
            for policy, families in (("SingleStack", ["IPv6"]), ("RequireDualStack", ["IPv4", "IPv6"])):
                spec = {"clusterIP": "None", "selector": {"app": "web"}, "ipFamilyPolicy": policy, "ipFamilies": families}
                lab.apply(json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "peers"}, "spec": spec}))
                assert "default/peers need IPv6" in net.refusal([OLD])
                lab.delete("service", "peers")
            assert f"the second addresses of default/web ({second})" in net.apply([OLD], [SERVICES], "--allow-unowned-pods")
        net.uses_only(OLD)
        spec = lab.get("service", "web")["spec"]
        assert (spec["clusterIPs"], spec["ipFamilyPolicy"]) == ([first], "PreferDualStack")
        assert lab.get("servicecidr", "kubernetes")["spec"]["cidrs"] == [SERVICES]


def test_a_router_learns_the_new_ranges_by_bgp_and_forgets_the_old_ones(request, tmp_path):
    with ranges_lab(request, tmp_path) as net:
        nodes = SimpleNamespace(lab=net.lab, nodes=["node-1", "node-2"])
        NetworkLab.use_host_prefixes(nodes)
        with router(nodes, tmp_path) as host:
            net.config["network"] = {"backend": "routed", "parameters": peering(host)}
            net.apply([OLD])
            net.deploy(SHOP, deployment("client", node="node-1"), deployment("other", node="node-2"))
            with net.lossless():
                assert "passed on 2 paths" in net.apply([NEW])
            net.uses_only(NEW)
            (other,) = net.addresses("other")
            assert [net.source_seen_by("client", other)] == net.addresses("client")
            assert f"via {host.address} " in net.lab.node("node-1", "ip", "route", "get", other)
            net.lab.wait_for("the router forgets", lambda: "10.64." not in inside(host, "ip", "route"))


def test_nodes_claim_blocks_of_an_added_range(request, tmp_path):
    tiny = "10.64.0.0/28"
    network = {"backend": "underlay", "podCIDRs": [tiny], "allocateNodeCIDRs": False, "parameters": {"blockSize": 29}}
    with ranges_lab(request, tmp_path, network=network) as net:
        net.deploy(deployment("client", node="node-2"))
        assert "can only get further ranges" in net.refusal([NEW])
        net.apply([tiny, NEW])
        net.deploy(deployment("web", 10, node="node-1"))
        (last, *_) = (address for address in net.addresses("web") if is_in(NEW, [address]))
        assert [net.source_seen_by("client", last)] == net.addresses("client")
