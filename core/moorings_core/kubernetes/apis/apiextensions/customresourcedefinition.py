"""CustomResourceDefinition (apiextensions.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry strategies.
"""

import datetime

from moorings_core.base.scheme.custom_resources import crd_status, crd_strategy
from moorings_core.base.scheme.printer_column import NAME, UNKNOWN, Column, field_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, condition_of, spec_of, status_of


def _versions(definition: Object, _: datetime.datetime) -> str:
    served = (v for v in definition["spec"].get("versions") or () if v.get("served"))
    return ",".join(sorted(v["name"] + ("(storage)" if v.get("storage") else "") for v in served))


def _established(definition: Object, _: datetime.datetime) -> bool:
    return (condition_of(definition, "Established") or {}).get("status") == "True"


def as_decoded(definition: Object) -> Object:
    """Return a definition that names its storage version in the status, too."""
    status, versions = status_of(definition), spec_of(definition).get("versions") or ()
    stored = [version.get("name") for version in versions if version.get("storage")]
    return {**definition, "status": {**status, "storedVersions": stored}} if stored and not status.get("storedVersions") else definition


def prepare_for_update(new: Object, old: Object, subresource: str) -> None:
    new["status"] = dict(status_of(new))
    crd_strategy.add_stored_versions(new)


def prepare_for_status_update(new: Object, old: Object) -> None:
    crd_strategy.add_stored_versions(new)


STRATEGY = Strategy(
    set_defaults=crd_strategy.set_defaults,
    prepare_for_update=prepare_for_update,
    prepare_for_status_update=prepare_for_status_update,
    initial_status=crd_strategy.first_status,
    begin_deletion=crd_status.mark_terminating,
    validate=crd_strategy.validate_create,
    validate_update=crd_strategy.validate_update,
    columns=(
        NAME,
        field_column("Scope", "spec.scope", ""),
        Column("Versions", _versions),
        Column("Created At", lambda o, _: o["metadata"].get("creationTimestamp") or UNKNOWN, type="date"),
        field_column("Group", "spec.group", "", priority=1),
        field_column("Kind", "spec.names.kind", "", priority=1),
        Column("ShortNames", lambda o, _: ",".join(o["spec"]["names"].get("shortNames") or ()), priority=1),
        Column("Established", _established, type="boolean", priority=1),
    ),
    as_decoded=as_decoded,
    has_generation=True,
    allows_unconditional_update=False,
    update_validation="alone",
)
