"""A node's part in a CA rotation: it trusts the bundle of the cluster's ConfigMap, gets a certificate of the new CA, and reports that."""

import asyncio

from moorings_core.base.log import get_logger
from moorings_core.base.pki.trust_bundle import REACHED, RETIRE, SERVE, TrustBundle
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.resources import NODES
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.kubernetes.kubelet.token_manager import TokenManager
from moorings_core.ports.client import Client

from .certificate_rotation import CertificateRotation

log = get_logger(__name__)


class CaRotation:
    """A component of the agent."""

    def __init__(self, node: str, client: Client, certificates: CertificateRotation) -> None:
        self._node, self._client, self._certificates = node, client, certificates

    async def run(self) -> None:
        """Follow until cancelled. Raises what keeps the node from a phase."""
        config_maps, woken, reached = cluster_file_informer(self._client), asyncio.Event(), None
        config_maps.on_change(lambda old, new: woken.set())
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(config_maps.run())
            while await woken.wait():
                woken.clear()
                wanted = TrustBundle.of(config_maps.get(NAME, NAMESPACE))
                if wanted is not None and wanted != reached:
                    await self._reach(reached := wanted)

    async def _reach(self, wanted: TrustBundle) -> None:
        await self._certificates.trust(wanted.pem)
        if wanted.phase in (SERVE, RETIRE):
            await self._certificates.renew_unless_issued_by(wanted.pem)
        TokenManager.expire_all()
        await self._client.patch(NODES, self._node, "", {"metadata": {"annotations": {REACHED: str(wanted.serial)}}})
        log.info("CA rotation: phase reached", phase=wanted.phase, serial=wanted.serial)
