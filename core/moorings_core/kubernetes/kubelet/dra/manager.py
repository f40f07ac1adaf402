"""The DRA manager: a pod's claims from before its sandbox until its end, with events and the pod's status.

Source: upstream's pkg/kubelet/cm/dra/manager.go; kubelet.go (SyncTerminatingPod) for the order at a pod's end.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from pathlib import Path

from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers.pod_claims import claim_names, extended_claim, used_claims
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.kubernetes.kubelet.containers import container_named, containers_of
from moorings_core.kubernetes.kubelet.pod_phase import FINAL
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, name_of, uid_of

from .checkpoint import ClaimState, Device
from .claims import Claims
from .drivers import Drivers
from .health import DeviceId, HealthCache
from .plugin import DraPlugin

log = get_logger(__name__)
FIRST_RETRY_SECONDS = 0.25
MAX_RETRY_SECONDS = 15.0
REPEAT_SECONDS = 30.0
"""How often the same failure has an event"""
HEALTH = "allocatedResourcesStatus"


class DraManager:
    """The claims and drivers of one node. changed(uid): a pod is to be synced."""

    def __init__(self, client: Client, node: str, directory: Path, events: EventRecorder, changed: Callable[[str], None]) -> None:
        self._events, self._changed = events, changed
        self._health = HealthCache(self._health_changed)
        self.drivers = Drivers(client, node, self._health)
        self.claims = Claims(client, self.drivers, directory)
        self._delays: dict[str, float] = {}
        """The back-off of the pods whose claims could not be prepared"""

    def register(self, name: str, endpoint: Path, services: Sequence[str]) -> DraPlugin:
        """Register an instance of a driver, and sync the pods that may wait for it. Raises DraError."""
        plugin = self.drivers.register(name, endpoint, services)
        for uid in {*self._delays, *self.claims.pods()}:
            self._changed(uid)
        return plugin

    def knows(self, uid: str) -> bool:
        """Whether anything is kept of a pod."""
        return uid in self._delays or bool(self.claims.held_by(uid))

    async def prepare(self, pod: Object, *, new_sandbox: bool) -> Mapping[str, tuple[str, ...]] | float:
        """Return the CDI devices of each container, or after a failure the seconds until the next attempt.

        In a sandbox that has its claims, containers restart from the checkpoint, also while the driver is away.
        """
        uid = uid_of(pod)
        try:
            await self.claims.load()
            if new_sandbox or not _is_prepared(pod, self.claims.held_by(uid)):
                await self.claims.prepare(pod)
        except (MooringsError, OSError) as error:
            return self._failed(pod, error)
        self._delays.pop(uid, None)
        held = self.claims.held_by(uid)
        return {container["name"]: cdi_devices(devices_of(pod, container, held)) for container in containers_of(pod)}

    async def unprepare(self, uid: str, pod: Object | None) -> None:
        """Release the claims of a pod that has stopped. Raises MooringsError, OSError."""
        self._delays.pop(uid, None)
        try:
            await self.claims.load()
            await self.claims.unprepare(uid)
        except (MooringsError, OSError) as error:
            if pod is not None:
                text = f"Failed to unprepare dynamic resources: {error}"
                self._events.event(pod, "Warning", "FailedUnprepareDynamicResources", text, every=REPEAT_SECONDS)
            raise

    def with_devices(self, pod: Object, status: Object, before: Object) -> Object:
        """Return a status with the health of devices, and without a final phase while claims are held: that would deallocate them."""
        held = self.claims.held_by(uid_of(pod))
        if status["phase"] in FINAL and (held or not self.claims.is_loaded):
            status = {**status, "phase": before.get("phase") or "Pending"}
        for kind in status.keys() & {"initContainerStatuses", "containerStatuses"}:
            last = {each["name"]: each.get(HEALTH) for each in before.get(kind) or ()}
            status = {**status, kind: [self._with_health(pod, each, held, last.get(each["name"])) for each in status[kind]]}
        return status

    def _with_health(self, pod: Object, status: Object, held: Mapping[str, ClaimState], last: list[Object] | None) -> Object:
        """A pod that has ended keeps the last health: it may say why."""
        devices = devices_of(pod, container_named(pod, status["name"]) or {"name": ""}, held)
        found = resource_statuses(devices, lambda device: self._health.get(device.driver, (device.pool, device.name))) or last
        return {**status, HEALTH: found} if found else status

    def _health_changed(self, driver: str, devices: Collection[DeviceId]) -> None:
        for claim in self.claims if devices else ():
            if any(device.driver == driver and (device.pool, device.name) in devices for device in claim.devices or ()):
                for uid in claim.pods:
                    self._changed(uid)

    def _failed(self, pod: Object, error: Exception) -> float:
        uid, text = uid_of(pod), f"Failed to prepare dynamic resources: {error}"
        self._events.event(pod, "Warning", "FailedPrepareDynamicResources", text, every=REPEAT_SECONDS)
        log.warning("preparing claims failed, retrying", pod=name_of(pod), error=str(error))
        self._delays[uid] = Backoff(FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS).after(self._delays.get(uid, 0))
        return self._delays[uid]


def _is_prepared(pod: Object, held: Mapping[str, ClaimState]) -> bool:
    return bool(held) and all(name in held and held[name].devices is not None for name in used_claims(pod))


def devices_of(pod: Object, container: Object, claims: Mapping[str, ClaimState]) -> dict[str, list[Device]]:
    """Return a container's devices by the names that allocatedResourcesStatus has for its claims. claims: the pod's, by name.

    Source: upstream's pkg/kubelet/cm/dra/manager.go, GetResources and UpdateAllocatedResourcesStatus.
    """
    return {
        shown: [device for device in claims[name].devices or () if _serves(device, request)]
        for shown, name, request in _uses(pod, container)
        if name in claims
    }


def cdi_devices(devices: Mapping[str, list[Device]]) -> tuple[str, ...]:
    """Return the CDI names of a container's devices, each once."""
    return tuple(dict.fromkeys(name for listed in devices.values() for device in listed for name in device.cdi_ids))


def resource_statuses(devices: Mapping[str, list[Device]], health: Callable[[Device], Object]) -> list[Object]:
    """Return the allocatedResourcesStatus of a container."""
    return [{"name": name, "resources": _resources(listed, health)} for name, listed in devices.items() if listed]


def _uses(pod: Object, container: Object) -> Iterator[tuple[str, str, str]]:
    """Yield (name in the status, claim, request or "") for what a container asks for."""
    names, extended, resources = claim_names(pod), extended_claim(pod), container.get("resources") or {}
    for use in resources.get("claims") or ():
        request = use.get("request") or ""
        yield f"claim:{use['name']}" + (f"/{request}" if request else ""), names.get(use["name"]) or "", request
    for mapping in extended.get("requestMappings") or ():
        if mapping["containerName"] == container["name"] and (resources.get("requests") or {}).get(mapping["resourceName"], "0") != "0":
            yield f"claim:{extended['resourceClaimName']}/{mapping['requestName']}", extended["resourceClaimName"], mapping["requestName"]


def _serves(device: Device, request: str) -> bool:
    """A driver may name a subrequest, REQUEST/SUBREQUEST, where a container names the request."""
    return not request or not device.requests or any(request in (each, each.partition("/")[0]) for each in device.requests)


def _resources(devices: list[Device], health: Callable[[Device], Object]) -> list[Object]:
    """The API takes each resourceID once. Of devices that share one, an unhealthy one is shown."""
    found: dict[str, Object] = {}
    for device in devices:
        identity, reported = next(iter(device.cdi_ids), f"{device.driver}/{device.pool}/{device.name}"), health(device)
        if identity not in found or reported["health"] == "Unhealthy":
            found[identity] = {"resourceID": identity, **reported}
    return list(found.values())
