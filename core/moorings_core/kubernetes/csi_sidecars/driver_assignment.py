"""Driver assignment: which agent calls the controller methods of a CSI driver for a volume.

Every driver that registers here and serves the controller methods on its socket is used.

A volume that only some nodes can reach is worked on by an agent there. Of several agents that could, the one of the first live node
by name does it: two that think so for a moment do no harm, for CSI calls are idempotent and writes name the version they are of.
A driver whose own sidecars run (external-provisioner and its kin) is left to them. They are seen where they are pods of this node
that use the socket which the driver registered; of others the CSIDriver tells:
    metadata: {annotations: {storage.moorings.dev/sidecars: own}}
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

from moorings_core.base.scheme.selectors import Requirement
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CSI_NODES, NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver, PluginWatcher
from moorings_core.ports.client import Client
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, annotations_of, key_of, labels_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.ports.storage import SIDECARS

from .sidecar_detection import OwnSidecars

SETTLE_SECONDS = 0.2


class Assignment(Protocol):
    """What a process answers for: an agent (`DriverAssignment`), or the server (`central_sidecars`)."""

    def driver(self, name: str) -> Driver | None:
        """Return a driver whose controller this process may call."""

    def leads(self, driver: Driver) -> bool:
        """Whether this process acts for all that reach the same volumes."""

    def answers_for(self, volume: Object) -> Driver | None:
        """Return the driver of a PersistentVolume if this process is to work on it."""


class HasDrivers(Protocol):
    """The drivers that a process is connected to."""

    @property
    def drivers(self) -> Mapping[str, Driver]:
        """By name."""


class DriverAssignment:
    """What this node's agent answers for."""

    def __init__(self, client: Client, plugins: PluginWatcher, csi_drivers: CsiDriverLister, node: str) -> None:
        self._plugins, self._node = plugins, node
        self.own_sidecars = OwnSidecars()
        self.csi_drivers = csi_drivers
        self._csi_nodes, self._nodes = Informer(client, CSI_NODES), SharedInformer(client, NODES, labels=REAL_NODES)
        self.informers = (self.csi_drivers, self._csi_nodes, self._nodes)
        self._candidates: dict[str, _Candidates] = {}
        """By driver, from the first question on; kept while a driver is gone, as it usually comes back"""
        self._moved = asyncio.Event()
        self.on_leading: list[Callable[[], None]] = []
        """Called when this agent begins to lead: what the leader before it has left undone is looked at again."""
        self._csi_nodes.on_change(self._node_changed)
        self._nodes.on_change(lambda old, new: self._node_changed(old, new) if _place(old) != _place(new) else None)
        plugins.on_registered.append(self._moved.set)
        plugins.on_gone.append(self._moved.set)
        self.own_sidecars.on_changed.append(self._moved.set)

    async def run(self) -> None:
        """Track the leader of each driver until cancelled."""
        led: set[str] = set()
        while True:
            await self._moved.wait()
            await asyncio.sleep(SETTLE_SECONDS)
            self._moved.clear()
            leads = {name for name, driver in self._plugins.drivers.items() if self.driver(name) and self.leads(driver)}
            if leads - led:
                for call in self.on_leading:
                    call()
            led = leads

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        name = key_of(new or old or {}).name
        for candidates in self._candidates.values():
            candidates.note(name, self._may_lead(name, candidates.driver))
        self._moved.set()

    def driver(self, name: str) -> Driver | None:
        """Return a driver that is registered here, makes volumes, and has no sidecars of its own."""
        found = self._plugins.drivers.get(name)
        if found is None or not found.controller or self._has_sidecars(found):
            return None
        return found

    def leads(self, driver: Driver) -> bool:
        """Whether this agent acts for all nodes that reach the same volumes."""
        if self._node in driver.topology.values():
            return True  # a segment that is the node's own name: nobody else reaches these volumes
        candidates = self._candidates.get(driver.name)
        if candidates is None or candidates.driver.topology != driver.topology:
            candidates = self._candidates[driver.name] = _Candidates(driver, self._node)
            for key in self._csi_nodes.items:
                candidates.note(key.name, self._may_lead(key.name, driver))
        return candidates.leads()

    def answers_for(self, volume: Object) -> Driver | None:
        """Return the driver of a PersistentVolume if this agent is to work on it."""
        driver = self.driver((volume["spec"].get("csi") or {}).get("driver", ""))
        if driver is None or not is_reachable(volume, driver.topology) or not self.leads(driver):
            return None
        return driver

    def _has_sidecars(self, driver: Driver) -> bool:
        declared = self.csi_drivers.get(driver.name)
        declares = declared is not None and annotations_of(declared).get(SIDECARS) == "own"
        return declares or self.own_sidecars.work_at(driver.client.socket)

    def _may_lead(self, name: str, driver: Driver) -> bool:
        """Whether a node is alive, with the same driver in the same place."""
        csi_node, node = self._csi_nodes.get(name), self._nodes.get(name)
        if csi_node is None or node is None or not is_ready(node):
            return False
        labels: Mapping[str, str] = labels_of(node)
        registered = any(d["name"] == driver.name for d in csi_node["spec"].get("drivers") or ())
        return registered and all(labels.get(k) == v for k, v in driver.topology.items())


class _Candidates:
    """The nodes that may lead for a driver, as one node sees them: those before it by name, and the rest."""

    def __init__(self, driver: Driver, own: str) -> None:
        self.driver, self._own = driver, own
        self._before, self._rest = set[str](), set[str]()

    def note(self, name: str, may_lead: bool) -> None:
        names = self._before if name < self._own else self._rest
        (names.add if may_lead else names.discard)(name)

    def leads(self) -> bool:
        """Whether the own node is the first, or there is none."""
        return not self._before and (self._own in self._rest or not self._rest)


def _place(node: Object | None) -> tuple[object, ...]:
    """Return the parts of a node that decide on leadership."""
    return (is_ready(node), node["metadata"].get("labels")) if node is not None else ()


def is_reachable(volume: Object, topology: Mapping[str, str]) -> bool:
    """Whether a volume's node affinity, as far as it is of a driver's topology, admits a place."""
    terms = ((volume["spec"].get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms")
    return not terms or any(_admits(term.get("matchExpressions") or (), topology) for term in terms)


def _admits(expressions: Sequence[Object], topology: Mapping[str, str]) -> bool:
    """Whether expressions hold in a place; those on other labels (host names of volumes made by hand) say nothing about the driver."""
    wanted = (Requirement(e["key"], e["operator"], frozenset(e.get("values") or ())) for e in expressions if e["key"] in topology)
    return all(requirement.matches(topology) for requirement in wanted)
