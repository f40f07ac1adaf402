"""Follows a request through the routing table as the data plane does. Pure; haproxy/lua/matching.lua is its counterpart."""

from __future__ import annotations

import re
from collections.abc import Container, Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import ip_address, ip_network
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlsplit

from moorings_core.base.addresses import url_host

from .matching import REGEX, host_patterns, normalized, path_key, regex_length
from .model import Actions, Backend, Condition, Frontend, Listener, Rule
from .node.endpoints import Endpoints
from .patterns import searcher
from .routing_table import Host, Location, RoutingTable

PROTOCOLS = {"http": ("HTTP",), "https": ("HTTPS", "TLS", "Passthrough"), "tls": ("TLS", "Passthrough"), "tcp": ("TCP",), "udp": ("UDP",)}
PORTS = {"http": 80, "https": 443, "tls": 443}
HOST = re.compile(r"(?:(?:[\w-]++\.?+)++|\[[0-9A-Fa-f:.]++\])(?::\d{0,5})?", re.ASCII)
MAX_LISTED = 10
SECRET = ("basicAuth", "externalAuth")
"""Actions whose values are not shown"""


@dataclass(frozen=True, slots=True)
class Request:
    """A request; the names of headers are in lower case."""

    scheme: str
    host: str
    port: int
    path: str = "/"
    query: str = ""
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    client: str = ""
    """Its source address, if that is known"""

    @classmethod
    def parse(cls, url: str, method: str = "GET", headers: Mapping[str, str] | None = None) -> Request:
        """Return the request for a URL; without a scheme it is http. Raises ValueError."""
        parts, given = urlsplit(url if "://" in url else f"http://{url}"), {name.lower(): value for name, value in (headers or {}).items()}
        port = parts.port or PORTS.get(parts.scheme)
        if parts.scheme not in PROTOCOLS or not parts.hostname or not port:
            raise ValueError("expected a URL such as https://shop.example/cart; tls://, tcp://HOST:PORT and udp://HOST:PORT work, too")
        if "host" in given and not HOST.fullmatch(given["host"]):
            raise ValueError("the Host header must be a name or an address, with an optional port; the gateway answers others with 400")
        host = urlsplit(f"//{given['host']}").hostname if "host" in given else parts.hostname
        return cls(parts.scheme, (host or "").removesuffix("."), port, parts.path or "/", parts.query, method.upper(), given)

    def value(self, condition: Condition) -> str | None:
        """Return what a condition looks at."""
        if condition["source"] == "query":
            return next((value for name, value in parse_qsl(self.query, keep_blank_values=True) if name == condition["name"]), None)
        if condition["source"] == "cookie":
            cookies = (each.strip().partition("=") for each in self.headers.get("cookie", "").split(";"))
            return {name: value for name, _, value in cookies}.get(condition["name"])
        return self.method if condition["source"] == "method" else self.headers.get(condition["name"])


class Step(NamedTuple):
    """A line of a trace."""

    what: str
    text: str


@dataclass(slots=True)
class Trace:
    """The way of a request through one frontend. served: it reaches an endpoint, or a redirect."""

    frontend: str
    steps: list[Step] = field(default_factory=list)
    rule: Rule | None = None
    served: bool = False
    endpoints: set[tuple[str, int]] = field(default_factory=set)
    """Those that the gateway may have to reach"""

    def add(self, what: str, text: str) -> Trace:
        """Add a step."""
        self.steps.append(Step(what, text))
        return self


def traces(table: RoutingTable, endpoints: Endpoints, request: Request, served_ports: Container[int] | None = None) -> list[Trace]:
    """Return the way of a request through each frontend with its port and protocol; where some have a rule for it, only theirs.

    served_ports: the node ports on which some node listens; None if that is not to be checked.
    """
    fitting = [
        each
        for _, each in sorted(table.frontends.items())
        if each["port"] == request.port and any(listener["protocol"] in PROTOCOLS[request.scheme] for listener in each["listeners"])
    ]
    found = [_trace(table, endpoints, request, each) for each in fitting]
    for frontend, trace in zip(fitting, found, strict=True):
        if trace.served and served_ports is not None and frontend["nodePort"] not in served_ports:
            trace.add("end", f"no node serves this frontend (node port {frontend['nodePort']}): see `moorings cluster status`")
            trace.served = False
    return [each for each in found if each.rule] or found


def _trace(table: RoutingTable, endpoints: Endpoints, request: Request, frontend: Frontend) -> Trace:
    trace, listener = Trace(frontend["name"]), table.listener(Host(frontend["name"], request.host))
    if listener is None:
        hostnames = ", ".join(each["hostname"] for each in frontend["listeners"])
        return trace.add("end", f"no listener is for {request.host}; they are for {hostnames}")
    trace.add("listener", f"{listener['name']} ({listener['protocol']}, {listener['hostname'] or 'all hosts'})")
    if not listener["valid"]:
        return trace.add("end", "the listener is not valid: see its conditions with `kubectl describe`")
    for host, rule in _candidates(table, request, frontend, listener):
        name, failed = f"{rule['route']} {rule['field']}", _failed(request, rule)
        if failed:
            trace.add("skipped", f"{name}: {failed}")
        else:
            trace.rule = rule
            trace.add("route", f"{name} ({host or 'all hosts'}, {rule['pathType']} {rule['path']})")
            if request.client and not _admits(rule.get("actions", {}), request.client):
                return trace.add("end", f"the rule's address lists don't admit {request.client}: 403")
            return _follow(trace, rule, endpoints)
    return trace.add("end", f"no rule for {request.host} matches {request.path}: 404")


def _candidates(table: RoutingTable, request: Request, frontend: Frontend, listener: Listener) -> Iterator[tuple[str, Rule]]:
    """Yield the rules whose host and path match, in the order in which they are tried."""
    path = request.path if listener["protocol"] in ("HTTP", "HTTPS") else "/"
    for name in host_patterns(request.host, one_label=frontend.get("ingress", False)):
        yield from ((name, rule) for rule in _by_path(table, Host(frontend["name"], name), path))
        if name == listener["hostname"]:
            return


def _by_path(table: RoutingTable, host: Host, path: str) -> Iterator[Rule]:
    exact, decoded = path_key("Exact", path), normalized(path).decode(errors="replace")
    yield from table.rules(Location(host, exact))
    expressions = [rule for rule in table.rules(Location(host, REGEX)) if searcher(rule["path"])(decoded)]
    for end in reversed([found.end() for found in re.finditer("/", exact)]):
        while expressions and (end == 1 or regex_length(expressions[0]["path"]) >= end):
            yield expressions.pop(0)
        yield from table.rules(Location(host, exact[:end]))


def _failed(request: Request, rule: Rule) -> str:
    for condition in rule.get("conditions", ()):
        if condition["source"] == "random":
            if float(condition["value"]) < 1:
                return f"this canary takes {float(condition['value']):.0%} of such requests"
            continue
        value = request.value(condition)
        same = value is not None and bool(searcher(condition["value"])(value) if condition.get("regex") else value == condition["value"])
        if same == condition.get("negate", False):
            about = f"{condition['source']} {condition.get('name', '')}".strip()
            return f"{about} is {'missing' if value is None else repr(value)}, expected {'not ' * same}{condition['value']!r}"
    return ""


def _admits(actions: Actions, client: str) -> bool:
    def is_among(ranges: list[str]) -> bool:
        return any(ip_address(client) in ip_network(cidr, strict=False) for cidr in ranges)

    return not is_among(actions.get("deny", [])) and ("allow" not in actions or is_among(actions["allow"]))


def _follow(trace: Trace, rule: Rule, endpoints: Endpoints) -> Trace:
    if _answers(trace, rule.get("actions", {})):
        return trace
    if authenticator := rule.get("actions", {}).get("externalAuth", {}).get("target"):
        trace.endpoints |= endpoints.of(authenticator)
    total = sum(each["weight"] for each in rule["backends"])
    for backend in rule["backends"]:
        _backend(trace, backend, f" ({backend['weight'] / total:.0%})" if backend["weight"] != total else "", endpoints)
    return trace if total else trace.add("end", "the rule has no backend: 500")


def _answers(trace: Trace, actions: Actions) -> bool:
    """Add the steps of actions; return whether the gateway answers by itself."""
    given: Any = actions
    for name in sorted(given.keys() - {"status"}):
        shown = [each["target"]["service"] for each in given[name]] if name == "mirrors" else given[name]
        trace.add("action", name if name in SECRET else f"{name}: {shown}")
    if "status" in actions:
        trace.add("end", f"a reference or an annotation is invalid: {actions['status']}; `kubectl describe` of the route says which")
    elif "redirect" in actions:
        trace.add("end", f"redirected: {actions['redirect'].get('statusCode', 302)}").served = True
    return "status" in actions or "redirect" in actions


def _backend(trace: Trace, backend: Backend, share: str, endpoints: Endpoints) -> None:
    if _answers(trace, backend.get("actions", {})):
        return
    if "target" not in backend:
        trace.add("end", f"a backend{share} is invalid: 500; the condition ResolvedRefs of the route, or its BackendTLSPolicy, says why")
        return
    target, found = backend["target"], sorted(endpoints.of(backend["target"]))
    protocol = target["protocol"] + (" over TLS" if "tls" in target else "")
    trace.add("backend", f"Service {target['service']}{':' * bool(target['port'])}{target['port']}, {protocol}{share}")
    listed = ", ".join(f"{url_host(ip)}:{port}" for ip, port in found[:MAX_LISTED])
    listed += f" and {len(found) - MAX_LISTED} more" if len(found) > MAX_LISTED else ""
    trace.add(*(("endpoints", listed) if found else ("end", "the Service has no ready endpoint: 503")))
    trace.served |= bool(found)
    if backend["weight"]:
        trace.endpoints.update(found)
