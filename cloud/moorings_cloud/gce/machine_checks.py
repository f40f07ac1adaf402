"""Whether the firewall rules and routes of some parameters would apply to a machine. Pure.

Source: "VPC firewall rules": a rule holds in one network, and with `targetTags` only for instances that have one of them.
"""

from .paths import Json, last
from .settings import Settings


def mismatch(settings: Settings, machine: Json) -> str:
    """Return why they would not, or ""."""
    networks = [last(interface["network"]) for interface in machine.get("networkInterfaces") or () if "network" in interface]
    # A project may be written by its ID or by its number, so only the names are compared.
    if networks and last(settings.network) not in networks:
        return f"its machine is in the network {networks[0]}, but cloud.parameters.network is {last(settings.network)}"
    tags = machine.get("tags", {}).get("items", ())
    if settings.firewalls and settings.node_tags and set(settings.node_tags).isdisjoint(tags):
        return "its machine has none of cloud.parameters.nodeTags, so no firewall rule would admit clients to it"
    return ""
