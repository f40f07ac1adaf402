"""A lab on the double of Compute Engine: passthrough load balancers, whose packets reach the nodes with the load balancer's address."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Self

from moorings_labs.clouds.gce import GceDouble
from moorings_labs.clouds.gce.groups import members
from moorings_labs.layout import FIRST_NODE, Layout

from .fabric import Check, Fabric, Frontend, Permission

REGION, NETWORK = "europe-west4", "lab"
PROBE = "35.191.0.1"
"""An address that Google's health checks come from: firewalls have to let it in. Nothing is ever sent from it or to it"""


class GceLike:
    """The double with the lab's nodes as its instances, by name. layout: that of the lab, which may come later."""

    name, backend, storage = "gce-like", "gce", "gce"
    environment: Mapping[str, str] = {}

    def __init__(self, layout: Layout, count: int = 2) -> None:
        self.double, self._layout = GceDouble(), layout
        self.nodes = {f"node-{number}": layout.address(FIRST_NODE + number) for number in range(1, count + 1)}

    def __enter__(self) -> Self:
        self.double.__enter__()
        self.double.add("global/networks", name=NETWORK, autoCreateSubnetworks=False)
        subnetwork = f"regions/{REGION}/subnetworks"
        self.double.add(subnetwork, name=NETWORK, network=f"global/networks/{NETWORK}", ipCidrRange=str(self._layout.subnet))
        for zone, (name, address) in zip("abc", self.nodes.items(), strict=False):
            port = {"subnetwork": f"{subnetwork}/{NETWORK}", "networkIP": address, "accessConfigs": [{}]}
            self.double.add_instance(name, f"{REGION}-{zone}", networkInterfaces=[port], canIpForward=True)
        return self

    def __exit__(self, *_: object) -> None:
        self.double.__exit__(None, None, None)

    @property
    def url(self) -> str:
        """The API on loopback."""
        return str(self.double.url)

    def parameters(self, endpoint: str) -> dict[str, str]:
        """Return `cloud.parameters` for a lab that reaches the API at an endpoint."""
        return {"project": self.double.project, "region": REGION, "network": NETWORK, "endpoint": endpoint}

    def address(self, ingress: Mapping[str, str]) -> str:
        """Return the address that clients use."""
        return ingress["ip"]

    def left(self) -> list[str]:
        """Return what exists beside the machines, their network and the routes and the firewall rule for their pods."""
        own = {f"/disks/{name}" for name in self.nodes} | {f"/networks/{NETWORK}", f"/subnetworks/{NETWORK}"}
        return [path for path in self.double.state() if not path.endswith(tuple(own)) and not re.search("/routes/|/k8s-from-pods-", path)]

    def disks(self) -> dict[str, int]:
        """Return the bytes of each disk that machines have, by the name of its device."""
        sizes = {each["selfLink"]: int(each["sizeGb"]) << 30 for each in self.double.list("disks")}
        attached = [disk for each in self.double.list("instances") for disk in each["disks"] if not disk["boot"]]
        return {f"google-{disk['deviceName']}": sizes[disk["source"]] for disk in attached if disk["source"] in sizes}

    def fabric(self) -> Fabric:
        """Return the network as the API describes it."""
        with self.double.cloud.operations.changed:
            permissions = tuple(each for rule in self.double.list("firewalls") for each in _permissions(rule))
            frontends = tuple(self._frontend(rule, permissions) for rule in self.double.list("forwardingRules"))
            routes = {
                each["destRange"]: self._machine(each["nextHopInstance"])
                for each in self.double.list("routes")
                if "nextHopInstance" in each
            }
        return Fabric(frontends, permissions, {cidr: node for cidr, node in routes.items() if node})

    def _frontend(self, rule: Mapping[str, Any], permissions: tuple[Permission, ...]) -> Frontend:
        cloud = self.double.cloud
        service = cloud.require_link(rule["backendService"])[1]
        groups = [cloud.links.path(each["group"]) for each in service["backends"]]
        nodes = sorted(filter(None, (self._machine(cloud.links.url(path)) for group in groups for path in members(cloud, group))))
        probe = cloud.require_link(service["healthChecks"][0])[1]["httpHealthCheck"]
        blocked = not any(each.lets(PROBE, rule["IPAddress"], "tcp", probe["port"]) for each in permissions)
        protocol = {"TCP": "tcp", "UDP": "udp"}.get(rule["IPProtocol"], "")
        return Frontend(rule["IPAddress"], tuple(nodes), Check(probe["port"], probe["requestPath"], blocked), protocol, _ports(rule))

    def _machine(self, link: str) -> str:
        """Return the address of a machine, "" where there is none."""
        found = self.double.cloud.store.get(self.double.cloud.links.path(link))
        return str(found["networkInterfaces"][0]["networkIP"]) if found else ""


def _ports(rule: Mapping[str, Any]) -> tuple[int, int]:
    """Return the first and the last port of a forwarding rule."""
    found = [int(port) for port in (rule.get("portRange") or "-".join(rule.get("ports") or ["1", "65535"])).split("-")]
    return min(found), max(found)


def _permissions(rule: Mapping[str, Any]) -> Iterator[Permission]:
    """Yield what a firewall rule lets in, a range of ports at a time."""
    for allowed in rule.get("allowed", ()):
        protocol = {"all": ""}.get(allowed["IPProtocol"].lower(), allowed["IPProtocol"].lower())
        for text in allowed.get("ports", ["1-65535"]):
            first, _, last = text.partition("-")
            yield Permission(
                tuple(rule["sourceRanges"]), protocol, (int(first), int(last or first)), tuple(rule.get("destinationRanges", ()))
            )
