"""The routing model: what the controller makes of Ingresses, Gateways and routes, and all that a data plane has to know.

It is JSON. Everything in it has been validated and every reference resolved; text in it is the users' and may hold any character.
"""

from __future__ import annotations

import base64
from typing import Literal, NotRequired, TypedDict

import orjson

from moorings_core.base.release import FORMATS, require_format
from moorings_core.ports.objects import Object, name_of

HTTP = "ingress:80"
HTTPS = "ingress:443"
"""The frontends of all Ingresses"""
KEY = "fragment.json"
MAX_BYTES = 1000 * 1000
"""Of a fragment: a Secret holds 1 MiB"""
GUARDS = ("status", "limits", "deny", "allow", "basicAuth", "externalAuth")
"""The actions that keep clients out"""
MAX_PATH = 1024
"""Characters of a path that is matched: the Gateway API's limit"""
RETRY_CODES = (401, 403, 404, 408, 425, 500, 501, 502, 503, 504)
"""Statuses that can be retried: those of `retry-on` in HAProxy 2.6's configuration.txt"""


class BackendTls(TypedDict, total=False):
    """TLS to endpoints. ca: PEM, or "system"; without it the certificate is not verified. certificate: the gateway's own, with its key."""

    hostname: str
    ca: str
    certificate: str


class Target(TypedDict):
    """A port of a Service. service: NAMESPACE/NAME; port: its name."""

    service: str
    port: str
    protocol: Literal["http", "h2", "tcp", "udp"]
    tls: NotRequired[BackendTls]


class Condition(TypedDict, total=False):
    """What a request must have beside host and path. Of `random`, value is the share of requests that match."""

    source: Literal["method", "header", "query", "cookie", "random"]
    name: str
    value: str
    regex: bool
    negate: bool


class Retry(TypedDict):
    """How often a request is sent again after a connection error, a response with one of the codes, or, if chosen, its timeout."""

    attempts: int
    codes: list[int]
    onTimeout: bool


class Actions(TypedDict, total=False):
    """What is done with a request, in this order. Values that are an `Object` have the fields of the Gateway API's filter."""

    limits: dict[Literal["second", "minute", "connections"], int]
    """For each client address, on each node"""
    status: int
    """The rule is broken or the request is refused: this is the answer"""
    deny: list[str]
    allow: list[str]
    cors: Object
    redirect: Object
    """With `url` in place of the filter's fields: to that address. With `rewrites` it may have $1 to $9, and gets the query"""
    maxLength: int
    """Bytes that a Content-Length may say; other bodies are not counted"""
    maxBody: int
    basicAuth: Object
    """realm; users: hashes of passwords by name"""
    externalAuth: Object
    """url, method, responseHeaders, signin; target where the URL names a Service"""
    rewrite: Object
    """With `template` in place of `path`: the new path, with $1 to $9 for the groups of the rule's regular expression"""
    requestHeaders: Object
    mirrors: list[Object]
    """target and share of each"""
    affinity: Object
    """name and attributes of a cookie"""
    timeout: int
    """Milliseconds that the endpoint may be silent"""
    retry: Retry
    responseHeaders: Object


class Backend(TypedDict):
    """A weighted backend of a rule. Without a target its reference is invalid, and its share of requests fails."""

    weight: int
    target: NotRequired[Target]
    actions: NotRequired[Actions]


class Rule(TypedDict):
    """One match of a route with what follows from it.

    route: KIND/NAMESPACE/NAME; field: where the rule stands in it. hosts: pairs of a frontend's name and a host name, "" for all.
    order: of rules with one host and path the least comes first. canary: it lends conditions and backends to the first other rule there.
    """

    route: str
    field: str
    hosts: list[tuple[str, str]]
    pathType: Literal["Exact", "Prefix", "Regex"]
    path: str
    order: list[int | str]
    backends: list[Backend]
    conditions: NotRequired[list[Condition]]
    actions: NotRequired[Actions]
    canary: NotRequired[bool]


class Listener(TypedDict):
    """A listener. One that is not valid keeps its host name from the others and serves nothing."""

    name: str
    hostname: str
    protocol: Literal["HTTP", "HTTPS", "TLS", "Passthrough", "TCP", "UDP"]
    valid: bool


class Frontend(TypedDict):
    """A port of a Gateway, or of all Ingresses. Its Service leads from `port` to `nodePort` of the nodes.

    ingress: a wildcard stands for one label, not for any number. clientCa: PEM; clients need a certificate unless clientOptional.
    """

    name: str
    port: int
    nodePort: int
    listeners: list[Listener]
    ingress: NotRequired[bool]
    clientCa: NotRequired[str]
    clientOptional: NotRequired[bool]
    standbyPort: NotRequired[int]
    """A second node port, while `nodePorts` is swapped"""
    sourceRanges: NotRequired[list[str]]
    """Those of its Service; an empty list admits nobody from outside"""


class Certificate(TypedDict):
    """Chains with their keys for a server name; "" for the default. Of several for one name the least `order` is served."""

    frontend: str
    hostname: str
    pems: list[str]
    order: list[int | str]


class Fragment(TypedDict, total=False):
    """What one Ingress, Gateway or route adds to the routing table."""

    frontends: list[Frontend]
    rules: list[Rule]
    certificates: list[Certificate]


def encode(fragment: Fragment) -> Object:
    """Return the data of a fragment's Secret."""
    return {KEY: base64.b64encode(serialize(fragment)).decode()}


def serialize(fragment: Fragment) -> bytes:
    """Return a fragment as JSON. If it would exceed MAX_BYTES, equal actions are stored once, in `sharedActions`.

    Their rules then have the status 503 in place of the actions, which is what a node serves that does not know the field.
    """
    stored = {**fragment, "format": FORMATS["gateway"]}
    if len(plain := orjson.dumps(stored)) <= MAX_BYTES:
        return plain
    numbers: dict[bytes, int] = {}
    rules = [
        {**rule, "actions": {"status": 503}, "sharedActions": numbers.setdefault(orjson.dumps(rule["actions"]), len(numbers))}
        if rule.get("actions")
        else rule
        for rule in fragment.get("rules", ())
    ]
    return orjson.dumps({**stored, "rules": rules, "sharedActions": list(map(orjson.Fragment, numbers))})


def decode(secret: Object) -> Fragment:
    """Return the fragment in a Secret. Raises UnknownFormat."""
    stored = orjson.loads(base64.b64decode(secret["data"][KEY]))
    require_format("gateway", stored.pop("format", None), f"the Secret {name_of(secret)}")
    shared = stored.pop("sharedActions", ())
    for rule in stored.get("rules", ()):
        if "sharedActions" in rule:
            rule["actions"] = shared[rule.pop("sharedActions")]
    fragment: Fragment = stored
    return fragment


def node_ports(frontend: Frontend) -> list[int]:
    """Return the ports on which nodes listen for a frontend."""
    return [frontend["nodePort"], frontend["standbyPort"]] if "standbyPort" in frontend else [frontend["nodePort"]]


def is_udp(frontend: Frontend) -> bool:
    """Whether a frontend is a UDP port."""
    return frontend["listeners"][0]["protocol"] == "UDP"


def is_guarded(actions: Actions) -> bool:
    """Whether some clients are kept out, so that the rule's requests must not fall through to another rule."""
    return any(name in actions for name in GUARDS)


def closed(rule: Rule) -> Rule:
    """Return a rule that matches the same requests and refuses them. Streams and datagrams are refused for lack of a backend."""
    return {**rule, "backends": [], "actions": {"status": 503}}
