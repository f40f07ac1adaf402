"""NetworkPolicy (networking.k8s.io/v1): how it is defaulted, validated and shown.

Sources: upstream's pkg/apis/networking/validation, and its declarative rules; upstream's pkg/api/service/warnings.go and the strategies
of these kinds.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, selector
from moorings_core.base.scheme.validation import legacy_ips
from moorings_core.base.scheme.validation.declarative import mark_late
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.scheme.warnings.addresses import cidr
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    for direction in ("ingress", "egress"):
        for rule in spec.get(direction) or ():
            for port in rule.get("ports") or ():
                port.setdefault("protocol", "TCP")
    if not spec.get("policyTypes"):
        spec["policyTypes"] = ["Ingress", "Egress"] if spec.get("egress") else ["Ingress"]


DIRECTIONS = ("Ingress", "Egress")
PROTOCOLS = ("TCP", "UDP", "SCTP")


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    found = label_selector(spec.get("podSelector"), SPEC / "podSelector")
    declared: list[FieldError] = []
    for direction, peers in (("ingress", "from"), ("egress", "to")):
        for i, rule in enumerate(spec.get(direction) or ()):
            path = (SPEC / direction).at(i)
            found += [error for j, port in enumerate(rule.get("ports") or ()) for error in _port(port, (path / "ports").at(j))]
            for j, peer in enumerate(rule.get(peers) or ()):
                found += _peer(peer, (path / peers).at(j))
                if peer.get("ipBlock") is not None and not peer["ipBlock"].get("cidr"):
                    declared.append(required((path / peers).at(j) / "ipBlock" / "cidr"))
    types = spec.get("policyTypes") or []
    if len(types) > len(DIRECTIONS):
        found.append(invalid(SPEC / "policyTypes", types, "may not specify more than two policyTypes"))
    else:
        found += [not_supported((SPEC / "policyTypes").at(i), t, DIRECTIONS) for i, t in enumerate(types) if t not in DIRECTIONS]
    return found + mark_late(declared)


def _port(port: Object, path: Path) -> list[FieldError]:
    protocol, number, end = port.get("protocol"), port.get("port"), port.get("endPort")
    found = [not_supported(path / "protocol", protocol, PROTOCOLS)] if protocol not in (None, *PROTOCOLS) else []
    if isinstance(number, int):
        found += _number(number, path / "port")
        if end is not None and end < number:
            found.append(invalid(path / "endPort", end, "must be greater than or equal to `port`"))
        return found + (_number(end, path / "endPort") if end is not None else [])
    if end is not None:
        what = "not specified" if number is None else "non-numeric"
        found.append(invalid(path / "endPort", end, f"may not be specified when `port` is {what}"))
    if number is not None:
        found += [invalid(path / "port", number, complaint) for complaint in names.port_name_complaints(number)]
    return found


def _number(port: int, path: Path) -> list[FieldError]:
    return [] if 1 <= port <= 65535 else [invalid(path, port, "must be between 1 and 65535, inclusive")]


def _peer(peer: Object, path: Path) -> list[FieldError]:
    block, selectors = peer.get("ipBlock"), [field for field in ("podSelector", "namespaceSelector") if peer.get(field) is not None]
    found = [error for field in selectors for error in label_selector(peer[field], path / field)]
    if block is not None:
        found += _block(block, path / "ipBlock")
        return [*found, forbidden(path, "may not specify both ipBlock and another peer")] if selectors else found
    return found if selectors else [required(path, "must specify a peer")]


def _block(block: Object, path: Path) -> list[FieldError]:
    text = block.get("cidr") or ""
    if not text:
        return []  # reported by declarative validation
    found, whole = legacy_ips.cidr(text, path / "cidr"), legacy_ips.network(text)
    if whole is None:
        return found
    for i, excepted in enumerate(block.get("except") or ()):
        where, part = (path / "except").at(i), legacy_ips.network(excepted)
        found += legacy_ips.cidr(excepted, where)
        if part is None:
            continue
        if part.version != whole.version or part.prefixlen <= whole.prefixlen or part.network_address not in whole:
            found.append(invalid(where, excepted, "must be a strict subset of `cidr`"))
    return found


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about the ranges of a NetworkPolicy."""
    said = []
    for direction, side in (("ingress", "from"), ("egress", "to")):
        for i, rule in enumerate(new["spec"].get(direction) or ()):
            for j, peer in enumerate(rule.get(side) or ()):
                block, path = peer.get("ipBlock") or {}, ((SPEC / direction).at(i) / side).at(j) / "ipBlock"
                said += cidr(path / "cidr", block["cidr"]) if block else []
                said += [text for k, cut in enumerate(block.get("except") or ()) for text in cidr((path / "except").at(k), cut)]
    return said


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    warnings=warnings_on_write,
    columns=(
        NAME,
        Column("Pod-Selector", lambda o, _: selector(o["spec"].get("podSelector"))),
        AGE,
    ),
    has_generation=True,
)
