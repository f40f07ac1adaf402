"""What a Service asks of its load balancer, in the annotations of upstream's controllers. Pure.

Source: k8s.io/cloud-provider-gcp/providers/gce gce_annotations.go; k8s.io/ingress-gce pkg/l4annotations, pkg/negannotation.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorings_cloud.engine.access import refuse_foreign_internal
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.base.values.durations import seconds_of
from moorings_core.ports.objects import Object, annotations_of

GKE = "networking.gke.io/"
GOOGLE = "cloud.google.com/"
TYPES = (f"{GKE}load-balancer-type", f"{GOOGLE}load-balancer-type")
GLOBAL_ACCESS = f"{GKE}internal-load-balancer-allow-global-access"
SUBNETS = (f"{GKE}load-balancer-subnet", f"{GKE}internal-load-balancer-subnet")
ADDRESSES = f"{GKE}load-balancer-ip-addresses"
TIER = f"{GOOGLE}network-tier"
WEIGHTED = f"{GKE}weighted-load-balancing"
STRONG = f"{GKE}l4-strong-session-affinity"
DRAINING = f"{GKE}connection-draining-timeout"
SPILLOVER = f"{GKE}zonal-affinity-spillover-ratio"
LABELS = f"{GOOGLE}load-balancer-resource-labels"

CLASSES = {
    f"{GKE}l4-regional-external": False,
    f"{GKE}l4-regional-external-legacy": False,
    f"{GKE}l4-regional-internal": True,
    f"{GKE}l4-regional-internal-legacy": True,
}
"""Load balancer classes of upstream's controllers, and whether the load balancer is internal"""

_INGRESS = "is for Ingress objects, and has no effect on a load balancer of this Service"
IGNORED = {
    f"{GOOGLE}load-balancer-backend-share": "has no effect: each Service has a backend service of its own",
    f"alpha.{GOOGLE}load-balancer-backend-share": "has no effect: each Service has a backend service of its own",
    f"{GKE}l4-logging-config-map": "is not read: switch logging on at the backend service, where it is kept",
    f"{GOOGLE}neg": _INGRESS,
    f"{GOOGLE}backend-config": _INGRESS,
    f"beta.{GOOGLE}backend-config": _INGRESS,
    f"{GOOGLE}app-protocols": _INGRESS,
    "service.alpha.kubernetes.io/app-protocols": _INGRESS,
    f"{GKE}transparent-health-checker": _INGRESS,
}
DRAINING_SECONDS = 30


@dataclass(frozen=True, slots=True)
class Options:
    """What a Service asks for. spillover: the ratio of zonal affinity, None without; affinity_seconds: of strong session affinity."""

    internal: bool
    local: bool
    global_access: bool = False
    subnetwork: str = ""
    addresses: tuple[str, ...] = ()
    tier: str = ""
    weighted: bool = False
    affinity_seconds: int = 0
    draining: int = DRAINING_SECONDS
    spillover: float | None = None
    labels: Mapping[str, str] | None = None


def options_of(service: Object) -> Options:
    """Return what a Service asks for. Raises InvalidConfiguration."""
    spec, notes = service["spec"], annotations_of(service)
    internal, local = is_internal(service), spec.get("externalTrafficPolicy") == "Local"
    names = [each.strip() for each in notes.get(ADDRESSES, "").split(",") if each.strip()]
    close = internal and str(spec.get("trafficDistribution") or "").startswith(("PreferClose", "PreferSameZone"))
    return Options(
        internal=internal,
        local=local,
        global_access=internal and notes.get(GLOBAL_ACCESS) == "true",
        subnetwork=next((notes[name] for name in SUBNETS if notes.get(name)), ""),
        addresses=tuple(names or filter(None, [spec.get("loadBalancerIP")])),
        tier="" if internal else _tier(notes.get(TIER, "")),
        weighted=not internal and local and notes.get(WEIGHTED) == "pods-per-node",
        affinity_seconds=0 if internal else _strong(spec, notes),
        draining=_seconds(notes.get(DRAINING, "")) or DRAINING_SECONDS if notes.get(DRAINING) != "0s" else 0,
        spillover=_ratio(notes.get(SPILLOVER, "0")) if close else None,
        labels=_labels(notes[LABELS]) if LABELS in notes else None,
    )


def warnings_of(service: Object) -> Sequence[str]:
    """Return what a Service asks for and does not get."""
    spec, notes = service["spec"], annotations_of(service)
    internal, local = is_internal(service), spec.get("externalTrafficPolicy") == "Local"
    found = [f"annotation {name} {text}" for name, text in IGNORED.items() if name in notes]
    doubts = {
        GLOBAL_ACCESS: (not internal, "has an effect on internal load balancers only"),
        TIER: (internal, "has no effect: internal load balancers are in the premium tier"),
        WEIGHTED: (internal or not local, "needs an external load balancer and externalTrafficPolicy: Local"),
        STRONG: (internal, "has an effect on external load balancers only"),
        DRAINING: (
            _seconds(notes.get(DRAINING, "")) is None,
            f"is not a duration from 0s to 1h in whole seconds: {DRAINING_SECONDS}s are used",
        ),
        SPILLOVER: (
            not internal or not spec.get("trafficDistribution"),
            "needs an internal load balancer and trafficDistribution: PreferSameZone",
        ),
    }
    return found + [f"annotation {name} {text}" for name, (doubtful, text) in doubts.items() if name in notes and doubtful]


def is_internal(service: Object) -> bool:
    """Whether a Service asks for an internal load balancer. Raises InvalidConfiguration where that is in doubt."""
    notes = annotations_of(service)
    if (by_class := CLASSES.get(service["spec"].get("loadBalancerClass") or "")) is not None:
        return by_class
    types = {name: notes[name] for name in TYPES if name in notes}
    if next(iter(types.values()), "") in ("Internal", "internal"):
        return True
    for name, value in types.items():
        if value.lower() not in ("", "external"):
            raise InvalidConfiguration(f"annotation {name} is {value!r}: write Internal or External, in one annotation only")
    if not any(types.values()):
        refuse_foreign_internal(service, f"set {TYPES[0]} to Internal or External")
    return False


def _tier(text: str) -> str:
    if text not in ("", "Premium", "Standard"):
        raise InvalidConfiguration(f"annotation {TIER} is {text}: it can be Premium or Standard")
    return text.upper()


def _strong(spec: Object, notes: Mapping[str, str]) -> int:
    if notes.get(STRONG) != "enabled":
        return 0
    seconds = ((spec.get("sessionAffinityConfig") or {}).get("clientIP") or {}).get("timeoutSeconds") or 0
    if spec.get("sessionAffinity") != "ClientIP" or not 60 <= seconds <= 57_600:
        raise InvalidConfiguration(f"annotation {STRONG} needs sessionAffinity: ClientIP with timeoutSeconds from 60 to 57600")
    return int(seconds)


def _seconds(text: str) -> int | None:
    """Return the seconds of a duration as Go writes it, "1m30s"; None where the API can't have it."""
    seconds = seconds_of(text)
    return None if seconds is None or seconds % 1 or seconds > 3600 else int(seconds)


def _ratio(text: str) -> float:
    try:
        ratio = float(text)
    except ValueError:
        ratio = -1.0
    if not 0 <= ratio <= 1:
        raise InvalidConfiguration(f"annotation {SPILLOVER} is {text}: it can be a number from 0 to 1")
    return ratio


def _labels(text: str) -> dict[str, str]:
    labels: dict[str, str] = {}
    for pair in filter(None, text.split(",")):
        name, equals, value = (part.strip() for part in pair.partition("="))
        valid = (
            re.fullmatch(r"[^\W\d_A-Z][\w-]{0,62}", name) and re.fullmatch(r"[\w-]{0,63}", value) and name + value == (name + value).lower()
        )
        if not equals or not valid or name in labels:
            raise InvalidConfiguration(
                f"annotation {LABELS} has {pair!r}: each label is name=value, of lower-case letters, digits, _ and -"
            )
        labels[name] = value
    if len(labels) > 64:
        raise InvalidConfiguration(f"annotation {LABELS} has {len(labels)} labels: 64 are possible")
    return labels
