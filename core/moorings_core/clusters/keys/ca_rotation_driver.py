"""Leads a CA rotation through its phases: publishes each to the servers, then to the nodes, and waits until they have reached it.

Its state is the servers' record, so it can be interrupted anywhere, and run again on any server.
"""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import TypeVar

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.base.pki import ca_rotation
from moorings_core.base.pki.ca_rotation import NAMESPACE, SECRET, Rotation
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.pki.trust_bundle import REACHED, TrustBundle
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.client.admin_client import connected
from moorings_core.client.http import HttpClient
from moorings_core.client.informer import Informer
from moorings_core.client.paging import PAGE, pages_of
from moorings_core.client.resources import CONFIG_MAPS, NODES, PODS, SECRETS
from moorings_core.config import cluster_map
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.api.identity_lease import address_of, list_live_leases, status_of
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError, NotFound, ServerTimeout, ServiceUnavailable
from moorings_core.ports.objects import Object, annotations_of, key_of, name_of, resource_version_of
from moorings_core.ports.simulation import REAL_NODES

from .certificates import ADMIN, signing_authority

T = TypeVar("T")
POLL_SECONDS = 0.25
"""For the Leases of servers: they are few, and one that ages causes no event"""
NO_ANSWER = "(the API does not answer)"
NEEDED = (ADMIN, "ca.key", "sa.key", "encryption.json")


class RotationRefused(MooringsError):
    """A precondition of the next phase does not hold. The phases that were reached stay, and the command can be run again."""


class RotationTimeout(MooringsError):
    """Servers or nodes have not reached a phase in time."""

    exit_code = 3


class CaRotationDriver:
    """wait: seconds for each phase. Each request has a client of its own: the administrator's kubeconfig changes on the way."""

    def __init__(self, pki: Path, wait: float) -> None:
        if missing := next((pki / name for name in NEEDED if not (pki / name).exists()), None):
            raise RotationRefused(f"{missing} does not exist: run this on a server with the CA's key, or give its --data")
        if signing_authority(pki) is None:
            raise RotationRefused(f"{pki}/ca.key is not an elliptic-curve key: a CA of your own has to be replaced by hand")
        self._pki, self._wait, self._keyring = pki, wait, Keyring.load_or_create(pki / "encryption.json")
        self._record = ca_rotation.load(pki)
        self._version = ""

    async def phase(self) -> str:
        """Return the phase that was published last, "" before the first rotation. Raises BadRecord, ApiError."""
        with suppress(NotFound):
            secret = await self._ask(lambda client: client.get(SECRETS, SECRET, NAMESPACE))
            self._record = ca_rotation.newer(secret, self._record, self._keyring) or self._record
            self._version = resource_version_of(secret)
        return self._record.phase if self._record else ""

    async def require_upgraded(self) -> None:
        """Raise RotationRefused if a server or an agent runs a release that is too old."""
        if refusal := await self._ask(version_skew.refusal):
            raise RotationRefused(refusal)

    async def begin(self) -> None:
        """Publish the first phase of a new rotation, once the one before has ended everywhere."""
        await self.require_upgraded()
        if self._record is not None:
            await self.resume()
        await self._publish(ca_rotation.begin(self._pki, self._record.serial + 1 if self._record else 1, datetime.now(UTC)))

    async def resume(self) -> None:
        """Publish the present phase again."""
        await self._publish(self._present)

    async def advance(self) -> None:
        """Publish the next phase."""
        await self._publish(self._present.next(datetime.now(UTC)))

    async def nodes_not_waited_for(self) -> list[str]:
        """Return the nodes that are not Ready, or were not when the present phase was published."""
        nodes = await self._ask(_nodes)
        return [name_of(node) for node in nodes if not is_ready(node) or _is_behind(node, self._present.serial)]

    async def pods_from_before(self) -> list[str]:
        """Return the pods with a token that have run since before the present phase."""
        since = datetime.fromisoformat(self._present.since).replace(microsecond=0)

        async def look(client: HttpClient) -> list[str]:
            return [str(key_of(pod)) async for pod in pages_of(client, PODS, fields="status.phase=Running") if _has_token_since(pod, since)]

        return await self._ask(look)

    async def renew_token_secrets(self) -> list[str]:
        """Take the old key's tokens out of their Secrets, which the controller fills again; return their names."""
        old = TokenSigner(self._present.old.token_key.encode(), "")

        async def clear(client: HttpClient) -> list[str]:
            found = [each async for each in pages_of(client, SECRETS, fields="type=kubernetes.io/service-account-token")]
            keys = [key_of(each) for each in found if old.has_signed(base64.b64decode((each.get("data") or {}).get("token", "")))]
            for key in keys:
                with suppress(NotFound):
                    await client.patch(SECRETS, key.name, key.namespace, {"data": {"token": None}})
            return list(map(str, keys))

        return await self._ask(clear)

    @property
    def _present(self) -> Rotation:
        assert self._record is not None
        return self._record

    async def _publish(self, rotation: Rotation) -> None:
        """The Secret is written with its version: of two rotations at once one fails."""
        secret = ca_rotation.seal(rotation, self._keyring)
        secret["metadata"] |= {"resourceVersion": self._version} if self._version else {}
        written = await self._ask(lambda client: (client.update if self._version else client.create)(SECRETS, secret))
        self._record, self._version = rotation, resource_version_of(written)
        self._require_none("servers", await self._wait_for_servers(rotation.serial))
        data = TrustBundle(rotation.serial, rotation.phase, rotation.bundle(rotation.serving)).as_data()
        await self._ask(lambda client: client.patch(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE, {"data": data}))
        self._require_none("nodes", await self._ask(lambda client: nodes_behind(client, rotation.serial, self._wait)))
        say(f"phase {rotation.phase}: reached by all servers and nodes that run")

    async def _wait_for_servers(self, serial: int) -> list[str]:
        """Return those that are still behind when the time is over."""
        behind = [NO_ANSWER]
        async for _ in Attempts(self._wait, POLL_SECONDS):
            with suppress(ServiceUnavailable, ServerTimeout):
                behind = await self._ask(lambda client: _servers_behind(client, serial))
            if not behind:
                break
        return behind

    def _require_none(self, what: str, behind: list[str]) -> None:
        if behind:
            problem = f"{what} have not reached the phase {self._present.phase} after {self._wait:g}s: {some(behind)}"
            raise RotationTimeout(f"{problem}. The cluster works meanwhile: look at their logs, then run this again")

    async def _ask(self, work: Callable[[HttpClient], Awaitable[T]]) -> T:
        return await connected(self._pki / ADMIN, work)


async def _nodes(client: HttpClient) -> list[Object]:
    return [node async for node in pages_of(client, NODES, labels=REAL_NODES) if version_skew.has_agent(node)]


async def _servers_behind(client: HttpClient, serial: int) -> list[str]:
    servers = await list_live_leases(client)
    return [address_of(lease) for lease in servers if status_of(lease)["caRotation"] < serial] if servers else ["(none has a Lease)"]


async def nodes_behind(client: Client, serial: int, seconds: float) -> list[str]:
    """Watch the Nodes until all that are Ready have reached a serial; return those that have not after some seconds."""
    nodes, changed = Informer(client, NODES, labels=REAL_NODES, transform=_summary, page=PAGE), asyncio.Event()
    behind: set[str] = set()

    def note(old: Object | None, new: Object | None) -> None:
        behind.discard(key_of(new or old or {}).name)
        if new is not None and new["follows"] and _is_behind(new, serial):
            behind.add(key_of(new).name)
        changed.set()

    nodes.on_change(note)
    async with asyncio.TaskGroup() as tasks:
        watching = tasks.create_task(nodes.run())
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await nodes.synced(seconds)
                while behind:
                    changed.clear()
                    await changed.wait()
        found = sorted(behind) if nodes.has_synced else [NO_ANSWER]
        watching.cancel()
    return found


def _summary(node: Object) -> Object:
    metadata = {field: node["metadata"].get(field) for field in ("name", "resourceVersion", "annotations")}
    return {"metadata": metadata, "follows": version_skew.has_agent(node) and is_ready(node)}


def _is_behind(node: Object, serial: int) -> bool:
    return annotations_of(node).get(REACHED) != str(serial)


def _has_token_since(pod: Object, since: datetime) -> bool:
    sources = (source for volume in pod["spec"].get("volumes") or () for source in (volume.get("projected") or {}).get("sources") or ())
    states = (status.get("state") or {} for status in pod["status"].get("containerStatuses") or ())
    starts = [datetime.fromisoformat(state["running"]["startedAt"]) for state in states if (state.get("running") or {}).get("startedAt")]
    return any("serviceAccountToken" in source for source in sources) and any(start < since for start in starts)
