"""The CEL variable `authorizer` of policies and webhooks. Source: apiserver pkg/cel/library/authz.go."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.requests.context import User

from .attributes import Attributes as Write

if TYPE_CHECKING:
    from moorings_core.base.cel.library.authorization import Ask, Decision
    from moorings_core.base.cel.library.authorization import Attributes as Question

ACCOUNT = "system:serviceaccount:"


def cel_authorizer(access: UnionAuthorizer) -> Callable[[Write], Ask]:
    """Return a factory of a write's authorizer, which checks the user of the write, or a service account."""

    def of(write: Write) -> Ask:
        return lambda question: _answer(access, write, question)

    return of


def _answer(access: UnionAuthorizer, write: Write, question: Question) -> Decision:
    from moorings_core.base.cel.library.authorization import Decision  # the evaluator is large

    user = _account(question.user) if question.user else write.context.user
    if question.path:
        asked = Attributes(user, question.verb, path=question.path)
    else:
        where = (question.group, question.resource, question.subresource, question.namespace, question.name)
        asked = Attributes(user, question.verb, *where)
    decision = access.decide(asked)
    return Decision(decision.allowed, decision.reason, decision.error)


def _account(name: str) -> User:
    namespace = name.removeprefix(ACCOUNT).partition(":")[0]
    groups = ("system:serviceaccounts", f"system:serviceaccounts:{namespace}", "system:authenticated")
    return User(name, groups if name.startswith(ACCOUNT) else ("system:authenticated",))
