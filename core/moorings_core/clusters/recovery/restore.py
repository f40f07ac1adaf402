"""`moorings cluster restore`: machines, the store, nodes, volumes, and the proof that the workloads run again."""

import asyncio
import shlex
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from moorings_core.base.component_helpers.workload_health import Baseline
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep, counted
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.client.health import HealthCheck, Unhealthy
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.clusters.lifecycle import scripts
from moorings_core.clusters.lifecycle.account_review import review_account
from moorings_core.clusters.lifecycle.backup_repository import connect_schedule
from moorings_core.clusters.lifecycle.backup_warnings import warn_if_unprotected
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed, listing
from moorings_core.clusters.lifecycle.etcd import is_own_etcd
from moorings_core.clusters.lifecycle.growth import Growth
from moorings_core.clusters.lifecycle.hosts import Host, by_name, require_supported
from moorings_core.clusters.lifecycle.local_files import work_directory
from moorings_core.clusters.lifecycle.server_data import ASIDE
from moorings_core.clusters.lifecycle.server_set import ServerSet
from moorings_core.clusters.lifecycle.session import Options, Session, open_session
from moorings_core.clusters.lifecycle.verification import verify
from moorings_core.kubernetes.store.backup import BadBackup
from moorings_core.ports.losses import Loss, LossKind, Waiver, enumeration
from moorings_core.ports.objects import name_of
from moorings_core.ports.timestamps import stamp
from moorings_core.volumes.commands.repositories import Address

from . import journal, original
from .archive import Archive
from .claims import enlarge_claims
from .history import History, later_records
from .journal import Journal, WaitingClaim, read_journal
from .nodes import Fates
from .original import Identity
from .rewrite import Rewrite, disconnect_repository, rewrite
from .sources import Source, read_source
from .surviving import read_mounts
from .volumes import VolumeRecovery

REPLACE_ADVICE = "--replace-store sets its store aside and restores the backup in its place"


async def restore(
    file: ClusterFile, address: Address, prefix: str, options: Options, review: Review, *, replaces_store: bool, copy_of: str = ""
) -> Path | None:
    """Restore a cluster or a copy of one, or continue to. Return its kubeconfig; None in a dry run. Raises MooringsError."""
    with work_directory(f"{file.config.name}.source", is_exclusive=not options.dry_run) as directory:
        source, archive = await open_source(file, address, prefix, directory, copy_of or file.config.name)
        url = await original.find_original(archive, source.backup.server if source.backup else "", directory)
        identity = await original.identify(file, archive, url, options, wants_copy=bool(copy_of))
        async with open_session(file, options, uid=identity.uid) as session:
            return await Restore(session, source, archive, identity, replaces_store=replaces_store).run(review)


async def open_source(file: ClusterFile, address: Address, prefix: str, directory: Path, cluster: str) -> tuple[Source, Archive]:
    """Return a backup of the cluster with a name, and its objects. Raises MooringsError, OSError."""
    source = await in_thread(partial(read_source, file, address, prefix, directory, cluster))
    try:
        archive = await Archive.open(source.store)
    except BadBackup as error:
        raise BadBackup(f"{source.title}: {error}. `moorings cluster backups` lists others") from None
    if (name := archive.config.name) != cluster:
        advice = f"set metadata.name in {file.path} to that, or restore a copy with --copy-of {name}"
        raise Refused(f"{source.title} is of the cluster {name}: {advice}")
    say(f"restoring from {source.title}, with the objects of {archive.time}")
    return source, archive


class Restore:
    """One run of the command. archive: the source's objects, which stay unedited."""

    def __init__(self, session: Session, source: Source, archive: Archive, identity: Identity, *, replaces_store: bool) -> None:
        self._session = session
        self._source = source
        self._archive = archive
        self._replaces_store = replaces_store
        self._growth = Growth(session, seed=self._seed)
        self._title = f"cluster {session.config.name}"
        self._is_continued = False
        self._identity = identity

    async def run(self, review: Review) -> Path | None:
        """Raises MooringsError."""
        growth = self._growth
        await growth.inspect()
        if growth.access.is_missing:
            if not review.accepts(Plan(self._title, await growth.plan())):
                return None
            review = replace(review, output="text", write=review.report)  # JSON has room for one plan
            await growth.open_access()
        require_supported(growth.hosts, "restore")  # hosts that have survived keep their release
        is_accepted = review.accepts(Plan(self._title, await self._plan()))
        if cloud := self._session.cloud:
            await in_thread(partial(review_account, cloud, review, has_bucket=bool(growth.bucket.url)))
        if not is_accepted:
            return None
        if not self._is_continued:
            await growth.set_servers_aside()
        _, client = await growth.run()
        await warn_if_unprotected(self._session, growth.bucket, growth.hosts)
        await self._finish(client)
        await connect_schedule(self._session.file, client, growth.bucket.url)
        return self._session.files.kubeconfig

    async def _plan(self) -> list[PlanStep]:
        growth = self._growth
        session = self._session
        if growth.client and not self._replaces_store:
            self._is_continued = True
            return [*await growth.plan(), continuation(await read_journal(growth.client), self._archive)]
        steps = self._former_stores()
        if growth.client is None and await self._does_original_run():
            refusal = "the file has some of its machines: stop the original, or give a copy its own"
            steps.append(PlanStep("original cluster", f"still answers at {self._identity.original_url}", Method.KEEP, refusals=[refusal]))
        result = await self._rewrite(await Archive.open(self._source.store), growth.ceph.completed(session.file.text))
        return [*steps, *await growth.plan(), *result.steps, *claim_steps(result.waiting, self._source)]

    async def _does_original_run(self) -> bool:
        """A survivor without etcd's majority is what the restore replaces."""
        url = self._identity.original_url
        if not url or self._identity.is_copy:
            return False
        session = self._session
        servers = ServerSet.of(session.config, session.uid, self._growth.hosts, self._growth.outsiders)
        is_of_survivor = urlsplit(url).hostname in {session.config.server.address, *(host.addresses[0] for host in servers.holders)}
        if is_of_survivor and is_own_etcd(servers.store) and not servers.is_majority(servers.members):
            return await original.is_serving(self._archive, url, session.directory)
        return True

    def _former_stores(self) -> list[PlanStep]:
        """A store that could run again is newer than the backup. One on which no server has been ready is an interrupted restore's."""
        session = self._session
        servers = ServerSet.of(session.config, session.uid, self._growth.hosts, self._growth.outsiders)
        names = [host.name for host in servers.holders if "server" in host.facts.finished]
        if not names:
            return []
        has_lost_majority = is_own_etcd(servers.store) and not servers.is_majority(servers.members)
        if not (has_lost_majority or self._replaces_store):
            start = f"`moorings apply -f {session.file.path}` starts it"
            raise Refused(f"the cluster still has its data on {enumeration(names)}: {start}. If that fails, {REPLACE_ADVICE}")
        loss = Loss(LossKind.DATA, f"the changes to objects since {self._archive.time}")
        return [PlanStep(f"store on {enumeration(names)}", f"move to {ASIDE}", Method.RESTART, losses=[loss])]

    async def _rewrite(self, archive: Archive, text: str) -> Rewrite:
        growth = self._growth
        later = await later_records(self._source)
        waivers = self._session.options.waivers
        if self._identity.is_copy:
            fates = Fates(lost=frozenset(map(name_of, archive.all(NODES))))
            return await rewrite(archive, text, fates, waivers, History(later), self._identity)
        survivors = [host for host in (*growth.hosts, *growth.outsiders) if "agent" in host.facts.data]
        return await rewrite(archive, text, await self._fates(), waivers, await History.read(archive, survivors, later))

    async def _fates(self) -> Fates:
        """Machines that are only stopped, and those that a smaller pool leaves over, still have their volumes."""
        growth = self._growth
        reached = by_name((*growth.hosts, *growth.outsiders))
        unreachable = [target for target, _ in growth.unreachable]
        judged = {*reached, *(target.name for target in unreachable)}
        installed = await read_mounts([host for host in reached.values() if "agent" in host.facts.data])
        installed |= {launch.name: set() for launch in growth.pools.launches if launch.existing and launch.name not in judged}
        return Fates.of(self._archive, installed, unreachable)

    async def _seed(self, server: Host, text: str) -> None:
        if self._is_continued:
            return
        with step("restoring objects and keys"):
            archive = await Archive.open(self._source.store)
            result = await self._rewrite(archive, text)
            Plan(self._title, result.steps).require_possible("no server was started")
            if self._source.address and self._source.backup:
                enlarge_claims(archive, self._source.entries)
                disconnect_repository(archive, self._source.address.url)
            upload = self._session.directory / "store"
            upload.write_bytes(await archive.content())
            await server.connection.change(_restore_script(server, text), upload)

    async def _finish(self, client: HttpClient) -> None:
        session = self._session
        growth = self._growth
        record = await read_journal(client)
        if record is None:
            raise StepFailed(f"the server runs on another store than the restored one: {REPLACE_ADVICE}")
        running = f"the cluster runs (kubeconfig: {session.files.kubeconfig})"
        hosts = [*growth.hosts, *(host for host in growth.outsiders if "agent" in host.facts.active)]
        recovery = VolumeRecovery(session, client, hosts, self._source, is_copy=self._identity.is_copy)
        if not record.finished and (problems := await recovery.run()):
            advice = (
                f"See docs/guides/recovery.md, and repeat the command. {Waiver.ALLOW_DATA_LOSS.flag} goes on with the data that there is"
            )
            raise StepFailed(f"{listing(f'{running}, but these claims need your decision', problems)}\n{advice}")
        check = verify(client, session.options, f"{running}, but its check failed", absent=growth.absent)
        for outcome in await asyncio.gather(self._await_workloads(client, record, running), check, return_exceptions=True):
            if outcome is not None:
                raise outcome
        if not record.finished:
            await journal.finish(client, record, stamp(datetime.now(UTC)))
        apply = f"`moorings apply -f {session.file.path}`"
        if growth.absent:
            say(f"warning: {enumeration(sorted(growth.absent))} could not be reached: run {apply} when that has changed")
        if growth.leaving:
            say(f"warning: the file does not have {enumeration(growth.leaving)}: {apply} removes them")

    async def _await_workloads(self, client: HttpClient, record: Journal, running: str) -> None:
        options = self._session.options
        if Waiver.SKIP_HEALTH_CHECK in options.waivers:
            return
        health = HealthCheck(client, options.timeout, options.waivers, say)
        health.baseline = Baseline.from_text(record.baseline)
        try:
            await health.confirm("the restore", restarts_pods=True)
        except Unhealthy as error:
            raise Unhealthy(f"{running}, but is {error}. Repeat the command to check again") from None


def continuation(record: Journal | None, archive: Archive) -> PlanStep:
    """Return the step for a cluster that runs, if an earlier run has restored it from this backup. Pure. Raises Refused.

    The restored server backs itself up at once, so "the newest backup" may by now be one that was taken during that run.
    """
    stored = archive.get(CONFIG_MAPS, journal.NAME, journal.NAMESPACE)
    checksums = [archive.checksum]
    if stored and not (earlier := Journal.of(stored)).finished:
        checksums.append(earlier.checksum)
    if record is None or (record.finished and record.checksum not in checksums):
        raise Refused(f"the cluster runs, so nothing was changed. `moorings volume restore` restores volumes; {REPLACE_ADVICE}")
    if record.checksum not in checksums:
        raise Refused(f"the restore of another backup, of {record.time}, has not finished: name that one to continue, or {REPLACE_ADVICE}")
    if record.finished:
        return PlanStep("objects and volumes", f"were restored at {record.finished}, and are only checked", Method.KEEP)
    return PlanStep("volumes", "continue the restore", Method.CREATE)


def claim_steps(claims: Sequence[WaitingClaim], source: Source) -> list[PlanStep]:
    """Return what is known of the claims' data before any driver runs. Pure."""
    names = [str(claim.key) for claim in claims if claim.had_data]
    if not names:
        return []
    notes = ["this backup has no volumes: lost ones are restored from the cluster's BackupRepositories"]
    if source.backup:
        sources = {f"{entry['namespace']}/{entry['claim']}": entry["source"] for entry in source.entries}
        groups = {
            "without a usable backup": [name for name in names if name not in sources],
            "from an earlier backup": [f"{entry['namespace']}/{entry['claim']} ({entry['time']})" for entry in source.substitutes],
            "backed up live, and perhaps inconsistent": [name for name in names if sources.get(name) == "live"],
        }
        notes = [f"{title}: {enumeration(group)}" for title, group in groups.items() if group]
    return [PlanStep(counted(len(claims), "claim"), "adopt surviving volumes, and restore the others", Method.CREATE, notes=notes)]


def _restore_script(server: Host, text: str) -> str:
    """An upload that was cut off fails the backup's checksum."""
    return f"""\
directory=$(mktemp -d -p /dev/shm)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
cat > store
{scripts.write_file("cluster.yaml", text.encode())}\
{shlex.quote(server.moorings("server"))} restore store --config cluster.yaml >&2
"""
