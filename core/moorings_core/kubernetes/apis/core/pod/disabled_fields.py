"""Fields of feature gates that are off by default in this release: removed from every object, as upstream does.

Source: pkg/features of Kubernetes 1.37, and what the registries' strategies drop for features that are off.
"""

from collections.abc import Iterable, Sequence

from moorings_core.base.scheme.disabled_fields import remove_path
from moorings_core.ports.objects import Object

Firsts = Sequence[tuple[str, str]]
"""Paths, each after its first field: most objects have none of them"""
PROBES = ("livenessProbe", "readinessProbe", "startupProbe")
HOOKS = ("postStart", "preStop")
USERS = ("secret", "configMap", "downwardAPI")
POD = (
    "evictionResponders",
    "volumes.*.emptyDir.mode",
    *(f"volumes.*.{source}.defaultUser" for source in (*USERS, "projected")),
    *(f"volumes.*.{source}.items.*.user" for source in USERS),
    *(f"volumes.*.projected.sources.*.{source}.items.*.user" for source in USERS),
    *(f"volumes.*.projected.sources.*.{source}.user" for source in ("serviceAccountToken", "clusterTrustBundle", "podCertificate")),
)
CONTAINER = (
    "volumeMounts.*.bindMountOptions",
    *(f"{probe}.httpGet.protocol" for probe in PROBES),
    *(f"{probe}.grpc.mode" for probe in PROBES),
    *(f"lifecycle.{hook}.httpGet.protocol" for hook in HOOKS),
)


def drop_from_pod(spec: Object) -> None:
    """Drop them from a PodSpec."""
    _take(spec, _POD)


def drop_from_container(container: Object) -> None:
    """Drop them from a container."""
    _take(container, _CONTAINER)
    hooks = container.get("lifecycle")
    if isinstance(hooks, dict) and "stopSignal" in hooks:
        del hooks["stopSignal"]
        if not hooks:
            del container["lifecycle"]


def _take(value: Object, paths: Firsts) -> None:
    for first, path in paths:
        if first in value:
            remove_path(value, path)


def _by_first(paths: Iterable[str]) -> Firsts:
    return [(path.partition(".")[0], path) for path in paths]


_POD = _by_first(POD)
_CONTAINER = _by_first(CONTAINER)
