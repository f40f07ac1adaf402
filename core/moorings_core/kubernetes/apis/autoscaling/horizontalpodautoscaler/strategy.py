"""HorizontalPodAutoscaler (autoscaling/v2): how it is defaulted, validated and shown.

Source: upstream's pkg/registry strategies.
"""

from moorings_core.base.scheme.conversion.autoscalers import DEFAULT_UTILIZATION, METRICS
from moorings_core.kubernetes.apis.autoscaling.horizontalpodautoscaler.columns import AUTOSCALER
from moorings_core.kubernetes.apis.autoscaling.horizontalpodautoscaler.validation import validate, validate_status_update
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, annotations_of, spec_of


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("minReplicas", 1)
    if not spec.get("metrics"):
        target = {"type": "Utilization", "averageUtilization": 80}
        spec["metrics"] = [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]
    behavior = spec.get("behavior")
    if behavior is not None:
        up, down = behavior.get("scaleUp") or {}, behavior.get("scaleDown") or {}
        behavior["scaleUp"] = {"stabilizationWindowSeconds": 0, **_scaling(("Pods", 4), ("Percent", 100)), **up}
        behavior["scaleDown"] = {**_scaling(("Percent", 100)), **down}
    status = obj.setdefault("status", {})
    status.setdefault("desiredReplicas", 0)
    status.setdefault("currentMetrics", None)


def _scaling(*policies: tuple[str, int]) -> Object:
    """Return the rules of scaling: the most that any policy allows in 15 s."""
    listed = [{"type": kind, "value": value, "periodSeconds": 15} for kind, value in policies]
    return {"selectPolicy": "Max", "policies": listed}


def set_version_1_defaults(autoscaler: Object) -> None:
    """Set the defaults of autoscaling/v1; the rest is that of version 2, in which it is stored."""
    autoscaler.setdefault("spec", {}).setdefault("minReplicas", 1)


def as_decoded(autoscaler: Object) -> Object:
    """Return an autoscaler of version 1 with its target."""
    if autoscaler.get("apiVersion") != "autoscaling/v1" or METRICS in annotations_of(autoscaler):
        return autoscaler
    return {**autoscaler, "spec": {"targetCPUUtilizationPercentage": DEFAULT_UTILIZATION, **spec_of(autoscaler)}}


STRATEGY = Strategy(
    set_defaults=set_defaults,
    version_defaults={"v1": set_version_1_defaults},
    initial_status=lambda _: {"desiredReplicas": 0, "currentMetrics": None},
    validate=validate,
    validate_status_update=validate_status_update,
    columns=AUTOSCALER,
    as_decoded=as_decoded,
    has_generation=True,
)
