"""The local issuer: TLS Secrets signed by a CA of the cluster's own, for labs and other places that no public CA reaches.

Ingresses and Gateways ask for a Secret with their hosts. It is issued unless another client has made or changed it, issued again when
the hosts change or a third of its lifetime is left, and deleted when nothing asks for it any more.
"""

from __future__ import annotations

import base64
from collections.abc import Iterable

from cryptography import x509

from moorings_core.base.pki.authority import Authority, Certificate
from moorings_core.client.resources import CONFIG_MAPS, SECRETS
from moorings_core.ports.gateway import LOCAL_CA, NAMESPACE, Parameters
from moorings_core.ports.objects import Key, Object, annotations_of

from .annotations import Annotations
from .ownership import OWNER
from .view import Outcome, View

CA_SECRET = Key("kube-system", "moorings-gateway-ca")
"""Not in the gateway's namespace, whose Secrets nodes read"""
DAYS = 90
CHECK_SECONDS = 3600


def is_wanted(view: View, obj: Object, annotations: Annotations) -> bool:
    """Whether the Secrets of an Ingress or Gateway are to be issued here."""
    return is_issued_with(view.parameters, obj, annotations)


def is_issued_with(parameters: Parameters, obj: Object, annotations: Annotations) -> bool:
    """As `is_wanted`, for any parameters. The parameter `issuer` is for Ingresses without cert-manager."""
    chosen = annotations.get("issuer", _issuer)
    others = any(name.startswith(("cert-manager.io/", "kubernetes.io/tls-acme")) for name in annotations_of(obj))
    default = parameters.get("issuer") if obj["kind"] == "Ingress" and not others else None
    return (chosen or default) == "local"


def _issuer(text: str) -> str:
    if text not in ("local", "none"):
        raise ValueError('expected "local" or "none"')
    return text


def request(outcome: Outcome, key: Key, hosts: Iterable[str]) -> None:
    """Ask for a Secret whose certificate has some hosts."""
    outcome.counts |= {(("issue", key), host) for host in hosts}


def is_responsible(view: View, key: Key) -> bool:
    """Whether a Secret is missing or is the issuer's own."""
    secret = view.get(SECRETS, key)
    return secret is None or OWNER in secret["metadata"]["annotations"]


def reconcile_authority(view: View, key: Key) -> Outcome:
    """Return the CA's Secret, and its certificate for clients."""
    found = view.get(SECRETS, CA_SECRET)
    if found is None:
        return Outcome(objects=[(SECRETS, _secret(CA_SECRET, Authority.create("moorings local CA").certificate))])
    public = {"metadata": {"namespace": NAMESPACE, "name": LOCAL_CA}, "data": {"ca.crt": _pair(found).cert_pem.decode()}}
    return Outcome(objects=[(SECRETS, _secret(CA_SECRET, _pair(found))), (CONFIG_MAPS, public)])


def reconcile_certificate(view: View, key: Key) -> Outcome:
    """Return a Secret that is asked for."""
    hosts, found = sorted(view.counts(("issue", key))), view.get(SECRETS, key)
    if not hosts or not is_responsible(view, key):
        return Outcome()
    ca = view.get(SECRETS, CA_SECRET)
    if found is not None and (ca is None or _is_current(view, found, hosts, ca)):
        return Outcome(objects=[(SECRETS, _secret(key, _pair(found), found["data"].get("ca.crt", "")))], again=CHECK_SECONDS)
    if ca is None:
        return Outcome()
    issued = Authority(_pair(ca)).issue(hosts[0][:64], hosts=hosts, days=DAYS)
    return Outcome(objects=[(SECRETS, _secret(key, issued, ca["data"]["tls.crt"]))])


def _is_current(view: View, secret: Object, hosts: list[str], ca: Object) -> bool:
    try:
        found = x509.load_pem_x509_certificate(_pair(secret).cert_pem)
        names = found.extensions.get_extension_for_class(x509.SubjectAlternativeName).value.get_values_for_type(x509.DNSName)
    except (ValueError, x509.ExtensionNotFound):
        return False
    left = found.not_valid_after_utc - view.now
    return names == hosts and secret["data"].get("ca.crt") == ca["data"]["tls.crt"] and left.days >= DAYS / 3


def _pair(secret: Object) -> Certificate:
    return Certificate(*(base64.b64decode(secret["data"].get(name, "")) for name in ("tls.crt", "tls.key")))


def _secret(key: Key, pair: Certificate, ca: str = "") -> Object:
    data = {"tls.crt": base64.b64encode(pair.cert_pem).decode(), "tls.key": base64.b64encode(pair.key_pem).decode()}
    return {"metadata": key._asdict(), "type": "kubernetes.io/tls", "data": data | ({"ca.crt": ca} if ca else {})}
