"""Machines that may be nodes. Pure."""

from collections.abc import Mapping
from typing import Any

from moorings_cloud.engine.provider import Instance
from moorings_core.ports.objects import Object, spec_of

SCHEME = "aws://"


def instance_id(node: Object) -> str:
    """Return the id in a Node's providerID, such as aws:///eu-west-1a/i-0123; "" where it has none of AWS."""
    found = str(spec_of(node).get("providerID") or "")
    last = found.rpartition("/")[2]
    return last if found.startswith(SCHEME) and last.startswith("i-") else ""


def zone_of(node: Object) -> str:
    """Return the zone in a Node's providerID."""
    return str(spec_of(node).get("providerID") or "").removeprefix(SCHEME).strip("/").partition("/")[0]


def instance_of(given: Mapping[str, Any], zones: Mapping[str, Any]) -> Instance:
    """Return a machine from what AWS answers. It counts as stopped only once it is: until then its pods may run."""
    zone = given["Placement"]["AvailabilityZone"]
    about = zones.get(zone) or {}
    private = given.get("PrivateDnsName") or ""
    domain = private.partition(".")[2]
    names = {private, private.partition(".")[0], given["InstanceId"], f"{given['InstanceId']}.{domain}" if domain else ""}
    return Instance(
        f"{SCHEME}/{zone}/{given['InstanceId']}",
        frozenset(name for name in names if name),
        given.get("InstanceType", ""),
        zone,
        about.get("RegionName") or zone.rstrip("abcdefghijklmnopqrstuvwxyz"),
        tuple(_addresses(given)),
        "stopped" if given["State"]["Name"] == "stopped" else "running",
        {"topology.k8s.aws/zone-id": about["ZoneId"]} if about.get("ZoneId") else {},
    )


def _addresses(given: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return addresses as upstream's provider orders them: those of all interfaces, then the public one, then names."""
    interfaces = sorted(given.get("NetworkInterfaces") or (), key=lambda each: (each.get("Attachment") or {}).get("DeviceIndex", 0))
    found = [("InternalIP", one["PrivateIpAddress"]) for each in interfaces for one in each.get("PrivateIpAddresses") or ()]
    found += [("InternalIP", one["Ipv6Address"]) for each in interfaces for one in each.get("Ipv6Addresses") or ()]
    if not found and given.get("PrivateIpAddress"):
        found.append(("InternalIP", given["PrivateIpAddress"]))
    for kind, field in (
        ("ExternalIP", "PublicIpAddress"),
        ("InternalDNS", "PrivateDnsName"),
        ("Hostname", "PrivateDnsName"),
        ("ExternalDNS", "PublicDnsName"),
    ):
        if given.get(field):
            found.append((kind, given[field]))
    return found
