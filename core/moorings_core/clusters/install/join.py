"""Joins a node to a cluster: finds the authority by the token's fingerprint, then asks for a certificate with the token."""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any
from urllib.parse import urlsplit

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from moorings_core.base import atomic_files
from moorings_core.base.pki import join_request, renewal
from moorings_core.base.pki.authority import Certificate, hosts_of, key_pem
from moorings_core.base.pki.join_token import JoinToken, fingerprint
from moorings_core.base.pki.kubeconfig import SERVER_NAME
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials, Pem, load
from moorings_core.client.signing_requests import certificate_for
from moorings_core.ports.errors import ApiError, MooringsError, Unauthorized

CONNECT_SECONDS = 10.0
ANSWER_SECONDS = 60.0
PENDING_KEY = "join.key"
"""Kept until the credentials are complete: a token is for one key, and a join that was interrupted can be run again"""


class JoinFailed(MooringsError):
    """Why a node has not joined, and what to do."""


def has_joined(files: NodeCredentials, token: JoinToken, node: str, addresses: Sequence[str]) -> bool:
    """Whether the credentials are valid ones of this cluster for this name and these addresses."""
    try:
        own = x509.load_pem_x509_certificate(files.read().cert_pem)
        bundle = b"".join(file.read_bytes() for file in (files.authority, files.former_authorities) if file.exists())
        authorities = x509.load_pem_x509_certificates(bundle)
        hosts = hosts_of(files.certificate.read_bytes())
    except (OSError, ValueError):
        return False
    is_ours = token.fingerprint in {fingerprint(authority.public_key()) for authority in authorities}
    return is_ours and {node, *addresses} <= hosts and own.not_valid_before_utc <= datetime.now(UTC) < own.not_valid_after_utc


async def join(url: str, token: JoinToken, files: NodeCredentials, node: str, addresses: Sequence[str]) -> None:
    """Write a node's credentials. Raises JoinFailed, ApiError, OSError."""
    authority = await asyncio.to_thread(discover, url, token)
    pending = files.directory / PENDING_KEY
    if not pending.exists():
        atomic_files.write(pending, key_pem(ec.generate_private_key(ec.SECP256R1())))
    key, client = pending.read_bytes(), HttpClient(Credentials(url, Pem(data=authority), token=token.bearer, server_name=SERVER_NAME))
    try:
        async with asyncio.timeout(ANSWER_SECONDS):
            certificate = await certificate_for(client, join_request.create(node, addresses, key))
        renewal.check_pair(certificate, key)
    except Unauthorized:
        raise JoinFailed(f"the token {token.id} has expired, was used or was deleted: run `moorings token create` on a server") from None
    except TimeoutError:
        raise JoinFailed("no certificate was issued: a server must run the controllers and have the CA's key") from None
    except ValueError as error:
        raise JoinFailed(f"{node} has not joined: {error}") from None
    finally:
        await client.close()
    files.write("moorings", url, authority, node, Certificate(certificate, key))
    pending.unlink()


async def point_at(url: str, files: NodeCredentials) -> None:
    """Name another server in a node's kubeconfig, once it has proved to be of the node's cluster. Raises JoinFailed, OSError."""
    client = HttpClient(replace(load(files.kubeconfig), server=url, server_name=SERVER_NAME))
    try:
        async with client, asyncio.timeout(CONNECT_SECONDS), client.stream("GET", "/version") as response:
            await response.read()
    except (ApiError, OSError) as error:
        cause = str(error) or "no answer"
        raise JoinFailed(f"{url} does not answer as a server of this node's cluster: {cause}. Nothing was changed") from None
    files.point_at(url)


def discover(url: str, token: JoinToken) -> bytes:
    """Return the authority in the server's chain that has the token's fingerprint; nothing is sent. Blocks. Raises JoinFailed.

    Only its key counts: that the server's certificate is signed by it is verified at the next connection, which has the token.
    """
    parts, context = urlsplit(url), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    try:
        with socket.create_connection((parts.hostname, parts.port or 443), CONNECT_SECONDS) as plain, context.wrap_socket(plain) as tls:
            connection: Any = tls._sslobj  # type: ignore[attr-defined]  # SSLSocket has the method from Python 3.13 on
            chain = [x509.load_pem_x509_certificate(each.public_bytes().encode()) for each in connection.get_unverified_chain() or ()]
    except (OSError, ValueError) as error:
        raise JoinFailed(f"{url} does not answer as an API server: {error}. Check the address, the port and firewalls") from error
    for certificate in chain:
        if fingerprint(certificate.public_key()) == token.fingerprint:
            return certificate.public_bytes(serialization.Encoding.PEM)
    raise JoinFailed(f"{url} does not belong to the cluster that created the token: its CA has another fingerprint. The token was not sent")
