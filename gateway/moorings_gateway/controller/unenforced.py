"""Annotations that ask for an access restriction which the gateway does not enforce. Their object is closed, not served without it."""

import re

from moorings_core.ports.objects import Object

from .annotations import Annotations

CONTROLLERS = re.compile(
    r"(.*\.)?(ingress\.kubernetes\.io|haproxy\.(org|com)|haproxy-ingress\.github\.io|nginx\.(org|com)|konghq\.com|apisix\.apache\.org"
    r"|router\.openshift\.io|gateway\.moorings\.dev)"
)
"""The annotation prefixes of ingress controllers"""
RESTRICTION = re.compile(
    r"(ip_)?(white|allow|deny|black|block)-?list(-source-ranges?)?|inbound-cidrs|auth-(type|secret|url|signin|tls-secret)"
    r"|enable-global-auth|oauth|client-ca|mutual-authentication|basic-auth-secret|jwt-key|router\.middlewares|plugins"
)
RESTRICTING_DIRECTIVE = re.compile(r"(?:^|[\s;{])(deny|internal|auth_basic|auth_request|ssl_verify_client|return\s+4\d\d)(?=[\s;]|$)")
OFF = ("", "false", "none", "off")


def close_unenforced(obj: Object, annotations: Annotations) -> bool:
    """Note the restrictions that nothing has read, for an Event, and return whether there are any. Call it after all readers."""
    for full_name, value in obj["metadata"]["annotations"].items():
        prefix, _, name = full_name.rpartition("/")
        restricts = RESTRICTING_DIRECTIVE.search(value) if "snippet" in name else RESTRICTION.fullmatch(name)
        if restricts and CONTROLLERS.fullmatch(prefix) and value.strip().lower() not in OFF and not _is_handled(annotations, name):
            annotations.unenforced.add(full_name)
    return bool(annotations.unenforced)


def _is_handled(annotations: Annotations, name: str) -> bool:
    """Another controller's annotation may stay beside a supported one of the same name."""
    if name == "auth-tls-secret":
        return name in annotations and not needs_client_certificate(annotations)
    if name == "enable-global-auth":
        return annotations.was_read("auth-url")
    return annotations.was_read(name)


def has_restriction(obj: Object) -> bool:
    """Whether an object has an annotation that restricts access, supported or not."""
    return close_unenforced(obj, Annotations(obj, ()))


def needs_client_certificate(annotations: Annotations) -> bool:
    """Whether ingress-nginx would refuse a client without a certificate. It reads an unknown mode as "on"."""
    is_optional = annotations.peek("auth-tls-verify-client") in ("off", "optional", "optional_no_ca")
    return "auth-tls-secret" in annotations and (not is_optional or "auth-tls-match-cn" in annotations)
