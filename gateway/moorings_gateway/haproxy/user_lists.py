"""HAProxy's userlists, for passwords that only crypt(3) can check, within a budget for each namespace and for the node. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from moorings_gateway.password_costs import MAX_NAMESPACE_COST, MAX_NODE_COST, cost_of

from .encoding import digest


class UserLists:
    """The lists of one process. by_name: the user and hash of each. refused: namespaces with a password file over the budget."""

    def __init__(self) -> None:
        self.by_name: dict[str, tuple[str, str]] = {}
        self.refused: set[str] = set()
        self._costs = Counter[str]()

    def admit(self, namespace: str, users: Mapping[str, str]) -> dict[str, str] | None:
        """Add the users of a password file, and return the names of their lists by user; None if they exceed the budget."""
        names = {user: digest(f"{user}:{hashed}") for user, hashed in users.items() if cost_of(hashed)}
        additions = {name: (user, users[user]) for user, name in names.items() if name not in self.by_name}
        cost = sum(cost_of(hashed) for _, hashed in additions.values())
        if self._costs[namespace] + cost > MAX_NAMESPACE_COST or self._costs.total() + cost > MAX_NODE_COST:
            self.refused.add(namespace)
            return None
        self._costs[namespace] += cost
        self.by_name |= additions
        return names
