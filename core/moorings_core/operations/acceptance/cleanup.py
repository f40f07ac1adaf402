"""Finds a trial cluster, and deletes it with all its data."""

from __future__ import annotations

import asyncio
import time

from moorings_core.operations.clusters.cloud_deletion import CloudDeletion
from moorings_core.operations.clusters.cloud_machines import CloudMachines
from moorings_core.operations.clusters.cluster_text import ClusterFile
from moorings_core.operations.clusters.errors import Refused, StepFailed, listing
from moorings_core.operations.clusters.session import Options, Session, open_session
from moorings_core.ports.buckets import PARAMETER, BucketUnavailable
from moorings_core.ports.errors import reason_of
from moorings_core.ports.findings import Finding
from moorings_core.terminal.plans import Plan
from moorings_core.terminal.progress import say

from .trial_file import is_trial

STEP = "delete"
PAUSES = (0, 5, 20)
"""Seconds before each round. A request of the killed trial may take effect late, and a cloud's lists lag behind"""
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
        return Plan(f"cluster {file.config.name}", await _deletion(session).plan())


def _deletion(session: Session) -> CloudDeletion:
    assert session.cloud
    deletion = CloudDeletion(session, session.cloud, delete_data=True)
    deletion.has_cluster = True  # or it would turn to the data of other clusters with this name
    return deletion


def delete(file: ClusterFile, uid: str) -> Finding:
    """Delete the trial with a UID. The result is OK only if the cloud lists nothing of it afterwards."""
    say(f"== {STEP}")
    problem = ""
    for pause in PAUSES:
        if problem:
            say(f"warning: {problem}; trying again in {pause} s")
            time.sleep(pause)
        try:
            asyncio.run(_delete_once(file, uid))
        except Exception as error:  # whatever it is, the user has to learn that machines may be left
            problem = reason_of(error)
        else:
            return Finding(STEP, f"nothing of {file.config.name} is left")
    return Finding.failed(STEP, f"{file.config.name} is not deleted: {problem}", ADVICE)


async def _delete_once(file: ClusterFile, uid: str) -> None:
    async with open_session(file, Options(), uid) as session:
        assert session.cloud
        deletion = _deletion(session)
        await deletion.plan()
        await deletion.run()
        if deletion.left:
            raise StepFailed(listing("the cloud still has", map(str, deletion.left)))
        if uid in _bucket_owners(file, session.cloud):
            raise StepFailed("the cloud still lists its bucket")
