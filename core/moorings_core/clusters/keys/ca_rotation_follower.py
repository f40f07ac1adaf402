"""A server's part in a CA rotation: it follows the record in the Secret, and reports the phase that it has reached on its Lease."""

import asyncio
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.base.pki import ca_rotation, file_set, renewal
from moorings_core.base.pki.authority import Authority, Certificate
from moorings_core.base.pki.ca_rotation import NAMESPACE, SECRET, Rotation
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.base.pki.kubeconfig import embedded_certificate, with_authority, with_certificate
from moorings_core.base.pki.trust_bundle import certificates_of
from moorings_core.base.supervise import Run, until
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SECRETS
from moorings_core.kubernetes.api.aggregator.proxy_identity import ProxyIdentity
from moorings_core.kubernetes.api.identity_lease import IdentityLease
from moorings_core.kubernetes.api.server import ApiServer
from moorings_core.ports.objects import Object

from .certificates import ADMIN, AGENT_CLIENT, AUTHORITY, SERVING, ServerCertificates, key_of

log = get_logger(__name__)


class CaRotationFollower:
    """A component of the server."""

    def __init__(self, pki: Path, keyring: Keyring, certificates: ServerCertificates, server: ApiServer, lease: IdentityLease) -> None:
        self._pki, self._keyring, self._certificates, self._server, self._lease = pki, keyring, certificates, server, lease
        self._changed, self._in_use = asyncio.Event(), ca_rotation.load(pki)

    async def run(self) -> None:
        """Follow until cancelled. Raises BadRecord, OSError, ApiError."""
        secrets = Informer(self._server.client("system:apiserver"), SECRETS, NAMESPACE, fields=f"metadata.name={SECRET}")
        woken = asyncio.Event()
        secrets.on_change(lambda old, new: woken.set())
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(secrets.run())
            await secrets.synced()
            while True:
                woken.clear()
                async with self._certificates.writing:
                    await self._follow(secrets.get(SECRET, NAMESPACE))
                await woken.wait()

    async def _follow(self, secret: Object | None) -> None:
        await asyncio.to_thread(file_set.finish, self._pki)
        stored = ca_rotation.load(self._pki)
        if (wanted := ca_rotation.newer(secret, stored, self._keyring)) is not None:
            await asyncio.to_thread(self._write, wanted)
        if (present := wanted or stored) is not None:
            await self._use(present)

    async def with_present_keys(self, make: Callable[[], Run]) -> None:
        """Run what is made with the keys, and make it again whenever they change."""
        while True:
            changed = self._changed
            await until(changed, _run(make()))
            if not changed.is_set():
                return

    def _write(self, rotation: Rotation) -> None:
        file_set.replace(self._pki, files_for(rotation, self._pki, datetime.now(UTC)))

    async def _use(self, rotation: Rotation) -> None:
        if rotation != self._in_use:
            self._certificates.reload()
        front_proxy = ProxyIdentity.load_or_create(self._pki / "front-proxy", (self._pki / AUTHORITY).read_bytes())
        await self._server.use_keys(
            self._certificates.serving, self._certificates.to_agents, front_proxy, (self._pki / "sa.key").read_bytes()
        )
        if rotation != self._in_use:
            self._changed.set()
            self._changed, self._in_use = asyncio.Event(), rotation
        self._lease.report(caRotation=rotation.serial)
        log.info("CA rotation: phase reached", phase=rotation.phase, serial=rotation.serial)


async def _run(work: Run) -> None:
    await work()


def files_for(rotation: Rotation, pki: Path, now: datetime) -> dict[str, bytes]:
    """Return the files to replace in the directory pki, from whatever phase a server is in: it may have been off.

    Blocks. Raises OSError, ValueError.
    """
    signing, serving = rotation.signing, rotation.serving
    files = {
        AUTHORITY: rotation.bundle(signing),
        "ca.key": signing[0].ca_key.encode(),
        "sa.key": "".join(each.token_key for each in signing).encode(),
        "front-proxy/ca.crt": "".join(each.front_proxy for each in serving).encode(),
        "front-proxy/ca.key": serving[0].front_proxy_key.encode(),
        ca_rotation.FILE: rotation.dumps(),
    }
    ours = b"".join(set(certificates_of((pki / AUTHORITY).read_bytes())) - set(certificates_of(rotation.others.encode())))
    for name in (SERVING, AGENT_CLIENT):
        if new := _reissued(serving[0].authority(ours), (pki / name).read_bytes(), now):
            files |= {name: new.cert_pem, key_of(name): new.key_pem}
    if (pki / ADMIN).exists():
        config = with_authority((pki / ADMIN).read_bytes(), rotation.bundle(serving))  # join tokens name the first
        new = _reissued(signing[0].authority(ours), embedded_certificate(config), now)
        files[ADMIN] = with_certificate(config, new) if new else config
    return files


def _reissued(authority: Authority, pem: bytes, now: datetime) -> Certificate | None:
    """Return a certificate's successor by a CA; None if it is of that CA already, or of one that is not the cluster's."""
    if renewal.is_issued_by(authority.cert_pem, pem) or not any(renewal.is_issued_by(ca, pem) for ca in certificates_of(authority.former)):
        return None
    return renewal.renew(authority, pem, now)
