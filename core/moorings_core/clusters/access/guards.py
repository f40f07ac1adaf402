"""Refuses rights with which a holder could get another token for their own account, and so outlast the expiry."""

from moorings_core.base.command_errors import BadArgument
from moorings_core.base.terminal.progress import say
from moorings_core.client.paging import all_of
from moorings_core.client.resources import CLUSTER_ROLES, NAMESPACES, SERVICE_ACCOUNTS, SUBJECT_ACCESS_REVIEWS
from moorings_core.kubernetes.api.access import policy_rules
from moorings_core.kubernetes.api.access.policy_rules import PolicyRule
from moorings_core.kubernetes.api.access.service_account_tokens import account_user
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, labels_of, name_of

from .objects import ALL_NAMESPACES, NAMESPACE, Rights

PRIVILEGED_SCOPES = {ALL_NAMESPACES: "all namespaces", NAMESPACE: NAMESPACE, "kube-system": "kube-system"}
READS = frozenset(("get", "list", "watch"))
CREDENTIAL_SOURCES = (("secrets", ""), ("nodes", "proxy"), ("pods", "exec"), ("pods", "attach"))
"""Resources and subresources whose reader can get the credentials of others"""
TOKEN_SOURCES = (("serviceaccounts", "token"), ("secrets", ""), ("pods", ""))
"""Those whose creator can get a token for any account of the namespace"""
POD_SECURITY = "pod-security.kubernetes.io/enforce"
ADVICE = "choose other namespaces, or a role such as view, which changes nothing and reads no Secrets"


async def require_limited(client: Client, holder: str, rights: Rights) -> None:
    """Raise BadArgument unless the role and the namespaces exist, and lead to no further token. Raises ApiError."""
    rules = await _rules_of(client, rights.role)
    if any(map(_changes_namespaces, rules)):
        raise BadArgument(f"the role {rights.role} could switch off a namespace's Pod Security, and so reach the nodes: use admin instead")
    is_viewer = all(map(_only_views, rules))
    for namespace in rights.namespaces:
        if not is_viewer:
            await _require_unprivileged(client, rights.role, namespace)
        if namespace != ALL_NAMESPACES:
            labels = labels_of(await _read_namespace(client, namespace))
            if not is_viewer and labels.get(POD_SECURITY) == "privileged":
                say(f"warning: {namespace} allows privileged pods, through which {holder} can take over the nodes")
    if await _can_get_tokens(client, NAMESPACE, holder):
        raise BadArgument(
            f"every service account in {NAMESPACE} can get tokens there, so the access would not expire: "
            "remove that right from the groups system:serviceaccounts and system:authenticated"
        )


async def _rules_of(client: Client, name: str) -> list[PolicyRule]:
    try:
        role = await client.get(CLUSTER_ROLES, name)
    except NotFound:
        raise BadArgument(f"there is no ClusterRole {name}: use view, edit, admin, or another of `kubectl get clusterroles`") from None
    if not role.get("rules"):  # an aggregated role may get any rules later
        raise BadArgument(f"the ClusterRole {name} has no rules: add some, or wait until the controllers have aggregated them")
    return policy_rules.parse(role["rules"])


def _only_views(rule: PolicyRule) -> bool:
    return rule.verbs <= READS and not any(rule.concerns("", plural, subresource) for plural, subresource in CREDENTIAL_SOURCES)


def _changes_namespaces(rule: PolicyRule) -> bool:
    return not rule.verbs.isdisjoint(("update", "patch", policy_rules.ALL)) and rule.concerns("", "namespaces", "")


async def _read_namespace(client: Client, name: str) -> Object:
    try:
        return await client.get(NAMESPACES, name)
    except NotFound:
        raise BadArgument(f"there is no namespace {name}: create it with `kubectl create namespace {name}`") from None


async def _require_unprivileged(client: Client, role: str, namespace: str) -> None:
    if namespace in PRIVILEGED_SCOPES:
        raise BadArgument(f"the role {role} in {PRIVILEGED_SCOPES[namespace]} could let its holder extend the access: {ADVICE}")
    for account in map(name_of, await all_of(client, SERVICE_ACCOUNTS, namespace)):
        if await _can_get_tokens(client, namespace, account):
            raise BadArgument(f"the role {role} could let its holder extend the access as the account {namespace}/{account}: {ADVICE}")


async def _can_get_tokens(client: Client, namespace: str, account: str) -> bool:
    user, groups = account_user(namespace, account)
    for plural, subresource in TOKEN_SOURCES:
        attributes = {"verb": "create", "namespace": NAMESPACE, "resource": plural, "subresource": subresource}
        spec = {"user": user, "groups": [*groups, "system:authenticated"], "resourceAttributes": attributes}
        review = await client.create(SUBJECT_ACCESS_REVIEWS, {"spec": spec})
        if review["status"]["allowed"]:
            return True
    return False
