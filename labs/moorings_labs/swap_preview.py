"""`moorings swap --dry-run`: validates the new cluster file and describes the swap. It only reads, and contacts no backend."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AsyncExitStack
from operator import attrgetter
from pathlib import Path

from moorings_core.client.cloud_view import ingress_of
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS, SERVICES
from moorings_core.config import load_text
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE
from moorings_core.ports.objects import Object, key_of


async def preview(kubeconfig: Path, section: str, choose: Callable[[str], str]) -> str:
    """Describe what a change to one section of the cluster file would do. Raises MooringsError."""
    async with AsyncExitStack() as stack:
        client = HttpClient.from_kubeconfig(kubeconfig)
        stack.push_async_callback(client.close)
        text = (await client.get(CONFIG_MAPS, NAME, NAMESPACE))["data"][FILE]
        services = (await client.list(SERVICES)).items if section == "cloud" else ()
    old = attrgetter(section)(load_text(text))
    new = attrgetter(section)(load_text(choose(text), FILE))
    if old == new:
        return f"{section} would stay {old.backend}"
    lines = [f"{section} would change from {old.backend} to {new.backend}; only the swap itself shows whether that backend starts"]
    if section == "cloud" and old.backend != "none":
        lines.append(f"the cluster's load balancers, firewall rules and routes in {old.backend} would be deleted")
        lines += [_address_loss(service, old.backend) for service in services if ingress_of(service)]
    return "\n".join(lines)


def _address_loss(service: Object, cloud: str) -> str:
    addresses = ", ".join(entry.get("ip") or entry.get("hostname", "") for entry in ingress_of(service))
    balancer_class = service["spec"].get("loadBalancerClass")
    condition = f" if {cloud} serves its class {balancer_class}" if balancer_class else ""
    return f"Service {key_of(service)} would lose {addresses}{condition}"
