"""What the backends need of a machine, as they declare it (see `ports.needs`)."""

from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.base import programs
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.needs import Need

from .backends import installed
from .parameters import SECTIONS, Use, importable_declaration, uses
from .storage_choice import is_cloud_disks

PORTS = (*SECTIONS.values(), "backup")


class DeclaredNeed(NamedTuple):
    """A need, and the backend that has it with some parameters."""

    port: str
    backend: str
    need: Need


def all_needs() -> Iterator[DeclaredNeed]:
    """Yield what the installed backends may need."""
    for port in PORTS:
        for backend in sorted(installed(port)):
            for need in _declared(port, backend):
                yield DeclaredNeed(port, backend, need)


def backends_of(config: ClusterConfig) -> list[Use]:
    """Return the backends that a cluster runs, including the one that stores its backups."""
    scheme = config.server.backups.scheme
    backups = [Use("backup", scheme, "server.backups", {})] if scheme else []
    return [*uses(config), *backups]


def needs_of(config: ClusterConfig) -> Iterator[Need]:
    """Yield what a cluster's backends need with their parameters."""
    for use in backends_of(config):
        for need in _declared(use.port, use.backend):
            if _applies(need, use):
                yield need


def real_root_for(port: str, backend: str) -> str:
    """Return why a backend can't run in a user namespace, or ""."""
    declaration = importable_declaration(port, backend)
    return declaration.real_root_for if declaration else ""


def missing_program(need: Need) -> str:
    """Return which of a need's programs this machine lacks and how to get it, or ""."""
    name = next((name for name in need.programs if not programs.find(name)), "")
    return name and f"{name} is not installed (apt-get install {' '.join(need.packages)})"


def _declared(port: str, backend: str) -> list[Need]:
    """A cloud's disks also need the Python modules with which that cloud is called."""
    declaration = importable_declaration(port, backend)
    needs = list(declaration.needs) if declaration else []
    if port == "storage" and is_cloud_disks(backend):
        needs += [need for need in _declared("cloud", backend) if need.python_module]
    return needs


def _applies(need: Need, use: Use) -> bool:
    try:
        return need.when is None or bool(need.when(use.parameters))
    except (ValueError, TypeError, LookupError, AttributeError):  # `doctor` also asks with invalid parameters, and reports those itself
        return True
