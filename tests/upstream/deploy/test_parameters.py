"""The parameters that need rights or files of their own, in a dual-stack cluster with upstream's kube-apiserver and kubelet.

The lab's client is the router.
"""

import json
from functools import partial
from ipaddress import ip_network
from itertools import product

import pytest

from moorings_core.kernel import ipvs
from moorings_labs.cluster import CommandFailed
from tests.conformance_policy.__main__ import CRD

from .images import UPSTREAM
from .upstream_cluster import CLIENT, HOSTS, IPV6_PODS, NAMESPACE, NETWORK, OUTSIDE, PODS, REFERENCE_PLUGINS, SERVER
from .workloads import check, downloads, node_annotations, reach_each_other, start_web, web_pods

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3600)]
CLUSTER_OPTIONS = {"dual_stack": True, "allocates": False, "kube_proxy": True}
EGRESS = f"{NETWORK}.40"
BALANCER = f"{NETWORK}.200"
BGP = {"peers": [{"address": OUTSIDE, "asn": 64513}]}
BESIDE_KUBE_PROXY = {
    "apiServer": {"host": SERVER},
    "network": {
        "backend": "routed",
        "podCIDRs": [PODS, IPV6_PODS],
        "allocateNodeCIDRs": False,
        "parameters": {"blockSize": 28, "bgp": BGP},
    },
    "services": {"backend": "external"},
    "cni": {"flows": True},
    "proxy": {"enabled": True},
    "controller": {"swapTimeoutSeconds": 300},
}
WITH_METAL = BESIDE_KUBE_PROXY | {
    "services": {"backend": "nftables"},
    "cloud": {"backend": "metal", "parameters": {"metallb": True, "egressAddresses": [f"{EGRESS}/32"]}},
    "cloudController": {"enabled": True, "nodeSelector": None},
}
ROUTER = f"router id {OUTSIDE}; protocol device {{}}" + "".join(
    f" protocol bgp {{ local {OUTSIDE} as 64513; neighbor {address} as 64512; multihop; ipv4 {{ import all; export none; }}; }}"
    for address in HOSTS.values()
)
METALLB = f"""
{{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {{name: pool}}, spec: {{addresses: [{BALANCER}/32]}}}}
---
{{apiVersion: metallb.io/v1beta1, kind: L2Advertisement, metadata: {{name: link}}}}
---
{{apiVersion: metallb.io/v1beta1, kind: BGPAdvertisement, metadata: {{name: routers}}}}
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata: {{name: router}}
spec: {{myASN: 64512, peerASN: 64513, peerAddress: {OUTSIDE}}}
---
{{apiVersion: v1, kind: Secret, metadata: {{name: password}}, type: kubernetes.io/basic-auth, stringData: {{password: tide}}}}
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata: {{name: absent}}
spec: {{myASN: 64512, peerASN: 64514, peerAddress: {NETWORK}.99, passwordSecret: {{name: password}}}}
"""
CHAINED = {"blockSize": 28, "chained": [{"type": "tuning", "sysctl": {"net.core.somaxconn": "1234"}}]}
IPV6_SERVICE = (
    "{apiVersion: v1, kind: Service, metadata: {name: six}, spec: {ipFamilies: [IPv6], selector: {app: web}, ports: [{port: 80}]}}"
)
SERVICE = "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}}"
POLICY = """
apiVersion: policy.networking.k8s.io/v1beta1
kind: ClusterNetworkPolicy
metadata: {name: closed}
spec:
  tier: Admin
  priority: 10
  subject: {namespaces: {}}
  ingress: [{name: pods, action: Deny, from: [{namespaces: {}}]}]
"""
OWN_POOL = (
    f"{{apiVersion: metal.moorings.dev/v1beta1, kind: IPAddressPool, metadata: {{name: own}}, spec: {{addresses: [{NETWORK}.220/32]}}}}"
)


def test_parameters_work_with_the_charts_rights(cluster):
    prepare(cluster)
    claims_blocks(cluster)
    adds_metal_and_takes_over_from_kube_proxy(cluster)
    serves_metallbs_objects(cluster)
    leaves_by_an_egress_address(cluster)
    serves_ipv6(cluster)
    swaps_to_underlay_with_a_chained_plugin(cluster)
    swaps_to_ipvs_if_the_kernel_has_it(cluster)
    shows_the_drops_of_a_cluster_policy(cluster)
    refuses_to_switch_off_what_is_in_use(cluster)
    assert cluster.forbidden_requests() == set()
    uninstalls_after_a_switch_was_turned_off(cluster)


def prepare(cluster):
    """Start the router."""
    assert CRD.exists(), "`scripts/upstream.sh policy-conformance.test` fetches it"
    for host in HOSTS:
        cluster.shell(host, REFERENCE_PLUGINS)
    cluster.shell(CLIENT, f"echo '{ROUTER}' > /tmp/bird.conf; bird -c /tmp/bird.conf -s /tmp/bird.ctl")


def routers_of(cluster, cidr):
    """Return the nodes from which the router has learned a route."""
    routes = cluster.shell(CLIENT, f"birdc -s /tmp/bird.ctl show route {cidr} || true")
    return [host for host, address in HOSTS.items() if f"from {address}]" in routes]


def ipv4_blocks(cluster):
    return [block for ranges in node_annotations(cluster, "pod-ranges") for block in ranges.split(",") if ":" not in block]


def claims_blocks(cluster):
    cluster.release(BESIDE_KUBE_PROXY)
    start_web(cluster)
    cluster.wait_for("traffic", lambda: reach_each_other(cluster), timeout=120)
    for host, block in zip(HOSTS, ipv4_blocks(cluster), strict=True):
        assert ip_network((web_pods(cluster)[host][1], 28), strict=False) == ip_network(block)
        cluster.wait_for("the block's route", lambda host=host, block=block: routers_of(cluster, block) == [host], timeout=120)


def adds_metal_and_takes_over_from_kube_proxy(cluster):
    cluster.apply(SERVICE)
    pod = web_pods(cluster)["host-1"][0]
    address = cluster.get("service/web")["spec"]["clusterIP"]
    cluster.wait_for("the Service by kube-proxy", lambda: downloads(cluster, pod, address), timeout=120)
    cluster.release(WITH_METAL)
    cluster.kubectl("delete", "-n", "kube-system", "daemonset/kube-proxy", "--cascade=foreground", timeout=200)
    for host in HOSTS:
        cluster.shell(host, f"{UPSTREAM}/kube-proxy --cleanup || true")
        assert "kube-proxy" not in cluster.shell(host, "nft list tables")
    assert downloads(cluster, pod, address)


def serves_metallbs_objects(cluster):
    cluster.wait_for("MetalLB's kinds", lambda: cluster.kubectl("api-resources", check=False).stdout.count("metallb.io") == 6, timeout=120)
    cluster.apply(METALLB, "metallb-system")
    cluster.wait_for(
        "the load balancer",
        lambda: cluster.shell(CLIENT, f"timeout 5 busybox wget -qO- {BALANCER}/bulk || true").endswith("30000\n"),
        timeout=120,
    )
    cluster.wait_for("its routes", lambda: routers_of(cluster, f"{BALANCER}/32") == list(HOSTS), timeout=120)
    assert [routers_of(cluster, block) for block in ipv4_blocks(cluster)] == [[host] for host in HOSTS]
    assert 'password "tide"' in cluster.shell("host-2", "cat /run/moorings-cni/bgp/bird.conf")


def leaves_by_an_egress_address(cluster):
    script = "printf '#!/bin/sh\\necho; echo $REMOTE_ADDR' > /tmp/www/cgi-bin/peer; chmod +x /tmp/www/cgi-bin/peer"
    cluster.shell(CLIENT, f"mkdir -p /tmp/www/cgi-bin; {script}; busybox httpd -p {OUTSIDE}:8080 -h /tmp/www")
    cluster.kubectl("annotate", "namespace", "default", f"moorings.dev/egress-addresses={EGRESS}")
    request = ["timeout", "5", "wget", "-qO-", f"http://{OUTSIDE}:8080/cgi-bin/peer"]
    for pod, _ in web_pods(cluster).values():
        cluster.wait_for("the egress address", lambda pod=pod: EGRESS in cluster.exec(pod, *request, check=False).stdout, timeout=120)


def serves_ipv6(cluster):
    cluster.apply(IPV6_SERVICE)
    pods = cluster.get("pods", "-l", "app=web")["items"]
    addresses = [*(pod["status"]["podIPs"][1]["ip"] for pod in pods), cluster.get("service/six")["spec"]["clusterIP"]]
    for pod, address in product((pod["metadata"]["name"] for pod in pods), addresses):
        cluster.wait_for(f"{address} from {pod}", partial(downloads, cluster, pod, f"[{address}]"), timeout=60)


def swaps_to_underlay_with_a_chained_plugin(cluster):
    cluster.release(WITH_METAL | {"network": WITH_METAL["network"] | {"backend": "underlay", "parameters": CHAINED}})
    assert node_annotations(cluster, "network-sends") == ["underlay", "underlay"]
    assert reach_each_other(cluster)
    assert "via" not in cluster.shell("host-1", f"ip route get {web_pods(cluster)['host-2'][1]}")
    cluster.kubectl("delete", "pod", web_pods(cluster)["host-2"][0])
    cluster.wait_for("the new pod", lambda: web_pods(cluster).get("host-2", ("", ""))[1], timeout=120)
    cluster.wait_ready(web_pods(cluster)["host-2"][0], timeout=120)
    assert cluster.exec(web_pods(cluster)["host-2"][0], "cat", "/proc/sys/net/core/somaxconn").stdout == "1234\n"
    serves_ipv6(cluster)
    assert check(cluster, "pods", "service", "mtu") >= {"pods", "service", "mtu"}


def swaps_to_ipvs_if_the_kernel_has_it(cluster):
    """`on_debians_kernel` shows that the pod can load the module."""
    if ipvs.is_there():
        cluster.command("swap", "proxy", "ipvs", "--timeout=300")
    else:
        with pytest.raises(CommandFailed, match="no IP virtual servers"):
            cluster.command("swap", "proxy", "ipvs", "--timeout=300")
    assert node_annotations(cluster, "proxy") == ["ipvs" if ipvs.is_there() else "nftables"] * 2
    assert downloads(cluster, web_pods(cluster)["host-1"][0], cluster.get("service/web")["spec"]["clusterIP"])


def shows_the_drops_of_a_cluster_policy(cluster):
    (client, _), (_, address) = (web_pods(cluster)[host] for host in HOSTS)
    cluster.kubectl("apply", "--server-side", "-f", str(CRD))
    cluster.kubectl("wait", "-f", str(CRD), "--for=condition=Established")
    cluster.apply(POLICY)
    cluster.wait_for("the policy", lambda: not downloads(cluster, client, address), timeout=120)
    cluster.exec(client, "sh", "-c", f"while :; do nc -w 1 {address} 80; done > /dev/null 2>&1 < /dev/null &")
    flow = cluster.command("flows", "-A", "--verdict=dropped", "--count=1", "--for=120s", "-o", "json").stdout
    assert "closed" in flow
    assert client in json.dumps(json.loads(flow)["source"])


def refuses_to_switch_off_what_is_in_use(cluster):
    assert "but nodes still use" in cluster.release(WITH_METAL | {"proxy": {"enabled": False}}, check=False).stderr
    cluster.get("daemonset/moorings-proxy", "-n", NAMESPACE)
    cluster.apply(OWN_POOL)
    assert "IPAddressPool own" in cluster.release(WITH_METAL | {"cloudController": {"enabled": False}}, check=False).stderr
    cluster.kubectl("delete", "ipaddresspools.metal.moorings.dev", "own")
    assert "Service default/web" in cluster.release(WITH_METAL | {"cloudController": {"enabled": False}}, check=False).stderr


def uninstalls_after_a_switch_was_turned_off(cluster):
    cluster.kubectl("delete", "daemonset/web", "service/web", "--cascade=foreground", timeout=200)
    cluster.release(WITH_METAL | {"cloudController": {"enabled": False}})
    cluster.helm("uninstall", "moorings", "--wait")
    assert "moorings.dev/" not in json.dumps([node["metadata"]["annotations"] for node in cluster.get("nodes")["items"]])
    for host in HOSTS:
        assert cluster.shell(host, "ip route show table all | grep 10.244 || true; find /run/moorings-cni -name bird.conf") == ""
    assert cluster.get("bgppeers", "-n", "metallb-system")["items"], "the administrator's objects stay"
