"""Runs a lab of the release, uses each feature that stores something, and keeps the lab's and the node's records."""

import json
from pathlib import Path
from types import SimpleNamespace

from moorings_labs import layout

from .common import SCRATCH, copy, module, save_json, since, until
from .empty_image import write_archive
from .running_lab import AGENT, FILE, NAME, NODES, ROOT, WAIT, get, kubectl, moorings, running

OBJECTS = Path(__file__).with_name("lab_objects.yaml")


def cluster_file() -> dict:
    """Return the lab's first cluster file."""
    storage = [
        {"name": "local", "backend": "image", "default": True, "parameters": {"fsType": "ext4"}},
        {"name": "plain", "backend": "hostpath"},
    ]
    config = {"storage": storage, "lab": {"nodes": NODES}}
    if since("0.2.0"):
        config["gateway"] = {"backend": "haproxy"}
    return config


def apply(config: dict) -> None:
    """Bring the running lab to a cluster file."""
    FILE.write_text(json.dumps(config))
    moorings("apply", "-f", FILE)


def write_volumes_and_addresses() -> None:
    """Keep the pools and the address journal after one pod has written to its volumes and gone, while another runs."""
    kubectl("apply", "-f", OBJECTS)
    kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/writer", WAIT)
    kubectl("wait", "--for=condition=Ready", "pod/web", WAIT)
    kubectl("delete", "pod", "writer")
    until("the volumes are unmounted", lambda: not get("node", "node-1")["status"].get("volumesInUse"))
    until("the volumes are detached", lambda: not get("volumeattachments")["items"])
    kubectl("apply", "-f", OBJECTS.with_name("lab_snapshot.yaml"))
    kubectl("wait", "--for=jsonpath={.status.readyToUse}=true", "volumesnapshot/nightly", WAIT)
    copy(AGENT / "volumes", "volumes/pools", "**/*")
    save_json("volumes/persistent-volumes.json", get("persistentvolumes")["items"])
    copy(AGENT / "cni", "address-journal", "attachments.journal")
    save_json("address-journal/pod.json", get("pod", "web"))


def write_gateway_fragments() -> None:
    """Keep the Secrets in which the gateway's controller has put the Ingress."""
    kubectl("wait", "--for=jsonpath={.status.loadBalancer.ingress}", "ingress/shop", WAIT)
    secrets = get("secrets", "--all-namespaces")["items"]
    save_json("gateway-fragments/secrets.json", [secret for secret in secrets if "fragment.json" in secret.get("data", {})])


def write_volume_move() -> None:
    """Keep a finished move, with the claim and its old and new volume."""
    claim = get("pvc", "files", "--show-managed-fields")
    moorings("volume", "move", "files", "--class", "local")
    save_json("volume-move/objects.json", get("volumemoves,persistentvolumeclaims,persistentvolumes")["items"])
    if since("0.5.0"):
        write_upstream_move(claim)


def write_upstream_move(claim: dict) -> None:
    """Keep what the same move stores under upstream's API server, where it has to record the claim and create it again."""
    records = module("moorings_core.volumes.controllers.moves.records")
    recreation = module("moorings_core.volumes.controllers.moves.upstream.recreation")
    [move] = get("volumemoves")["items"]
    state = SimpleNamespace(uid=move["metadata"]["uid"], spec=move["spec"], status=move["status"])
    record = records.record_of(claim)
    save_json("upstream-move/record.json", record)
    save_json("upstream-move/successor.json", recreation.successor(state, record, get("pv", move["status"]["target"]["volume"])))
    save_json("upstream-move/former-volume.json", get("pv", move["status"]["source"]["volume"]))


def write_swap() -> None:
    """Keep a finished swap of the network, and the key that the node has made for it."""
    moorings("swap", "network", "wireguard", "--timeout", "240")
    save_json("backend-swap/swaps.json", get("backendswaps")["items"])
    copy(AGENT / "cni", "wireguard-key", "wireguard-key.json")
    save_json("wireguard-key/node.json", {"metadata": get("node", "node-1")["metadata"]})


def write_dns_standby() -> None:
    """Keep the files from which DNS is answered while the agent is away."""
    directory = layout.find(NAME).node_run("node-1") / "dns"
    until("the Service is saved", lambda: "10.96.0.80" in (directory / "records.jsonl").read_text())
    copy(directory, "dns-standby", "*.jsonl")


def write_applied_settings() -> None:
    """Keep what the server notes when it gets new settings."""
    config = json.loads(FILE.read_text())
    apply(config | {"network": {"backend": "wireguard"}, "server": {"podSecurity": {"warn": "restricted"}}})
    copy(ROOT / "nodes/server/server", "applied-settings", "applied-settings.yaml")


def write_ranges() -> None:
    """Keep the cluster's ConfigMap after the pod range has been replaced."""
    config = json.loads(FILE.read_text())
    kubectl("delete", "pod", "web")
    apply(config | {"network": config["network"] | {"podCIDRs": ["10.70.0.0/16"]}})
    save_json("ranges/config-map.json", get("configmap", "moorings", "-n", "kube-system"))


def load_image() -> None:
    """Load an image without files, as a real one would be too large to keep."""
    write_archive(SCRATCH / "image.tar", "example.com/shop:1")
    moorings("load", SCRATCH / "image.tar")


def inject_faults() -> None:
    """Leave one ended fault, and active ones with the options that each release has added."""
    moorings("fault", "heal", moorings("fault", "loss", "node-1", "--percent", "1").strip())
    moorings("fault", "delay", "app=web", "--delay", "20ms")
    if since("0.4.0"):
        moorings("fault", "loss", "node-1", "--percent", "5", "--peer", "192.0.2.0/24", "--port", "udp/53", "--every", "1h")
    if since("0.5.0"):
        moorings("fault", "loss", "app=web", "--percent", "7", "--replica", "0")


def write_lab() -> None:
    """Keep the lab's own records."""
    patterns = ["*.json", "cluster.yaml"]
    if since("0.3.0"):
        moorings("node", "add", "node-2", "--disk", "256Mi")
        inject_faults()
        patterns += ["faults/*/f*.json"]
    if since("0.4.0"):
        load_image()
        patterns += ["loaded-images/*"]
    copy(ROOT, "lab", *patterns)
    if since("0.3.0"):
        moorings("fault", "heal")


def main() -> None:
    """Write all samples of the lab, and take it down."""
    with running(cluster_file()):
        write_volumes_and_addresses()
        if since("0.2.0"):
            write_gateway_fragments()
            write_volume_move()
        if since("0.3.0"):
            write_swap()
            write_applied_settings()
        if since("0.4.0"):
            write_dns_standby()
        write_lab()
        if since("0.5.0"):
            copy(AGENT, "last-known", "last-known.json")
            write_ranges()


main()
