"""What the backends of clouds have in common."""

from collections.abc import Mapping
from typing import Any, Protocol

from moorings_cloud.engine.provider import Provider
from moorings_core.config.parameters import is_routed_outside
from moorings_core.ports.backend import require_base
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.parameters import Declaration
from moorings_core.ports.server import ServerContext

from .component import CloudController


class WrongParameter(MooringsError):
    """A parameter of the cluster file is missing or wrong; the message has the field path."""

    exit_code = 2


class CreateProvider(Protocol):
    """Makes a provider; imports the cloud's SDK, and blocks. cluster: the UID of the namespace kube-system."""

    def __call__(self, parameters: Mapping[str, Any], *, cluster: str) -> Provider:
        """Return the provider. Raises MooringsError."""


def create(
    context: NodeContext | ServerContext, parameters: Mapping[str, Any], create_provider: CreateProvider, declared: Declaration
) -> CloudController | None:
    """Return the controllers of a cloud, None on a node. Raises WrongParameter."""
    check(parameters, declared)
    if not isinstance(context, ServerContext):
        return None
    return CloudController(
        context.client,
        lambda cluster: require_base(create_provider(parameters, cluster=cluster), Provider),
        context.config.name,
        routes=needs_routes(context.config, parameters),
    )


def check(parameters: Mapping[str, Any], declared: Declaration) -> None:
    """Raise WrongParameter where a parameter is missing or wrong. Unknown ones pass: a cluster that runs goes on."""
    for parameter in declared.parameters:
        path = f"cloud.parameters.{parameter.name}"
        if parameter.name not in parameters:
            if parameter.required:
                raise WrongParameter(f"{path} is missing: {parameter.meaning}")
        elif parameter.check is not None and (wrong := parameter.check(parameters[parameter.name])):
            raise WrongParameter(f"{path}: {wrong}")


def needs_routes(config: ClusterConfig, parameters: Mapping[str, Any]) -> bool:
    """Whether the cloud's network has to know the nodes' pod ranges: as `routes` says, else where it carries the pods' own addresses."""
    asked = parameters.get("routes", "auto")
    if asked == "auto":
        return is_routed_outside(config.network)
    return asked not in (None, False, "none")
