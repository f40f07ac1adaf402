"""Validation of container ports. Source: upstream's validateContainerPorts and checkHostPortConflicts."""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported, required
from moorings_core.base.values import names
from moorings_core.ports.objects import Object

PROTOCOLS = ("SCTP", "TCP", "UDP")
RANGE = "must be between 1 and 65535, inclusive"


def ports(given: Sequence[Object], path: Path) -> list[FieldError]:
    """Validate the ports of a container."""
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, port in enumerate(given):
        where, name = path.at(i), port.get("name", "")
        if name and (wrong := [invalid(where / "name", name, complaint) for complaint in names.port_name_complaints(name)]):
            found += wrong
        elif name:
            found += [duplicate(where / "name", name)] if name in seen else []
            seen.add(name)
        for field in ("containerPort", "hostPort"):
            number = port.get(field, 0)
            if number and not 0 < number < 65536:
                found.append(invalid(where / field, number, RANGE))
            elif not number and field == "containerPort":
                found.append(required(where / field))
        if port.get("protocol") not in PROTOCOLS:
            protocol = port.get("protocol", "")
            found.append(not_supported(where / "protocol", protocol, PROTOCOLS) if protocol else required(where / "protocol"))
    return found


def host_ports(container: Object, path: Path, taken: set[str]) -> list[FieldError]:
    """Validate that host ports are unique; adds them to `taken`."""
    found: list[FieldError] = []
    for i, port in enumerate(container.get("ports") or ()):
        if not port.get("hostPort"):
            continue
        place = f"{port.get('protocol')}/{port.get('hostIP', '')}/{port['hostPort']}"
        if place in taken:
            found.append(duplicate((path / "ports").at(i) / "hostPort", place))
        taken.add(place)
    return found
