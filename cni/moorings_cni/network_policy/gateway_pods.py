"""The gateway of each node as the pod that policies select. No such Pod is in the API. Pure.

As a source, the gateway has an address of each family from its node's pod ranges, which `gateway_address` reserves and announces on
the Node. The data plane binds its connections to that address, so they are judged as a pod's on every node, its own included. Towards
pods of a node that does not recognize gateways (see `gateway_identity`) it keeps the node's address.

As a destination, it is its node's InternalIPs at the ports that it serves, by TCP and UDP. Egress policies apply to those on the
pod's own node too.

In both roles a peer matches it by its labels, by its own address, or by its node's InternalIP of the same family (`ipBlock`,
`networks` and `nodes`). It is only a peer: no policy isolates it.
"""

import re
from collections.abc import Collection
from dataclasses import replace

from moorings_core.network import peers
from moorings_core.network.gateway_identity import source_addresses
from moorings_core.ports.gateway import NAMESPACE, POD_LABELS, SERVED_PORTS
from moorings_core.ports.objects import Key, Object, annotation_of, key_of

from .model import LAST_PORT, Pod, pod_of

PORT = re.compile(r"[1-9][0-9]{0,4}")


def gateway_key(node: str) -> Key:
    """Return the key of a node's gateway, which no real pod can have."""
    return Key(NAMESPACE, f"gateway@{node}")


def gateway_pod(node: Object, more_ports: Collection[int] = ()) -> Object | None:
    """Return the Pod that stands for a Node's gateway, None if it has none.

    Its `podIPs` are its source addresses, and may be empty. It listens at its `hostIPs`, on the ports of its only container.
    """
    addresses = source_addresses(node)
    ports = _served_ports(node, more_ports)
    if not addresses and not ports:
        return None
    name = key_of(node).name
    container = {"name": "gateway", "ports": [{"containerPort": port} for port in ports]}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {**gateway_key(name)._asdict(), "labels": dict(POD_LABELS)},
        "spec": {"nodeName": name, "containers": [container]},
        "status": {
            "phase": "Running",
            "podIPs": [{"ip": address} for address in addresses],
            "hostIPs": [{"ip": address} for address in _node_addresses(node)],
        },
    }


def gateway_of(node: Object, more_ports: Collection[int] = ()) -> Pod | None:
    """Return `gateway_pod` as policies see it, with `node_addresses` and `node_ports`. more_ports: beside those that the Node names."""
    obj = gateway_pod(node, more_ports)
    pod = pod_of(obj) if obj else None
    return pod and replace(pod, node_addresses=_node_addresses(node), node_ports=_served_ports(node, more_ports))


def _node_addresses(node: Object) -> tuple[str, ...]:
    return peers.read(node).peer.addresses


def _served_ports(node: Object, more_ports: Collection[int]) -> tuple[int, ...]:
    numbers = {int(text) for text in annotation_of(node, SERVED_PORTS).split(",") if PORT.fullmatch(text)}
    return tuple(sorted(number for number in numbers.union(more_ports) if number <= LAST_PORT))
