"""Kubeconfig files, written for kubectl. The reader is `client.kubeconfig`."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import yaml

from moorings_core.base.addresses import url_host

if TYPE_CHECKING:
    from .authority import Certificate

CERTIFICATE = "client-certificate-data"
AUTHORITY = "certificate-authority-data"
SERVER_NAME = "kubernetes.default.svc"
"""Every server has it in its certificate, and nobody else: it verifies a server under any name or address, also through NAT"""


def kubeconfig(name: str, server: str, ca_pem: bytes, user: str, certificate: Certificate, *, server_name: str = "") -> bytes:
    """Return a kubeconfig with one context `name`: the server's URL, its authority, and the user's certificate.

    server_name: the name for which the server's certificate is verified, instead of the URL's host.
    """
    cluster = {"server": server, AUTHORITY: _base64(ca_pem)}
    if server_name:
        cluster["tls-server-name"] = server_name
    document = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": cluster}],
        "users": [{"name": user, "user": _user(certificate)}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": user}}],
        "current-context": name,
    }
    return yaml.safe_dump(document, sort_keys=False).encode()


def embedded_certificate(text: bytes) -> bytes:
    """Return the client certificate of a kubeconfig with one user. Raises ValueError where it has none inside."""
    return base64.b64decode(_parse(text)["users"][0]["user"][CERTIFICATE])


def with_certificate(text: bytes, certificate: Certificate) -> bytes:
    """Return such a kubeconfig with another certificate and key; what users have changed in it stays. Raises ValueError."""
    document = _parse(text)
    document["users"][0]["user"] |= _user(certificate)
    return yaml.safe_dump(document, sort_keys=False).encode()


def with_authority(text: bytes, bundle: bytes) -> bytes:
    """Return such a kubeconfig that trusts other CAs; one that names a file for them stays as it is. Raises ValueError."""
    document = _parse(text)
    for entry in document.get("clusters") or ():
        if AUTHORITY in entry.get("cluster", ()):
            entry["cluster"][AUTHORITY] = _base64(bundle)
    return yaml.safe_dump(document, sort_keys=False).encode()


def with_server(text: bytes, url: str, server_name: str) -> bytes:
    """Return such a kubeconfig for another URL, whose certificate is verified for `server_name`. Raises ValueError."""
    document = _parse(text)
    for entry in document.get("clusters") or ():
        entry["cluster"] |= {"server": url, "tls-server-name": server_name}
    return yaml.safe_dump(document, sort_keys=False).encode()


def with_moved_server(text: bytes, former: str, address: str) -> bytes:
    """Return such a kubeconfig with a server's new address; one that names another host stays as it is. Raises ValueError."""
    document = _parse(text)
    for entry in document.get("clusters") or ():
        url = urlsplit(entry["cluster"].get("server", ""))
        if url.hostname == former:
            entry["cluster"]["server"] = f"https://{url_host(address)}:{url.port or 443}"
    return yaml.safe_dump(document, sort_keys=False).encode()


def _parse(text: bytes) -> Any:
    try:
        document = yaml.safe_load(text)
        (user,) = document["users"]
        user["user"][CERTIFICATE].strip()
    except (yaml.YAMLError, LookupError, TypeError, ValueError, AttributeError):
        raise ValueError(f"the kubeconfig must have exactly one user, with {CERTIFICATE}") from None
    return document


def _user(certificate: Certificate) -> dict[str, str]:
    return {CERTIFICATE: _base64(certificate.cert_pem), "client-key-data": _base64(certificate.key_pem)}


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()
