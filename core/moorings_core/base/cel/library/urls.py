"""CEL library: URLs. Source: apiserver pkg/cel/library/urls.go; Go's net/url."""

import ipaddress
import json
import re
from typing import Any
from urllib.parse import SplitResult, parse_qs, quote, unquote, urlsplit

from moorings_core.base.values.lenient import accepts

from .declare import URL, box, function, method, unbox

_ESCAPE = re.compile(r"%(?![0-9A-Fa-f]{2}).{0,2}", re.DOTALL)
_NOT_IN_HOST = re.compile(rf"{_ESCAPE.pattern}|%(?!25)[0-7].|[^\x80-\U0010FFFFA-Za-z0-9\-_.~!$&'()*+,;=:\[\]<>\"%]", re.DOTALL)
_SCHEME = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*):")
_USER = re.compile(r"[A-Za-z0-9\-._:~!$&'()*+,;=%@]*")


def complaint(text: str) -> str:
    """Return Go's error for a text that is not a valid request URL, or ""."""
    found = _wrong(text)
    return f"parse {_quoted(text)}: {found}" if found else ""


def _quoted(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def _wrong(text: str) -> str:
    if re.search(r"[\x00-\x1f\x7f]", text):
        return "net/url: invalid control character in URL"
    if text in ("", "*"):
        return "" if text else "empty url"
    if text.startswith(":"):
        return "missing protocol scheme"
    scheme = _SCHEME.match(text)
    rest = text[scheme.end() if scheme else 0 :].partition("?")[0]
    if not rest.startswith("/"):
        return "" if scheme else "invalid URI for request"
    if scheme and rest.startswith("//"):
        authority, slash, path = rest[2:].partition("/")
        user, _, host = authority.rpartition("@")
        if wrong := _wrong_host(host, strict=scheme[1].lower() in ("http", "https")):
            return wrong
        if not _USER.fullmatch(user):
            return "net/url: invalid userinfo"
        rest = user + slash + path
    return _wrong_escape(rest)


def _wrong_escape(text: str) -> str:
    found = _ESCAPE.search(text)
    return f"invalid URL escape {_quoted(found[0])}" if found else ""


def _wrong_host(host: str, *, strict: bool) -> str:
    """Validate a host and its port; strict: no further colons stand before the port's."""
    name, colon, port = host.partition(":") if strict else host.rpartition(":")
    if host.startswith("["):
        name, bracket, port = host.rpartition("]")
        if not bracket:
            return "missing ']' in host"
        colon, port = port[:1], port[1:]
        if "%25" not in name and not accepts(ipaddress.IPv6Address, name[1:]):
            return "invalid IP-literal"
    elif "[" in host:
        return "invalid IP-literal"
    if colon and (colon != ":" or not re.fullmatch("[0-9]*", port)):
        return f"invalid port {_quoted(colon + port)} after host"
    found = _NOT_IN_HOST.search(host)
    if found is None:
        return ""
    return f"invalid URL escape {_quoted(found[0])}" if found[0].startswith("%") else f"invalid character {_quoted(found[0])} in host name"


def _parse(text: str) -> SplitResult:
    if found := complaint(text):
        raise ValueError(f"URL parse error during conversion from string: {found}")
    return urlsplit(text, allow_fragments=False)


@function("url", "string", gives=URL)
def _url(text: str) -> Any:
    _parse(text)
    return box(URL, text)


@function("isURL", "string", gives="bool")
def _is_url(text: str) -> bool:
    return not complaint(text)


@method("getScheme", URL, gives="string")
def _scheme(value: Any) -> str:
    return _parse(unbox(value)).scheme


@method("getHost", URL, gives="string")
def _host(value: Any) -> str:
    return _parse(unbox(value)).netloc.rpartition("@")[2]


@method("getHostname", URL, gives="string")
def _hostname(value: Any) -> str:
    host = _host(value)
    if host.startswith("["):
        return host[1:].partition("]")[0]
    return host.partition(":")[0]


@method("getPort", URL, gives="string")
def _port(value: Any) -> str:
    port = _parse(unbox(value)).port
    return "" if port is None else str(port)


@method("getEscapedPath", URL, gives="string")
def _escaped_path(value: Any) -> str:
    return quote(unquote(_parse(unbox(value)).path), safe="/$&+,:;=@!*'()~")


@method("getQuery", URL, gives="map string list string")
def _query(value: Any) -> dict[str, list[str]]:
    return parse_qs(_parse(unbox(value)).query, keep_blank_values=True)
