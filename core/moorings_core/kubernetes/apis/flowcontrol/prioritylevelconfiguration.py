"""PriorityLevelConfiguration (flowcontrol.apiserver.k8s.io/v1): how it is defaulted, validated and shown.

Sources: pkg/apis/flowcontrol/v1/defaults.go, kube-aggregator apiregistration/v1/defaults.go; upstream's pkg/apis/flowcontrol/validation,
and its declarative rules.
"""

import math

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.base.scheme.validation.declarative import mark_late
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, spec_of, status_of


def set_defaults(obj: Object) -> None:
    spec = spec_of(obj)
    exempt, limited = spec.get("exempt"), spec.get("limited")
    if exempt is not None:
        exempt.setdefault("nominalConcurrencyShares", 0)
        exempt.setdefault("lendablePercent", 0)
    if limited is None:
        return
    limited.setdefault("nominalConcurrencyShares", 30)
    limited.setdefault("lendablePercent", 0)
    queuing = (limited.get("limitResponse") or {}).get("queuing")
    if queuing is not None:
        for name, value in (("queues", 64), ("handSize", 8), ("queueLengthLimit", 50)):
            queuing[name] = queuing.get(name) or value


SPEC = Path("spec")
TYPES = ("Exempt", "Limited")
RESPONSES = ("Queue", "Reject")
MAX_QUEUES = 10_000_000
HASH_BITS = 60
EXEMPT = "exempt"
COUNT = "must be a non-negative integer"
PERCENT = "must be between 0 and 100, inclusive"


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    kind, exempt, limited = spec.get("type", ""), spec.get("exempt"), spec.get("limited")
    found: list[FieldError] = []
    if (obj["metadata"].get("name") == EXEMPT) != (kind == "Exempt"):
        found.append(invalid(SPEC / "type", kind, "must be 'Exempt' if and only if `name` is 'exempt'"))
    if kind == "Exempt" and exempt is not None:
        found += _exempt(exempt, SPEC / "exempt")
    if kind == "Limited" and limited is not None:
        found += _limited(limited, SPEC / "limited")
    if kind and kind not in TYPES:
        found.append(not_supported(SPEC / "type", kind, TYPES))
    return found + mark_late(_declared(spec))


def _declared(spec: Object) -> list[FieldError]:
    """Return the errors of declarative validation: last, and without a reason."""
    kind, limited, found = spec.get("type", ""), spec.get("limited"), []
    for field, of in (("exempt", "Exempt"), ("limited", "Limited")):
        if spec.get(field) is not None and kind != of:
            found.append(forbidden(SPEC / field))
    if kind == "Limited" and limited is None:
        found.append(required(SPEC / "limited"))
    if not kind:
        found.append(required(SPEC / "type"))
    if limited is None:
        return found
    response, path = limited.get("limitResponse") or {}, SPEC / "limited" / "limitResponse"
    if (response.get("queuing") is not None) != (response.get("type") == "Queue"):
        where = path / "queuing"
        found.append(required(where) if response.get("type") == "Queue" else forbidden(where))
    return found if response.get("type") else [*found, required(path / "type")]


def _exempt(given: Object, path: Path) -> list[FieldError]:
    return _shares(given, path) + _lendable(given, path)


def _limited(given: Object, path: Path) -> list[FieldError]:
    found, response, where = _shares(given, path), given.get("limitResponse") or {}, path / "limitResponse"
    kind = response.get("type", "")
    if kind == "Queue" and response.get("queuing") is not None:
        found += _queuing(response["queuing"], where / "queuing")
    elif kind and kind not in RESPONSES:
        found.append(not_supported(where / "type", kind, RESPONSES))
    found += _lendable(given, path)
    borrowed = given.get("borrowingLimitPercent")
    if borrowed is not None and borrowed < 0:
        found.append(invalid(path / "borrowingLimitPercent", borrowed, f"if specified, {COUNT}"))
    return found


def _shares(given: Object, path: Path) -> list[FieldError]:
    shares = given.get("nominalConcurrencyShares") or 0
    return [] if shares >= 0 else [invalid(path / "nominalConcurrencyShares", shares, COUNT)]


def _lendable(given: Object, path: Path) -> list[FieldError]:
    percent = given.get("lendablePercent") or 0
    return [] if 0 <= percent <= 100 else [invalid(path / "lendablePercent", percent, PERCENT)]


def _queuing(given: Object, path: Path) -> list[FieldError]:
    length, queues, hand = (given.get(name) or 0 for name in ("queueLengthLimit", "queues", "handSize"))
    found = [] if length > 0 else [invalid(path / "queueLengthLimit", length, "must be positive")]
    if queues <= 0:
        found.append(invalid(path / "queues", queues, "must be positive"))
    elif queues > MAX_QUEUES:
        found.append(invalid(path / "queues", queues, f"must not be greater than {MAX_QUEUES}"))
    if hand <= 0:
        found.append(invalid(path / "handSize", hand, "must be positive"))
    elif hand > queues:
        found.append(invalid(path / "handSize", hand, f"should not be greater than queues ({queues})"))
    elif _bits(queues, hand) > HASH_BITS:
        text = f"required entropy bits of deckSize {queues} and handSize {hand} should not be greater than {HASH_BITS}"
        found.append(invalid(path / "handSize", hand, text))
    return found


def _bits(queues: int, hand: int) -> int:
    """Return the bits of a flow's hash that shuffle sharding needs for a hand of queues."""
    return math.ceil(math.log2(queues) * hand)


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    """Validate the conditions of a level or of a flow schema."""
    path, found, seen = Path("status.conditions"), list[FieldError](), set[str]()
    for i, condition in enumerate(status_of(new).get("conditions") or ()):
        kind = condition.get("type") or ""
        found += [duplicate(path.at(i) / "type", kind)] if kind in seen else []
        found += [] if kind else [required(path.at(i) / "type")]
        seen.add(kind)
    return found


_QUEUING = "spec.limited.limitResponse.queuing"


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_status_update=validate_status_update,
    columns=(
        NAME,
        field_column("Type", "spec.type"),
        field_column("NominalConcurrencyShares", "spec.limited.nominalConcurrencyShares"),
        field_column("Queues", f"{_QUEUING}.queues"),
        field_column("HandSize", f"{_QUEUING}.handSize"),
        field_column("QueueLengthLimit", f"{_QUEUING}.queueLengthLimit"),
        AGE,
    ),
    has_generation=True,
    kept_on_status_update=ALL_METADATA,
)
