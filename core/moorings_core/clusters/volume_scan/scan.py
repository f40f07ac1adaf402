"""Asks the storage drivers of this host for their volumes. A driver's answer is complete, or has an error."""

import asyncio
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES, STORAGE_CLASSES
from moorings_core.config import backends, cluster_map
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.kubernetes.csi_sidecars.class_parameters import for_driver
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError, is_listening
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import Forbidden, MooringsError, reason_of
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.storage import ControlledFromServer
from moorings_core.swaps.storage.controller_service import short_name, with_controller
from moorings_core.swaps.storage.server import stored_config
from moorings_core.volumes.planning.driver_set import NodeDriver, running

from .adoption import FoundVolume

SCAN_SECONDS = 300.0


@dataclass(frozen=True, slots=True)
class Host:
    """The directories of this host's agent and server; None for one that it does not have."""

    node: str
    agent_root: Path | None
    server_data: Path | None


@dataclass(slots=True)
class Answer:
    """What one driver has said. The volumes are by handle."""

    driver: NodeDriver
    is_shared: bool
    is_asked: bool = False
    errors: list[str] = field(default_factory=list)
    volumes: dict[str, FoundVolume] = field(default_factory=dict)

    def report(self) -> Object:
        """Return it as the command prints it."""
        error = "; ".join(dict.fromkeys(self.errors))
        return {"name": self.driver.name, "shared": self.is_shared, "complete": not self.errors, "error": error}


async def scan(client: Client, host: Host) -> Object:
    """Return the host's node, its drivers and their volumes. Raises ApiError, ConfigError."""
    config_map = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    config = await stored_config(client, config_map)
    cluster = uid_of(await client.get(NAMESPACES, "kube-system"))
    scanner = Scanner(client, host, config, cluster, (await client.list(STORAGE_CLASSES)).items)
    drivers = running(config.storage, kept_drivers(config_map))
    answers = await asyncio.gather(*map(scanner.ask, drivers.values()))
    return {
        "node": host.node,
        "drivers": [answer.report() for answer in answers if answer.is_asked or answer.errors],
        "volumes": [volume.report() for answer in answers for volume in answer.volumes.values()],
    }


@dataclass(frozen=True, slots=True)
class Scanner:
    """Finds each driver's controller on this host, and asks it once for each of its classes."""

    client: Client
    host: Host
    config: ClusterConfig
    cluster: str
    classes: Sequence[Object]

    async def ask(self, driver: NodeDriver) -> Answer:
        """Return a driver's answer, which is empty if another host has to be asked."""
        answer = Answer(driver, is_shared=driver.declared.controller_in_server)
        try:
            if driver.declared.controller_in_server:
                await self._ask_server(answer)
            elif self.host.agent_root is not None:
                await self._ask_agent(answer, self.host.agent_root)
            elif isinstance(backends.registered("storage", driver.backend), ControlledFromServer):
                await self._ask_own_controller(answer)
        except* (MooringsError, OSError) as failures:
            answer.errors += map(reason_of, failures.exceptions)
        return answer

    async def _ask_server(self, answer: Answer) -> None:
        if self.host.server_data is None:
            return
        with short_name(self.host.server_data / "csi" / answer.driver.name) as directory:
            if not await is_listening(directory / "csi.sock"):
                return  # another server has the Lease
            async with CsiClient(directory / "csi.sock") as connection:
                await self._list(answer, connection)

    async def _ask_agent(self, answer: Answer, root: Path) -> None:
        with short_name(root) as directory:
            socket = directory / "plugins" / answer.driver.name / "csi.sock"
            if not await is_listening(socket):
                raise MooringsError("it does not run on this node: see `moorings cluster status`")
            async with CsiClient(socket) as connection:
                place = await connection.call("NodeGetInfo")
                answer.is_shared = place.node_id not in place.accessible_topology.segments.values()
                with suppress(Forbidden):  # a server can read the Secret, and lists these volumes
                    await self._list(answer, connection)

    async def _ask_own_controller(self, answer: Answer) -> None:
        answer.is_shared = True
        directory = Path(tempfile.mkdtemp(prefix="moorings-scan-"))
        try:
            await with_controller(self.client, self.config, answer.driver, directory, lambda driver: self._list(answer, driver.client))
        finally:
            _remove_empty(directory)

    async def _list(self, answer: Answer, connection: CsiClient) -> None:
        name = answer.driver.name
        classes = [each for each in self.classes if each["provisioner"] == name]
        requests = [(each, await self._credentials(answer.driver, each)) for each in classes]
        for storage_class, credentials in requests or [({}, {})]:
            parameters = for_driver(storage_class.get("parameters") or {})
            try:
                listing = await connection.call("ScanVolumes", SCAN_SECONDS, parameters=parameters, secrets=credentials)
            except CsiError as error:
                if error.code == "UNIMPLEMENTED":
                    return  # a foreign driver
                answer.errors.append(error.message)
                continue
            answer.is_asked = True
            for entry in listing.entries:
                earlier = answer.volumes.get(entry.volume.volume_id)
                reaching = list(earlier.classes) if earlier else []
                if storage_class:
                    reaching.append(storage_class)
                answer.volumes[entry.volume.volume_id] = FoundVolume(name, entry, reaching, self.cluster, answer.is_shared)

    async def _credentials(self, driver: NodeDriver, storage_class: Object) -> dict[str, str]:
        """A Secret that only has a passphrase is not needed, and may be lost."""
        if not any(parameter.secret and not parameter.secret.only_if for parameter in driver.declared.parameters):
            return {}
        try:
            secret = csi_secrets.reference(csi_secrets.PROVISIONER, storage_class.get("parameters") or {}, {})
        except ValueError:
            return {}  # it depends on the claim: the driver falls back on its own
        return await secrets.read(self.client, secret)


def _remove_empty(directory: Path) -> None:
    """Never recursively: an interrupted controller may have left the volumes mounted below it."""
    (directory / "csi.sock").unlink(missing_ok=True)
    for path in (*directory.iterdir(), directory):
        with suppress(OSError):
            path.rmdir()
