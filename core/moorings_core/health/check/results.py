"""What a check is asked to do."""

from dataclasses import dataclass

from moorings_core.ports.errors import MooringsError

CHECKS = ("pods", "mtu", "service", "nodeport", "dns", "policy", "loadbalancer", "ingress", "volume")


@dataclass(frozen=True, slots=True)
class Settings:
    """The command's options. timeout: seconds for a pod, volume or address to come or go. settle: for traffic to pass after that."""

    image: str
    namespace: str
    checks: frozenset[str]
    nodes: tuple[str, ...]
    max_nodes: int
    storage_classes: tuple[str, ...]
    from_here: bool
    timeout: float
    settle: float


class CannotCheck(MooringsError):
    """The options name something that the cluster lacks."""

    exit_code = 2
