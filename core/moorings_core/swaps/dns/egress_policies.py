"""The pods that would lose DNS to their NetworkPolicies: a pod always reaches its own node's server, but not another pod.

The nodes' probes can't show this. Source: k8s.io/api/networking/v1, NetworkPolicySpec.
"""

from collections.abc import Collection
from contextlib import suppress
from ipaddress import ip_address, ip_network

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import CLUSTER_NETWORK_POLICIES, NAMESPACES, NETWORK_POLICIES, PODS
from moorings_core.ports.client import Client
from moorings_core.ports.dns import NAMESPACE
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import Object, key_of, labels_of

from .kube_dns import PodServer

UNFINISHED = "status.phase!=Succeeded,status.phase!=Failed"


async def blocked_pods(client: Client, servers: Collection[PodServer]) -> list[ObjectName]:
    """Return the pods that use cluster DNS and may not send UDP queries to all of its servers."""
    dns_namespace = await client.get(NAMESPACES, NAMESPACE)
    by_namespace: dict[str, list[Object]] = {}
    async for policy in pages_of(client, NETWORK_POLICIES):
        if "Egress" in policy["spec"]["policyTypes"]:
            by_namespace.setdefault(key_of(policy).namespace, []).append(policy)
    names = []
    for namespace, policies in by_namespace.items():
        async for pod in pages_of(client, PODS, namespace, fields=UNFINISHED):
            if pod["spec"].get("hostNetwork") or pod["spec"].get("dnsPolicy") in ("Default", "None"):
                continue
            isolating = [policy for policy in policies if _selects(policy["spec"].get("podSelector"), pod)]
            if isolating and not all(any(_allows(policy, server, dns_namespace) for policy in isolating) for server in servers):
                names.append(ObjectName.of("Pod", pod))
    return names


async def policies_by_name(client: Client) -> list[ObjectName]:
    """Return the ClusterNetworkPolicies with `domainNames`, which admit nothing under another DNS server."""
    for resource in CLUSTER_NETWORK_POLICIES:
        with suppress(NotFound):
            return [ObjectName.of(resource.kind, policy) async for policy in pages_of(client, resource) if _has_domain_names(policy)]
    return []


def _has_domain_names(policy: Object) -> bool:
    return any("domainNames" in peer for rule in policy["spec"].get("egress") or () for peer in rule.get("to") or ())


def _allows(policy: Object, server: PodServer, dns_namespace: Object) -> bool:
    return any(
        (not rule.get("ports") or any(_is_port(entry, server) for entry in rule["ports"]))
        and (not rule.get("to") or any(_is_peer(peer, policy, server, dns_namespace) for peer in rule["to"]))
        for rule in policy["spec"].get("egress") or ()
    )


def _is_port(entry: Object, server: PodServer) -> bool:
    port = entry.get("port", server.port)
    first: int = server.named_ports.get(port, 0) if isinstance(port, str) else port
    return bool(entry.get("protocol") == "UDP" and first <= server.port <= entry.get("endPort", first))


def _is_peer(peer: Object, policy: Object, server: PodServer, dns_namespace: Object) -> bool:
    if block := peer.get("ipBlock"):
        return _contains([block["cidr"]], server) and not _contains(block.get("except") or (), server)
    if server.pod["spec"].get("hostNetwork") or (peer.get("namespaceSelector") is None and key_of(policy).namespace != NAMESPACE):
        return False
    return _selects(peer.get("namespaceSelector"), dns_namespace) and _selects(peer.get("podSelector"), server.pod)


def _contains(ranges: Collection[str], server: PodServer) -> bool:
    return any(ip_address(server.address) in ip_network(text, strict=False) for text in ranges)


def _selects(selector: Object | None, subject: Object) -> bool:
    return not selector or from_label_selector(selector).matches(labels_of(subject))
