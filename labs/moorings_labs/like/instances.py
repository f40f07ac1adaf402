"""Keeps the lab's machines and the cloud's instances the same.

A new instance becomes a bare machine, and a node of the lab becomes an instance. Stopping or deleting an instance cuts the power at once,
as the cloud does to a guest that ignores the request to shut down. A machine that `moorings node poweroff` has hit stays off while the
API calls it running, like one that has crashed.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import NamedTuple

from moorings_core.base import atomic_files
from moorings_core.ports.cluster import LabNode
from moorings_labs import journal, platform_record
from moorings_labs.host import cgroups
from moorings_labs.image import golden_image
from moorings_labs.lab import Lab, find_lab
from moorings_labs.layout import BrokenState, Layout
from moorings_labs.lifecycle import add_remove_node, lab_lifecycle
from moorings_labs.lifecycle.locks import locked
from moorings_labs.node import node_namespaces, node_overrides, node_processes, seed
from moorings_labs.platform_record import DAEMON, BareMachine
from moorings_labs.rootless import mode as rootless

from . import gateway
from .cloud_state import Cloud, Instance
from .sites import is_in_cloud

FORMAT = 1


class Known(NamedTuple):
    """The instance that a machine stands for, and the last of its boots that was carried out."""

    id: str
    boot: str


class Instances:
    """Every step is recorded after it is done and can be repeated."""

    def __init__(self, layout: Layout, cloud: Cloud) -> None:
        self._layout = layout
        self._cloud = cloud
        self._file = layout.node_root(DAEMON) / "machines.json"
        self._known: dict[str, Known] = {}
        if self._file.exists():
            self._load()

    def _load(self) -> None:
        record = json.loads(self._file.read_bytes())
        if record["format"] != FORMAT:
            raise BrokenState(f"{self._file} has format {record['format']}: use the release of moorings that created the lab")
        self._known = {name: Known(*fields) for name, fields in record["machines"].items()}

    def adopt(self, lab: Lab) -> None:
        """Give new nodes of the lab their instances, spread over the zones, and delete those of nodes that were removed."""
        zones = self._cloud.zones
        present = {instance.name: instance for instance in self._cloud.state().instances}
        own = [plan for plan in lab.plans if is_in_cloud(lab, plan.node.name)]
        for plans in ([plan for plan in own if plan.is_server], [plan for plan in own if not (plan.is_server or plan.is_bare)]):
            for index, plan in enumerate(plans):
                name = plan.node.name
                if name not in self._known:
                    if name not in present:
                        zone = zones[(-1 - index if plan.is_server else index) % len(zones)]
                        self._cloud.add_node(name, plan.address, zone, is_server=plan.is_server)
                    (instance,) = (instance for instance in self._cloud.state().instances if instance.name == name)
                    self._record(name, Known(instance.id, instance.boot))
        for name in self._known.keys() - lab.addresses.keys():
            if name in present and present[name].id == self._known[name].id:
                self._cloud.remove(present[name])
            self._record(name, None)

    def halt_ended(self, before: Sequence[Instance], after: Sequence[Instance]) -> None:
        """Freeze the machines whose boot has just ended, until `follow` cuts their power. It takes no lock, so a double may call it.

        A cloud reports a stop only once the guest is off. Otherwise a client that starts it again at once would log in to the old boot.
        """
        if rootless.lacks_cgroups():
            return
        running = {Known(instance.id, instance.boot) for instance in after}
        for instance in before:
            boot = Known(instance.id, instance.boot)
            has_booted = bool(instance.boot) and self._known.get(instance.name) == boot
            if has_booted and boot not in running:
                with suppress(OSError):  # powered off meanwhile
                    cgroups.freeze(self._layout.cgroup, instance.name)

    def follow(self, instances: Sequence[Instance], zones_down: Collection[str]) -> None:
        """Create, start, stop and remove machines. Raises LabError while a command changes the lab, NodeError, NetworkError."""
        ids = {instance.name: instance.id for instance in instances}
        for name in [name for name, known in self._known.items() if ids.get(name) != known.id]:
            self._remove(name)
        for instance in instances:
            if instance.name not in self._known and instance.boot:
                self._create(instance)
        starting = []
        for instance in (instance for instance in instances if instance.name in self._known):
            boot = "" if instance.zone in zones_down else instance.boot
            is_new_boot = boot != self._known[instance.name].boot
            if (is_new_boot or not boot) and node_processes.pid_of(self._layout, instance.name):
                asyncio.run(lab_lifecycle.power_off(find_lab(self._layout.name), instance.name))
            if is_new_boot and boot:
                starting.append(instance)
            elif is_new_boot:
                self._record(instance.name, Known(instance.id, ""))
            elif boot:
                self._update_guest(instance)
        if starting:
            asyncio.run(self._start(starting))

    def _create(self, instance: Instance) -> None:
        with locked(self._layout.name):
            lab = find_lab(self._layout.name)
            assert lab.platform is not None
            machine = BareMachine(instance.guest.hostname or instance.name, instance.nic)
            platform_record.save(self._layout, lab.platform.with_machine(instance.name, machine))
            add_remove_node.with_address(lab.state, instance.name).save(self._layout)
            overrides = node_overrides.load(self._layout).without(instance.name)
            node_overrides.save(self._layout, overrides.with_node(LabNode(instance.name, roles=())))
        self._record(instance.name, Known(instance.id, ""))

    def _remove(self, name: str) -> None:
        with locked(self._layout.name):
            lab = find_lab(self._layout.name)
            if name in lab.addresses:
                asyncio.run(add_remove_node.leave(lab, name))
                journal.append(self._layout, "power", f"{name} is deleted")
        self._record(name, None)

    async def _start(self, instances: Sequence[Instance]) -> None:
        with locked(self._layout.name):
            lab = find_lab(self._layout.name)
            await lab_lifecycle.connect(lab, {instance.name for instance in instances}, 60)
            gateway.connect(lab)
            prepared = golden_image.directory()

            def start(instance: Instance) -> None:
                plan = lab.plan(instance.name)
                self._write_guest(instance, is_bare=plan.is_bare)
                lab_lifecycle.start_machine(plan, prepared)
                journal.append(self._layout, "power", f"{instance.name} is powered on")
                if plan.is_bare:
                    self._cloud.publish_host_key(instance, seed.host_key(self._layout, instance.name))

            results = await asyncio.gather(*(asyncio.to_thread(start, instance) for instance in instances), return_exceptions=True)
        for instance, error in zip(instances, results, strict=True):
            if error is None:
                self._record(instance.name, Known(instance.id, instance.boot))
        for error in filter(None, results):
            raise error

    def _write_guest(self, instance: Instance, *, is_bare: bool) -> bool:
        """Return whether the users have changed."""
        if not is_bare:
            return False
        seed.set_startup_script(self._layout, instance.name, instance.guest.startup_script, once=instance.guest.runs_script_once)
        return seed.set_users(self._layout, instance.name, instance.guest.keys)

    def _update_guest(self, instance: Instance) -> None:
        has_new_users = self._write_guest(instance, is_bare=seed.directory(self._layout, instance.name).exists())
        if has_new_users and node_processes.pid_of(self._layout, instance.name):
            seed.apply_users(node_namespaces.enter(self._layout, instance.name))

    def _record(self, name: str, known: Known | None) -> None:
        self._known = {other: entry for other, entry in (self._known | {name: known}).items() if entry}
        atomic_files.write(self._file, json.dumps({"format": FORMAT, "machines": self._known}).encode())
