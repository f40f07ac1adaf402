"""The image and the chart under upstream's kube-apiserver and kubelet, from the installation to the removal.

One test, because a cluster takes minutes to set up. Each step leaves what the next one needs.
"""

import copy
import json

import pytest

from moorings_labs.cluster import CommandFailed

from .images import sidecar_image
from .upstream_cluster import HOSTS, NAMESPACE, NETWORK, PODS, SERVER
from .workloads import check, hook_log, node_annotations, reach_each_other, start_web, web_pods

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3600)]
VALUES = {
    "apiServer": {"host": SERVER},
    "network": {"podCIDRs": [PODS], "parameters": {"vni": 42}},
    "cloud": {"backend": "metal", "parameters": {"pools": [f"{NETWORK}.200-{NETWORK}.210"]}},
    "proxy": {"enabled": True, "dns": True},
    "cloudController": {"enabled": True, "nodeSelector": None},
    "csi": {"enabled": True, "parameters": {"poolSize": "2Gi"}},
}
HOST_STATE = """
ip -o link | cut -d: -f2; ip route show table all | grep -v -e fe80 -e ff00; ip rule; nft list tables
find /etc/cni/net.d /opt/cni/bin /var/lib/moorings/cni /var/lib/moorings/proxy /run/moorings-cni ! -type d 2>/dev/null | sort
"""


def test_the_chart_from_installation_to_removal(cluster):
    before = prepare_hosts(cluster)
    install(cluster)
    passes_the_check(cluster)
    serves_metrics(cluster)
    changes_only_its_own_node(cluster)
    swaps_by_command(cluster)
    swaps_by_upgrade(cluster)
    keeps_pods_connected_over_a_restart(cluster)
    assert cluster.forbidden_requests() == set()
    uninstall(cluster, before)


def prepare_hosts(cluster):
    """Hosts like Flatcar's: no interpreter, and no CNI plugin."""
    cluster.load_image(sidecar_image("provisioner", cluster.directory))
    for host in HOSTS:
        cluster.shell(host, "rm -rf /usr/bin/perl* /usr/bin/python3*")
    return {host: cluster.shell(host, HOST_STATE) for host in HOSTS}


def install(cluster):
    left_by_calico = {"status": {"conditions": [{"type": "NetworkUnavailable", "status": "True", "reason": "CalicoIsDown"}]}}
    cluster.kubectl("patch", "node", "host-2", "--subresource=status", "-p", json.dumps(left_by_calico))
    cluster.release(VALUES)
    cluster.kubectl("wait", "node/host-2", "--for=condition=NetworkUnavailable=False", "--timeout=60s")
    start_web(cluster)
    assert reach_each_other(cluster)
    assert "vxlan id 42 " in cluster.shell("host-2", "ip -d link show moorings.vx")


def passes_the_check(cluster):
    names = {"pods", "mtu", "service", "nodeport", "dns", "policy", "loadbalancer"}
    assert check(cluster, *names, "volume") >= {*names, "volume/moorings-image"}


def serves_metrics(cluster):
    def metrics(port):
        return cluster.shell("host-1", f"busybox wget -qO- http://{HOSTS['host-2']}:{port}/metrics")

    assert 'moorings_cni_calls_total{command="ADD",result="success"} 0.0' not in metrics(9641)
    assert "moorings_cni_pods 1.0" in metrics(9641)
    assert 'kubeproxy_sync_proxy_rules_last_timestamp_seconds{ip_family="IPv4"}' in metrics(9642)
    for port in (9641, 9642, 9645, 9646):
        assert "moorings_ready 1.0" in metrics(port)


def changes_only_its_own_node(cluster):
    pods = cluster.get("pods", "-n", NAMESPACE, "-l", "app.kubernetes.io/component=cni", "--field-selector=spec.nodeName=host-1")
    binding = ["--bound-object-kind=Pod", f"--bound-object-name={pods['items'][0]['metadata']['name']}"]
    token = cluster.kubectl("create", "token", "moorings-cni", "-n", NAMESPACE, *binding).stdout.strip()

    def refusal(*words):
        only_token = ["--kubeconfig=/dev/null", f"--server=https://{SERVER}:6443", "--insecure-skip-tls-verify", f"--token={token}"]
        return cluster.kubectl(*only_token, *words, "--dry-run=server", check=False).stderr

    assert refusal("annotate", "node", "host-1", "moorings.dev/trial=1") == ""
    assert "only the Node that it runs on" in refusal("annotate", "node", "host-2", "moorings.dev/trial=1")
    assert "may not change" in refusal("label", "node", "host-1", "trial=1")
    assert "may not change" in refusal("annotate", "node", "host-1", "example.com/trial=1")


def swaps_by_command(cluster):
    pods = web_pods(cluster)
    with pytest.raises(CommandFailed, match=r"controller\.migration"):
        cluster.command("swap", "network", "external")
    assert "probes passed on 2 paths" in cluster.command("swap", "network", "routed", "--timeout=300").stderr
    assert f"via {HOSTS['host-2']}" in cluster.shell("host-1", f"ip route get {pods['host-2'][1]}")
    cluster.command("swap", "proxy", "ebpf", "--timeout=300")
    assert node_annotations(cluster, "proxy") == ["ebpf", "ebpf"]
    assert reach_each_other(cluster)
    assert web_pods(cluster) == pods


def swaps_by_upgrade(cluster):
    values = copy.deepcopy(VALUES) | {"controller": {"swapTimeoutSeconds": 300}}
    values["network"] |= {"backend": "wireguard", "parameters": {"listenPort": 51999}}
    cluster.release(values)
    assert node_annotations(cluster, "network-sends") == ["wireguard", "wireguard"]
    assert ":51999" in cluster.shell("host-2", "ss -uln")
    assert node_annotations(cluster, "proxy") == ["ebpf", "ebpf"], "values that did not change leave a swap by command alone"
    values["network"]["parameters"] = {"listenPort": "many"}
    assert cluster.release(values, check=False).returncode
    assert "network.parameters.listenPort" in hook_log(cluster, "apply")
    assert reach_each_other(cluster)


def keeps_pods_connected_over_a_restart(cluster):
    pods = web_pods(cluster)
    cluster.kubectl("delete", "pods", "-n", NAMESPACE, "-l", "app.kubernetes.io/component in (cni, proxy)", timeout=200)
    for name in ("cni", "proxy"):
        cluster.kubectl("rollout", "status", "-n", NAMESPACE, f"daemonset/moorings-{name}", "--timeout=300s", timeout=320)
    cluster.wait_for("traffic", lambda: reach_each_other(cluster), timeout=120)
    assert web_pods(cluster) == pods


def uninstall(cluster, before):
    assert cluster.helm("uninstall", "moorings", check=False).returncode
    assert "pods use moorings' network: default/web-" in hook_log(cluster, "uninstall")
    assert reach_each_other(cluster)
    cluster.kubectl("delete", "daemonset/web", "--cascade=foreground", timeout=200)
    cluster.helm("uninstall", "moorings", "--wait")
    cluster.wait_for("the pods' end", lambda: not cluster.get("pods", "-n", NAMESPACE, "-l", "app.kubernetes.io/name")["items"], 200)
    assert {host: cluster.shell(host, HOST_STATE) for host in HOSTS} == before
    assert "moorings.dev/" not in json.dumps([node["metadata"]["annotations"] for node in cluster.get("nodes")["items"]]).replace(
        "image.csi.moorings.dev", ""
    )
    kinds = "crd,clusterroles,clusterrolebindings,roles,configmaps,secrets,validatingadmissionpolicies,csidrivers,storageclasses"
    assert "moorings" not in cluster.kubectl("get", kinds, "-A", "-o", "name").stdout
