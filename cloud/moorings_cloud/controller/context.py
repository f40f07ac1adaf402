"""What the controllers of one cloud have in common."""

from dataclasses import dataclass, field

from moorings_cloud.engine.intents import ConfigMapIntents
from moorings_cloud.engine.provider import Provider
from moorings_cloud.engine.stacks import Stacks
from moorings_core.client.informer import Informer
from moorings_core.ports.client import Client


@dataclass(frozen=True, slots=True)
class Timing:
    """All in seconds.

    refresh: between two lists of all that exists; instances: between two lists of machines; pause: after the last change of a node, before
    load balancers and routes follow; retry: the first back-off after a failure. Where nothing changes a cloud is asked for the same at most
    once a minute in all.
    """

    refresh: float = 300.0
    instances: float = 75.0
    pause: float = 1.0
    retry: float = 1.0


@dataclass(frozen=True, slots=True)
class Cloud:
    """One cloud and the cluster that it serves. cluster: the UID of the namespace kube-system; name: the cluster's name."""

    client: Client
    provider: Provider
    stacks: Stacks
    intents: ConfigMapIntents
    nodes: Informer
    cluster: str
    name: str
    timing: Timing = field(default_factory=Timing)
