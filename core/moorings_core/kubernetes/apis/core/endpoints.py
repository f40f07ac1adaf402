"""Endpoints (v1): how it is defaulted, validated and shown.

Sources: upstream's validateEndpointSubsets and pkg/apis/discovery/validation; upstream's apis/core/validation, in its order and with its
messages; upstream's pkg/api/service/warnings.go and the strategies of these kinds.
"""

import datetime
from collections.abc import Iterator

from moorings_core.base.addresses import is_ip, strip_leading_zeros
from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, Column
from moorings_core.base.scheme.validation import legacy_ips
from moorings_core.base.scheme.validation.formats import named, qualified
from moorings_core.base.scheme.validation.formats import port as probes_port
from moorings_core.base.scheme.validation.legacy_ips import LOOPBACK, reachable
from moorings_core.base.scheme.warnings.addresses import address
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, labels_of

PROTOCOLS = ("SCTP", "TCP", "UDP")


def set_defaults(obj: Object) -> None:
    for subset in obj.get("subsets") or ():
        for port in subset.get("ports") or ():
            port.setdefault("protocol", "TCP")


def _of_server(obj: Object) -> bool:
    """Whether this says where the API server is: on loopback, where it serves one machine alone; upstream's does not start there."""
    return (obj["metadata"].get("namespace"), obj["metadata"].get("name")) == ("default", "kubernetes")


def without_loopback_errors(found: list[FieldError], obj: Object) -> list[FieldError]:
    return [error for error in found if LOOPBACK not in error.message] if _of_server(obj) else found


def validate(obj: Object) -> list[FieldError]:
    found: list[FieldError] = []
    for i, subset in enumerate(obj.get("subsets") or ()):
        path, fields = Path("subsets").at(i), ("addresses", "notReadyAddresses")
        if not any(subset.get(field) for field in fields):
            found.append(required(path, "must specify `addresses` or `notReadyAddresses`"))
        for field in fields:
            found += [e for j, address in enumerate(subset.get(field) or ()) for e in _address(address, (path / field).at(j))]
        ports = subset.get("ports") or ()
        for j, port in enumerate(ports):
            found += _numbered_port(port, (path / "ports").at(j), alone=len(ports) == 1)
    return without_loopback_errors(found, obj)


def _address(address: Object, path: Path) -> list[FieldError]:
    text, where = address.get("ip", ""), path / "ip"
    good = is_ip(strip_leading_zeros(text))
    found = legacy_ips.address(text, where)
    if address.get("hostname"):
        found += named(address["hostname"], path / "hostname", names.label)
    found += named(address.get("nodeName"), path / "nodeName", names.subdomain)
    return found + (reachable(text, where) if good else [invalid(where, text, "must be a valid IP address")])


def _numbered_port(port: Object, path: Path, *, alone: bool) -> list[FieldError]:
    found: list[FieldError] = []
    if port.get("name"):
        found += named(port["name"], path / "name", names.label)
    elif not alone:
        found.append(required(path / "name"))
    return found + probes_port(port.get("port", 0), path / "port") + address_error(port, path)


def address_error(port: Object, path: Path) -> list[FieldError]:
    """Validate the protocols of a port."""
    protocol = port.get("protocol")
    found = [] if protocol else [required(path / "protocol")]
    if protocol and protocol not in PROTOCOLS:
        found.append(not_supported(path / "protocol", protocol, PROTOCOLS))
    return found + (qualified(port["appProtocol"], path / "appProtocol") if port.get("appProtocol") is not None else [])


_MANAGED_BY = {"endpoints.kubernetes.io/managed-by", "endpointslice.kubernetes.io/managed-by"}
_CONTROLLERS = {"endpoint-controller", "endpointslice-controller.k8s.io", "endpointslicemirroring-controller.k8s.io"}


def is_made_by_controller(new: Object) -> bool:
    """Whether a controller manages it, which writes addresses in canonical form."""
    labels = labels_of(new)
    return any(labels.get(label) in _CONTROLLERS for label in _MANAGED_BY)


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about the addresses of Endpoints."""
    return [] if is_made_by_controller(new) else [text for path, ip in _addresses(new) for text in address(path, ip)]


def _addresses(new: Object) -> Iterator[tuple[Path, str]]:
    for i, subset in enumerate(new.get("subsets") or ()):
        for field in ("addresses", "notReadyAddresses"):
            for j, given in enumerate(subset.get(field) or ()):
                yield (Path("subsets").at(i) / field).at(j) / "ip", given.get("ip", "")


def _endpoints(endpoints: Object, _: datetime.datetime) -> str:
    listed = [f"{a['ip']}:{p['port']}" for s in endpoints.get("subsets") or () for p in s.get("ports", ()) for a in s.get("addresses", ())]
    return first_addresses(listed, 3)


def first_addresses(listed: list[str], most: int) -> str:
    more = f" + {len(listed) - most} more..." if len(listed) > most else ""
    return (",".join(listed[:most]) or NONE) + more


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    warnings=warnings_on_write,
    columns=(NAME, Column("Endpoints", _endpoints), AGE),
    allows_create_on_update=True,
)
