"""The sidecars of one driver whose controller runs in the server (`ports.storage`). Nodes keep only what needs a mounted volume."""

import asyncio
from dataclasses import dataclass

from moorings_core.client.events import EventRecorder
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object

from .central_provisioner import CentralProvisioner
from .claim_recorder import ClaimRecorder
from .external_attacher import Attacher
from .external_resizer import Resizer
from .on_demand_snapshotters import OnDemandSnapshotters
from .orphaned_volumes import OrphanedVolumes
from .reclaimer import Reclaimer
from .sidecars import SYNC_SECONDS
from .volume_modifier import Modifier


@dataclass(frozen=True, slots=True)
class CentralAssignment:
    """The server answers for every volume of its driver, wherever it is."""

    own: Driver

    @property
    def drivers(self) -> dict[str, Driver]:
        """The one driver, by name."""
        return {self.own.name: self.own}

    def driver(self, name: str) -> Driver | None:
        """Return the driver if it has this name."""
        return self.own if name == self.own.name else None

    def leads(self, driver: Driver) -> bool:
        """Always: a Lease keeps the other servers out."""
        return True

    def answers_for(self, volume: Object) -> Driver | None:
        """Return the driver if the PersistentVolume is of it."""
        return self.driver((volume["spec"].get("csi") or {}).get("driver", ""))


async def run_sidecars(client: Client, driver: Driver) -> None:
    """Provision, attach, resize, snapshot and delete the volumes of a driver until cancelled."""
    assignment = CentralAssignment(driver)
    events = EventRecorder(client, driver.name)
    provisioner = CentralProvisioner(client, assignment, events)
    claims, volumes = provisioner.claims, provisioner.volumes
    reclaimer = Reclaimer(client, assignment, volumes, events)
    resizer = Resizer(client, assignment, assignment, None, events)
    modifier = Modifier(client, assignment, events)
    attacher = Attacher(client, assignment, volumes)
    snapshots = OnDemandSnapshotters(client, assignment, claims, volumes, events)
    recorder = ClaimRecorder(client, assignment, claims, volumes)
    recorder.listen()
    provisioner.listen()
    reclaimer.listen()
    attacher.listen()
    resizer.listen(claims, volumes)
    modifier.listen(claims, volumes)
    informers = (claims, volumes, provisioner.classes, provisioner.nodes, provisioner.csi_nodes, attacher.attachments)
    async with asyncio.TaskGroup() as tasks:
        for informer in informers:
            tasks.create_task(informer.run())
        for informer in informers:
            await informer.synced(SYNC_SECONDS)
        for worker in (events, provisioner.work, reclaimer.work, resizer.work, modifier.work, attacher.work, attacher.held.work):
            tasks.create_task(worker.run())
        tasks.create_task(recorder.work.run())
        tasks.create_task(OrphanedVolumes(assignment, assignment, volumes).run())
        if "CREATE_DELETE_SNAPSHOT" in driver.controller:
            tasks.create_task(snapshots.run_single())
        if "CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT" in driver.in_groups:
            tasks.create_task(snapshots.run_groups())
