"""Audit events: encodes entries as audit.k8s.io/v1 Events.

No event holds the content of an object whose content is never recorded (`policy.NEVER_CONTENT`), and none is longer than
MAX_AUDIT_EVENT_BYTES, so that no small request can fill the files. Errors put both at risk: their messages quote the request.
Source: upstream's pkg/audit/request.go; plugin/pkg/audit/truncate for the annotation of what is cut.
"""

from __future__ import annotations

from json.encoder import encode_basestring_ascii as _text  # quicker for one text than a whole encoder
from typing import Any

import orjson

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.http.message import Request
from moorings_core.base.limits import MAX_AUDIT_CAUSES, MAX_AUDIT_EVENT_BYTES, MAX_AUDIT_MESSAGE_LENGTH, MAX_AUDIT_USER_AGENT_LENGTH
from moorings_core.config.audit_policy import LEVELS, METADATA, REQUEST
from moorings_core.kubernetes.api.access.attributes import Attributes, Decision
from moorings_core.kubernetes.api.encoding import codec
from moorings_core.kubernetes.api.requests.context import Context, User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object

from .policy import is_confidential
from .request_stages import TRUNCATED, Entry, Trail

Extra = tuple[tuple[str, tuple[str, ...]], ...]
"""The extra fields of a user, such as the pod of a service account's token"""
BODY_METHODS = ("POST", "PUT", "PATCH", "DELETE")
PATCHES = "PATCH"
QUOTES_NOTHING = ("AlreadyExists", "Conflict", "Expired", "NotFound", "TooManyRequests", "Unauthorized")
"""Reasons of errors whose messages contain names of objects, but no content"""


def line(entry: Entry) -> bytes:
    """Return the event of an entry as one line of JSON."""
    trail = entry.trail
    plain = trail.audit_config.level == METADATA and not entry.body and trail.impersonated_user is None and not trail.annotations
    if plain and trail.decision is not None and entry.status and "x-forwarded-for" not in trail.request.headers:
        return _plain_line(entry, trail, trail.decision)
    made = event(entry)
    text = orjson.dumps(made, option=orjson.OPT_APPEND_NEWLINE)
    if len(text) <= MAX_AUDIT_EVENT_BYTES:
        return text
    made = {key: value for key, value in made.items() if key not in ("requestObject", "responseObject")}
    made["annotations"] = {**made.get("annotations", {}), **TRUNCATED}
    return orjson.dumps(made, option=orjson.OPT_APPEND_NEWLINE)


def _plain_line(entry: Entry, trail: Trail, decision: Decision) -> bytes:
    """Return the line of an entry without content, as most are: formatted from cached parts, in a third of the time."""
    request, asked = trail.request, trail.attributes
    agent = _agent(request)
    user = asked.user
    about = _about(asked.verb, user.name, user.uid, user.groups, tuple(user.extra.items()), request.remote, agent)
    reference = _text_reference(asked, trail.target.version, asked.name or trail.created_name) if trail.target is not None else ""
    text = (
        f'{{"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"Metadata","auditID":{_text(trail.id)},"stage":"{entry.stage}",'
        f'"requestURI":{_text(request.target)},{about}{reference},"responseStatus":{{"metadata":{{}},"code":{entry.status}}},'
        f'"requestReceivedTimestamp":"{timestamps.micro_stamp(trail.received)}","stageTimestamp":"{timestamps.micro_stamp(entry.at)}",{_verdict(decision)}}}\n'
    )
    return text.encode()


@memoize(4096)
def _about(verb: str, name: str, uid: str, groups: tuple[str, ...], extra: Extra, remote: str, agent: str) -> str:
    made: Object = {"verb": verb, "user": _user(User(name, groups, uid, dict(extra))), "sourceIPs": [remote]} | (
        {"userAgent": agent} if agent else {}
    )
    return orjson.dumps(made)[1:-1].decode()


def _text_reference(asked: Attributes, version: str, name: str) -> str:
    before, after = _place(asked.group, version, asked.plural, asked.namespace, asked.subresource)
    return f'{before},"name":{_text(name)}{after}' if name else f"{before}{after}"


@memoize(4096)
def _place(group: str, version: str, plural: str, namespace: str, subresource: str) -> tuple[str, str]:
    """Return the parts of an objectRef before and after the name."""
    before: Object = {"resource": plural, "apiVersion": version} | ({"namespace": namespace} if namespace else {})
    after: Object = ({"apiGroup": group} if group else {}) | ({"subresource": subresource} if subresource else {})
    rest = orjson.dumps(after)[1:].decode()
    return f',"objectRef":{orjson.dumps(before)[:-1].decode()}', f",{rest}" if after else "}"


@memoize(1024)
def _verdict(decision: Decision) -> str:
    said = {
        "authorization.k8s.io/decision": "allow" if decision.allowed else "forbid",
        "authorization.k8s.io/reason": decision.reason,
    }
    return f'"annotations":{orjson.dumps(said).decode()}'


def event(entry: Entry) -> Object:
    """Return the event of an entry; parts of it are JSON already."""
    trail, request = entry.trail, entry.trail.request
    answer = _json(entry.body) if entry.body else None
    made: Object = {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "level": LEVELS[trail.audit_config.level],
        "auditID": trail.id,
        "stage": entry.stage,
        "requestURI": request.target,
        "verb": trail.attributes.verb,
        "user": _user(trail.attributes.user),
    }
    if trail.impersonated_user is not None:
        made["impersonatedUser"] = _user(trail.impersonated_user)
    made["sourceIPs"] = _sources(request) if "x-forwarded-for" in request.headers else [request.remote]
    if agent := _agent(request):
        made["userAgent"] = agent
    if trail.target is not None:
        made["objectRef"] = _reference(trail, trail.target, answer)
    if entry.status:
        refused = trail.decision is not None and not trail.decision.allowed
        quotes = is_confidential(trail.attributes) and not refused
        made["responseStatus"] = {"metadata": {}, "code": entry.status} if answer is None else _status(entry.status, answer, quotes=quotes)
    if trail.audit_config.level != METADATA and entry.stage != "RequestReceived":
        made |= _content(entry, answer)
    made["requestReceivedTimestamp"], made["stageTimestamp"] = timestamps.micro_stamp(trail.received), timestamps.micro_stamp(entry.at)
    if trail.decision is not None:
        decision = "allow" if trail.decision.allowed else "forbid"
        authorization = {"authorization.k8s.io/decision": decision, "authorization.k8s.io/reason": trail.decision.reason}
        made["annotations"] = {**authorization, **trail.annotations}
    return made


def _content(entry: Entry, answer: Any) -> Object:
    """Return the bodies that the level asks for, and that the request has by this stage."""
    wanted, request = entry.trail.audit_config, entry.trail.request
    found: Object = {}
    if entry.trail.attributes.subresource == "proxy":
        return found  # the body of a request to a pod, a Service or a node is not an API object
    if request.body and request.method in BODY_METHODS:
        found["requestObject"] = _pruned(_decoded(entry.trail), wanted.managed_fields)
    if wanted.level > REQUEST and answer is not None:
        found["responseObject"] = _pruned(answer, wanted.managed_fields)
    return {key: value for key, value in found.items() if value is not None and not _is_secret(value)}


def _is_secret(body: Any) -> bool:
    """Whether a body is a Secret, sent to whatever path."""
    return isinstance(body, dict) and body.get("kind") in ("Secret", "SecretList")


def _decoded(trail: Trail) -> Any:
    """Return the decoded JSON body of a request, None if it is not JSON."""
    request = trail.request
    try:
        if request.method == PATCHES:
            return codec.decode_patch(request, Context())[0]
        return codec.decode(request, Context(), "")
    except ApiError:
        return None


def _pruned(body: Any, managed_fields: bool) -> Any:
    if managed_fields or not isinstance(body, dict):
        return body
    metadata = body.get("metadata")
    pruned = {**body, "metadata": {k: v for k, v in metadata.items() if k != "managedFields"}} if isinstance(metadata, dict) else dict(body)
    if isinstance(body.get("items"), list):
        pruned["items"] = [_pruned(item, managed_fields) for item in body["items"]]
    return pruned


def _reference(trail: Trail, target: RequestInfo, answer: Any) -> Object:
    asked = trail.attributes
    made = {"resource": asked.plural, "apiVersion": target.version}
    if asked.namespace:
        made["namespace"] = asked.namespace
    if name := asked.name or trail.created_name:
        made["name"] = name
    if asked.group:
        made["apiGroup"] = asked.group
    if asked.subresource:
        made["subresource"] = asked.subresource
    if isinstance(answer, dict) and answer.get("kind") != "Status":
        metadata = answer.get("metadata") or {}
        made |= {field: metadata[field] for field in ("name", "uid", "resourceVersion") if metadata.get(field)}
    return made


def _status(code: int, answer: Any, *, quotes: bool) -> Object:
    """Return the status of an answer. quotes: its messages may hold content that is never recorded."""
    status: Object = {"metadata": {}, "code": code}
    if not isinstance(answer, dict) or answer.get("kind") != "Status":
        return status
    status |= {key: answer[key] for key in ("status", "message", "reason", "details") if answer.get(key)}
    quotes = quotes and answer.get("reason") not in QUOTES_NOTHING
    if details := status.get("details"):
        causes = [_told(cause, quotes=quotes) for cause in (details.get("causes") or ())[:MAX_AUDIT_CAUSES]]
        status["details"] = {**details, "causes": causes} if causes else details
    return _told(status, quotes=quotes)


def _told(part: Object, *, quotes: bool) -> Object:
    """Return a part of a status with its message cut, or without one that may quote what is never recorded."""
    if quotes:
        return {key: value for key, value in part.items() if key != "message"}
    return {**part, "message": _cut(part["message"], MAX_AUDIT_MESSAGE_LENGTH)} if "message" in part else part


def _cut(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[:length]}...TRUNCATED"


def _agent(request: Request) -> str:
    return _cut(request.text("user-agent"), MAX_AUDIT_USER_AGENT_LENGTH)


def _user(user: User) -> orjson.Fragment:
    """Return a user as JSON; plain ones are few, and are cached."""
    if user.extra:
        shown = {"username": user.name, "groups": list(user.groups), "extra": {key: list(values) for key, values in user.extra.items()}}
        return orjson.Fragment(orjson.dumps(shown | ({"uid": user.uid} if user.uid else {})))
    return _plain_user(user.name, user.uid, user.groups)


@memoize(1024)
def _plain_user(name: str, uid: str, groups: tuple[str, ...]) -> orjson.Fragment:
    made: Object = {"username": name} | ({"uid": uid} if uid else {}) | ({"groups": list(groups)} if groups else {})
    return orjson.Fragment(orjson.dumps(made))


def _sources(request: Request) -> list[str]:
    forwarded = [part.strip() for part in request.headers.get("x-forwarded-for", "").split(",")]
    return list(dict.fromkeys(filter(None, (*forwarded, request.remote))))


def _json(body: bytes) -> Any:
    try:
        return orjson.loads(body)
    except orjson.JSONDecodeError:
        return None
