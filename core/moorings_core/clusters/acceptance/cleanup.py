"""Finds a trial cluster, and deletes it with all its data."""

import asyncio
from contextlib import suppress
from functools import partial

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.plans import Plan
from moorings_core.base.terminal.progress import say
from moorings_core.base.terminal.signals import Interruptions
from moorings_core.base.threads import in_thread
from moorings_core.clusters.lifecycle.cloud_deletion import CloudDeletion
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed, listing
from moorings_core.clusters.lifecycle.session import Options, open_session
from moorings_core.ports.buckets import PARAMETER, BucketUnavailable
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.findings import Finding
from moorings_core.ports.provisioning import is_trial

STEP = "delete"
PAUSES = Backoff(5.0, 60.0)
LAG_SECONDS = 5.0
"""For a killed trial's last request to show in the lists. An estimate, which no real account has confirmed"""
ADVICE = "it may still cost money: correct this, and repeat the command with --delete-only"


def leftovers(file: ClusterFile, cloud: CloudMachines) -> list[str]:
    """Return the UIDs of earlier trials that still have resources, or only a bucket. Raises MooringsError."""
    if cloud.exists and not is_trial(cloud.uid):
        raise Refused(f"the cluster {file.config.name} was not created by this command, so it stays: choose another metadata.name")
    uids = [cloud.uid] if cloud.exists else []
    try:
        owners = _bucket_owners(file, cloud)
    except Refused:
        if not uids:
            raise
        return uids  # their deletion stops the bill, and then fails for the same reason
    return [*uids, *(uid for uid in owners if is_trial(uid) and uid not in uids)]


def _bucket_owners(file: ClusterFile, cloud: CloudMachines) -> list[str]:
    try:
        return sorted(cloud.buckets.listed()) if cloud.buckets else []
    except BucketUnavailable as error:
        if file.config.machines.parameters[PARAMETER]:
            raise Refused(f"the trial's bucket can't be looked for: {error}. With --skip recovery, a trial has none") from error
        return []


async def plan(file: ClusterFile, uid: str) -> Plan:
    """Return what `delete` would delete. Raises MooringsError."""
    async with open_session(file, Options(dry_run=True), uid) as session:
        assert session.cloud
        deletion = CloudDeletion(session, session.cloud, delete_data=True)
        deletion.has_cluster = True  # or it would turn to the data of other clusters with this name
        return Plan(f"cluster {file.config.name}", await deletion.plan())


def delete(file: ClusterFile, uid: str, seconds: float, interruptions: Interruptions) -> Finding:
    """Delete the trial with a UID. The result is OK only if the cloud lists nothing of it afterwards.

    A failure is repeated for some seconds, in which the network may come back or the user may log in again.
    """
    say(f"== {STEP}")
    problem = ""
    for attempt in Attempts(seconds, 0):
        if attempt > 1:
            say(f"warning: {problem}\ntrying again for up to {seconds:g} s in all; Ctrl-C during this pause gives up")
            if interruptions.arrives_within(PAUSES.delay(attempt - 1)):
                break
        try:
            asyncio.run(_delete_once(file, uid))
        except Exception as error:  # whatever it is, the user has to learn that machines may be left
            problem = reason_of(error)
        else:
            return Finding(STEP, f"nothing of {file.config.name} is left")
    return Finding.failed(STEP, f"{file.config.name} is not deleted: {problem}", ADVICE)


async def _delete_once(file: ClusterFile, uid: str) -> None:
    """What costs most goes first. Unlike `cluster delete`, it can leave the bucket to the end, whose name marks it as a trial's."""
    async with open_session(file, Options(), uid) as session:
        cloud = session.cloud
        assert cloud
        try:
            await cloud.delete("deleting machines", list(cloud.machines.values()))
            session.files.remove()
            say("deleting load balancers, disks, snapshots and the network, which waits for whatever still uses them")
            await in_thread(partial(cloud.provisioner.destroy, delete_disks=True))
        except MooringsError:
            with suppress(MooringsError):  # the first reason is reported, and the next attempt meets the others
                await in_thread(partial(cloud.provisioner.delete_billed, delete_disks=True))
            raise
        if cloud.buckets and uid in await in_thread(partial(_bucket_owners, file, cloud)):
            await in_thread(cloud.buckets.delete)
        await asyncio.sleep(LAG_SECONDS)
        if left := await in_thread(partial(_remains, file, cloud)):
            raise StepFailed(listing("the cloud still has", left))


def _remains(file: ClusterFile, cloud: CloudMachines) -> list[str]:
    left = [f"machine {machine.name}" for machine in cloud.provisioner.machines()]
    left += map(str, cloud.provisioner.resources())
    if cloud.uid in _bucket_owners(file, cloud):
        left.append("its bucket")
    return left
