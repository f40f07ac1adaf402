"""The annotations of ingress-nginx for what routes have fields for: redirects, rewrites, CORS, canaries, the backends' protocol.

Source: ingress-nginx's annotations.md, and its nginx.tmpl for the defaults.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import partial
from typing import Any, cast

from moorings_core.client.resources import SECRETS
from moorings_core.ports.objects import Object, namespace_of
from moorings_gateway.model import Actions, BackendTls, Condition, Target

from . import pem, values
from .access_annotations import own_secret, template
from .annotations import Annotations
from .references import key_pair, secret_data
from .route_annotations import shared_actions
from .view import View

CORS_METHODS = ["GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"]
CORS_HEADERS = values.words("DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization")
CORS_SECONDS = 1_728_000
ABSOLUTE = ("http://", "https://", "$scheme://")
"""nginx redirects to a rewrite target that begins like this"""
BUFFER_BYTES = 32 * 1024


@dataclass(frozen=True, slots=True)
class Options:
    """What annotations say of all paths of an Ingress.

    ssl_redirect: True for all hosts, None for those with TLS. canary: the conditions of each rule that takes requests from the main one.
    """

    actions: Actions
    regex: bool
    ssl_redirect: bool | None
    app_root: str | None
    www_redirect: bool
    backend: Object
    canary: list[list[Condition]] | None

    def target(self, target: Target) -> Target:
        """Return a Service's port with the protocol of the annotations."""
        return cast("Target", {**target, **self.backend})


def options_of(view: View, ingress: Object, annotations: Annotations) -> Options:
    """Read all annotations that are supported."""
    _accept_defaults(annotations)
    backend = _backend(view, namespace_of(ingress), annotations)
    regex = bool(annotations.get("use-regex", values.boolean)) or "rewrite-target" in annotations
    is_unverified = annotations.any_invalid("proxy-ssl-secret", "proxy-ssl-verify", "proxy-ssl-name")
    if annotations.get("canary", values.boolean):
        return Options({"status": 503} if is_unverified else {}, regex, False, None, False, backend, _canary(annotations))
    actions = shared_actions(view, ingress, annotations)
    _add_rewrites(actions, annotations)
    _add_answers(actions, annotations)
    if is_unverified or annotations.any_invalid("rewrite-target"):  # without its rewrite, a request would reach other paths
        actions["status"] = 503
    wanted, forced = annotations.get("ssl-redirect", values.boolean), annotations.get("force-ssl-redirect", values.boolean)
    forced = forced or annotations.any_invalid("force-ssl-redirect")
    root, www = annotations.get("app-root", _path), bool(annotations.get("from-to-www-redirect", values.boolean))
    return Options(actions, regex, forced or (False if wanted is False else None), root, www, backend, None)


def _accept_defaults(annotations: Annotations) -> None:
    for name in ("proxy-buffering", "proxy-request-buffering"):
        annotations.accept(name, lambda value: value == "off")
    for name in ("ssl-passthrough", "service-upstream", "add-base-url"):
        annotations.accept(name, lambda value: not values.boolean(value))
    annotations.accept("proxy-buffer-size", lambda value: values.size(value) <= BUFFER_BYTES)
    annotations.accept("proxy-connect-timeout", lambda value: values.seconds(value) == 5000)
    annotations.accept("proxy-http-version", lambda value: value == "1.1")
    annotations.accept("load-balance", lambda value: value == "round_robin")
    annotations.accept("preserve-trailing-slash", values.boolean)


def _path(text: str) -> str:
    if not re.fullmatch(r"/[!-~]{0,2047}", text):
        raise ValueError("expected a path that begins with /, without spaces")
    return text


def _rewrite_target(text: str) -> str:
    if text.startswith(ABSOLUTE):
        template(re.sub(r"\$[0-9]", "--", text))
        return text
    if re.search(r"\$(?![0-9])", text):
        raise ValueError("expected a path or a URL, with $1 to $9 for the groups of the rule's path")
    return text if text.startswith("$") and _path(f"/{text}") else _path(text)


def _add_rewrites(actions: Actions, annotations: Annotations) -> None:
    rewrite = {"template": annotations.get("rewrite-target", _rewrite_target), "hostname": annotations.get("upstream-vhost", _host)}
    if (rewrite["template"] or "").startswith(ABSOLUTE):
        actions["redirect"] = {"url": rewrite["template"], "statusCode": 302, "rewrites": True}
    elif any(rewrite.values()):
        actions["rewrite"] = {name: value for name, value in rewrite.items() if value}
    if prefix := annotations.get("x-forwarded-prefix", _path):
        actions["requestHeaders"] = {**actions.get("requestHeaders", {}), "set": [{"name": "X-Forwarded-Prefix", "value": prefix}]}


def _host(text: str) -> str:
    if not re.fullmatch(r"[-A-Za-z0-9._:\[\]]{1,260}", text):
        raise ValueError("expected a host name")
    return text


def _add_answers(actions: Actions, annotations: Annotations) -> None:
    for kind, code in (("permanent", 301), ("temporal", 302)):
        if url := annotations.get(f"{kind}-redirect", template):
            actions["redirect"] = {"url": url, "statusCode": annotations.get(f"{kind}-redirect-code", _redirect_code) or code}
    if annotations.get("enable-cors", values.boolean):
        age = annotations.get("cors-max-age", values.number)
        actions["cors"] = {
            "allowOrigins": annotations.get("cors-allow-origin", values.words) or ([] if "cors-allow-origin" in annotations else ["*"]),
            "allowMethods": annotations.get("cors-allow-methods", values.words) or CORS_METHODS,
            "allowHeaders": annotations.get("cors-allow-headers", values.words) or CORS_HEADERS,
            "exposeHeaders": annotations.get("cors-expose-headers", values.words) or [],
            "allowCredentials": annotations.get("cors-allow-credentials", values.boolean) or "cors-allow-credentials" not in annotations,
            "maxAge": CORS_SECONDS if age is None else age,
            "literalWildcard": True,  # echoing any origin would open what browsers refuse today: `*` with credentials
        }


def _redirect_code(text: str) -> int:
    if not 300 <= values.number(text) <= 308:
        raise ValueError("expected 300 to 308")
    return int(text)


def _protocol(text: str) -> str:
    if text.upper() not in ("HTTP", "HTTPS", "GRPC", "GRPCS"):
        raise ValueError("the protocols are HTTP, HTTPS, GRPC and GRPCS")
    return text.upper()


def _backend(view: View, namespace: str, annotations: Annotations) -> Object:
    secure = annotations.get("secure-backends", values.boolean)
    protocol = annotations.get("backend-protocol", _protocol) or ("HTTPS" if secure else "")
    found: Object = {"protocol": "h2" if protocol.startswith("GRPC") else "http"} if protocol else {}
    return found | {"tls": _backend_tls(view, namespace, annotations)} if protocol.endswith("S") else found


def _backend_tls(view: View, namespace: str, annotations: Annotations) -> BackendTls:
    def verified(text: str) -> str:
        if text.lower() not in ("on", "off"):
            raise ValueError('expected "on" or "off"')
        key = own_secret(namespace, annotations.peek("proxy-ssl-secret"))
        return pem.bundle(secret_data(view, key, "ca.crt", "")) if text.lower() == "on" else ""

    annotations.accept("proxy-ssl-server-name", lambda value: value == "on")
    found: Any = {
        "hostname": annotations.get("proxy-ssl-name", _host),
        "certificate": annotations.get("proxy-ssl-secret", partial(_own_pair, view, namespace)),
        "ca": annotations.get("proxy-ssl-verify", verified),
    }
    return cast("BackendTls", {name: value for name, value in found.items() if value})


def _own_pair(view: View, namespace: str, text: str) -> str:
    key = own_secret(namespace, text)
    secret = view.get(SECRETS, key)
    return "" if secret and secret["data"].keys() == {"ca.crt"} else key_pair(view, key, "")


def _canary(annotations: Annotations) -> list[list[Condition]]:
    """The header decides first, then the cookie, then the weight; "never" in one keeps the later ones from deciding."""
    found: list[list[Condition]] = []
    unless: list[Condition] = []
    sources: Any = (("header", "canary-by-header"), ("cookie", "canary-by-cookie"))
    for source, annotation in sources:
        if name := annotations.get(annotation, values.token):
            about: Condition = {"source": source, "name": name.lower() if source == "header" else name}
            own = _header_match(annotations) if source == "header" else {}
            found.append([*unless, {**about, "value": "always", **own}])
            if not own:
                unless.append({**about, "value": "never", "negate": True})
    if weight := annotations.get("canary-weight", values.number):
        share = weight / (annotations.get("canary-weight-total", values.number) or 100)
        found.append([*unless, {"source": "random", "value": str(share)}])
    return found


def _header_match(annotations: Annotations) -> Condition:
    if value := annotations.get("canary-by-header-value", values.header_value):
        return {"value": value}
    pattern = annotations.get("canary-by-header-pattern", values.regex)
    return {"value": pattern, "regex": True} if pattern else {}
