"""The requests that a client loses, and its longest wait for an answer, while a backend is swapped and swapped back.

The client is a pod. Its Service has one replica on another node, which serves a page from its volume.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import yaml

from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import temporary_lab
from moorings_testing import claim, pod, service

from .rounds import alternate, compare

CLUSTER = "lab: {profile: default}"
IMAGE = "moorings.dev/busybox:1"
RATE = 100
DATA_MIB = 256
SWAPS = {
    "Network swap, `vxlan` and `routed`": ("network routed", "network vxlan"),
    "Network swap, `vxlan` and `wireguard`": ("network wireguard", "network vxlan"),
    "Proxy swap, `nftables` and `ebpf`": ("proxy ebpf", "proxy nftables"),
    "Storage swap, `image` and `btrfs`": ("storage local btrfs -p poolSize=4Gi --force", "storage local image --force"),
}
"""The arguments of `moorings swap`, there and back. A pod without an owner moves only with --force."""


@dataclass(frozen=True)
class Round:
    """What the client saw. The pause is in seconds."""

    lost: int
    pause: float


def main() -> None:
    """Measure and print."""
    with temporary_lab(CLUSTER) as lab:
        _start_pods(lab)
        results = alternate({name: partial(measure, lab, swaps) for name, swaps in SWAPS.items()})
    for name, rounds in results.items():
        compare(f"{name}: lost requests", "", [each.lost for each in rounds])
        compare(f"{name}: longest pause", "s", [each.pause for each in rounds])


def measure(lab: Cluster, swaps: Sequence[str]) -> Round:
    """Run swaps under load."""
    with lab.load("http://web/", source="pod/client", rate=RATE) as load:
        for arguments in swaps:
            lab.moorings("swap", *arguments.split())
            load.wait_answers(RATE)
    if not load.held_rate:
        raise SystemExit("the client could not hold its rate, so it may have missed an outage: measure on an idle machine")
    if load.failed:
        print(f"{swaps[0]}: {load.report.causes}", flush=True)
    lab.moorings("volume", "forget", "--all", "-A")
    return Round(load.failed, load.longest_gap)


def _start_pods(lab: Cluster) -> None:
    server = {
        "command": ["sh", "-c", "trap exit TERM; httpd -f -p 80 -h /data & wait"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    web = pod(
        "web",
        labels={"app": "web"},
        image=IMAGE,
        container=server,
        nodeSelector={"kubernetes.io/hostname": "node-2"},
        volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
    )
    client = pod("client", node="node-1", image=IMAGE, container={"command": ["sleep", "86400"]})
    lab.apply(yaml.safe_dump_all([claim("data"), service("web"), web, client]))
    lab.wait_ready("web", "client")
    lab.exec("web", "sh", "-ec", f"echo here > /data/index.html; dd if=/dev/urandom of=/data/table bs=1M count={DATA_MIB} conv=fsync")


if __name__ == "__main__":
    main()
