"""The rules of routes as rules of the model: matches, filters, backends. Source: the Gateway API's HTTPRouteRule and GRPCRouteRule"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, cast

from moorings_core.ports.objects import Object
from moorings_gateway.model import RETRY_CODES, Actions, Backend, Condition, Retry, Rule, closed, is_guarded
from moorings_gateway.patterns import covering
from moorings_gateway.resources import PREFIX

from .backends import RouteBackends
from .conditions import Problem
from .references import referrer
from .values import header_value, milliseconds, regex
from .view import age

FILTERS = {
    "RequestHeaderModifier": ("requestHeaderModifier", "requestHeaders"),
    "ResponseHeaderModifier": ("responseHeaderModifier", "responseHeaders"),
    "RequestRedirect": ("requestRedirect", "redirect"),
    "URLRewrite": ("urlRewrite", "rewrite"),
    "CORS": ("cors", "cors"),
}
"""The field of each type of filter, and its action"""
FRAMING = ("content-length", "transfer-encoding")
"""A rule that changed these could smuggle one request inside another on a connection that other routes use, too"""
ATTEMPTS = 3
MAX_ATTEMPTS = 10


def rules_of(route: Object, hosts: list[tuple[str, str]], backends: RouteBackends, common: Actions) -> Iterator[Rule]:
    """Yield a rule for each match of a route. common: actions of all. Raises Problem."""
    for number, rule in enumerate(route["spec"].get("rules") or ()):
        field = f"spec.rules[{number}]"
        try:
            yield from _rules(route, rule, {"route": "/".join(referrer(route)), "field": field, "hosts": hosts}, number, backends, common)
        except ValueError as error:
            raise Problem("UnsupportedValue", f"{field}: {error}") from error


def closed_rules(route: Object, hosts: list[tuple[str, str]], common: Actions) -> Iterator[Rule]:
    """Yield closed rules for the guarded paths of a route that is not accepted: their requests must not fall through to other routes."""
    for number, rule in enumerate(route["spec"].get("rules") or ()):
        if is_guarded(common) or any(item["type"] not in (*FILTERS, "RequestMirror") for item in rule.get("filters") or ()):
            matches: Sequence[Object] = rule.get("matches") or ({},)
            for match in matches:
                about = {"route": "/".join(referrer(route)), "field": f"spec.rules[{number}]", "hosts": hosts}
                yield closed(cast("Rule", about | _widened_match(route, match, number)))


def _widened_match(route: Object, match: Object, number: int) -> Object:
    """Return a match without the parts that are invalid."""
    with suppress(ValueError):
        return _match(route, match, number)
    order = [-isinstance(match.get("method"), str), -len(match.get("headers", ())), -len(match.get("queryParams", ())), *age(route), number]
    with suppress(ValueError):
        return _match(route, {**match, "headers": (), "queryParams": ()}, number) | {"order": order}
    text = f"/{match['method'].get('service', '')}" if route["kind"] == "GRPCRoute" else match["path"]["value"]
    return {"pathType": "Regex", "path": covering(text), "order": order}


def _rules(route: Object, rule: Object, about: Any, number: int, backends: RouteBackends, common: Actions) -> Iterator[Rule]:
    actions: Actions = {**common, **_actions(rule.get("filters") or (), backends)}
    if removed := common.get("requestHeaders", {}).get("remove"):
        modifier = actions["requestHeaders"]
        actions["requestHeaders"] = {**modifier, "remove": sorted({*removed, *modifier.get("remove", ())})}
    if timeouts := [found for each in (rule.get("timeouts") or {}).values() if (found := milliseconds(each))]:
        actions["timeout"] = min(timeouts)
    if "retry" in rule:
        actions["retry"] = retry_of(rule)
    if "sessionPersistence" in rule:
        raise ValueError(f"sessionPersistence is not supported: use the annotation {PREFIX}affinity")
    weighted = [backend for each in rule.get("backendRefs") or () if (backend := _backend(each, backends))["weight"]]
    matches: Sequence[Object] = rule.get("matches") or ({},)
    for match in matches:
        translation = cast("Rule", {**about, **_match(route, match, number), "backends": weighted, "actions": actions})
        yield closed(translation) if "status" in common else translation


def _match(route: Object, match: Object, number: int) -> Object:
    kind, path = _grpc_path(match.get("method") or {}) if route["kind"] == "GRPCRoute" else _http_path(match.get("path") or {})
    method: list[Condition] = [{"source": "method", "value": match["method"]}] if isinstance(match.get("method"), str) else []
    headers, query = _conditions("header", match.get("headers") or ()), _conditions("query", match.get("queryParams") or ())
    order = [-len(method), -len(headers), -len(query), *age(route), number]
    return {"pathType": kind, "path": path, "order": order, "conditions": method + headers + query}


def _http_path(path: Object) -> tuple[str, str]:
    kind, value = path.get("type", "PathPrefix"), path.get("value", "/")
    if kind == "RegularExpression":
        return "Regex", regex(f"^(?:{regex(value)})$")
    return "Exact" if kind == "Exact" else "Prefix", value


def _grpc_path(method: Object) -> tuple[str, str]:
    service, name = method.get("service"), method.get("method")
    if method.get("type") == "RegularExpression":
        return "Regex", regex(f"^/(?:{regex(service or '[^/]+')})/(?:{regex(name or '[^/]+')})$")
    if name and not service:
        return "Regex", f"^/[^/]+/{re.escape(name)}$"
    return ("Exact", f"/{service}/{name}") if name else ("Prefix", f"/{service or ''}")


def _conditions(source: Any, matches: Sequence[Object]) -> list[Condition]:
    """Of several matches with one name the first counts."""
    found: dict[str, Condition] = {}
    for each in matches:
        name, is_regex = each["name"].lower() if source == "header" else each["name"], each.get("type") == "RegularExpression"
        value = regex(f"^(?:{regex(each['value'])})$") if is_regex else each["value"]
        found.setdefault(name, {"source": source, "name": name, "value": value, "regex": is_regex})
    return list(found.values())


def _backend(reference: Object, backends: RouteBackends) -> Backend:
    backend: Backend = {"weight": reference.get("weight", 1)}
    if target := backends.target(reference):
        backend["target"] = target
    if actions := _actions(reference.get("filters") or (), backends):
        backend["actions"] = actions
    return backend


def _actions(filters: Sequence[Object], backends: RouteBackends) -> Actions:
    actions: Any = {}
    for each in filters:
        if each["type"] in FILTERS:
            field, action = FILTERS[each["type"]]
            actions[action] = _checked(each[field])
        elif each["type"] == "RequestMirror":
            if target := backends.target(each["requestMirror"]["backendRef"]):
                actions.setdefault("mirrors", []).append({"target": target, "share": _share(each["requestMirror"])})
        else:  # the request must fail rather than skip a filter
            backends.problem = backends.problem or Problem("InvalidKind", f"filters of the type {each['type']} are not supported")
            actions["status"] = 500
    found: Actions = actions
    return found


def _share(mirror: Object) -> float:
    fraction = mirror.get("fraction") or {"numerator": mirror.get("percent", 100)}
    return float(fraction["numerator"] / fraction.get("denominator", 100))


def _checked(given: Object) -> Object:
    """Return a filter whose texts can stand in a header or a path. Raises ValueError."""
    headers = [*given.get("set", ()), *given.get("add", ())]
    for name in (*(each["name"] for each in headers), *given.get("remove", ())):
        if name.lower() in FRAMING:
            raise ValueError(f"the header {name} can't be changed")
    for value in (*(each["value"] for each in headers), *given.get("path", {}).values()):
        header_value(value)
    return given


def retry_of(rule: Object) -> Retry:
    """Return the policy of a rule with `retry`. Raises ValueError.

    The data plane times each attempt alone, so a timeout is retried only as often as `backendRequest` fits into `request`.
    Source: the Gateway API's HTTPRouteRetry (experimental channel)
    """
    retry, timeouts = rule["retry"], rule.get("timeouts") or {}
    if milliseconds(retry.get("backoff", "0s")):
        raise ValueError("retry.backoff is not supported: retries follow at once, so leave it out")
    if unknown := set(retry.get("codes", ())).difference(RETRY_CODES):
        raise ValueError(f"retry.codes: {min(unknown)} can't be retried, only {', '.join(map(str, RETRY_CODES))}")
    attempts = min(retry.get("attempts", ATTEMPTS), MAX_ATTEMPTS)
    whole, each = (milliseconds(timeouts.get(name, "0s")) for name in ("request", "backendRequest"))
    fitting = 0 if not each else min(attempts, whole // each - 1) if whole else attempts
    return {"attempts": fitting if fitting > 0 else attempts, "codes": sorted(retry.get("codes", ())), "onTimeout": fitting > 0}
