"""DeviceTaintRule (resource.k8s.io/v1): how it is defaulted, validated and shown."""

from __future__ import annotations

import time

from moorings_core.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object


def set_defaults(rule: Object) -> None:
    """Source: upstream's pkg/apis/resource/v1/defaults.go."""
    _taint(rule).setdefault("timeAdded", _now())


def prepare_for_update(new: Object, old: Object, subresource: str) -> None:
    """Tolerations count from when the taint got its effect. Source: upstream's pkg/registry/resource/devicetaintrule."""
    taint, before = _taint(new), _taint(old)
    if not subresource and taint.get("effect") != before.get("effect") and taint.get("timeAdded") == before.get("timeAdded"):
        taint["timeAdded"] = _now()


def _taint(rule: Object) -> Object:
    return (rule.get("spec") or {}).get("taint") or {}


def _now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_update=prepare_for_update,
    has_generation=True,
    returns_deleted=True,
    kept_on_status_update=ALL_METADATA,
)
