"""EndpointSlice (discovery.k8s.io/v1): how it is defaulted, validated and shown.

Sources: upstream's validateEndpointSubsets and pkg/apis/discovery/validation; upstream's pkg/api/service/warnings.go and the strategies
of these kinds.
"""

import datetime
from collections.abc import Sequence

from moorings_core.base.addresses import family_of
from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported, required, too_many
from moorings_core.base.scheme.printer_column import AGE, NAME, UNSET, Column, field_column
from moorings_core.base.scheme.validation import legacy_ips
from moorings_core.base.scheme.validation.formats import domain_name, named
from moorings_core.base.scheme.validation.legacy_ips import reachable
from moorings_core.base.scheme.validation.metadata import check_labels
from moorings_core.base.scheme.warnings.addresses import address
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.endpoints import address_error, first_addresses, is_made_by_controller, without_loopback_errors
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def set_defaults(obj: Object) -> None:
    for port in obj.get("ports") or ():
        port.setdefault("name", "")
        port.setdefault("protocol", "TCP")
    for endpoint in obj.get("endpoints") or ():
        endpoint.setdefault("conditions", {})


ADDRESS_TYPES = ("FQDN", "IPv4", "IPv6")
MAX_ADDRESSES = 100
MAX_PORTS = 20000
MAX_ENDPOINTS = 1000
MAX_HINTS = 8
IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    endpoints: Sequence[Object] = obj.get("endpoints") or ()
    kind, path = obj.get("addressType", ""), Path("endpoints")
    found = _ports(obj.get("ports") or (), Path("ports"))
    if len(endpoints) > MAX_ENDPOINTS:
        return [*found, too_many(path, len(endpoints), MAX_ENDPOINTS), *_declared(kind, ())]
    for i, endpoint in enumerate(endpoints):
        found += _endpoint(endpoint, kind, path.at(i))
    return without_loopback_errors(found, obj) + _declared(kind, endpoints)


def _declared(kind: str, endpoints: Sequence[Object]) -> list[FieldError]:
    """Return the errors of declarative validation of a slice."""
    found = [] if kind else [required(Path("addressType"))]
    if kind and kind not in ADDRESS_TYPES:
        found.append(not_supported(Path("addressType"), kind, ADDRESS_TYPES))
    for i, endpoint in enumerate(endpoints):
        where, count = Path("endpoints").at(i) / "addresses", len(endpoint.get("addresses") or ())
        if not count:
            found.append(required(where))
        elif count > MAX_ADDRESSES:
            found.append(too_many(where, count, MAX_ADDRESSES))
    return found


def _ports(ports: Sequence[Object], path: Path) -> list[FieldError]:
    if len(ports) > MAX_PORTS:
        return [too_many(path, len(ports), MAX_PORTS)]
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, port in enumerate(ports):
        name, where = port.get("name") or "", path.at(i)
        if name:
            found += named(name, where / "name", names.label)
        if name in seen:
            found.append(duplicate(where / "name", name))
        seen.add(name)
        found += address_error(port, where)
    return found


def _endpoint(endpoint: Object, kind: str, path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    for i, text in enumerate(endpoint.get("addresses") or ()):
        found += _of_type(text, kind, path / "addresses", i)
    found += named(endpoint.get("nodeName"), path / "nodeName", names.subdomain)
    found += check_labels(endpoint.get("deprecatedTopology") or {}, path / "deprecatedTopology")
    found += named(endpoint.get("hostname"), path / "hostname", names.label)
    hints, where = endpoint.get("hints") or {}, path / "hints"
    for field, rule in (("forZones", names.label_value), ("forNodes", names.subdomain)):
        given = hints.get(field) or ()
        if len(given) > MAX_HINTS:
            return [*found, too_many(where / field, len(given), MAX_HINTS)]
        seen: set[str] = set()
        for i, hint in enumerate(given):
            place, name = (where / field).at(i) / "name", hint.get("name", "")
            found += [duplicate(place, name)] if name in seen else []
            found += named(name, place, rule)
            seen.add(name)
    return found


def _of_type(text: str, kind: str, path: Path, index: int) -> list[FieldError]:
    if kind == "FQDN":
        return domain_name(text, path.at(index))
    if kind not in ADDRESS_TYPES:
        return []
    if wrong := legacy_ips.address(text, path.at(index)):
        return wrong
    found = [] if family_of(text) == kind else [invalid(path, text, f"must be an {kind} address")]
    return found + reachable(text, path.at(index))


def validate_update(new: Object, old: Object) -> list[FieldError]:
    same = (new.get("endpoints") or []) == (old.get("endpoints") or [])
    found = [e for e in validate(new) if not (same and e.field.startswith("endpoints"))]
    return found + ([invalid("addressType", None, IMMUTABLE)] if new.get("addressType") != old.get("addressType") else [])


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about an EndpointSlice."""
    said = ["spec.addressType: FQDN endpoints are deprecated"] if old is None and new.get("addressType") == "FQDN" else []
    if is_made_by_controller(new):
        return said
    for i, endpoint in enumerate(new.get("endpoints") or ()):
        for j, ip in enumerate(endpoint.get("addresses") or ()):
            said += address((Path("endpoints").at(i) / "addresses").at(j), ip)
    return said


def _slice_addresses(obj: Object, _: datetime.datetime) -> str:
    return first_addresses([a for e in obj.get("endpoints") or () for a in e.get("addresses", ())], 3)


def _slice_ports(obj: Object, _: datetime.datetime) -> str:
    return first_addresses([str(p.get("port", "*")) for p in obj.get("ports") or ()], 3) if obj.get("ports") else UNSET


TOPOLOGY = "deprecatedTopology"


def canonicalize(endpoint_slice: Object) -> None:
    """Version 1 of an EndpointSlice shows the deprecated topology of older ones, and accepts none."""
    for endpoint in endpoint_slice.get("endpoints") or ():
        endpoint.pop(TOPOLOGY, None)


def makes_generation(new: Object, old: Object) -> bool:
    """Whether an update makes a new generation beside those that change the content: labels do, and a dropped topology."""
    labelled = new["metadata"].get("labels") != old["metadata"].get("labels")
    return labelled or any(e.get(TOPOLOGY) for e in new.get("endpoints") or ())


STRATEGY = Strategy(
    set_defaults=set_defaults,
    canonicalize=canonicalize,
    makes_generation=makes_generation,
    validate=validate,
    validate_update=validate_update,
    warnings=warnings_on_write,
    columns=(
        NAME,
        field_column("AddressType", "addressType"),
        Column("Ports", _slice_ports),
        Column("Endpoints", _slice_addresses),
        AGE,
    ),
    has_generation=True,
    update_validation="alone",
)
