"""StorageClass (storage.k8s.io/v1): how it is defaulted, validated and shown.

Sources: upstream's pkg/apis/core/validation and pkg/apis/storage/validation; upstream's pkg/api/persistentvolume, persistentvolumeclaim,
storage and node, and the strategies of these kinds.
"""

from __future__ import annotations

import datetime
from collections.abc import Callable, Sequence

from moorings_core.base.component_helpers.storage_class import is_default
from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported, required, too_long
from moorings_core.base.scheme.printer_column import AGE, Column, field_column
from moorings_core.base.scheme.validation import declarative
from moorings_core.base.scheme.validation.formats import qualified
from moorings_core.base.scheme.warnings.node_labels import DEPRECATED
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, name_of

IMMUTABLE = "field is immutable"


def set_defaults(obj: Object) -> None:
    obj.setdefault("reclaimPolicy", "Delete")
    obj.setdefault("volumeBindingMode", "Immediate")


CLASS_POLICIES = ("Delete", "Retain")
BINDING = ("Immediate", "WaitForFirstConsumer")
MAX_PARAMETERS = 512
MAX_PARAMETER_BYTES = 256 * 1024


def validate(obj: Object) -> list[FieldError]:
    provisioner, policy, binding = (obj.get(field) or "" for field in ("provisioner", "reclaimPolicy", "volumeBindingMode"))
    found = (validate_provisioner(provisioner, Path("provisioner")) if provisioner else []) + validate_parameters(
        obj.get("parameters") or {}
    )
    if policy and policy not in CLASS_POLICIES:
        found.append(not_supported(Path("reclaimPolicy"), policy, CLASS_POLICIES))
    if binding not in BINDING:
        found.append(not_supported(Path("volumeBindingMode"), binding, BINDING))
    found += _topologies(obj.get("allowedTopologies") or ())
    return found if provisioner else [*found, *declarative.mark_late([required(Path("provisioner"))])]


def validate_provisioner(name: str, path: Path) -> list[FieldError]:
    return qualified(name.lower(), path) if name else [required(path)]


def validate_parameters(given: Object) -> list[FieldError]:
    path = Path("parameters")
    if len(given) > MAX_PARAMETERS:
        return [too_long(path, MAX_PARAMETERS)]
    found = [invalid(path, key, "field can not be empty.") for key in given if not key]
    if sum(len(key.encode()) + len(value.encode()) for key, value in given.items()) > MAX_PARAMETER_BYTES:
        found.append(too_long(path, MAX_PARAMETER_BYTES))
    return found


def _topologies(terms: Sequence[Object]) -> list[FieldError]:
    found: list[FieldError] = []
    seen: list[dict[str, set[str]]] = []
    for i, term in enumerate(terms):
        path, keys = Path("allowedTopologies").at(i), dict[str, set[str]]()
        for j, expression in enumerate(term.get("matchLabelExpressions") or ()):
            where, values, key = (path / "matchLabelExpressions").at(j), expression.get("values") or (), expression.get("key", "")
            found += [] if values else [required(where / "values")]
            found += [duplicate((where / "values").at(k), value) for k, value in enumerate(values) if value in values[:k]]
            found += qualified(key, where / "key")
            if key in keys:
                found.append(duplicate(where / "key", key))
            keys[key] = set(values)
        if not keys or keys in seen:  # upstream compares with terms that it has no more than room for, too
            found.append(duplicate(path / "matchLabelExpressions", ""))
        seen.append(keys)
    return found


def validate_immutable_fields(*fields: str) -> Callable[[Object, Object], list[FieldError]]:
    def rule(new: Object, old: Object) -> list[FieldError]:
        return declarative.mark_late(invalid(field, None, IMMUTABLE) for field in fields if new.get(field) != old.get(field))

    return rule


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about the allowed topologies of a StorageClass."""
    said = []
    for i, topology in enumerate(new.get("allowedTopologies") or ()):
        for j, expression in enumerate(topology.get("matchLabelExpressions") or ()):
            if words := DEPRECATED.get(expression.get("key", "")):
                said.append(f"{(Path('allowedTopologies').at(i) / 'matchLabelExpressions').at(j) / 'key'}: {words}")
    return said


def _default_class(obj: Object, _: datetime.datetime) -> str:
    return f"{name_of(obj)} (default)" if is_default(obj) else str(name_of(obj))


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_immutable_fields("provisioner", "parameters", "reclaimPolicy", "volumeBindingMode"),
    warnings=warnings_on_write,
    columns=(
        Column("Name", _default_class, format="name"),
        field_column("Provisioner", "provisioner"),
        field_column("ReclaimPolicy", "reclaimPolicy"),
        field_column("VolumeBindingMode", "volumeBindingMode"),
        Column("AllowVolumeExpansion", lambda o, _: bool(o.get("allowVolumeExpansion"))),
        AGE,
    ),
    returns_deleted=True,
)
