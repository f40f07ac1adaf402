"""Write guards: authorization by the content of a write (escalation, NodeRestriction, certificates). Most requests need none."""

from __future__ import annotations

import functools
from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.base.scheme.warnings.common import quoted
from moorings_core.config import cluster_map
from moorings_core.kubernetes.api.access import cluster_file_guard
from moorings_core.kubernetes.api.access.attributes import RBAC, Attributes, forbidden_request, with_verb
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.escalation import EscalationCheck
from moorings_core.kubernetes.api.access.node_authorizer import node_of
from moorings_core.kubernetes.api.access.node_view import NodeIndexes
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests.context import MASTERS, Guard
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import Object, Resource

from . import extensions
from .certificate_signing import BUNDLES, REQUESTS, CertificateSigningGuard
from .certificate_signing import GROUP as CERTIFICATES
from .controller_slices import SLICES, ControllerSliceGuard
from .egress_addresses import EgressAddressGuard
from .external_ips import ExternalIpGuard
from .node_restriction import NodeRestriction
from .resource_claim_status import STATUS, ClaimStatusGuard


@dataclass(frozen=True, slots=True)
class WriteGuards:
    """Selects the guards of a request."""

    access: UnionAuthorizer
    rbac: RbacAuthorizer
    cache: WatchCache
    indexes: NodeIndexes

    def of(self, asked: Attributes, target: RequestInfo) -> Guard | None:
        """Return the guard of a write, or None. Raises Forbidden for a member of system:nodes without a node name."""
        user = asked.user
        node = node_of(user)
        if node == "":
            raise Forbidden(f"could not determine node from user {quoted(user.name)}")
        guards: list[Guard] = [] if node is None else [NodeRestriction(self.cache, node, self.indexes, self.access)]
        if target.group == RBAC and MASTERS not in user.groups:
            guards.append(EscalationCheck(self.access, self.rbac, user, target))
        if (target.group, target.plural) == ("", "namespaces") and MASTERS not in user.groups:
            guards.append(EgressAddressGuard(self.access, user))
        if (target.group, target.plural) == ("", "services") and MASTERS not in user.groups:
            guards.append(ExternalIpGuard(self.cache))
        if (target.group, target.plural) == SLICES and MASTERS not in user.groups:
            guards.append(ControllerSliceGuard(self.access, user))
        if target.group == CERTIFICATES and target.plural in (REQUESTS, BUNDLES):
            guards.append(CertificateSigningGuard(self.access, user))
        in_system = target.namespace == cluster_map.NAMESPACE
        if in_system and (target.group, target.plural) in cluster_file_guard.RESOURCES and MASTERS not in user.groups:
            guards.append(cluster_file_guard.ClusterFileGuard(self.access, user))
        for extension in extensions.registered():
            guard_factory = extension.guards.get((target.group, target.plural))
            if guard_factory and MASTERS not in user.groups:
                guards.append(guard_factory(self.access, self.cache, user))
        if (target.group, target.plural, target.subresource) == STATUS and MASTERS not in user.groups:
            guards.append(ClaimStatusGuard(self.access, asked))
        if asked.verb in ("update", "patch") and MASTERS not in user.groups:
            guards.append(functools.partial(self._create, asked))
        return _all(guards)

    def _create(self, asked: Attributes, operation: str, *_: object) -> None:
        """Require the verb create if an update or patch would create the object. Raises Forbidden."""
        if operation == "CREATE" and not (decision := self.access.decide(with_verb(asked, "create"))).allowed:
            raise forbidden_request(with_verb(asked, "create"), decision.reason)


def _all(guards: Sequence[Guard]) -> Guard | None:
    """Return one guard for several."""
    if len(guards) < 2:
        return guards[0] if guards else None

    def ask_all(operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        for guard in guards:
            guard(operation, resource, subresource, new, old)

    return ask_all
