"""From a request to its answer: method, judgement, hooks, the caller's permissions, then what the collection does."""

from __future__ import annotations

import base64
import re
from urllib.parse import parse_qs, unquote, urlsplit

import orjson

from . import listing, storage, verbs
from .authorization import needs
from .call import Call
from .cloud import Cloud
from .discovery import Method, load_method
from .documents import Json
from .errors import GceError, not_found, unreadable
from .fields import parse, select
from .identity import Caller
from .judge import Judge
from .project_apis import ROUTES, Route
from .registry import ACTIONS, Action

VERBS: dict[str, Action] = {
    "get": verbs.get, "insert": verbs.insert, "patch": verbs.patch, "update": verbs.update, "delete": verbs.delete,
    "setLabels": verbs.set_labels, "list": listing.list_, "aggregatedList": listing.aggregated,
}  # fmt: skip
BASE = re.compile(r"/compute/(?:v1|beta|alpha)/(.+)")
"""Upstream's programs use the beta API for some calls: it is judged by v1, too"""
COMPUTE = "compute.googleapis.com"


class Service:
    """calls: all that came. The hook on_call gets each before it acts, outside of all locks, so that it may block."""

    def __init__(self, cloud: Cloud, check_answers: bool = False) -> None:
        self.cloud = cloud
        self.calls: list[Call] = []
        self._check_answers = check_answers
        self._judge = Judge(cloud.api.schemas, cloud.api.parameters)

    def serve(
        self, http_method: str, target: str, content: bytes, token: str = "", api_version: str = "", billed: str = ""
    ) -> tuple[int, bytes, Call]:
        """Return (status, body, call). token: the bearer token, "" without one; billed: the header X-Goog-User-Project."""
        call = Call("unknown", urlsplit(target).path, http_method=http_method, api_version=api_version)
        self.calls.append(call)
        try:
            caller = self._caller(token)
            call.member = caller.member
            if target.startswith(storage.PREFIXES):
                storage.check_billed(self.cloud, caller.member, billed)
                call.status, body = self._storage(call, caller, target, content)
                return call.status, body, call
            answer = (self._project_api if target.startswith("/v1/") else self._compute)(call, caller, target, content)
            call.status = 200
        except GceError as error:
            call.status, answer = error.status, error.document()
        return call.status, orjson.dumps(answer), call

    def _caller(self, token: str) -> Caller:
        caller = self.cloud.tokens.get(token) or self.cloud.hooks.caller
        if caller is None:
            raise GceError(401, "authError", "Request had invalid authentication credentials. Expected OAuth 2 access token.")
        return caller

    def _compute(self, call: Call, caller: Caller, target: str, content: bytes) -> Json:
        parts = urlsplit(target)
        base = BASE.fullmatch(parts.path)
        segments = [unquote(segment) for segment in base[1].split("/")] if base else ["", parts.path]
        method, named = self.cloud.api.find(call.http_method, segments)
        call.path = "/".join(segments[2 : 2 + method.length])
        _fill(call, method, {name: [value] for name, value in named.items()} | parse_qs(parts.query, keep_blank_values=True), content)
        self._judge.request(method, call.repeated, call.body)
        cloud = self._project(call)
        with cloud.transaction():
            _admit(cloud, COMPUTE, method, caller)
            cloud.faults.check_reachable(call.parameters.get("zone", ""), call.collection)
            for need in needs(cloud, call):
                owner = cloud.neighbours.get(need.project, cloud)
                owner.authorize(caller.member, f"compute.{need.permission}", need.link or cloud.links.short(call.path).rstrip("/"))
            answer = _act(cloud, call)
        if self._check_answers and not call.parameters.get("fields"):
            _check(self._judge, method, answer)
        selected: Json = select(answer, parse(call.parameters.get("fields", "")))
        return selected

    def _project_api(self, call: Call, caller: Caller, target: str, content: bytes) -> Json:
        parts = urlsplit(target)
        route, named = _route(ROUTES, call, unquote(parts.path).removeprefix("/v1/"))
        method, schemas, common = load_method(route.api.partition(".")[0], route.id)
        judge = Judge(schemas, common)
        _fill(call, method, parse_qs(parts.query, keep_blank_values=True), content)
        judge.request(method, call.repeated, call.body)
        call.path = named.get("name", "")
        call.parameters["project"] = named["project"]
        cloud = self._project(call)
        with cloud.transaction():
            _admit(cloud, route.api, method, caller)
            if route.permission:
                cloud.authorize(caller.member, route.permission, f"projects/{cloud.project}", call.path)
            answer = route.act(cloud, call)
            cloud.changed |= call.writes
        if self._check_answers:
            _check(judge, method, answer)
        return answer

    def _storage(self, call: Call, caller: Caller, target: str, content: bytes) -> tuple[int, bytes]:
        parts = urlsplit(target)
        route, named = _route(storage.ROUTES, call, parts.path)
        method, schemas, common = load_method("storage", route.id)
        query = parse_qs(parts.query, keep_blank_values=True)
        if query.pop("uploadType", None) == ["media"]:
            call.media, content = content, b""
        is_download = query.pop("alt", None) == ["media"]
        _fill(call, method, query, content)
        Judge(schemas, common).request(method, call.repeated, call.body)
        call.path = named.get("bucket", "")
        if call.path:
            call.parameters |= {"project": storage.project_of(self.cloud, call.path), "object": unquote(named.get("object", ""))}
            if not call.parameters["project"]:
                raise not_found(call.path)
        cloud = self._project(call)
        with cloud.transaction():
            _admit(cloud, route.api, method, caller)
            cloud.authorize(caller.member, route.permission, call.path or f"projects/{cloud.project}", call.path)
            answer = route.act(cloud, call)
            cloud.changed |= call.writes
        if not method.response:
            return 204, b""
        return 200, base64.b64decode(answer[storage.CONTENT]) if is_download else orjson.dumps(answer)

    def _project(self, call: Call) -> Cloud:
        if self.cloud.hooks.on_call:
            self.cloud.hooks.on_call(call)
        name = call.parameters.get("project", "")
        cloud = self.cloud if name == self.cloud.project else self.cloud.neighbours.get(name)
        if cloud is None:
            raise not_found(f"projects/{name}")
        return cloud


def _route(routes: tuple[Route, ...], call: Call, path: str) -> tuple[Route, dict[str, str]]:
    for route in routes:
        if route.http_method == call.http_method and (match := re.fullmatch(route.pattern, path)):
            return route, match.groupdict()
    raise GceError(400, "badRequest", f"The double has no method {call.http_method} {call.path}")


def _fill(call: Call, method: Method, parameters: dict[str, list[str]], content: bytes) -> None:
    call.method = method.id
    call.collection = method.collection
    call.response = method.response
    call.repeated = parameters
    call.parameters = {name: values[-1] for name, values in parameters.items()}
    call.body = _decode(content)


def _admit(cloud: Cloud, api: str, method: Method, caller: Caller) -> None:
    """Do what Google's front end does first. Source: its errors SERVICE_DISABLED and ACCESS_TOKEN_SCOPE_INSUFFICIENT."""
    if not set(method.scopes) & set(caller.scopes):
        raise GceError(403, "insufficientPermissions", "Request had insufficient authentication scopes.")
    if api in cloud.disabled or cloud.faults.is_unknown_yet(api):
        raise GceError(403, "accessNotConfigured", f"{api} has not been used in project {cloud.project} before or it is disabled.")
    cloud.faults.check_rate()


def _act(cloud: Cloud, call: Call) -> Json:
    if call.writes and (operation := cloud.operations.repeated(call)):
        return operation
    action = ACTIONS.get(f"{call.collection}.{call.verb}") or VERBS.get(call.verb)
    if not action:
        raise GceError(501, "notImplemented", f"The double of Compute Engine does not have compute.{call.method}.")
    return action(cloud, call)


def _check(judge: Judge, method: Method, answer: Json) -> None:
    """Hold an answer against the schema: what is wrong with it is the double's fault."""
    try:
        judge.answer(method, answer)
    except GceError as error:
        raise GceError(500, "wrongDouble", f"The answer of the double to {method.id} is wrong: {error.message}") from error


def _decode(content: bytes) -> Json:
    try:
        body = orjson.loads(content) if content else {}
    except orjson.JSONDecodeError as error:
        raise unreadable(str(error)) from error
    if not isinstance(body, dict):
        raise unreadable("Root element must be a message.")
    return body
