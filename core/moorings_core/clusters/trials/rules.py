"""Writes the backends' real rules in a network namespace that ends afterwards."""

from collections.abc import Iterable
from pkgutil import resolve_name

from moorings_core.config.parameters import importable_declaration, uses
from moorings_core.kernel import namespaces
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError


def trials_of(config: ClusterConfig) -> list[str]:
    """Return the `Declaration.trial` of each backend of a cluster that has one."""
    declarations = (importable_declaration(use.port, use.backend) for use in uses(config))
    return list(dict.fromkeys(declared.trial for declared in declarations if declared and declared.trial))


def problem(trials: Iterable[str]) -> str:
    """Return what the kernel says to the first rule that it refuses, or "". Blocks."""
    for trial in trials:
        try:
            namespaces.call_in_new(resolve_name(trial))
        except (MooringsError, OSError) as error:
            return f"the kernel refuses the nodes' rules: {' '.join(str(error).split())}"
    return ""
