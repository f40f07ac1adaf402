"""Limits what roles grant to the certificate of a node that has no Node object: a certificate outlives the deletion of its node."""

from dataclasses import dataclass

from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.objects import Key

from .attributes import Attributes, Authorizer, Decision
from .node_authorizer import node_of


@dataclass(frozen=True, slots=True)
class SecretsForRegisteredNodes:
    """Wraps an authorizer. The passwords of the cluster file are exempt, because an agent reads them before it registers."""

    cache: WatchCache
    authorizer: Authorizer

    def decide(self, asked: Attributes) -> Decision:
        """Return the wrapped authorizer's decision, unless that opens Secrets to an unregistered node."""
        decision = self.authorizer.decide(asked)
        if not decision.allowed or asked.plural != "secrets" or (asked.namespace, asked.name) == (NAMESPACE, NAME):
            return decision
        node = node_of(asked.user)
        if node is None or self.cache.collection("", "nodes").get(Key("", node)) is not None:
            return decision
        return Decision(False, f"node '{node}' is not registered")
