"""Makes the lab's router, and the routes that a guest agent keeps in each machine, match a cloud's state."""

import configparser
import json
from collections.abc import Collection
from pathlib import Path

from moorings_labs.layout import Layout
from moorings_labs.node import node_namespaces

from . import gateway, ruleset
from .cloud_state import CloudState, Instance, Probe
from .sites import NO_SITES, Internet

OWN_PROTOCOL = "77"
GUEST_PROTOCOL = "66"
"""Source: GoogleCloudPlatform/guest-agent, addresses.go and its README ("Configuration", ip_aliases)"""
GUEST_CONFIGURATION = "etc/default/instance_configs.cfg"


class Router:
    """client: its address. has_guest_agent: machines make their forwarded addresses and alias ranges local, as on Compute Engine."""

    def __init__(self, layout: Layout, client: str, *, has_guest_agent: bool, internet: Internet = NO_SITES) -> None:
        self._internet = internet
        self._layout = layout
        self._client = client
        self._has_guest_agent = has_guest_agent
        self._text = ""
        self._routes: set[str] | None = None
        self._guests: dict[str, tuple[Path, set[str]]] = {}

    def follow(self, state: CloudState, healthy: Collection[Probe]) -> None:
        """Apply what has changed. Raises NetworkError."""
        text = ruleset.text(self._layout, self._client, state, healthy, self._internet)
        if text != self._text:
            gateway.run(self._layout, "nft", "-f", "-", text=text)
            self._text = text
        routes = ruleset.routes(state, healthy)
        if routes != self._routes:
            self._replace_routes(routes, OWN_PROTOCOL)
            self._routes = routes
        for instance in state.instances if self._has_guest_agent else ():
            self._follow_guest(instance)

    def _replace_routes(self, routes: Collection[str], protocol: str, namespace: str = "") -> None:
        """routes: as `ip route` takes them, each beginning with its destination or with "local" and its destination."""
        wanted = {_key(route.split()[route.startswith("local")], "local" if route.startswith("local") else "main") for route in routes}
        listing = gateway.run(self._layout, "ip", "-4", "-json", "route", "show", "table", "all", "proto", protocol, namespace=namespace)
        present = {_key(route["dst"], route.get("table", "main")) for route in json.loads(listing)}
        lines = [f"route del {key} proto {protocol} scope nowhere" for key in present - wanted]
        gateway.batch(self._layout, [*lines, *(f"route replace proto {protocol} {route}" for route in routes)], namespace)

    def _follow_guest(self, instance: Instance) -> None:
        root = node_namespaces.root_of(self._layout, instance.name)
        if root is None:
            return
        aliases = instance.aliases if instance.aliases and _routes_aliases(root) else ()
        routes = {f"local {cidr} scope host dev eth0" for cidr in (*instance.guest.local_routes, *aliases)}
        if self._guests.get(instance.name) != (root, routes):
            self._replace_routes(routes, GUEST_PROTOCOL, self._layout.namespace(instance.name))
            self._guests[instance.name] = root, routes


def _key(destination: str, table: str) -> str:
    return f"{destination.removesuffix('/32').replace('0.0.0.0/0', 'default')} table {table}"


def _routes_aliases(root: Path) -> bool:
    configuration = configparser.ConfigParser(strict=False)
    try:
        configuration.read(root / GUEST_CONFIGURATION)
        return configuration.getboolean("IpForwarding", "ip_aliases", fallback=True)
    except (configparser.Error, ValueError):
        return True
