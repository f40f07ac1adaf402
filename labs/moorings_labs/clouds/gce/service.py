"""From a request to its answer: method, judgement, hooks, then what the collection does."""

from __future__ import annotations

import re
from urllib.parse import parse_qs, unquote, urlsplit

import orjson

from . import listing, verbs
from .call import Call
from .errors import GceError, not_found, unreadable
from .fields import parse, select
from .judge import Judge
from .registry import ACTIONS

VERBS = {
    "get": verbs.get, "insert": verbs.insert, "patch": verbs.patch, "update": verbs.update, "delete": verbs.delete,
    "setLabels": verbs.set_labels, "list": listing.list_, "aggregatedList": listing.aggregated,
}  # fmt: skip
BASE = re.compile(r"/compute/(?:v1|beta|alpha)/(.+)")
"""Upstream's programs use the beta API for some calls: it is judged by v1, too"""


class Service:
    """calls: all that came. The hook on_call gets each before it acts, outside of all locks, so that it may block."""

    def __init__(self, cloud, check_answers=False):
        self.cloud, self.calls, self._check_answers = cloud, [], check_answers
        self.other_projects = {}
        self._judge = Judge(cloud.api.schemas, cloud.api.parameters)

    def serve(self, http_method, target, content):
        """Return (status, body, call)."""
        call = Call("unknown", urlsplit(target).path, http_method=http_method)
        self.calls.append(call)
        try:
            method, answer = self._answer(call, target, content)
            if self._check_answers and not call.parameters.get("fields"):
                self._check(method, answer)
            call.status = 200
        except GceError as error:
            call.status, answer = error.status, error.document()
        return call.status, orjson.dumps(answer), call

    def _check(self, method, answer):
        """Hold an answer against the schema: what is wrong with it is the double's fault."""
        try:
            self._judge.answer(method, answer)
        except GceError as error:
            raise GceError(500, "wrongDouble", f"The answer of the double to compute.{method.id} is wrong: {error.message}") from error

    def _answer(self, call, target, content):
        method, parameters = self._read(call, target, content)
        self._judge.request(method, parameters, call.body)
        if self.cloud.hooks.on_call:
            self.cloud.hooks.on_call(call)
        cloud = self._project(call)
        with cloud.operations.changed:
            cloud.operations.settle()
            answer = self._act(cloud, call)
        return method, select(answer, parse(call.parameters.get("fields", "")))

    def _read(self, call, target, content):
        """Fill in the call and return its method and parameters."""
        parts = urlsplit(target)
        base = BASE.fullmatch(parts.path)
        segments = [unquote(segment) for segment in base[1].split("/")] if base else ["", parts.path]
        method, named = self.cloud.api.find(call.http_method, segments)
        parameters = {name: [value] for name, value in named.items()} | parse_qs(parts.query, keep_blank_values=True)
        call.method, call.collection, call.response = method.id, method.collection, method.response
        call.path = "/".join(segments[2 : 2 + method.length])
        call.parameters = {name: ",".join(values) for name, values in parameters.items()}
        call.body = decode(content)
        return method, parameters

    def _project(self, call):
        name = call.parameters.get("project")
        cloud = self.cloud if name == self.cloud.project else self.other_projects.get(name)
        if cloud is None:
            raise not_found(f"projects/{name}")
        if cloud.denied:
            raise GceError(403, "forbidden", f"Required 'compute.{call.method}' permission for 'projects/{name}'")
        return cloud

    def _act(self, cloud, call):
        if call.writes and (operation := cloud.operations.repeated(call)):
            return operation
        action = ACTIONS.get(f"{call.collection}.{call.verb}") or VERBS.get(call.verb)
        if not action:
            raise GceError(501, "notImplemented", f"The double of Compute Engine does not have compute.{call.method}.")
        return action(cloud, call)


def decode(content):
    """Return the JSON object in a body."""
    try:
        body = orjson.loads(content) if content else {}
    except orjson.JSONDecodeError as error:
        raise unreadable(str(error)) from error
    if not isinstance(body, dict):
        raise unreadable("Root element must be a message.")
    return body
