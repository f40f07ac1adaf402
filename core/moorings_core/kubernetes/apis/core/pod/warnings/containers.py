"""Warnings about containers: deprecated annotations, fractional bytes, duplicate variables and ports.

Source: upstream's pkg/api/pod/warnings.go.
"""

from collections.abc import Mapping

from moorings_core.base.component_helpers import security_profiles
from moorings_core.base.component_helpers.security_profiles import APP_ARMOR, SECCOMP
from moorings_core.base.scheme.warnings.common import fraction, quoted
from moorings_core.ports.objects import Object

SECCOMP_WORDS = 'non-functional in v1.27+; use the "seccompProfile" field instead'
APP_ARMOR_WORDS = 'deprecated since v1.30; use the "appArmorProfile" field instead'
BYTES = ("memory", "ephemeral-storage")
Port = tuple[Object, str]
"""A port and its path"""


def of_container(container: Object, path: str) -> list[str]:
    """Return the warnings about the resources and variables of a container."""
    found: list[str] = []
    if resources := container.get("resources"):
        for name in BYTES:
            for field in ("limits", "requests"):
                found += fraction(resources.get(field) or {}, name, f"{path}.resources.{field}")
    variables = container.get("env")
    return found + _hidden(variables, path) if variables and len(variables) > 1 else found


def _hidden(variables: list[Object], path: str) -> list[str]:
    """Return a warning for each variable that overrides an earlier one without using its value."""
    found, seen = [], set[str]()
    for i, variable in enumerate(variables):
        name, value = variable.get("name", ""), variable.get("value") or ""
        if name in seen:
            reference = f"$({name})"
            if variable.get("valueFrom") is not None or value == reference or reference not in value:
                found.append(f"{path}.env[{i}]: hides previous definition of {quoted(name)}, which may be dropped when using apply")
        seen.add(name)
    return found


def seccomp(container: Object, annotations: Mapping[str, str], where: str) -> list[str]:
    """Return the warning about a seccomp annotation (they are at `where`), which no longer has an effect."""
    key = SECCOMP + container.get("name", "")
    there = key in annotations and (container.get("securityContext") or {}).get("seccompProfile") is None
    return [f"{where}[{key}]: {SECCOMP_WORDS}"] if there else []


def app_armor(container: Object, annotations: Mapping[str, str], where: str, profile: Object | None) -> list[str]:
    """Return the warning of an annotation that names another AppArmor profile than that of the pod, where no field does."""
    key = APP_ARMOR + container.get("name", "")
    if key not in annotations or (container.get("securityContext") or {}).get("appArmorProfile") is not None:
        return []
    return [] if profile and profile == security_profiles.app_armor(annotations[key]) else [f"{where}[{key}]: {APP_ARMOR_WORDS}"]


def of_ports(ports: list[Port]) -> list[str]:
    """Return the warnings about the ports of all containers of a pod."""
    found: list[str] = []
    before: dict[tuple[int, str], list[Port]] = {}
    for port, path in ports:
        if port.get("hostIP") and not port.get("hostPort"):
            found.append(f"{path}: hostIP set without hostPort: {_shown(port)}")
        others = before.setdefault((port.get("containerPort", 0), port.get("protocol", "")), [])
        for other, where in others:
            if word := _conflict(port, other):
                found.append(f"{path}: {word} port definition with {where}")
        others.append((port, path))
    return found + _names(ports)


def _conflict(port: Object, other: Object) -> str:
    """Validate two definitions of one port, or ""."""
    (number, ip), (other_number, other_ip) = ((p.get("hostPort") or 0, p.get("hostIP") or "") for p in (port, other))
    if number == other_number and ip == other_ip:
        return "duplicate"
    if not number or not other_number:
        return "overlapping"
    return "dangerously ambiguous" if number == other_number and not (ip and other_ip) else ""


def _shown(port: Object) -> str:
    """Return a port as upstream shows its structure."""
    fields = {"Name": "", "HostPort": 0, "ContainerPort": 0, "Protocol": "", "HostIP": ""}
    return "{" + " ".join(f"{name}:{port.get(name[0].lower() + name[1:]) or empty}" for name, empty in fields.items()) + "}"


def _names(ports: list[Port]) -> list[str]:
    found: list[str] = []
    first: dict[str, str] = {}
    for port, path in ports:
        name = port.get("name")
        if not name:
            continue
        where = first.setdefault(name, path)
        if where != path:
            used = f"services and probes that select ports by name will use {where}"
            found.append(f"{path}: duplicate port name {quoted(name)} with {where}, {used}")
    return found
