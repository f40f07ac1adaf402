"""Warnings about PodSpecs, of pods and templates. An ordinary pod has none, and little of it is read.

Source: upstream's pkg/api/pod/warnings.go, whose order this keeps.
"""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.security_profiles import SECCOMP_POD, each
from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.warnings.addresses import address
from moorings_core.base.scheme.warnings.common import fraction, quoted
from moorings_core.kubernetes.apis.core.pod.warnings import containers, scheduling
from moorings_core.kubernetes.apis.core.pod.warnings.volumes import of_volumes
from moorings_core.ports.objects import Object

ANNOTATIONS = {
    "scheduler.alpha.kubernetes.io/critical-pod": 'non-functional in v1.16+; use the "priorityClassName" field instead',
    "security.alpha.kubernetes.io/sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
    "security.alpha.kubernetes.io/unsafe-sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
}
"""Annotations without effect, with their warnings"""


def of_spec(spec: Object, annotations: Mapping[str, str], path: str, annotated: str, *, template: bool) -> list[str]:
    """Return the warnings about a pod's spec, which is at `path`, and about its object's annotations, which are at `annotated`."""
    found = scheduling.nodes(spec, path)
    found += [f"{annotated}[{key}]: {words}" for key, words in ANNOTATIONS.items() if key in annotations] if annotations else []
    if volumes := spec.get("volumes"):
        found += of_volumes(volumes, f"{path}.volumes")
    if spec.get("hostAliases") or spec.get("imagePullSecrets"):
        found += _doubles(spec, path)
    if overhead := spec.get("overhead"):
        found += [warning for name in containers.BYTES for warning in fraction(overhead, name, f"{path}.overhead")]
    context = spec.get("securityContext") or {}
    if SECCOMP_POD in annotations and context.get("seccompProfile") is None:
        found.append(f"{annotated}[{SECCOMP_POD}]: {containers.SECCOMP_WORDS}")
    ports: list[containers.Port] = []
    for container, where in each(spec, path):
        if annotations:
            found += containers.seccomp(container, annotations, annotated)
            found += containers.app_armor(container, annotations, annotated, context.get("appArmorProfile")) if template else []
        found += containers.of_container(container, where)
        ports += [(port, f"{where}.ports[{i}]") for i, port in enumerate(container.get("ports") or ())]
    if ports:
        found += containers.of_ports(ports)
    if (spec.get("terminationGracePeriodSeconds") or 0) < 0:
        found.append(f"{path}.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1")
    if spec.get("affinity"):
        found += scheduling.neighbours(spec, path)
    return found + _addresses(spec, path) if spec.get("dnsConfig") or spec.get("hostAliases") else found


def _doubles(spec: Object, path: str) -> list[str]:
    """Return the warnings about host aliases and image pull secrets."""
    found = _twice(spec.get("hostAliases") or (), "ip", f"{path}.hostAliases")
    secrets, where = spec.get("imagePullSecrets") or (), f"{path}.imagePullSecrets"
    found += _twice(secrets, "name", where)
    return found + [f'{where}[{i}].name: invalid empty name ""' for i, secret in enumerate(secrets) if not secret.get("name")]


def _twice(items: Sequence[Object], field: str, path: str) -> list[str]:
    found: list[str] = []
    seen = set[str]()
    for i, item in enumerate(items):
        value = item.get(field) or ""
        if value in seen:
            found.append(f"{path}[{i}].{field}: duplicate {field} {quoted(value)}")
        seen.add(value)
    return found


def _addresses(spec: Object, path: str) -> list[str]:
    found: list[str] = []
    for i, server in enumerate((spec.get("dnsConfig") or {}).get("nameservers") or ()):
        found += address(Path(f"{path}.dnsConfig.nameservers[{i}]"), server)
    for i, alias in enumerate(spec.get("hostAliases") or ()):
        found += address(Path(f"{path}.hostAliases[{i}].ip"), alias.get("ip", ""))
    return found
