"""Refuses rights with which a holder could get other credentials, and so outlast the expiry or a revocation."""

from collections.abc import Mapping, Sequence

from moorings_core.base.command_errors import BadArgument
from moorings_core.base.terminal.progress import say
from moorings_core.client.paging import all_of
from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, NAMESPACES, ROLE_BINDINGS
from moorings_core.kubernetes.api.access import policy_rules
from moorings_core.kubernetes.api.access.policy_rules import PolicyRule
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Resource, labels_of, name_of

from .escalation import OVER_A_NAMESPACE, OVER_THE_CLUSTER, PRIVILEGED_SCOPES, READS, RbacGraph, Step
from .objects import ALL_NAMESPACES, NAMESPACE, Rights

ROLES = Resource(CLUSTER_ROLES.group, "v1", "roles", "Role", True)
POD_SECURITY = "pod-security.kubernetes.io/enforce"
ADVICE = "choose other namespaces, or a role such as view, which changes nothing and reads no Secrets"


async def require_limited(client: Client, holder: str, rights: Rights) -> None:
    """Raise BadArgument unless the role and the namespaces exist, and lead to no administrator's credentials. Raises ApiError."""
    rules = await _rules_of(client, rights.role)
    if any(map(_changes_namespaces, rules)):
        raise BadArgument(f"the role {rights.role} could switch off a namespace's Pod Security, and so reach the nodes: use admin instead")
    levels = {name_of(namespace): labels_of(namespace).get(POD_SECURITY) for namespace in await all_of(client, NAMESPACES)}
    for namespace in rights.namespaces:
        if namespace not in (*levels, ALL_NAMESPACES):
            raise BadArgument(f"there is no namespace {namespace}: create it with `kubectl create namespace {namespace}`")
    graph = await _read_graph(client)
    shared = graph.reached_from(NAMESPACE, controls_accounts=False)
    if way := _way_to_credentials(shared):
        raise BadArgument(f"the access would not expire, because {way}: remove that right")
    controlled = set(shared)
    for namespace in () if all(map(_only_views, rules)) else rights.namespaces:
        if namespace in PRIVILEGED_SCOPES:
            raise BadArgument(f"the role {rights.role} in {PRIVILEGED_SCOPES[namespace]} could let its holder extend the access: {ADVICE}")
        reached = graph.reached_from(namespace, controls_accounts=True)
        if way := _way_to_credentials(reached):
            raise BadArgument(f"the role {rights.role} in {namespace} could let its holder extend the access, because {way}: {ADVICE}")
        controlled |= {namespace, *reached}
    for namespace in sorted(controlled):
        if levels.get(namespace) == "privileged":
            say(f"warning: {namespace} allows privileged pods, through which {holder} can take over the nodes")


async def _read_graph(client: Client) -> RbacGraph:
    roles = [*await all_of(client, CLUSTER_ROLES), *await all_of(client, ROLES)]
    bindings = [*await all_of(client, CLUSTER_ROLE_BINDINGS), *await all_of(client, ROLE_BINDINGS)]
    return RbacGraph(roles, bindings)


def _way_to_credentials(ways: Mapping[str, Sequence[Step]]) -> str:
    return next((", and ".join(map(str, way)) for scope, way in ways.items() if scope in PRIVILEGED_SCOPES), "")


async def _rules_of(client: Client, name: str) -> list[PolicyRule]:
    try:
        role = await client.get(CLUSTER_ROLES, name)
    except NotFound:
        raise BadArgument(f"there is no ClusterRole {name}: use view, edit, admin, or another of `kubectl get clusterroles`") from None
    if not role.get("rules"):  # an aggregated role may get any rules later
        raise BadArgument(f"the ClusterRole {name} has no rules: add some, or wait until the controllers have aggregated them")
    return policy_rules.parse(role["rules"])


def _only_views(rule: PolicyRule) -> bool:
    return rule.verbs.issubset(READS) and not any(any(power.given_by(rule)) for power in (*OVER_A_NAMESPACE, *OVER_THE_CLUSTER))


def _changes_namespaces(rule: PolicyRule) -> bool:
    return not rule.verbs.isdisjoint(("update", "patch", policy_rules.ALL)) and rule.concerns("", "namespaces", "")
