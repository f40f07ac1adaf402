"""References to other objects: ReferenceGrants, certificates in Secrets, CA certificates in ConfigMaps."""

import base64
from collections.abc import Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.reference_grants import grantee, is_granted
from moorings_core.client.resources import CONFIG_MAPS, SECRETS
from moorings_core.ports.objects import Key, Object, name_of, namespace_of
from moorings_gateway.resources import REFERENCE_GRANTS

from . import pem
from .conditions import Problem
from .view import View


class Referrer(NamedTuple):
    """The Ingress or object of the Gateway API in which a reference stands."""

    kind: str
    namespace: str
    name: str


def referrer(obj: Object) -> Referrer:
    """Return an object as the origin of references."""
    return Referrer(obj["kind"], namespace_of(obj), name_of(obj))


def resolve(view: View, origin: Referrer, reference: Object, kind: str, wrong_kind: str) -> Key:
    """Return the key of a reference to a kind of the core group. Raises Problem: with reason wrong_kind, or RefNotPermitted."""
    key = Key(reference.get("namespace") or origin.namespace, reference["name"])
    if reference.get("group") or reference.get("kind", kind) != kind:
        raise Problem(wrong_kind, f"{key} is a {reference.get('kind')} of the group {reference.get('group')!r}; expected a {kind}")
    require_consent(view, origin, kind, key)
    return key


def require_consent(view: View, origin: Referrer, kind: str, key: Key) -> None:
    """Raise Problem if an object is in another namespace, and no ReferenceGrant there allows the reference."""
    if key.namespace == origin.namespace:
        return
    grants = view.select(REFERENCE_GRANTS, "namespace", key.namespace)
    if not is_granted(grants, grantee(origin.kind, origin.namespace), kind, key):
        message = f"no ReferenceGrant in {key.namespace} lets the kind {origin.kind} of {origin.namespace} use {kind} {key}"
        raise Problem("RefNotPermitted", message)


def secret_data(view: View, key: Key, name: str, reason: str) -> bytes:
    """Return a value of a Secret. Raises Problem."""
    secret = view.get(SECRETS, key)
    if secret is None or name not in secret["data"]:
        raise Problem(reason, f"Secret {key} does not exist" if secret is None else f"Secret {key} has no {name}")
    return base64.b64decode(secret["data"][name])


def key_pair(view: View, key: Key, reason: str) -> str:
    """Return chain and key of a TLS Secret. Raises Problem."""
    try:
        return pem.key_pair(secret_data(view, key, "tls.crt", reason), secret_data(view, key, "tls.key", reason))
    except ValueError as error:
        raise Problem(reason, f"Secret {key}: {error}") from error


def certificate(view: View, origin: Referrer, reference: Object, reason: str) -> str:
    """Return chain and key behind a SecretObjectReference. Raises Problem."""
    return key_pair(view, resolve(view, origin, reference, "Secret", reason), reason)


def ca_certificates(view: View, origin: Referrer, references: Sequence[Object], wrong_kind: str) -> tuple[str, Problem | None]:
    """Return the CA certificates of the valid ones of some references to ConfigMaps, and what is wrong with the first invalid one."""
    found, problem = "", None
    for reference in references:
        try:
            found += _ca(view, resolve(view, origin, reference, "ConfigMap", wrong_kind))
        except Problem as error:
            problem = problem or error
    return found, problem


def _ca(view: View, key: Key) -> str:
    found = view.get(CONFIG_MAPS, key)
    if found is None:
        raise Problem("InvalidCACertificateRef", f"ConfigMap {key} does not exist")
    try:
        return pem.bundle(found["data"].get("ca.crt", "").encode())
    except ValueError as error:
        raise Problem("InvalidCACertificateRef", f"ca.crt of ConfigMap {key}: {error}") from error
