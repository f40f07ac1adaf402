"""Reviews, which are computed, not stored: SelfSubjectReview, SubjectAccessReview and its kin, TokenReview; and TokenRequest."""

import time

from moorings_core.base.scheme.field_errors import FieldError, invalid
from moorings_core.base.scheme.schema import named as schema_named
from moorings_core.base.scheme.selectors import FieldSelector, parse_fields
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.node_authorizer import node_of
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.access.service_account_tokens import ServiceAccountTokens, TokenRejected
from moorings_core.kubernetes.api.authentication import Authenticator
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.offload import await_on_loop
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context, User, user_info
from moorings_core.kubernetes.api.server_side_apply import update_tracking
from moorings_core.kubernetes.api.server_side_apply.managed_fields import UPDATE, Manager
from moorings_core.ports import timestamps
from moorings_core.ports.errors import BadRequest
from moorings_core.ports.objects import Key, Object, Resource, spec_of, uid_of

DEFAULT_TOKEN_SECONDS = 3600
MIN_TOKEN_SECONDS = 600
MAX_TOKEN_SECONDS = 1 << 32
ACCOUNTS = Resource("", "v1", "serviceaccounts", "ServiceAccount", True)
BOUND_KINDS = {"Pod": "pods", "Secret": "secrets", "Node": "nodes"}
TOKENS = Resource("authentication.k8s.io", "v1", "tokenrequests", "TokenRequest", True)
ASKED = ("verb", "group", "resource", "subresource", "namespace", "name")
QUESTIONS = Resource("authorization.k8s.io", "v1", "", "", False)


class Reviews:
    """Computes reviews and issues tokens."""

    def __init__(
        self, cache: WatchCache, authenticator: Authenticator, accounts: ServiceAccountTokens, access: UnionAuthorizer, rbac: RbacAuthorizer
    ) -> None:
        self._cache, self._authenticator, self._accounts = cache, authenticator, accounts
        self._access, self._rbac = access, rbac

    async def review(self, plural: str, namespace: str, body: Object, user: User) -> Object:
        """Return the answered review of a kind."""
        body = {**body, "metadata": {**body.get("metadata", {}), "creationTimestamp": None}}
        spec = spec_of(body)
        match plural:
            case "selfsubjectreviews":
                return body | {"status": {"userInfo": user_info(user)}}
            case "selfsubjectaccessreviews":
                _check_question(spec)
                return body | {"status": self._answer(user, spec)}
            case "subjectaccessreviews" | "localsubjectaccessreviews":
                _check_question(spec, whose=True, body=body, namespace=namespace)
                if namespace:
                    body["metadata"]["namespace"] = namespace
                return body | {"status": self._answer(_subject(spec), spec)}
            case "selfsubjectrulesreviews":
                return body | {"status": self._rules(user, spec.get("namespace", ""))}
        if not spec.get("token"):
            raise BadRequest("token is required for TokenReview in authentication")
        return body | {"status": await self._token_status(spec)}

    def token(self, key: Key, body: Object, context: Context) -> Object:
        """Return a TokenRequest with a token for a service account. Raises NotFound, BadRequest, Conflict, Forbidden."""
        metadata, spec = body.get("metadata") or {}, spec_of(body)
        if metadata.get("name") not in (None, "", key.name):
            text = "must match the service account name if specified"
            raise to_invalid(TOKENS, key.name, [invalid("metadata.name", metadata["name"], text)])
        account = self._cache.collection("", "serviceaccounts").get(key)
        if account is None:
            raise status_errors.not_found(ACCOUNTS, key.name)
        uid = uid_of(account.object)
        if metadata.get("uid") not in (None, "", uid):
            text = f"the UID in the token request ({metadata['uid']}) does not match the UID of the service account ({uid})"
            raise status_errors.conflict(Resource("authentication.k8s.io", "v1", "TokenRequest", "TokenRequest", True), key.name, text)
        seconds = DEFAULT_TOKEN_SECONDS if spec.get("expirationSeconds") is None else spec["expirationSeconds"]
        if not MIN_TOKEN_SECONDS <= seconds <= MAX_TOKEN_SECONDS:
            limit = "less than 10 minutes" if seconds < MIN_TOKEN_SECONDS else "larger than 2^32 seconds"
            raise to_invalid(TOKENS, "", [invalid("spec.expirationSeconds", seconds, f"may not specify a duration {limit}")])
        if context.guard is not None:
            named = {**body, "metadata": {**metadata, "name": key.name, "namespace": key.namespace}}
            context.guard("CREATE", ACCOUNTS, "token", named, None)
        writer = Manager(update_tracking.name_of(context), UPDATE, TOKENS.api_version, "token")
        said: Object = {
            "metadata": {k: v for k, v in metadata.items() if k in ("labels", "annotations")},
            "spec": {**spec, "expirationSeconds": seconds},
        }
        made = self._issued(account.object, key, spec, seconds)
        made["metadata"] |= said["metadata"]
        made["metadata"]["managedFields"] = update_tracking.managed_fields_of_new(
            said, schema_named("io.k8s.api.authentication.v1.TokenRequest"), writer
        )
        return made

    def _issued(self, account: Object, key: Key, spec: Object, seconds: int) -> Object:
        audiences = spec.get("audiences") or list(self._accounts.audiences)
        now = int(time.time())
        token = self._accounts.token(account, self._bound(key, spec.get("boundObjectRef")), audiences, seconds)
        return {
            "kind": "TokenRequest",
            "apiVersion": "authentication.k8s.io/v1",
            "metadata": {
                "name": key.name,
                "namespace": key.namespace,
                "uid": uid_of(account),
                "creationTimestamp": timestamps.unix_stamp(now),
            },
            "spec": {"boundObjectRef": None, **spec, "audiences": audiences, "expirationSeconds": seconds},
            "status": {"token": token, "expirationTimestamp": timestamps.unix_stamp(now + seconds)},
        }

    def _bound(self, key: Key, reference: Object | None) -> dict[str, Object]:
        """Return the objects that a token is bound to, by the claim that names them."""
        if not reference:
            return {}
        kind, version, name = reference.get("kind", ""), reference.get("apiVersion", ""), reference.get("name", "")
        plural = BOUND_KINDS.get(kind) if version in ("", "v1") else None
        if plural is None:
            group, _, short = version.rpartition("/")
            raise BadRequest(f"cannot bind token to object of type {group}/{short}, Kind={kind}")
        if not name:
            raise BadRequest("Name parameter required.")
        found = self._cache.collection("", plural).get(Key("" if plural == "nodes" else key.namespace, name))
        resource = Resource("", "v1", plural, kind, plural != "nodes")
        if found is None:
            raise status_errors.not_found(resource, name)
        obj = found.object
        if kind == "Pod" and obj["spec"].get("serviceAccountName") != key.name:
            raise BadRequest(f'cannot bind token for serviceaccount "{key.name}" to pod running with different serviceaccount name.')
        if reference.get("uid") not in (None, "", uid_of(obj)):
            text = f"the UID in the bound object reference ({reference['uid']}) does not match the UID in record. "
            text += "The object might have been deleted and then recreated"
            raise status_errors.conflict(Resource("", "v1", kind, kind, True), name, text)
        return {kind.lower(): obj} | (self._node_of(obj) if kind == "Pod" else {})

    def _node_of(self, pod: Object) -> dict[str, Object]:
        name = pod["spec"].get("nodeName")
        if not name:
            return {}
        found = self._cache.collection("", "nodes").get(Key("", name))
        return {"node": found.object if found else {"metadata": {"name": name}}}

    def _answer(self, user: User, spec: Object) -> Object:
        asked, problem = _question(user, spec)
        decision = self._access.decide(asked)
        errors = "; ".join(filter(None, (decision.error, problem)))
        status: Object = {"allowed": decision.allowed}
        return status | ({"reason": decision.reason} if decision.reason else {}) | ({"evaluationError": errors} if errors else {})

    def _rules(self, user: User, namespace: str) -> Object:
        if not namespace:
            raise BadRequest("no namespace on request")
        found = self._rbac.permissions(user, namespace)
        errors, incomplete = list(found.errors), node_of(user) is not None
        if incomplete:
            errors.append("node authorizer does not support user rule resolution")
        rules = [rule.source for rule, _ in found.rules]
        fields = ("verbs", "apiGroups", "resources", "resourceNames")
        status: Object = {
            "resourceRules": [{f: r[f] for f in fields if r.get(f)} for r in rules if r.get("resources")],
            "nonResourceRules": [{f: r[f] for f in ("verbs", "nonResourceURLs")} for r in rules if r.get("nonResourceURLs")],
            "incomplete": incomplete,
        }
        return status | ({"evaluationError": ", ".join(errors)} if errors else {})

    async def _token_status(self, spec: Object) -> Object:
        try:
            known = await await_on_loop(lambda: self._authenticator.authenticate_token(spec["token"], spec.get("audiences") or ()))
        except TokenRejected as error:
            return {"user": {}, "error": str(error)}
        return {"authenticated": True, "user": user_info(known.user), "audiences": list(known.audiences)}


def _check_question(spec: Object, *, whose: bool = False, body: Object | None = None, namespace: str = "") -> None:
    errors: list[FieldError] = []
    if (spec.get("resourceAttributes") is None) is (spec.get("nonResourceAttributes") is None):
        text = "exactly one of nonResourceAttributes or resourceAttributes must be specified"
        errors.append(invalid("spec", _as_go(spec.get("nonResourceAttributes")), text))
    if whose and not spec.get("user") and not spec.get("groups"):
        errors.append(invalid("spec.user", spec.get("user", ""), "at least one of user or group must be specified"))
    if namespace:
        errors += _check_local(spec, (body or {}).get("metadata", {}), namespace)
    if errors:
        raise to_invalid(QUESTIONS, "", errors)


def _check_local(spec: Object, metadata: Object, namespace: str) -> list[FieldError]:
    if metadata.get("namespace") not in (None, "", namespace):
        raise BadRequest("the namespace of the provided object does not match the namespace sent on the request")
    errors = []
    given = spec.get("resourceAttributes")
    if given is not None and given.get("namespace", "") != namespace:
        errors.append(invalid("spec.resourceAttributes.namespace", given.get("namespace", ""), "must match metadata.namespace"))
    if spec.get("nonResourceAttributes") is not None:
        errors.append(invalid("spec.nonResourceAttributes", _as_go(spec["nonResourceAttributes"]), "disallowed on this kind of request"))
    return errors


def _question(user: User, spec: Object) -> tuple[Attributes, str]:
    """Return the attributes that a review asks about, and the errors of its selectors."""
    other = spec.get("nonResourceAttributes")
    if other is not None:
        return Attributes(user, other.get("verb", ""), path=other.get("path", "") or "/"), ""
    about = spec["resourceAttributes"]
    fields, problem = _selected(about.get("fieldSelector") or {})
    verb, group, plural, subresource, namespace, name = (about.get(part) or "" for part in ASKED)
    return Attributes(user, verb, group, plural, subresource, namespace, name, fields=fields), problem


def _selected(selector: Object) -> tuple[FieldSelector, str]:
    try:
        if selector.get("rawSelector"):
            return parse_fields(selector["rawSelector"]), ""
    except ValueError:
        return FieldSelector(), "spec.resourceAttributes.fieldSelector ignored due to parse error"
    known = [r for r in selector.get("requirements") or () if r.get("operator") in ("In", "NotIn") and len(r.get("values") or ()) == 1]
    found = FieldSelector(tuple((r["key"], r["values"][0], r["operator"] == "In") for r in known))
    if len(known) == len(selector.get("requirements") or ()):
        return found, ""
    return found, f"spec.resourceAttributes.fieldSelector {'partially ' if known else ''}ignored due to parse error"


def _as_go(attributes: Object | None) -> Object | None:
    """Return a value as upstream prints it: the Go structure, whose fields have other names than the API's."""
    return None if attributes is None else {"Path": attributes.get("path", ""), "Verb": attributes.get("verb", "")}


def _subject(spec: Object) -> User:
    extra = {key: tuple(values or ()) for key, values in (spec.get("extra") or {}).items()}
    return User(spec.get("user", ""), tuple(spec.get("groups") or ()), spec.get("uid", ""), extra)
