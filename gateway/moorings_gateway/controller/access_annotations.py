"""Annotations that restrict who gets through: source ranges, rate limits, basic and external authentication.

When one is invalid or not supported, requests get 503: the route is never open instead. Source: ingress-nginx's annotations.md
"""

from __future__ import annotations

import re
from functools import partial
from typing import Any, cast
from urllib.parse import urlsplit

from moorings_core.base.component_helpers.reference_grants import service_of_host
from moorings_core.ports.objects import Key, Object, namespace_of
from moorings_gateway.matching import host_patterns
from moorings_gateway.model import Actions
from moorings_gateway.password_costs import MAX_NAMESPACE_COST, cost_of
from moorings_gateway.resources import INGRESSES

from . import values
from .annotations import Annotations
from .backends import service_target
from .references import referrer, require_consent, secret_data
from .unenforced import close_unenforced
from .view import View

CLOSING = (
    *(f"{kind}list-source-range" for kind in ("white", "allow", "deny")),
    *(f"auth-{name}" for name in ("type", "secret", "url", "method", "response-headers")),
    *(f"limit-{unit}" for unit in ("rps", "rpm", "connections")),
)
METHODS = ("GET", "HEAD", "POST", "PUT", "DELETE")
"""Those of HAProxy's HTTP client"""
CLIENT_CERTIFICATE_HEADERS = ["ssl-client-verify", "ssl-client-subject-dn", "ssl-client-issuer-dn", "ssl-client-cert"]
MAX_USERS = 1000
USER = re.compile(r"[A-Za-z0-9._@+-]{1,64}")
HASH = re.compile(r"\{SHA\}[A-Za-z0-9+/=]{28}|\$(apr1|[156]|2[aby]\$(0[4-9]|1[0-2]))\$[A-Za-z0-9./$]{10,120}")
"""htpasswd's formats, but for costs that would stop the data plane for a second at each guess"""
VARIABLES = ("host", "http_host", "best_http_host", "scheme", "request_uri", "escaped_request_uri")
DEFAULT_BURST = 5


def access_actions(view: View, obj: Object, annotations: Annotations) -> Actions:
    """Return the actions that restrict access."""
    allow = [annotations.get(name, values.networks) for name in ("allowlist-source-range", "whitelist-source-range")]
    found: Any = {
        "allow": allow[0] or allow[1],
        "deny": annotations.get("denylist-source-range", values.networks),
        "limits": _limits(annotations),
        "basicAuth": _basic(view, namespace_of(obj), annotations),
        "externalAuth": _external(view, obj, annotations),
    }
    if close_unenforced(obj, annotations) or annotations.any_invalid(*CLOSING):
        found["status"] = 503
    if "auth-tls-secret" in annotations:  # the backend believes them
        found["requestHeaders"] = {"remove": CLIENT_CERTIFICATE_HEADERS}
    return cast("Actions", {name: value for name, value in found.items() if value})


def _limits(annotations: Annotations) -> dict[str, int]:
    """nginx lets a burst through and then keeps to the rate; here the burst is the length of a sliding window."""
    annotations.accept("limit-burst-multiplier", lambda value: int(value) == DEFAULT_BURST)
    names = {"second": "limit-rps", "minute": "limit-rpm", "connections": "limit-connections"}
    return {unit: limit for unit, name in names.items() if (limit := annotations.get(name, values.number))}


def _basic(view: View, namespace: str, annotations: Annotations) -> Object | None:
    def users(kind: str) -> dict[str, str] | None:
        if kind != "basic":
            raise ValueError('expected "basic"')
        if "auth-secret" not in annotations or annotations.peek("auth-secret-type") not in ("", "auth-file"):
            raise ValueError("it needs auth-secret, a Secret with an htpasswd file under the key auth")
        annotations.accept("auth-secret-type", lambda value: True)
        return annotations.get("auth-secret", partial(_users, view, namespace))

    found = annotations.get("auth-type", users)
    return found and {"realm": annotations.get("auth-realm", values.header_value) or "", "users": found}


def own_secret(namespace: str, text: str) -> Key:
    """Return the key of a Secret that is written as NAME or NAMESPACE/NAME. Raises ValueError."""
    where, _, name = text.rpartition("/")
    if where not in ("", namespace):
        raise ValueError(f"the Secret has to be in the namespace {namespace}")
    return Key(namespace, name)


def _users(view: View, namespace: str, secret: str) -> dict[str, str]:
    key, found = own_secret(namespace, secret), {}
    text = secret_data(view, key, "auth", "").decode("utf-8-sig", "replace")
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        user, hashed, *_ = *line.split(":"), ""
        if line and not line.startswith("#"):
            if not (USER.fullmatch(user) and HASH.fullmatch(hashed)):
                raise ValueError(
                    f"Secret {key}, line {number}: expected USER:HASH as htpasswd writes it (-m, -s, -2, -5, or -B up to -C 12)"
                )
            found[user] = hashed
    if not 0 < len(found) <= MAX_USERS:
        raise ValueError(f"Secret {key}: expected 1 to {MAX_USERS} users")
    if sum(map(cost_of, found.values())) > MAX_NAMESPACE_COST:
        limits = ", ".join(f"{MAX_NAMESPACE_COST >> cost} at cost {cost}" for cost in (12, 10, 8))
        raise ValueError(f"Secret {key} has too many bcrypt users (at most {limits}): lower the cost, or use auth-url")
    return found


def _external(view: View, obj: Object, annotations: Annotations) -> Object | None:
    found = annotations.get("auth-url", partial(_auth_url, view, obj))
    if found is None:
        return None
    signin, parameter = annotations.get("auth-signin", _signin), annotations.get("auth-signin-redirect-param", values.token) or "rd"
    if signin and not re.search(rf"[?&]{re.escape(parameter)}=", signin):
        signin += f"{'&' if '?' in signin else '?'}{parameter}=$scheme://$http_host$escaped_request_uri"
    return found | {
        "method": annotations.get("auth-method", _method) or "GET",
        "responseHeaders": annotations.get("auth-response-headers", lambda text: list(map(values.token, values.words(text)))) or [],
        "redirect": annotations.get("auth-request-redirect", template) or "$request_uri",
        **({"signin": signin} if signin else {}),
    }


def _method(text: str) -> str:
    if text.upper() not in METHODS:
        raise ValueError(f"the methods are {', '.join(METHODS)}")
    return text.upper()


def _is_served(view: View, host: str) -> bool:
    return "$" in host or any(view.select(INGRESSES, "host", each) for each in host_patterns(host, one_label=True) if each)


def _auth_url(view: View, obj: Object, text: str) -> Object:
    """The data plane is in the nodes' network, so it calls only Services, and hosts that it serves itself."""
    url = urlsplit(template(text))
    if url.scheme not in ("http", "https") or not url.hostname or url.username:
        raise ValueError("expected a URL such as http://NAME.NAMESPACE.svc.cluster.local/PATH or https://$host/PATH")
    found: Object = {"scheme": url.scheme, "host": url.netloc, "path": (url.path or "/") + (f"?{url.query}" if url.query else "")}
    if service := service_of_host(url.hostname):
        require_consent(view, referrer(obj), "Service", service)
        target = service_target(view, service, url.port or (443 if url.scheme == "https" else 80))
        found["target"] = {**target, "tls": {"hostname": url.hostname}} if url.scheme == "https" else target
    elif obj["kind"] == "Ingress" and not _is_served(view, url.hostname):
        raise ValueError(
            f"{url.hostname} is neither a Service (NAME.NAMESPACE.svc) nor the host of an Ingress; other hosts are not allowed"
        )
    return found


def _signin(text: str) -> str:
    return template(text, (*VARIABLES, "request_method"))


def template(text: str, variables: tuple[str, ...] = VARIABLES) -> str:
    """A URL in which some of nginx's variables may stand."""
    if unknown := [name for name in re.findall(r"\$(\{?\w*)", text) if name not in variables]:
        raise ValueError(f"${unknown[0]} is not supported; the variables are ${', $'.join(variables)}")
    if not re.fullmatch(r"[!-~]{1,2048}", text):
        raise ValueError("expected a URL of at most 2,048 characters, without spaces")
    return text
