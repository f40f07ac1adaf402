"""Rules as the values of maps that HAProxy serves without Lua, by the rules of `native_rules`. Pure.

SLOT|ROUTE                                           forwards
+SLOT|ROUTE|MILLISECONDS|BYTES                       with a timeout or a body size; either may be empty
++SLOT|ROUTE|MILLISECONDS|BYTES|RANGES|CORS          with the ids of its entries in ranges.map and, unless empty, origins.map
++SLOT|ROUTE|MILLISECONDS|BYTES|RANGES|CORS|NEW|OLD|=   and replaces the path's prefix OLD, or with "!" the whole path
>STATUS|ROUTE|LOCATION|uri                           redirects; with "uri", path and query are appended
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from ipaddress import ip_network
from typing import NamedTuple
from urllib.parse import quote

from moorings_core.ports.objects import Object
from moorings_gateway.model import Actions, Rule

from .encoding import digest, word

RANGES = "ranges.map"
ORIGINS = "origins.map"
LUA = "-"
BOUNDS = frozenset({"timeout", "maxBody"})
FORWARDING = BOUNDS | {"allow", "deny", "cors", "rewrite"}
BEFORE_REDIRECT = frozenset({"limits", "status", "deny", "allow", "cors"})
REDIRECT_CODES = (308, 301, 302, 303, 307)
DEFAULT_PORTS = {"http": 80, "https": 443}
CORS_HEADERS = tuple(
    f"access-control-{name}" for name in ("allow-origin", "allow-credentials", "allow-methods", "allow-headers", "expose-headers")
)
MAX_LISTED = 64
"""Ranges or origins of a rule. HAProxy 2.6 searches a whole map for each entry that it deletes, and a range takes up to eight"""
MAX_VALUE = 4000
WHOLE_PATH = "!"
PLAIN_PATH = re.compile(r"(?!.*(?:/[./]|\.$))[A-Za-z0-9/._~-]{0,1024}")
PLAIN_ORIGIN = re.compile(r"[a-z][A-Za-z0-9:/._-]{0,300}")
Entries = dict[tuple[str, str], str]
"""Values by map and key"""


class Site(NamedTuple):
    """Where a rule's requests arrive. host: "" unless it is the same for all."""

    scheme: str
    host: str
    port: int


class Rest(NamedTuple):
    """The group of a regular expression that captures all of a path after a prefix."""

    prefix: str
    group: int


@dataclass(frozen=True, slots=True)
class Entry:
    """A value, and the entries of other maps that it names, by their id."""

    value: str = LUA
    lists: Mapping[str, Entries] = field(default_factory=dict)


def needs_usual_path(value: str) -> bool:
    """Whether an entry uses the request's path."""
    return value.endswith(("|=", "|uri"))


def entry_of(rule: Rule, slot: str | None, site: Site, rest: Rest | None = None) -> Entry:
    """Return the entry of a rule. slot: the name of that of its only backend, unless the backend has actions."""
    actions = rule.get("actions", {})
    if rule.get("conditions"):
        return Entry()
    if "redirect" in actions and BEFORE_REDIRECT.isdisjoint(actions):
        return Entry(_redirect(word(rule["route"]), actions["redirect"], site))
    if slot is None or actions.keys() - FORWARDING or min(actions.get("timeout", 1), actions.get("maxBody", 1)) <= 0:
        return Entry()
    plain = f"{slot}|{word(rule['route'])}"
    bounded = f"+{plain}|{actions.get('timeout', '')}|{actions.get('maxBody', '')}"
    if actions.keys() <= BOUNDS:
        return Entry(bounded if actions else plain)
    return _annotated(bounded, actions, _rewrite(rule, rest) if "rewrite" in actions else "")


def _annotated(bounded: str, actions: Actions, rewrite: str | None) -> Entry:
    allow = tuple(actions.get("allow", ("0.0.0.0/0", "::/0")))
    deny = tuple(actions.get("deny", ()))
    origins = _origins(actions["cors"]) if "cors" in actions else ("", {})
    if rewrite is None or origins is None or max(len(allow), len(deny)) > MAX_LISTED:
        return Entry()
    ranges = _ranges(allow, deny)
    return Entry(f"+{bounded}|{ranges[0]}|{origins[0]}{rewrite}", dict([ranges, origins]))


@lru_cache(maxsize=256)
def _ranges(allow: tuple[str, ...], deny: tuple[str, ...]) -> tuple[str, Entries]:
    """The longest prefix decides, so what is allowed within a denied range is left out. Denials are added first and deleted last."""
    name = digest(repr((allow, deny)))
    denied = tuple(_prefixes(deny))
    verdicts = dict.fromkeys(denied, "deny") | {prefix: "allow" for prefix in _prefixes(allow) if not prefix.startswith(denied)}
    return name, {(RANGES, name + prefix): verdict for prefix, verdict in verdicts.items()}


def _prefixes(ranges: Sequence[str]) -> Iterator[str]:
    """Yield the family and the hexadecimal digits with which the addresses of some ranges begin."""
    for network in map(ip_network, ranges):
        for part in network.subnets(-network.prefixlen % 4):
            yield f"{part.version}{part.network_address.packed.hex().upper()[: part.prefixlen // 4]}"


def _origins(cors: Object) -> tuple[str, Entries] | None:
    """Return the headers by ORIGIN|ID, and for any origin by the id alone; None if they depend on the request in another way."""
    origins = cors.get("allowOrigins") or []
    lists = [cors.get(name) or [] for name in ("allowMethods", "allowHeaders", "exposeHeaders")]
    is_open = origins == ["*"] and cors.get("literalWildcard")
    if any("*" in values for values in lists) or len(origins) > MAX_LISTED or not (is_open or all(map(PLAIN_ORIGIN.fullmatch, origins))):
        return None
    others = ["true" if cors.get("allowCredentials") else "", *map(", ".join, lists)]
    if len(_header_fields(others)) > MAX_VALUE:
        return None
    name = digest(repr((origins, others)))
    return name, {(ORIGINS, name if is_open else f"{origin}|{name}"): _header_fields([origin, *others]) for origin in origins}


def _header_fields(values: Sequence[str]) -> str:
    """The first field has the numbers of those that are not empty, as in <2<4."""
    present = "".join(f"<{number}" for number, value in enumerate(values, 2) if value)
    return "|".join([present, *(quote(value, ":/,") for value in values)])


def _rewrite(rule: Rule, rest: Rest | None) -> str | None:
    """Return the last fields of an entry; None unless the rewrite only replaces a prefix, or the whole path, by plain text."""
    rewrite = rule["actions"]["rewrite"]
    modifier = rewrite.get("path") or {}
    if "hostname" in rewrite:
        return None
    if "template" in rewrite:
        new, old = rewrite["template"], WHOLE_PATH
        if rest and new.endswith(f"${rest.group}"):
            new, old = new.removesuffix(f"${rest.group}"), rest.prefix
    elif modifier.get("type") == "ReplaceFullPath":
        new, old = modifier["replaceFullPath"], WHOLE_PATH
    elif modifier and rule["pathType"] == "Prefix" and PLAIN_PATH.fullmatch(rule["path"]) and "//" not in modifier["replacePrefixMatch"]:
        new, old = modifier["replacePrefixMatch"].removesuffix("/"), rule["path"].removesuffix("/")
    else:
        return None
    return f"|{new}|{old}|=" if PLAIN_PATH.fullmatch(new) else None


def _redirect(route: str, redirect: Object, site: Site) -> str:
    status = redirect.get("statusCode") or 302
    if redirect.get("rewrites") or redirect.get("path") or status not in REDIRECT_CODES:
        return LUA
    url = redirect.get("url") or f"{_origin(redirect, site)}$request_uri"
    known = {"$scheme": site.scheme, "$host": site.host}
    location = re.sub(r"\$\w+", lambda variable: known.get(variable[0]) or variable[0], url.removesuffix("$request_uri"))
    value = f">{status}|{route}|{quote(location, ':/')}|{'uri' if url.endswith('$request_uri') else ''}"
    return value if location and "$" not in location and len(value) <= MAX_VALUE else LUA


def _origin(redirect: Object, site: Site) -> str:
    """Source: the Gateway API's HTTPRequestRedirectFilter."""
    scheme = redirect.get("scheme") or site.scheme
    port = redirect.get("port") or DEFAULT_PORTS.get(redirect.get("scheme", ""), site.port)
    host = redirect.get("hostname") or "$host"
    return f"{scheme}://{host}" if port == DEFAULT_PORTS.get(scheme) else f"{scheme}://{host}:{port}"
