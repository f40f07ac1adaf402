"""Forwarding rules as the API has them, and as `frontend_plan` and the engine do. Pure."""

from collections.abc import Sequence

from moorings_cloud.engine.model import Observed, Spec

from .frontend_plan import Part, observed_spec
from .paths import Json, Mark, created, path_of, plain_address, plain_range, url_of
from .ports import rule_fields, rule_of


def part_of(found: Json) -> Part:
    """Return a forwarding rule as plans have it."""
    return {
        "name": found["name"],
        "rule": rule_of(found),
        "address": found.get("IPAddress", ""),
        "backendService": path_of(found.get("backendService", "")),
        "networkTier": found.get("networkTier", ""),
        "subnetwork": path_of(found.get("subnetwork", "")),
        "allowGlobalAccess": bool(found.get("allowGlobalAccess")),
        "labels": dict(found.get("labels") or {}),
    }


def new_rule(rule: str, wanted: Spec, address: str) -> Json:
    """Return the fields of a new forwarding rule apart from name and description. address: "" for a new one."""
    body = rule_fields(rule) | {"loadBalancingScheme": wanted["scheme"], "backendService": url_of(wanted["backendService"])}
    body |= {field: wanted[field] for field in ("networkTier", "allowGlobalAccess") if field in wanted}
    body |= {"subnetwork": url_of(wanted["subnetwork"])} if "subnetwork" in wanted else {}
    body |= {"ipVersion": "IPV6"} if wanted["ipVersion"] == "IPV6" else {}
    wide = wanted["scheme"] == "EXTERNAL" and wanted["ipVersion"] == "IPV6" and "/" not in address  # such an address is a range
    return body | ({"IPAddress": f"{address}/96" if wide else address} if address else {})


def new_reservation(wanted: Spec, address: str) -> Json:
    """Return the fields of a reservation apart from name and description. address: "" for a new one."""
    internal, ipv6 = wanted["scheme"] == "INTERNAL", wanted["ipVersion"] == "IPV6"
    body: Json = {"addressType": wanted["scheme"]} | ({"address": plain_address(address)} if address else {})
    body |= {"subnetwork": url_of(wanted["subnetwork"])} if "subnetwork" in wanted else {}
    body |= {} if internal else {"networkTier": wanted["networkTier"]}
    body |= {"ipVersion": "IPV6"} if ipv6 else {}
    return body | ({"ipv6EndpointType": "NETLB"} if ipv6 and not internal else {})


def observed_frontend(mark: Mark, rules: Sequence[Json], held: Json | None) -> Observed:
    """Return a frontend by what the API lists of it. held: the reservation that a change has made."""
    first, times = rules[0] if rules else held or {}, [time for time in map(created, rules) if time is not None]
    kind = {"scheme": first.get("loadBalancingScheme") or first.get("addressType"), "ipVersion": first.get("ipVersion") or "IPV4"}
    return frontend(mark, kind, [part_of(each) for each in rules], (held or {}).get("address", ""), min(times, default=None))


def frontend(mark: Mark, kind: Spec, parts: Sequence[Part], held: str = "", since: float | None = None) -> Observed:
    """Return a frontend by its parts. Others refer to its "address", and to its "range" as firewalls have it."""
    spec = observed_spec(sorted(parts, key=lambda part: str(part["rule"])), held)
    spec |= {name: kind[name] for name in ("scheme", "ipVersion")}
    address = next((part["address"] for part in spec["parts"]), "")
    outputs = {"id": mark.resource} | ({"address": plain_address(address), "range": plain_range(address)} if address else {})
    return Observed("frontend", mark.resource, mark.stack, spec, outputs, created=since)
