"""Keeps the rollback of a handover from stopping a workload's last Ready pods while their replacements don't start.

The rollback waits and does not fail: without a directive, the nodes would follow the cluster file and restart all their pods at once.
"""

import time
from collections.abc import Sequence

from moorings_core.base.component_helpers.probe_pods import addresses_of
from moorings_core.base.name_lists import some
from moorings_core.client import drain
from moorings_core.client.paging import all_of
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, is_deleting
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import CLEANUP_SECONDS

from .handover_drain import is_wired, seconds_of

SINCE = "drainsSince"
"""In the swap's state: pods that are older than this time replace no evicted one"""
POLL_SECONDS = 2.0


async def await_replacements(run: SwapRun, node: str) -> None:
    """Return when a node can move back. Replacements that the new network may be holding up get only the time of a drain."""
    started = time.monotonic()
    while True:
        pods = [pod for pod in await all_of(run.client, PODS) if is_wired(pod) and controller_of(pod) and not is_deleting(pod)]
        late = [pod for pod in pods if not is_ready(pod) and pod["metadata"]["creationTimestamp"] >= run.state.get(SINCE, "")]
        if time.monotonic() - started > seconds_of(run):
            late = [pod for pod in late if _has_own_fault(pod, node)]
        last = _last_ready(pods, late, node)
        if not last:
            return
        await run.extend(CLEANUP_SECONDS)
        await run.pause_for(f"another Ready replica beside {some(last)} on {node}: repair the others, or delete these pods", POLL_SECONDS)


def _last_ready(pods: Sequence[Object], late: Sequence[Object], node: str) -> list[str]:
    ready = list(filter(is_ready, pods))
    endangered = set(map(_owner, late)) - {_owner(pod) for pod in ready if pod["spec"].get("nodeName") != node}
    return [drain.pod_name(pod) for pod in drain.plan(node, ready, ()).movable if _owner(pod) in endangered]


def _has_own_fault(pod: Object, last_moved: str) -> bool:
    """Whether the rollback would not help a pod: it is on the old network already, or is wired and lacks an image or its settings."""
    if pod["spec"].get("nodeName", "") > last_moved:
        return True
    states = [container["state"] for container in pod["status"].get("initContainerStatuses") or ()]
    return pod["status"]["phase"] == "Pending" and bool(addresses_of(pod)) and all("terminated" in state for state in states)


def _owner(pod: Object) -> str:
    return str((controller_of(pod) or {})["uid"])
