"""Writes a suggestion as YAML. Pure."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Iterator
from textwrap import indent

import yaml

from moorings_cni.network_policy.audit import ANNOTATION
from moorings_cni.network_policy.model import EGRESS, INGRESS
from moorings_core.base.terminal.output import printable
from moorings_core.ports.objects import Object

from .rules import GATEWAY, Peer, Rules, Suggestion
from .workloads import Workload

DEFAULT_DENY = "default-deny"
MAX_NAME = 200
NAMESPACE_LABEL = "kubernetes.io/metadata.name"
FIELDS = {INGRESS: ("ingress", "from"), EGRESS: ("egress", "to")}


def documents(suggestion: Suggestion, *, audit: bool) -> dict[str, str]:
    """Return each policy by its name. The default deny comes last, so that applying them in order drops nothing that they admit."""
    namespace = suggestion.namespace
    uses = Counter([DEFAULT_DENY, *(workload.key.name for workload in suggestion.rules)])
    policies = {}
    for workload, rules in sorted(suggestion.rules.items()):
        name = f"suggested-{_name(workload, uses)}"
        head = _head(name, namespace, {"matchLabels": dict(workload.labels)}, audit)
        policies[name] = head + indent("".join(_rule_lines(rules, namespace)), "  ")
    name = f"suggested-{DEFAULT_DENY}"
    return policies | {name: _head(name, namespace, {}, audit)}


def _name(workload: Workload, uses: Counter[str]) -> str:
    name = workload.key.name
    if uses[name] == 1 and len(name) <= MAX_NAME:
        return name
    return f"{name[:MAX_NAME].rstrip('.')}-{hashlib.sha256(repr(workload).encode()).hexdigest()[:8]}"


def _head(name: str, namespace: str, selector: Object, audit: bool) -> str:
    metadata: Object = {"name": name, "namespace": namespace}
    if audit:
        metadata["annotations"] = {ANNOTATION: "true"}
    spec = {"podSelector": selector, "policyTypes": [INGRESS, EGRESS]}
    return _yaml({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec})


def _rule_lines(rules: Rules, namespace: str) -> Iterator[str]:
    for direction, (section, peers_field) in FIELDS.items():
        peers = sorted(peer for side, peer in rules if side == direction)
        if peers:
            yield f"{section}:\n"
        for peer in peers:
            rule = rules[direction, peer]
            if rule.names:
                yield f"# {printable(', '.join(sorted(rule.names)))}\n"
            ports: list[Object] = [{"protocol": protocol, "port": port} for protocol, port in sorted(rule.ports)]
            if (direction, peer) == (EGRESS, GATEWAY):  # its node ports change with a swap
                ports = [{"protocol": protocol} for protocol in sorted({protocol for protocol, _ in rule.ports})]
            yield _yaml([{peers_field: [_peer(peer, namespace)], "ports": ports}])


def _peer(peer: Peer, namespace: str) -> Object:
    if peer.cidr:
        return {"ipBlock": {"cidr": peer.cidr}}
    selectors = {"podSelector": {"matchLabels": dict(peer.labels)} if peer.labels else {}}
    if peer.namespace == namespace:
        return selectors
    return {"namespaceSelector": {"matchLabels": {NAMESPACE_LABEL: peer.namespace}}, **selectors}


class _Dumper(yaml.SafeDumper):
    """kubectl reads `y`, `n` and `1e3` as booleans and numbers, which PyYAML would leave unquoted."""

    def represent_data(self, data: object) -> yaml.Node:
        if isinstance(data, str) and (data.lower() in ("y", "n") or data[:1].isdigit()):
            return self.represent_scalar("tag:yaml.org,2002:str", data, style="'")
        return super().represent_data(data)


def _yaml(value: object) -> str:
    return yaml.dump(value, Dumper=_Dumper, sort_keys=False, default_flow_style=None, width=140)
