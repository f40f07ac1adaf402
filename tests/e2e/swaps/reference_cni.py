"""Installs the reference CNI plugins in a lab as a foreign network: `bridge` with `host-local`, and a plain route to each node."""

import json
from pathlib import Path

from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE

PLUGINS = next((path for path in map(Path, ("/usr/lib/cni", "/usr/libexec/cni")) if (path / "bridge").exists()), None)


def nodes_of(lab):
    return {node["metadata"]["name"]: node for node in lab.get("nodes")["items"]}


def install(lab, *, configured=True, hairpin=True):
    """Copy files as the DaemonSets of CNI plugins do: from a pod in the host's network into the usual directories."""
    assert PLUGINS, "install containernetworking-plugins"
    paths = {"from": str(PLUGINS), "plugins": "/opt/cni/bin", "conf": "/etc/cni/net.d"}
    for name, node in nodes_of(lab).items():
        ipam = {"type": "host-local", "subnet": node["spec"]["podCIDR"]}
        bridge = {"type": "bridge", "isDefaultGateway": True, "hairpinMode": hairpin, "mtu": 1400, "ipam": ipam}
        network = json.dumps({"cniVersion": "1.0.0", "name": "reference", "plugins": [bridge]})
        script = "for p in bridge host-local loopback tuning; do cp /from/$p /plugins/.new && mv /plugins/.new /plugins/$p; done"
        script += f"; echo '{network}' > /conf/05-reference.conflist" if configured else ""
        mounts = [{"name": key, "mountPath": f"/{key}", "readOnly": key == "from"} for key in paths]
        spec = {"nodeName": name, "hostNetwork": True, "restartPolicy": "Never", "tolerations": [{"operator": "Exists"}]}
        spec["containers"] = [{"name": "install", "image": LAB_IMAGE, "command": ["sh", "-ec", script], "volumeMounts": mounts}]
        spec["volumes"] = [{"name": key, "hostPath": {"path": path, "type": "Directory"}} for key, path in paths.items()]
        metadata = {"name": f"install-{name}", "labels": {"app": "install"}}
        lab.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}))
    lab.kubectl("wait", "pods", "-l", "app=install", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=80s")
    lab.kubectl("delete", "pods", "-l", "app=install")


def add_routes(lab):
    nodes = nodes_of(lab)
    for name in nodes:
        peers = [node for other, node in nodes.items() if other != name]
        commands = [f"ip route add {peer['spec']['podCIDR']} via {peer['status']['addresses'][0]['address']}" for peer in peers]
        lab.node(name, "sh", "-ec", "; ".join(commands))
