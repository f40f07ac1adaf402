"""Gives the waiting claims of a restored cluster their data, and adopts the volumes that are newer than its backup."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress

from moorings_core.base.component_helpers.csi_volumes import driver_of, identity_of
from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA, awaits_data
from moorings_core.base.terminal.progress import say
from moorings_core.client.paging import all_of
from moorings_core.client.resources import CONFIG_MAPS, CSI_NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_ATTACHMENTS
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.clusters.lifecycle.session import Session
from moorings_core.kubernetes.controllers.volumes.attachdetach import attachment_of
from moorings_core.kubernetes.csi_sidecars.attached_volume_finalizers import finalizer_of
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Key, Object, key_of, name_of, uid_of
from moorings_core.swaps.storage.class_objects import as_manifest
from moorings_core.volumes.commands.repositories import BackupError
from moorings_core.volumes.commands.restores import restore_entry

from .archive import CLUSTER_FILE
from .classes import own_drivers
from .journal import NAMESPACE, WaitingClaim, read_claims
from .sources import Source
from .stored_volumes import find_backups
from .surviving import FoundVolume, scan
from .volume_choice import Choice, StoredVolume, Survivors, choose, described


class VolumeRecovery:
    """hosts: all that can be reached. is_copy: any volume that they reach is the original's, even if it does not say so."""

    def __init__(self, session: Session, client: Client, hosts: Sequence[Host], source: Source, *, is_copy: bool = False) -> None:
        self._is_copy = is_copy
        self._session = session
        self._client = client
        self._hosts = hosts
        self._source = source
        self._allows_loss = Waiver.ALLOW_DATA_LOSS in session.options.waivers
        self._claims: dict[Key, Object] = {}
        self._volumes: dict[str, Object] = {}
        self._waited: set[Key] = set()

    async def run(self) -> list[str]:
        """Do all that is safe, and return what needs the user's decision. Raises MooringsError."""
        client = self._client
        records = await read_claims(client)
        self._waited = {record.key for record in records}
        self._claims = {key_of(claim): claim for claim in await all_of(client, PERSISTENT_VOLUME_CLAIMS)}
        self._volumes = {name_of(volume): volume for volume in await all_of(client, PERSISTENT_VOLUMES)}
        drivers = own_drivers(self._session.config, await client.get(CONFIG_MAPS, CLUSTER_FILE.name, CLUSTER_FILE.namespace))
        may_have_survivors = not self._is_copy and (records or any(host.is_node for host in self._hosts))
        found = await scan(self._hosts, drivers, self._session.options.timeout) if may_have_survivors else []
        survivors = Survivors(volume for volume in found if not self._is_restored(volume))
        without_backups = choose(records, survivors, {})
        lost = [record for record in records if not _is_own(record, without_backups[record.key].volume)]
        choices = choose(records, survivors, await find_backups(client, self._source, lost))
        waiting = [record for record in records if record.key in self._claims and awaits_data(self._claims[record.key])]
        risks = {record.key: choices[record.key].risk for record in waiting if choices[record.key].risk}
        risks |= self._risks_of_bound_claims(survivors)
        await self._adopt_later_volumes(survivors)
        safe = [record for record in waiting if self._allows_loss or record.key not in risks]
        restored = {str(record.key): record for record in safe if choices[record.key].backup}
        bound = {str(record.key): record for record in safe if not choices[record.key].backup}
        for title, group in (("binding claims", bound), ("giving claims their data", restored)):  # new volumes keep clear of surviving ones
            await for_all(title, group, lambda record: self._fill(record, choices[record.key]))
        problems = [f"claim {key}: {risk}" for key, risk in sorted(risks.items())]
        if not self._allows_loss:
            return problems
        for problem in problems:
            say(f"warning: {problem}")
        return []

    def _is_restored(self, volume: FoundVolume) -> bool:
        """Whether an earlier run has provisioned it. Volumes are named after their claim's UID, which is new for a waiting claim."""
        claim = self._claims.get(volume.claim)
        return claim is not None and volume.claim in self._waited and name_of(volume.manifest) == f"pvc-{uid_of(claim)}"

    def _risks_of_bound_claims(self, survivors: Survivors) -> dict[Key, str]:
        """The claims on nodes that can't be asked stay bound, although they may have been moved since the backup."""
        risks = {}
        for key, volume in self._bound_volumes():
            if key not in self._waited and (successors := survivors.successors(key, volume, timestamps.created(volume))):
                risks[key] = f"it is bound to {name_of(volume)} again, but its latest data is in {described(successors)}"
        return risks

    def _bound_volumes(self) -> Iterator[tuple[Key, Object]]:
        for key, claim in self._claims.items():
            if volume := self._volumes.get(claim["spec"].get("volumeName") or ""):
                yield key, volume

    async def _adopt_later_volumes(self, survivors: Survivors) -> None:
        claims = set(map(key_of, await all_of(self._client, PERSISTENT_VOLUME_CLAIMS)))  # workloads may have added some during the scan
        known = set(map(identity_of, self._volumes.values()))
        for key, volumes in survivors.by_claim.items():
            latest = max(volumes, key=lambda volume: volume.created)
            if key not in claims and identity_of(latest.manifest) not in known:
                with suppress(AlreadyExists):
                    await self._client.create(PERSISTENT_VOLUMES, latest.manifest)
                say(f"the backup has no claim {key}, but its volume has survived: it is bound when you create that claim again")

    async def _fill(self, record: WaitingClaim, choice: Choice) -> None:
        claim = self._claims[record.key]
        if stored := choice.backup:
            await self._restore(record, stored)
            return
        patch: Object = {"metadata": {"annotations": {AWAITS_DATA: None}, "uid": uid_of(claim)}}
        if choice.volume:
            volume = adopting_volume(record, choice.volume, claim)
            say(f"  {record.key}: adopts the surviving volume {name_of(volume)}")
            if identity_of(self._volumes.get(name_of(volume), {"spec": {}})) != identity_of(volume):
                await self._client.create(PERSISTENT_VOLUMES, volume)
            await self._record_attachments(volume, choice.volume.attached_to)
            patch["spec"] = {"volumeName": name_of(volume)}
        await self._client.patch(PERSISTENT_VOLUME_CLAIMS, record.name, record.namespace, patch)

    async def _restore(self, record: WaitingClaim, stored: StoredVolume) -> None:
        entry = stored.entry
        say(f"  {record.key}: from the {'LIVE ' if entry['source'] == 'live' else ''}backup {entry['id'][:8]} of {entry['time']}")
        # A namespace's users can write its repositories, and must not get devices or setuid files that way.
        owner = key_of(stored.repository).namespace
        try:
            await restore_entry(self._client, stored.repository, entry, record.namespace, {"privileged": owner == NAMESPACE})
        except BackupError as error:
            command = f"moorings volume restore ID -n {record.namespace} --from-namespace {owner} --claim {record.name}"
            raise BackupError(f"{error}. If this backup is damaged, run `{command}` with an older ID, or with --salvage") from error

    async def _record_attachments(self, volume: Object, machines: Collection[str]) -> None:
        """A disk that was attached after the backup is detached only if a VolumeAttachment names it."""
        driver = driver_of(volume)
        for csi_node in await all_of(self._client, CSI_NODES) if machines else ():
            if any(entry["name"] == driver and entry["nodeID"] in machines for entry in csi_node["spec"].get("drivers") or ()):
                attachment = attachment_of(volume, name_of(csi_node))
                attachment["metadata"]["finalizers"] = [finalizer_of(driver)]
                with suppress(AlreadyExists):
                    await self._client.create(VOLUME_ATTACHMENTS, attachment)


def adopting_volume(record: WaitingClaim, found: FoundVolume, claim: Object) -> Object:
    """Return the PersistentVolume that gives a claim a surviving volume: the former one, with the present place and size. Pure."""
    present = found.manifest["spec"]
    volume = as_manifest(record.volume) if _is_own(record, found) else found.manifest
    spec = volume["spec"] | {field: present[field] for field in ("nodeAffinity", "capacity") if field in present}
    reference = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", **key_of(claim)._asdict(), "uid": uid_of(claim)}
    return {"metadata": volume["metadata"], "spec": spec | {"claimRef": reference}}


def _is_own(record: WaitingClaim, found: FoundVolume | None) -> bool:
    return record.volume is not None and found is not None and identity_of(record.volume) == identity_of(found.manifest)
