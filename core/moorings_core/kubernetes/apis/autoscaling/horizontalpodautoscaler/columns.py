"""Printer columns of HorizontalPodAutoscalers."""

import datetime

from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, UNKNOWN, UNSET, Column, field_column
from moorings_core.ports.objects import Object

_SOURCES = {"Resource": "resource", "ContainerResource": "containerResource", "Pods": "pods", "Object": "object", "External": "external"}
_SHOWN_METRICS = 2


def _targets(autoscaler: Object, _: datetime.datetime) -> str:
    """Current and wanted value of the first metrics; the version 1 form knows only one."""
    specs = autoscaler["spec"].get("metrics") or _version_1(autoscaler["spec"])
    statuses = autoscaler.get("status", {}).get("currentMetrics") or []
    shown = [_metric(spec, statuses[i] if i < len(statuses) else {}) for i, spec in enumerate(specs)]
    more = f" + {len(shown) - _SHOWN_METRICS} more..." if len(shown) > _SHOWN_METRICS else ""
    return (", ".join(shown[:_SHOWN_METRICS]) + more) or NONE


def _version_1(spec: Object) -> list[Object]:
    wanted = spec.get("targetCPUUtilizationPercentage")
    if wanted is None:
        return []
    return [{"type": "Resource", "resource": {"name": "cpu", "target": {"averageUtilization": wanted}}}]


def _metric(spec: Object, status: Object) -> str:
    source = _SOURCES.get(spec.get("type", ""), "")
    given, current = spec.get(source) or {}, (status.get(source) or {}).get("current") or {}
    target, name = given.get("target") or {}, f"{given['name']}: " if "name" in given else ""
    average = " (avg)" if source in ("object", "external") else ""
    if "averageValue" in target:
        return f"{name}{current.get('averageValue', UNKNOWN)}/{target['averageValue']}{average}"
    if "value" in target:
        return f"{name}{current.get('value', UNKNOWN)}/{target['value']}"
    now = f"{current['averageUtilization']}%" if "averageUtilization" in current else UNKNOWN
    return f"{name}{now}/{target['averageUtilization']}%" if "averageUtilization" in target else f"{name}{now}/<auto>"


def _reference(autoscaler: Object, _: datetime.datetime) -> str:
    target = autoscaler["spec"].get("scaleTargetRef") or {}
    return f"{target.get('kind', '')}/{target.get('name', '')}"


AUTOSCALER = (
    NAME,
    Column("Reference", _reference),
    Column("Targets", _targets),
    Column("MinPods", lambda o, _: str(o["spec"].get("minReplicas", UNSET))),
    field_column("MaxPods", "spec.maxReplicas", 0),
    field_column("Replicas", "status.currentReplicas", 0),
    AGE,
)
