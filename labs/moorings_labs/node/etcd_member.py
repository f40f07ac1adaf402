"""The etcd member beside each of a lab's several servers, or beside upstream's API server.

As in kubeadm's stacked topology, a server uses only its own member, over loopback. Pods can reach the peer port, so members
authenticate each other, by a CA that signs nothing else. Source: `etcd --help` of 3.4.
"""

from collections.abc import Mapping
from pathlib import Path

from moorings_core.base import programs
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.layout import Layout

CLIENT_URL = "http://127.0.0.1:2379"
PEER_PORT = 2380


def is_wanted(config: ClusterConfig) -> bool:
    """Whether a lab runs etcd itself: it has upstream's API server, or it has several servers and names no other etcd."""
    if config.lab.kubernetes.upstream:
        return True
    return len(config.lab.servers) > 1 and "endpoints" not in config.server.store.parameters


def pki(layout: Layout, node: str) -> Path:
    """Return the directory of a member's ca.crt, peer.crt and peer.key."""
    return layout.node_root(node) / "etcd" / "pki"


def command(layout: Layout, node: str, members: Mapping[str, str]) -> list[str]:
    """Return the command of a member. members: the addresses of all, by node."""
    return [programs.find("etcd") or "etcd", *(f"--{flag}={value}" for flag, value in flags(layout, node, members).items())]


def flags(layout: Layout, node: str, members: Mapping[str, str]) -> dict[str, object]:
    """Return its flags."""
    urls = {name: f"https://{address}:{PEER_PORT}" for name, address in members.items()}
    return {
        "name": node,
        "data-dir": layout.node_root(node) / "etcd" / "data",
        "listen-client-urls": CLIENT_URL,
        "advertise-client-urls": CLIENT_URL,
        "listen-peer-urls": urls[node],
        "initial-advertise-peer-urls": urls[node],
        "initial-cluster": ",".join(f"{name}={url}" for name, url in urls.items()),
        "peer-client-cert-auth": "true",
        "peer-trusted-ca-file": pki(layout, node) / "ca.crt",
        "peer-cert-file": pki(layout, node) / "peer.crt",
        "peer-key-file": pki(layout, node) / "peer.key",
        "pre-vote": "true",  # a member that returns from a partition would force an election
        "logger": "zap",
        "log-level": "warn",
    }
