"""The flags of upstream's API server, controller manager and scheduler on a lab's server, and the balancer in front of several.

Source: kubeadm's phases/controlplane/manifests.go; kubernetes.io, "Set up Konnectivity service"; kubeadm's docs/ha-considerations.md.
"""

import json
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.node import etcd_member
from moorings_labs.node.node_files import NodePlan

from . import keys, relay

Flags = dict[str, object]
PORTS = {"controller-manager": 10257, "scheduler": 10259}
BALANCER = """\
defaults
  mode tcp
  timeout connect 2s
  timeout client 24h
  timeout server 24h
  timeout check 3s
  retries 3
  option redispatch 1
listen api
  bind 127.0.0.1:{port}
  balance leastconn
  option httpchk GET /readyz
  default-server check check-ssl verify none inter 1s downinter 250ms fall 3 rise 1 on-marked-down shutdown-sessions
"""


def apiserver(plan: NodePlan, config: ClusterConfig) -> Flags:
    """Return its flags."""
    shared = keys.shared(plan.layout)
    serving = keys.serving(plan)
    flags: Flags = {
        "etcd-servers": etcd_member.CLIENT_URL,
        "advertise-address": plan.advertise or plan.address,
        "bind-address": "::" if plan.six else "0.0.0.0",
        "secure-port": plan.server_port,
        "service-cluster-ip-range": ",".join(config.services.cidrs),
        "service-node-port-range": "-".join(map(str, config.services.node_ports)),
        "tls-cert-file": serving / "server.crt",
        "tls-private-key-file": serving / "server.key",
        "client-ca-file": plan.layout.pki / "ca.crt",
        "authorization-mode": "Node,RBAC",
        "enable-admission-plugins": "NodeRestriction",
        "allow-privileged": "true",
        "service-account-issuer": f"https://kubernetes.default.svc.{config.services.dns.domain}",
        "service-account-key-file": shared / "sa.key",
        "service-account-signing-key-file": shared / "sa.key",
        "kubelet-preferred-address-types": "InternalIP",
        "kubelet-client-certificate": shared / "kubelet-client.crt",
        "kubelet-client-key": shared / "kubelet-client.key",
        "requestheader-client-ca-file": shared / "front-proxy/ca.crt",
        "requestheader-allowed-names": keys.FRONT_PROXY,
        "requestheader-username-headers": "X-Remote-User",
        "requestheader-group-headers": "X-Remote-Group",
        "requestheader-extra-headers-prefix": "X-Remote-Extra-",
        "proxy-client-cert-file": shared / "front-proxy/client.crt",
        "proxy-client-key-file": shared / "front-proxy/client.key",
        "default-not-ready-toleration-seconds": config.timing.eviction_toleration,
        "default-unreachable-toleration-seconds": config.timing.eviction_toleration,
    }
    return flags if plan.is_node else flags | {"egress-selector-config-file": _egress_selector(plan)}


def controller_manager(plan: NodePlan, config: ClusterConfig) -> Flags:
    """Return its flags."""
    network = config.network
    masks = {"ipv6": _ipv6_prefix(config)} if any(":" in cidr for cidr in network.pod_cidrs) else {}
    masks |= {"ipv4": network.node_prefix} if any("." in cidr for cidr in network.pod_cidrs) else {}
    return _client(plan, config, "kube-controller-manager") | {
        "use-service-account-credentials": "true",
        "service-account-private-key-file": keys.shared(plan.layout) / "sa.key",
        "root-ca-file": plan.layout.pki / "ca.crt",
        "cluster-signing-cert-file": plan.layout.pki / "ca.crt",
        "cluster-signing-key-file": plan.layout.pki / "ca.key",
        "cluster-name": config.name,
        "allocate-node-cidrs": str(network.allocate_node_cidrs).lower(),
        "cluster-cidr": ",".join(network.pod_cidrs),
        "service-cluster-ip-range": ",".join(config.services.cidrs),
        **{f"node-cidr-mask-size-{family}": size for family, size in masks.items()},
        "node-monitor-grace-period": f"{config.timing.node_grace:g}s",
        "node-monitor-period": f"{min(config.timing.lease_renew, 5):g}s",
        "flex-volume-plugin-dir": plan.run / "flex",
    }


def scheduler(plan: NodePlan, config: ClusterConfig) -> Flags:
    """Return its flags."""
    return _client(plan, config, "kube-scheduler")


def balancer(plan: NodePlan) -> Path:
    """Write HAProxy's configuration for a node. A kubelet knows only one address of the API."""
    servers = "".join(f"  server {name} {address}:{plan.server_port}\n" for name, address in plan.servers.items())
    atomic_files.write(plan.run / "balancer.cfg", (BALANCER.format(port=keys.BALANCER_PORT) + servers).encode())
    return plan.run / "balancer.cfg"


def words(flags: Mapping[str, object]) -> list[str]:
    """Return flags as arguments."""
    return [f"--{name}={value}" for name, value in flags.items()]


def _client(plan: NodePlan, config: ClusterConfig, name: str) -> Flags:
    """One server needs no election, and so its programs outlast an outage of the API."""
    seconds = config.timing.election
    serving = keys.serving(plan)
    return {
        "kubeconfig": keys.write_kubeconfig(plan, name, f"system:{name}"),
        "bind-address": "127.0.0.1",
        "tls-cert-file": serving / "server.crt",
        "tls-private-key-file": serving / "server.key",
        "kube-api-qps": 500,  # at the default of 20, the controllers take ten seconds to get their service accounts
        "kube-api-burst": 500,
        "leader-elect": str(len(plan.servers) > 1).lower(),
        "leader-elect-lease-duration": f"{seconds:g}s",
        "leader-elect-renew-deadline": f"{seconds * 2 / 3:g}s",
        "leader-elect-retry-period": f"{seconds * 2 / 15:g}s",
    }


def _ipv6_prefix(config: ClusterConfig) -> int:
    """A node gets a /64, or a 256th of a range that is too small for several of those."""
    length = next(int(cidr.partition("/")[2]) for cidr in config.network.pod_cidrs if ":" in cidr)
    return 64 if length < 64 else length + 8


def _egress_selector(plan: NodePlan) -> Path:
    connection = {"proxyProtocol": "HTTPConnect", "transport": {"uds": {"udsName": str(plan.run / relay.SOCKET)}}}
    document = {
        "apiVersion": "apiserver.k8s.io/v1beta1",
        "kind": "EgressSelectorConfiguration",
        "egressSelections": [{"name": "cluster", "connection": connection}],
    }
    atomic_files.write(plan.run / "egress.json", json.dumps(document).encode())
    return plan.run / "egress.json"
