"""The probe Service of a swap. The old proxy ignores it (ports/proxy: SKIPPED_BY), so a connection to it has passed the new one."""

from __future__ import annotations

from contextlib import suppress

from moorings_core.client.resources import BACKEND_SWAPS, ENDPOINT_SLICES, SERVICES
from moorings_core.component_helpers.node_conditions import is_ready
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.dns import NAMESPACE, SERVICE_NAME
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object
from moorings_core.ports.proxy import PROBE_PROXY, PROXY_NAME, SKIPPED_BY
from moorings_core.swaps.run import SwapRun

from .probe import PORT

MAX_ENDPOINTS = 8
KUBELET_PORT = 10250


async def create_probe(run: SwapRun) -> list[str]:
    """Create the Service, and return its ClusterIPs of the families that have endpoints."""
    name = _name(run)
    spec = {"ipFamilyPolicy": "PreferDualStack", "ports": [{"port": PORT}]}
    with suppress(AlreadyExists):
        await run.client.create(SERVICES, {"metadata": _metadata(run, name, _labels(run)), "spec": spec})
    service = await run.client.get(SERVICES, name, NAMESPACE)
    cluster_ips = []
    for family, cluster_ip in zip(service["spec"]["ipFamilies"], service["spec"]["clusterIPs"], strict=True):
        addresses, port = await _listeners(run, family)
        if not addresses:
            continue
        metadata = _metadata(run, f"{name}-{family.lower()}", {SERVICE_NAME: name})
        endpoints = [{"addresses": [address]} for address in addresses[:MAX_ENDPOINTS]]
        piece = {"metadata": metadata, "addressType": family, "endpoints": endpoints, "ports": [{"port": port}]}
        with suppress(AlreadyExists):
            await run.client.create(ENDPOINT_SLICES, piece)
        cluster_ips.append(cluster_ip)
    return cluster_ips


async def delete_probe(run: SwapRun) -> None:
    """Delete the Service and its slices, whose names contain the swap's UID."""
    name = _name(run)
    for resource, suffix in ((SERVICES, ""), (ENDPOINT_SLICES, "-ipv4"), (ENDPOINT_SLICES, "-ipv6")):
        with suppress(NotFound):
            await run.client.delete(resource, name + suffix, NAMESPACE)


async def _listeners(run: SwapRun, family: str) -> tuple[list[str], int]:
    """Return addresses and port of the API servers, which no firewall hides from nodes; in the other IP family those of agents."""
    for piece in (await run.client.list(ENDPOINT_SLICES, "default", labels=f"{SERVICE_NAME}=kubernetes")).items:
        if piece["addressType"] == family and piece.get("endpoints"):
            return [endpoint["addresses"][0] for endpoint in piece["endpoints"]], piece["ports"][0]["port"]
    entries = [entry for node in run.nodes.items.values() if is_ready(node) for entry in node["status"].get("addresses") or ()]
    addresses = [entry["address"] for entry in entries if entry["type"] == "InternalIP"]
    return [address for address in addresses if (":" in address) == (family == "IPv6")], KUBELET_PORT


def _labels(run: SwapRun) -> dict[str, str]:
    if run.source.backend in EXTERNAL_NAMES:
        return {} if run.target.backend in EXTERNAL_NAMES else {PROXY_NAME: PROBE_PROXY}
    return {} if run.source.backend == run.target.backend else {SKIPPED_BY: run.source.backend}


def _name(run: SwapRun) -> str:
    return f"swap-probe-{run.uid}"


def _metadata(run: SwapRun, name: str, labels: dict[str, str]) -> Object:
    owner = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "name": run.name, "uid": run.uid}
    return {"name": name, "namespace": NAMESPACE, "labels": labels, "ownerReferences": [owner]}
