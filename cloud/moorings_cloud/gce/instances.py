"""Machines of Compute Engine as nodes know them. Pure."""

import re
from collections.abc import Sequence

from moorings_cloud.engine.provider import Instance

from .paths import Json, last, path_of, plain_address

FIELDS = (
    "name,selfLink,zone,status,machineType,hostname,"
    "networkInterfaces(networkIP,ipv6Address,accessConfigs/natIP,ipv6AccessConfigs/externalIpv6)"
)
"""What `instance_of` reads"""
DNS_NAME = re.compile(r"[a-z0-9.-]+")
"""A providerID is free text, which must not break the expression. A dot can only pass more machines"""
STOPPED = frozenset({"TERMINATED", "STOPPED", "SUSPENDED"})


def instance_of(found: Json) -> Instance:
    """Return a machine as the node controller needs it."""
    project, zone, name = path_of(found["selfLink"]).split("/")[1], last(found["zone"]), str(found["name"])
    domain = f"c.{project}.internal"
    names = {name, f"{name}.{zone}.{domain}", f"{name}.{domain}", *filter(None, [found.get("hostname")])}
    return Instance(
        provider_id=f"gce://{project}/{zone}/{name}",
        names=frozenset(names),
        type=last(found.get("machineType", "")),
        zone=zone,
        region=zone.rpartition("-")[0],
        addresses=_addresses(found),
        state="stopped" if found.get("status") in STOPPED else "running",
        suspended=found.get("status") == "SUSPENDED",
    )


def filters_for(provider_ids: Sequence[str], names: Sequence[str]) -> list[str]:
    """Return filters that together pass the machines with these providerIDs or node names.

    `eq` takes an RE2 expression for the whole of one field. Source: AggregatedListInstancesRequest.filter of google-cloud-compute.
    """
    wanted = {"name": [*map(last, provider_ids), *(name.partition(".")[0] for name in names)], "hostname": [n for n in names if "." in n]}
    valid = {field: sorted(set(filter(DNS_NAME.fullmatch, values))) for field, values in wanted.items()}
    return [f'{field} eq "({"|".join(values)})"' for field, values in valid.items() if values]


def _addresses(found: Json) -> list[tuple[str, str]]:
    """Return the addresses of the first interface, as upstream does."""
    interface: Json = next(iter(found.get("networkInterfaces") or ()), {})
    inner = [interface.get("networkIP"), interface.get("ipv6Address")]
    outer = [each.get("natIP") for each in interface.get("accessConfigs") or ()]
    outer += [each.get("externalIpv6") for each in interface.get("ipv6AccessConfigs") or ()]
    pairs = [("InternalIP", each) for each in inner] + [("ExternalIP", each) for each in outer]
    return [(kind, plain_address(address)) for kind, address in pairs if address]
