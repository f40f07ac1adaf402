"""Certificates of a server: made at its first start, renewed before they expire, and loaded again without a restart."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from moorings_core.base import atomic_files, problems, release
from moorings_core.base.addresses import url_host
from moorings_core.base.http.tls import serving_context
from moorings_core.base.log import get_logger
from moorings_core.base.pki import ca_rotation, file_set, renewal
from moorings_core.base.pki.authority import ADMINISTRATORS, KUBELET_CLIENT, Authority
from moorings_core.base.pki.kubeconfig import embedded_certificate, kubeconfig, with_certificate
from moorings_core.base.pki.trust_bundle import RETIRE
from moorings_core.base.pki.validity import Validity, validity
from moorings_core.client.events import EventRecorder
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object

from .serving_names import follow_names, wanted_names

log = get_logger(__name__)
SERVING = "server.crt"
AGENT_CLIENT = "agent-client.crt"
ADMIN = "admin.kubeconfig"
AUTHORITY = "ca.crt"
CHECK_SECONDS = 3600.0
"""The clock may be set, and files be replaced by hand: so the next look is an hour away at most"""


def prepare_pki(pki: Path, config: ClusterConfig, advertise: str, extra_names: Sequence[str] = ()) -> None:
    """Create what is missing: the CA, the serving certificate, the client certificate for agents, the administrator's kubeconfig."""
    hosts = wanted_names(config, advertise, extra_names)
    if all((pki / name).exists() for name in (AUTHORITY, SERVING, AGENT_CLIENT)):
        release.require_directory_format("pki", pki)
        follow_names(pki, hosts)
        return
    authority = Authority.load_or_create(pki, config.name)
    file_set.discard(pki)
    authority.issue("kube-apiserver", hosts=hosts).write(pki, "server")
    authority.issue(KUBELET_CLIENT).write(pki, "agent-client")
    admin = authority.issue("admin", organizations=[ADMINISTRATORS])
    url = f"https://{url_host(advertise)}:{config.server.port}"
    atomic_files.write(pki / ADMIN, kubeconfig(config.name, url, authority.cert_pem, "admin", admin))


def signing_authority(pki: Path) -> Authority | None:
    """Return the CA, or None on a server without its key."""
    if not (pki / "ca.key").exists():
        return None
    try:
        rotation = ca_rotation.load(pki)
        former = rotation.old.ca.encode() if rotation and rotation.phase != RETIRE else b""
        return Authority(Authority.load_or_create(pki, "").certificate, former)
    except ValueError as error:
        log.warning("certificates are neither signed nor renewed: reading the CA failed", error=str(error))
        return None


class ServerCertificates(Collector):
    """serving and to_agents are the server's TLS contexts; they stay the same objects when certificates are renewed."""

    def __init__(self, pki: Path) -> None:
        """Renews what is due: a server that was off for a year comes back by itself."""
        self._pki, self.writing = pki, asyncio.Lock()
        self._validities: dict[str, Validity] = {}
        self._problems: dict[str, str] = {}
        self.reload()

    def reload(self) -> None:
        """Read the CA again and make new contexts: OpenSSL can't take a CA out of one."""
        pki, self.authority = self._pki, signing_authority(self._pki)
        self.serving = serving_context(pki / AUTHORITY, http2=True)
        self.to_agents = ssl.create_default_context(cafile=str(pki / AUTHORITY))
        self._renew_due()
        self._load()

    async def run(self, events: EventRecorder, about: Object) -> None:
        """Renew until cancelled, and warn with events about an object."""
        while True:
            now = datetime.now(UTC)
            for name, found in self._validities.items():
                if now < found.begin:
                    advice = "this host's clock is behind, or was ahead when the certificate was issued"
                    log.error("certificate not valid yet", file=str(self._pki / name), begins=found.begin.isoformat(), cause=advice)
                if found.ends_soon(now):
                    text = self._warning(name, now)
                    log.warning("certificate expiring", problem=text)
                    events.event(about, "Warning", "CertificateExpiring", text)
            due = [(found.due - now).total_seconds() for name, found in self._validities.items() if name not in self._problems]
            await asyncio.sleep(max(min([*due, CHECK_SECONDS]), 1))
            async with self.writing:
                await asyncio.to_thread(self._renew_due)
                self._load()

    def ends(self) -> dict[str, float]:
        """Return the timestamp at which each certificate expires, by file."""
        return {name: found.end.timestamp() for name, found in self._validities.items()}

    def collect(self) -> Iterator[GaugeMetricFamily]:
        """Yield when each certificate expires."""
        family = GaugeMetricFamily("moorings_certificate_expiration_timestamp_seconds", "When a certificate expires", labels=["file"])
        for name, end in self.ends().items():
            family.add_metric([name], end)
        yield family

    def _renew_due(self) -> None:
        file_set.finish(self._pki)
        validities, errors = {}, {}
        for name in (SERVING, AGENT_CLIENT, ADMIN, AUTHORITY):
            try:
                validities[name] = validity(self._read(name))
                if self._is_due(validities[name], datetime.now(UTC)):
                    self._renew(name)
                    validities[name] = validity(self._read(name))
                    log.info("certificate renewed", file=name, expires=validities[name].end.isoformat())
            except (OSError, ValueError) as error:  # the others are renewed, and the server goes on with what it has
                errors[name] = str(error)
        self._validities, self._problems = validities, errors
        now = datetime.now(UTC)
        problems.report("certificates", "; ".join(self._warning(name, now) for name, found in validities.items() if found.ends_soon(now)))

    def _warning(self, name: str, now: datetime) -> str:
        reason = self._problems.get(name, "not yet tried")
        return f"{self._pki / name} {self._validities[name].describe(now)} and is not renewed: {reason}"

    def _is_due(self, found: Validity, now: datetime) -> bool:
        """One that is not valid yet was renewed while the clock was ahead; a clock from before the authority is itself wrong."""
        return found.due <= now or validity(self._read(AUTHORITY)).begin <= now < found.begin

    def _read(self, name: str) -> bytes:
        text = (self._pki / name).read_bytes()
        return embedded_certificate(text) if name == ADMIN else text

    def _renew(self, name: str) -> None:
        if name == AUTHORITY or self.authority is None:
            raise renewal.NotRenewable("a CA is replaced by `moorings ca rotate`" if name == AUTHORITY else "this server has no ca.key")
        new = renewal.renew(self.authority, self._read(name), datetime.now(UTC))
        if name == ADMIN:
            atomic_files.write(self._pki / name, with_certificate((self._pki / name).read_bytes(), new))
        else:
            file_set.replace(self._pki, {name: new.cert_pem, key_of(name): new.key_pem})

    def _load(self) -> None:
        file_set.finish(self._pki)
        for context, name in ((self.serving, SERVING), (self.to_agents, AGENT_CLIENT)):
            file_set.load_pair(context, self._pki / name, self._pki / key_of(name))


def key_of(name: str) -> str:
    """Return the file of a certificate's key."""
    return name.replace(".crt", ".key")
