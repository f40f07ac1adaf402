"""The functions of upstream's CSI sidecar containers, for every driver that registers on this node.

    external-provisioner   provisioning, deletion of released volumes, storage capacities
    external-attacher      VolumeAttachments
    external-resizer       expansion, and changes of VolumeAttributesClasses
    external-snapshotter   VolumeSnapshots and VolumeGroupSnapshots

In addition: claim records, a check for orphaned volumes, and the kubelet's volume statistics and limits, which need the same objects.

All share one list and one watch of each kind. What is rare (attachments, snapshots) is watched once a driver needs it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from importlib import import_module
from typing import TYPE_CHECKING

from moorings_core.client.events import EventRecorder
from moorings_core.kubernetes.kubelet.csi.dead_volumes import DeadVolumes
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver, PluginWatcher
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.csi.volume_limits import VolumeLimits
from moorings_core.kubernetes.kubelet.csi.volume_stats import VolumeStats
from moorings_core.ports.client import Client

from .claim_recorder import ClaimRecorder
from .data_sources import DataSources
from .driver_assignment import DriverAssignment
from .external_provisioner import Provisioner
from .external_resizer import Resizer
from .on_demand_snapshotters import OnDemandSnapshotters
from .orphaned_volumes import OrphanedVolumes
from .reclaimer import Reclaimer
from .storage_capacity import CapacityController
from .volume_modifier import Modifier

if TYPE_CHECKING:
    from .external_attacher import Attacher

SYNC_SECONDS = 600.0


class Sidecars:
    """Runs them all on one set of informers."""

    def __init__(
        self, client: Client, plugins: PluginWatcher, reach: DriverAssignment, mounted: CsiMounter | None, node: str, events: EventRecorder
    ) -> None:
        """mounted None: beside another kubelet, which looks after what is mounted."""
        self._plugins, self._assignment = plugins, reach
        self._provisioner = Provisioner(client, reach, DataSources(client), node, events)
        self._reclaimer = Reclaimer(client, reach, self._provisioner.volumes, events)
        self._recorder = ClaimRecorder(client, reach, self._provisioner.claims, self._provisioner.volumes)
        self._client = client
        self._attacher: Attacher | None = None
        self._resizer = Resizer(client, reach, plugins, mounted, events)
        self._modifier = Modifier(client, reach, events)
        self._capacities = CapacityController(client, reach, plugins, node)
        self._orphans = OrphanedVolumes(reach, plugins, self._provisioner.volumes)
        self._of_kubelet: list[Callable[[], Coroutine[None, None, None]]] = []
        if mounted is not None:
            stats = VolumeStats(mounted, self._provisioner.volumes, events)
            mounted.on_mounted.append(lambda claim: stats.ask_soon())
            self._of_kubelet = [
                stats.run,
                DeadVolumes(client, mounted, node, events).run,
                mounted.run,
                VolumeLimits(reach.csi_drivers, plugins).run,
            ]
        self._snapshots = OnDemandSnapshotters(client, reach, self._provisioner.claims, self._provisioner.volumes, events)

    async def run(self) -> None:
        """Run until cancelled."""
        made = self._provisioner
        made.listen()
        self._reclaimer.listen()
        self._recorder.listen()
        self._plugins.on_registered.append(self._look_again)
        self._plugins.on_gone.append(self._capacities.enqueue_all)
        self._assignment.on_leading.append(self._look_again)
        self._resizer.listen(made.claims, made.volumes)
        self._modifier.listen(made.claims, made.volumes)
        self._capacities.listen(made.classes, made.volumes)
        async with asyncio.TaskGroup() as tasks:
            informers = (made.claims, made.volumes, made.classes, *self._assignment.informers)
            for informer in informers:
                tasks.create_task(informer.run())
            for informer in informers:
                await informer.synced(SYNC_SECONDS)
            tasks.create_task(self._assignment.run())
            for work in (made.work, self._reclaimer.work, self._resizer.work, self._modifier.work, self._recorder.work):
                tasks.create_task(work.run())
            tasks.create_task(self._capacities.run())
            tasks.create_task(self._orphans.run())
            for run in self._of_kubelet:
                tasks.create_task(run())
            tasks.create_task(self._once(self._is_attached, self._attach))
            tasks.create_task(self._once(lambda driver: "CREATE_DELETE_SNAPSHOT" in driver.controller, self._snapshots.run_single))
            tasks.create_task(
                self._once(lambda driver: "CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT" in driver.in_groups, self._snapshots.run_groups)
            )

    def _look_again(self) -> None:
        makers = (self._provisioner, self._reclaimer, self._resizer, self._modifier, self._capacities)
        for worker in (*makers, self._snapshots, self._recorder):
            worker.enqueue_all()
        if self._attacher is not None:
            self._attacher.enqueue_all()

    async def _once(self, needed: Callable[[Driver], bool], run: Callable[[], Awaitable[None]]) -> None:
        """Run something from the moment on that a driver here needs it."""
        news = asyncio.Event()
        self._plugins.on_registered.append(news.set)
        self._assignment.csi_drivers.on_change(lambda old, new: news.set())
        while not any(needed(driver) for driver in self._plugins.drivers.values()):
            await news.wait()
            news.clear()
        await run()

    def _is_attached(self, driver: Driver) -> bool:
        return bool(driver.controller) and self._assignment.csi_drivers.spec(driver.name).get("attachRequired") is not False

    async def _attach(self) -> None:
        await asyncio.to_thread(import_module, f"{__package__}.external_attacher")  # drivers of a node's own disks never need it
        from .external_attacher import Attacher

        self._attacher = attacher = Attacher(self._client, self._assignment, self._provisioner.volumes)
        attacher.listen()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(attacher.attachments.run())
            await attacher.attachments.synced(SYNC_SECONDS)
            tasks.create_task(attacher.work.run())
            tasks.create_task(attacher.held.work.run())
