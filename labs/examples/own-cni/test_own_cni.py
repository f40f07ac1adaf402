"""A DaemonSet installs the plugin `my-cni` into each node's /opt/cni/bin and /etc/cni/net.d, and that plugin wires the pods."""

import json
from collections.abc import Callable
from pathlib import Path

from moorings_labs.cluster import Cluster

HERE = Path(__file__).parent
NODES = r'jsonpath={range .items[*]}{.status.addresses[0].address} {.spec.podCIDR}{"\n"}{end}'


def test_my_plugin_wires_the_pods(make_lab: Callable[[Path], Cluster]) -> None:
    reference = next(Path("/usr").glob("lib*/cni/ptp"), None)
    assert reference, "install the package containernetworking-plugins"
    lab = make_lab(HERE)
    lab.kubectl("wait", "nodes", "--all", "--for=jsonpath={.spec.podCIDR}")
    nodes = lab.kubectl("get", "nodes", "-o", NODES).stdout
    lab.kubectl("create", "configmap", "my-cni", f"--from-file={HERE / 'my-cni'}", f"--from-literal=nodes={nodes}")
    lab.apply((HERE / "installer.yaml").read_text().replace("REFERENCE_PLUGINS", str(reference.parent)))
    lab.kubectl("wait", "nodes", "--all", "--for=condition=Ready", "--timeout=80s")

    for pod, node in {"west": "node-1", "east": "node-2"}.items():
        placement = json.dumps({"spec": {"nodeName": node, "terminationGracePeriodSeconds": 1}})
        lab.kubectl("run", pod, "--image=moorings.dev/busybox:1", f"--overrides={placement}")
    lab.wait_ready("west", "east")
    address = lab.pod_ip("east")
    lab.exec("west", "ping", "-c", "1", address)

    calls = lab.node("node-2", "cat", "/var/log/my-cni.log")
    assert "K8S_POD_NAME=east" in calls
    assert "K8S_POD_NAME=west" not in calls
    assert address in lab.node("node-2", "ls", "/var/lib/cni/networks/mine").split()
    lab.kubectl("delete", "pod", "east")
    lab.wait_for("DEL frees the address", lambda: address not in lab.node("node-2", "ls", "/var/lib/cni/networks/mine").split())
