"""Union authorizer: the server's authorizers in order, the first that allows a request decides. Source: upstream's union authorizer."""

from collections.abc import Mapping

from moorings_core.kubernetes.api.requests.context import MASTERS

from .attributes import Attributes, Authorizer, Decision, forbidden_request

MASTER = Decision(True)


class UnionAuthorizer:
    """Decides on requests; system:masters may do everything. authorizers: by the name that prefixes their reasons."""

    def __init__(self, authorizers: Mapping[str, Authorizer]) -> None:
        self._authorizers = dict(authorizers)

    def decide(self, asked: Attributes) -> Decision:
        """Return the decision on a request."""
        if MASTERS in asked.user.groups:
            return MASTER
        reasons, errors = [], []
        for name, authorizer in self._authorizers.items():
            decision = authorizer.decide(asked)
            if decision.allowed:
                return decision
            reasons += [f"{name}: {decision.reason}"] if decision.reason else []
            errors += [decision.error] if decision.error else []
        return Decision(False, "\n".join(reasons), "; ".join(errors))

    def check(self, asked: Attributes) -> Decision:
        """Return the decision that allows it. Raises Forbidden."""
        decision = self.decide(asked)
        if not decision.allowed:
            raise forbidden_request(asked, decision.reason)
        return decision
