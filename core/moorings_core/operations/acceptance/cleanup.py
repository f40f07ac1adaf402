"""Finds a trial cluster, and deletes it with all its data."""

from __future__ import annotations

import asyncio
import time

from moorings_core.operations.clusters.cloud_deletion import CloudDeletion
from moorings_core.operations.clusters.cloud_machines import CloudMachines
from moorings_core.operations.clusters.cluster_text import ClusterFile
from moorings_core.operations.clusters.errors import Refused, StepFailed, listing
from moorings_core.operations.clusters.session import Options, open_session
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.findings import Finding
from moorings_core.terminal.progress import say

from .trial_file import is_trial

STEP = "delete"
PAUSES = (0, 5, 20)
"""Seconds before each round. A request of the killed trial may take effect late, and a cloud's lists lag behind"""
ADVICE = "it may still cost money: correct this, and repeat the command with --delete-only"


def leftover_uid(file: ClusterFile, cloud: CloudMachines) -> str:
    """Return the UID of an earlier trial that still has resources, or "". Raises Refused."""
    if not cloud.exists:
        return ""
    if not is_trial(cloud.uid):
        raise Refused(f"the cluster {file.config.name} was not created by this command, so it stays: choose another metadata.name")
    return cloud.uid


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
        except (MooringsError, OSError, ExceptionGroup) as error:
            problem = reason_of(error)
        else:
            return Finding(STEP, f"nothing of {file.config.name} is left")
    return Finding.failed(STEP, f"{file.config.name} is not deleted: {problem}", ADVICE)


async def _delete_once(file: ClusterFile, uid: str) -> None:
    async with open_session(file, Options(), uid) as session:
        assert session.cloud
        deletion = CloudDeletion(session, session.cloud, delete_data=True)
        deletion.has_cluster = True  # or it would turn to the data of other clusters with this name
        await deletion.plan()
        await deletion.run()
        if deletion.left:
            raise StepFailed(listing("the cloud still has", map(str, deletion.left)))
