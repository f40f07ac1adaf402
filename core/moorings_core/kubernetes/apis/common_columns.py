"""Printer columns that several kinds have.

Source: upstream's pkg/printers/internalversion.
"""

from __future__ import annotations

import datetime
from collections.abc import Callable

from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column, selector
from moorings_core.ports.objects import Object


def count_column(name: str, *paths: str, kind: str = "string") -> Column:
    readers = [field_column("", path, ()).cell for path in paths]
    return Column(name, lambda o, now: sum(len(r(o, now)) for r in readers), type=kind)


def container_columns(path: Callable[[Object], Object]) -> tuple[Column, Column]:
    def listed(key: str) -> Callable[[Object, datetime.datetime], str]:
        return lambda obj, _: ",".join(c.get(key, "") for c in path(obj).get("containers", ()))

    return Column("Containers", listed("name"), priority=1), Column("Images", listed("image"), priority=1)


def pod_spec_of(obj: Object) -> Object:
    spec: Object = obj["spec"]["template"]["spec"]
    return spec


def number_column(name: str, path: str) -> Column:
    return field_column(name, path, 0, type="integer")


def ready_replicas(obj: Object, _: datetime.datetime) -> str:
    return f"{obj.get('status', {}).get('readyReplicas', 0)}/{obj['spec'].get('replicas', 1)}"


SELECTOR_COLUMN = Column("Selector", lambda obj, _: selector(obj["spec"].get("selector")), priority=1)
REPLICA_COLUMNS = (
    NAME,
    number_column("Desired", "spec.replicas"),
    number_column("Current", "status.replicas"),
    number_column("Ready", "status.readyReplicas"),
    AGE,
    *container_columns(pod_spec_of),
)


SHORT_MODES = {"ReadWriteOnce": "RWO", "ReadOnlyMany": "ROX", "ReadWriteMany": "RWX", "ReadWriteOncePod": "RWOP"}


def access_modes_column(path: str) -> Column:
    read = field_column("", path, ()).cell
    return Column("Access Modes", lambda o, now: ",".join(SHORT_MODES.get(m, m) for m in read(o, now)))


def phase_or_terminating(claim: Object, _: datetime.datetime) -> str:
    return "Terminating" if "deletionTimestamp" in claim["metadata"] else claim.get("status", {}).get("phase", "Pending")
