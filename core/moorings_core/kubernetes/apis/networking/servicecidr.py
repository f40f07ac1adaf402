"""ServiceCIDR (networking.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's apis/core/validation, in its order and with its messages.
"""

import ipaddress
from typing import Any

from moorings_core.base.addresses import family_of
from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, spec_of

CIDRS = Path("spec.cidrs")
IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    cidrs = spec_of(obj).get("cidrs") or []
    if not cidrs:
        return [required(CIDRS, "at least one CIDR required")]
    if len(cidrs) > 2:
        return [invalid(CIDRS, {"CIDRs": cidrs}, "may only hold up to 2 values")]
    found: list[FieldError] = []
    for i, text in enumerate(cidrs):
        if not is_cidr(text):
            found.append(invalid(CIDRS.at(i), text, CIDR_WORDS))
        elif (network := ipaddress.ip_network(text, strict=False)) and str(network) != text:
            found.append(invalid(CIDRS.at(i), text, _canonical(text, network)))
    if len(cidrs) == 2 and all(map(is_cidr, cidrs)) and family_of(cidrs[0]) == family_of(cidrs[1]):
        words = "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64"
        found.append(invalid(CIDRS, cidrs, words))
    return found


def _canonical(text: str, network: Any) -> str:
    if ipaddress.ip_interface(text).ip != network.network_address:
        return "must not have bits set beyond the prefix length"
    return f'must be in canonical form ("{network}")'


def validate_update(new: Object, old: Object) -> list[FieldError]:
    after, before = new["spec"].get("cidrs") or [], old["spec"].get("cidrs") or []
    if len(after) == len(before):
        return [invalid(CIDRS.at(i), after[i], IMMUTABLE) for i in range(len(before)) if before[i] != after[i]]
    if len(before) == 1 and len(after) == 2:
        first = [invalid(CIDRS.at(0), after[0], IMMUTABLE)] if after[0] != before[0] else []
        return first + validate(new)
    return [invalid(CIDRS, after or None, IMMUTABLE)]


CIDR_WORDS = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)"


def is_cidr(text: Any) -> bool:
    """Whether a text is a range of addresses; bits after the prefix are tolerated."""
    try:
        ipaddress.ip_network(text, strict=False)
    except ValueError:
        return False
    return "/" in str(text)


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    columns=(NAME, Column("CIDRs", lambda o, _: ",".join(o["spec"].get("cidrs") or ())), AGE),
    kept_on_status_update=ALL_METADATA,
    update_validation="alone",
)
