"""Annotations that Ingresses and routes share: what the Gateway API has no field for. Source: ingress-nginx's annotations.md"""

import re

from moorings_core.ports.objects import Object
from moorings_gateway.model import Actions
from moorings_gateway.resources import PREFIX

from . import values
from .access_annotations import access_actions
from .annotations import Annotations
from .unenforced import close_unenforced
from .view import Outcome, View


def route_actions(view: View, route: Object, outcome: Outcome) -> Actions:
    """Return the actions of a route's annotations, and add to the outcome which have no effect."""
    annotations = Annotations(route, (PREFIX,))
    actions = shared_actions(view, route, annotations) if route["kind"] in ("HTTPRoute", "GRPCRoute") else {}
    if close_unenforced(route, annotations):
        actions["status"] = 503
    outcome.warnings = [(route, reason, message) for reason, message in annotations.warnings()]
    return actions


def shared_actions(view: View, obj: Object, annotations: Annotations) -> Actions:
    """Return the actions for access, the size of bodies, timeouts and session affinity."""
    actions = access_actions(view, obj, annotations)
    # HAProxy 2.6 ends an aborted request to an endpoint of HTTP/2 like a whole one, so a body can't be cut there.
    if obj["kind"] != "GRPCRoute" and (limit := annotations.get("proxy-body-size", values.size)):
        actions["maxBody"] = limit
    if timeout := max(annotations.get(name, values.seconds) or 0 for name in ("proxy-read-timeout", "proxy-send-timeout")):
        actions["timeout"] = timeout
    if annotations.get("affinity", _cookie):
        actions["affinity"] = _affinity(annotations)
    return actions


def _cookie(text: str) -> bool:
    if text != "cookie":
        raise ValueError('expected "cookie"')
    return True


def _affinity(annotations: Annotations) -> Object:
    annotations.accept("affinity-mode", lambda value: value == "persistent")
    ages = [annotations.get(f"session-cookie-{name}", values.number) for name in ("max-age", "expires")]
    attributes = {
        "Domain": annotations.get("session-cookie-domain", _attribute),
        "Max-Age": ages[0] or ages[1],
        "SameSite": annotations.get("session-cookie-samesite", _attribute),
    }
    return {
        "name": annotations.get("session-cookie-name", values.token) or "INGRESSCOOKIE",
        "path": annotations.get("session-cookie-path", _attribute),
        "attributes": "".join(f"; {name}={value}" for name, value in attributes.items() if value) + "; HttpOnly",
        "secure": bool(annotations.get("session-cookie-secure", values.boolean)),
    }


def _attribute(text: str) -> str:
    if not re.fullmatch(r"[!-:<-~]{1,1024}", text):
        raise ValueError("expected the value of a cookie's attribute, without spaces or semicolons")
    return text
