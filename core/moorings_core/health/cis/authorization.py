"""Checks of what nodes, users and service accounts may do, and of their tokens."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from moorings_core.base.pki import join_token
from moorings_core.client.resources import EVENTS, ROLE_BINDINGS, SECRETS, SERVICE_ACCOUNTS, SUBJECT_ACCESS_REVIEWS, TOKEN_REVIEWS
from moorings_core.ports.errors import NotFound
from moorings_core.ports.findings import Failed, Skipped
from moorings_core.ports.objects import Object, key_of, name_of, namespace_of

from .check import Target, require_none

RBAC = "rbac.authorization.k8s.io"
OF_OTHER_NODES = ("list secrets", "get secrets", "get configmaps", "create serviceaccounts/token", "create pods/exec", "get nodes/proxy")
ESCALATIONS = (
    f"escalate clusterroles.{RBAC}",
    f"bind clusterroles.{RBAC}",
    f"create clusterrolebindings.{RBAC}",
    "impersonate users",
    "impersonate groups",
    "update certificatesigningrequests.certificates.k8s.io/approval",
    "create pods",
    *OF_OTHER_NODES,
)
UNKNOWN = "moorings-cis"
"""A name that no binding has and no pod refers to"""
MAX_TOKEN_AGE = timedelta(hours=24)


async def node_authorizer(target: Target) -> str:
    """A node without pods reaches nothing of other nodes' pods."""
    allowed = await _allowed(target, f"system:node:{UNKNOWN}", ["system:nodes"], OF_OTHER_NODES, "kube-system")
    by_roles = await _allowed(target, UNKNOWN, ["system:nodes"], OF_OTHER_NODES, "kube-system")  # what registered nodes get
    require_none(
        list(dict.fromkeys([*by_roles, *allowed])), "every node may", "delete the bindings of the group system:nodes that allow it"
    )
    return "a node reads no Secret, ConfigMap or token of other nodes' pods"


async def privilege_escalation(target: Target) -> str:
    """Neither every user nor the default service account has a right that leads to all others."""
    groups = ["system:serviceaccounts", "system:serviceaccounts:default"]
    user = "system:serviceaccount:default:default"
    namespaces = {
        "kube-system",
        *[namespace_of(each) async for each in target.objects(ROLE_BINDINGS) if _binds(each, user, groups)],
    }
    allowed = {right for namespace in namespaces for right in await _allowed(target, user, groups, ESCALATIONS, namespace)}
    require_none(allowed, "pods in the namespace default may", "see `kubectl get clusterrolebindings,rolebindings -A -o wide`")
    return f"the default service account has none of {len(ESCALATIONS)} rights that escalate"


async def bound_tokens(target: Target) -> str:
    """A token holds for its audience alone, and no Secret has one that never expires."""
    request = {"metadata": {"namespace": "default"}, "spec": {"audiences": [UNKNOWN], "expirationSeconds": 600}}
    try:
        issued = await target.client.create(SERVICE_ACCOUNTS, request, subresource="token", name="default")
    except NotFound:
        raise Skipped("there is no service account default/default") from None
    review = await target.client.create(TOKEN_REVIEWS, {"spec": {"token": issued["status"]["token"]}})
    if review["status"].get("authenticated"):
        raise Failed("a token for another audience is accepted; this is a bug of the server")
    lasting = [str(key_of(each)) async for each in target.objects(SECRETS, fields="type=kubernetes.io/service-account-token")]
    require_none(lasting, "tokens that never expire", "use `kubectl create token`, and delete these Secrets")
    return "tokens are bound to audience and expiry"


async def joining(target: Target) -> str:
    """Bootstrap tokens expire within a day, and no certificate is about to."""
    latest = datetime.now(UTC) + MAX_TOKEN_AGE
    tokens = [each async for each in target.objects(SECRETS, join_token.NAMESPACE, f"type={join_token.TYPE}")]
    lasting = [name_of(each) for each in tokens if (end := join_token.expiration(each)) is None or end > latest]
    require_none(lasting, "bootstrap tokens that last longer than a day", "delete these Secrets of kube-system")
    expiring = {event["involvedObject"]["name"] async for event in target.objects(EVENTS, fields="reason=CertificateExpiring")}
    require_none(expiring, "certificates are not renewed", "see `moorings cluster status`")
    return f"{len(tokens)} bootstrap tokens, none for longer than a day; no certificate is about to expire"


def _binds(binding: Object, user: str, groups: Sequence[str]) -> bool:
    """Whether a RoleBinding names a user, or one of its groups."""
    names = set()
    for subject in binding.get("subjects") or ():
        namespace = subject.get("namespace") or namespace_of(binding)
        names.add(f"system:serviceaccount:{namespace}:{subject['name']}" if subject["kind"] == "ServiceAccount" else subject["name"])
    return not names.isdisjoint((user, *groups, "system:authenticated"))


async def _allowed(target: Target, user: str, groups: Sequence[str], rights: Sequence[str], namespace: str) -> list[str]:
    """Return which rights "VERB RESOURCE[.GROUP][/SUBRESOURCE]" a user has in a namespace."""
    found = []
    for right in rights:
        verb, _, path = right.partition(" ")
        qualified, _, subresource = path.partition("/")
        resource, _, group = qualified.partition(".")
        attributes = {"verb": verb, "group": group, "resource": resource, "subresource": subresource, "namespace": namespace}
        attributes |= {} if verb == "list" else {"name": f"{UNKNOWN}-other"}
        spec = {"user": user, "groups": [*groups, "system:authenticated"], "resourceAttributes": attributes}
        if (await target.client.create(SUBJECT_ACCESS_REVIEWS, {"spec": spec}))["status"]["allowed"]:
            found.append(right)
    return found
