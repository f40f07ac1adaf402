"""`moorings_labs.apply_changes`: applies a file to a running cluster. The steps are planned anew from the cluster's state."""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.progress import say
from moorings_core.client.admin_client import connected
from moorings_core.client.resources import VOLUME_MOVES
from moorings_core.clusters.apply import execution
from moorings_core.clusters.apply.change_plan import PlannedChange
from moorings_core.clusters.apply.options import ApplyOptions as ApplyOptions
from moorings_core.clusters.apply.rolling_restart import POLL_SECONDS as POLL_SECONDS
from moorings_core.clusters.apply.site import Site
from moorings_core.config import load_text
from moorings_core.config.cidr_checks import AGENT_PORT as AGENT_PORT
from moorings_core.config.passwords import extract_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, uid_of
from moorings_core.swaps.stored_file import read_file
from moorings_labs._released.storage.class_swap import StorageSwap
from moorings_labs.lab import Lab
from moorings_labs.lifecycle.lab_site import LabSite
from moorings_labs.lifecycle.lab_site import planned_changes as planned_changes

DRAIN_SECONDS = LabSite.drain_seconds


async def apply(lab: Lab, text: str, steps: Sequence[PlannedChange], options: ApplyOptions) -> Sequence[Object]:
    """Apply a file to a running lab; return the VolumeMoves that it has started. Raises MooringsError."""
    return await connected(lab.layout.kubeconfig, lambda client: _apply(client, LabSite(lab, text), options))


async def apply_live(
    client: Client, kubeconfig: Path, text: str, steps: Sequence[PlannedChange], options: ApplyOptions
) -> Sequence[Object]:
    """Apply what needs no restart to any cluster; return the VolumeMoves that it has started. Raises MooringsError."""
    return await _apply(client, Site(kubeconfig, text), replace(options, restart=False))


async def _apply(client: Client, site: Site, options: ApplyOptions) -> Sequence[Object]:
    earlier = {uid_of(move) for move in (await client.list(VOLUME_MOVES)).items}
    await execution.apply(site, options, Review(write=say))
    return [move for move in (await client.list(VOLUME_MOVES)).items if uid_of(move) not in earlier]


async def storage_swap(client: Client, text: str, steps: Sequence[PlannedChange], options: ApplyOptions) -> StorageSwap | None:
    """Return the checked swap of the entries of `storage` that change; the others stay as the cluster has them. Raises Refused."""
    names = {found[1] for each in steps if (found := re.match(r"storage\[([^]]+)\]", each.change.path))}
    if not names:
        return None
    live = load_text(await read_file(client)).storage
    others = {each.name: each for each in live if each.name not in names}
    storage = [others.pop(each.name, each) for each in load_text(extract_passwords(text)[0]).storage]
    return await StorageSwap.prepare(client, [*storage, *others.values()], names, dict(options.spec))
