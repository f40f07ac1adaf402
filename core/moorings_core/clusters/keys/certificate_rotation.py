"""Certificate rotation of a node: a new certificate and key by CertificateSigningRequest, used for new connections at once."""

import asyncio
import ssl
from collections.abc import Iterator
from datetime import UTC, datetime
from importlib import import_module

from moorings_core.base import problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.http.server import HttpServer
from moorings_core.base.http.tls import serving_context
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric, register_source
from moorings_core.base.pki import file_set
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.validity import names_as_issuer, validity
from moorings_core.client import kubeconfig
from moorings_core.client.events import EventRecorder
from moorings_core.client.http import HttpClient
from moorings_core.client.signing_requests import certificate_for
from moorings_core.kubernetes.kubelet.node_events import reference
from moorings_core.ports.errors import ApiError

log = get_logger(__name__)
# The clock may be set, and files be replaced by hand: so the next look is an hour away at most. The last as client-go's
CHECK_SECONDS = 3600.0
RETRY_FIRST = 2.0
ANSWER_SECONDS = 900.0

BY_HAND = (
    "join again with `moorings token create --node {node}` on a server, "
    "or run `moorings credentials {node} --address ... --server ... --out DIRECTORY` there, and copy the result to {directory}"
)


def agent_context(files: NodeCredentials) -> ssl.SSLContext:
    """Return the TLS context of the agent's own port. Raises OSError."""
    context = serving_context(files.authority)
    context.load_cert_chain(files.certificate, files.key)
    return context


class CertificateRotation:
    """A component of the agent. server: of its own port."""

    def __init__(self, node: str, files: NodeCredentials, client: HttpClient, server: HttpServer, events: EventRecorder) -> None:
        self._node, self._files, self._client, self._server, self._events = node, files, client, server, events
        self._validity, self._trusted = validity(files.certificate.read_bytes()), files.authority.read_bytes()
        self._writing = asyncio.Lock()

    async def trust(self, bundle: bytes) -> None:
        """Trust other CAs from now on. Raises OSError, ValueError."""
        async with self._writing:
            if bundle != self._files.authority.read_bytes():
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=bundle.decode())
                await asyncio.to_thread(self._files.trust, bundle)
        await self._load()

    async def renew_unless_issued_by(self, ca: bytes) -> None:
        """Renew a certificate of another CA than the first of a bundle. Raises ApiError, OSError, TimeoutError, ValueError."""
        if not names_as_issuer(self._files.certificate.read_bytes(), ca):
            await self._renew()
            await self._load()
        if not names_as_issuer(self._files.certificate.read_bytes(), ca):
            raise ValueError("the renewed certificate is not of the new CA")

    async def run(self) -> None:
        """Renew whenever it is due, until cancelled."""
        retry = RETRY_FIRST
        with register_source(self._measures):
            while True:
                await self._load()
                left = (self._validity.due - datetime.now(UTC)).total_seconds()
                if left > 0:
                    pause, retry = min(left, CHECK_SECONDS), RETRY_FIRST
                else:
                    await self._try_to_renew()
                    await self._load()
                    pause = retry  # also after a success: by a wrong clock it is due again at once
                    retry = Backoff(RETRY_FIRST, CHECK_SECONDS).after(retry)
                await asyncio.sleep(pause)

    async def _load(self) -> None:
        async with self._writing:
            await asyncio.to_thread(file_set.finish, self._files.directory)
            found, trusted = validity(self._files.certificate.read_bytes()), self._files.authority.read_bytes()
            if (found, trusted) != (self._validity, self._trusted):
                self._server.use_tls(agent_context(self._files))
                self._client.use_certificates(kubeconfig.load(self._files.kubeconfig))
                self._validity, self._trusted = found, trusted
                log.info("certificates loaded", expires=found.end.isoformat())
            if not found.ends_soon(datetime.now(UTC)):
                problems.clear("certificates")

    async def _try_to_renew(self) -> None:
        try:
            await self._renew()
        except (ApiError, OSError, TimeoutError, ValueError) as error:
            now, by_hand = datetime.now(UTC), BY_HAND.format(node=self._node, directory=self._files.directory)
            text = f"the node's certificate {self._validity.describe(now)} and was not renewed: {str(error) or 'no answer'}; {by_hand}"
            log.warning("renewing the certificate failed", error=text)
            if self._validity.ends_soon(now):
                self._events.event(reference(self._node), "Warning", "CertificateExpiring", text)
                problems.report("certificates", text)

    async def _renew(self) -> None:
        renewal = await asyncio.to_thread(import_module, "moorings_core.base.pki.renewal")  # cryptography is 5 MB, needed once a year
        request, key = renewal.request(self._files.read(), f"renewal-{self._node}-"[:240])
        async with asyncio.timeout(ANSWER_SECONDS):
            certificate = await certificate_for(self._client, request)
        renewal.check_pair(certificate, key)
        async with self._writing:
            await asyncio.to_thread(self._files.replace, certificate, key)

    def _measures(self) -> Iterator[Metric]:
        left = (self._validity.end - datetime.now(UTC)).total_seconds()
        for role in ("client", "server"):
            yield Metric(
                f"kubelet_certificate_manager_{role}_ttl_seconds", f"Seconds until the {role} certificate expires", (), left, "gauge"
            )
