"""Strategies for a Service and changes of its slices: few addresses, so that they meet in several slices."""

from __future__ import annotations

from hypothesis import strategies as st

from moorings_proxy.endpoint_selection import SERVICE_NAME, NodeTopology, trim_slice
from moorings_proxy.node_addresses import NodeAddresses

PLACE = NodeTopology("here", "z1")
PORTS = [{"name": "a", "port": 80, "protocol": "TCP", "nodePort": 30001}, {"name": "b", "port": 53, "protocol": "UDP"}]
HINTS = [None, *({"forZones": [{"name": z}], "forNodes": [{"name": n} for n in ns]} for z in ("z1", "z2") for ns in ([], ["here"], ["x"]))]
CONDITIONS = [{}, {}, {"ready": False, "serving": False}, {"ready": False, "terminating": True}, {"terminating": True}]
NODES = st.sampled_from(["here", "here", "x", "x", "y", ""])
POLICY = st.sampled_from(["Cluster", "Local"])


def service(name="web", **spec):
    spec = {"type": "NodePort", "clusterIPs": ["10.96.0.1", "fd96::1"], "externalIPs": ["192.0.2.1"], "ports": PORTS, **spec}
    return {"metadata": {"name": name, "namespace": "d"}, "spec": spec}


def located(entry):
    """Return an entry with the nodes' addresses, of which two share one."""
    nodes = NodeAddresses()
    for name, addresses in {"here": ["192.0.2.1"], "x": ["192.0.2.2", "fd77::2", "192.0.2.9"], "y": ["192.0.2.3", "192.0.2.9"]}.items():
        nodes.note(None, {"metadata": {"name": name}, "status": {"addresses": [{"type": "InternalIP", "address": a} for a in addresses]}})
    return nodes.locate(entry, PLACE.node)


def piece(name, endpoints, ports=(("a", "TCP", 8080), ("b", "UDP", 53)), of="web"):
    listed = [{"name": port, "protocol": protocol, "port": number} for port, protocol, number in ports]
    metadata = {"name": name, "namespace": "d", "labels": {SERVICE_NAME: of}}
    return {"metadata": metadata, "addressType": "IPv4", "ports": listed, "endpoints": endpoints}


SERVICES = st.builds(
    service,
    internalTrafficPolicy=POLICY,
    externalTrafficPolicy=POLICY,
    healthCheckNodePort=st.sampled_from([0, 30100]),
    sessionAffinity=st.sampled_from(["None", "None", "None", "ClientIP"]),
)


@st.composite
def slice_changes(draw):
    """Draw a list of (name, slice or None)."""
    addresses = st.sampled_from([*(f"10.64.0.{n}" for n in range(1, 9)), "fd64::1", "fd64::2", "fd64::3"])
    endpoint = st.fixed_dictionaries({
        "addresses": st.tuples(addresses), "conditions": st.sampled_from(CONDITIONS), "nodeName": NODES,
        "hints": st.sampled_from(draw(st.sampled_from([[None], HINTS, HINTS[1:], HINTS[2:4]]))),
    })  # fmt: skip
    ports = st.sampled_from([(("a", "TCP", 8080), ("b", "UDP", 53))] * 3 + [(("a", "TCP", 8081),)])
    change = st.tuples(st.sampled_from("stuv"), st.lists(endpoint, max_size=6), ports, st.sampled_from([True, True, True, False]))
    drawn = draw(st.lists(change, min_size=3, max_size=8))
    return [(name, trim_slice(piece(name, endpoints, some), PLACE.node) if stays else None) for name, endpoints, some, stays in drawn]
