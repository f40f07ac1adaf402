"""Says why a gang waits: in the conditions and events of its pods, and in the condition of its PodGroup."""

import asyncio

from moorings_core.base.component_helpers.pod_group import INITIALLY_SCHEDULED, min_count
from moorings_core.base.log import get_logger
from moorings_core.client.resources import POD_GROUPS, PODS
from moorings_core.kubernetes.scheduler.cycles.pod_scheduled_condition import unschedulable_patch
from moorings_core.kubernetes.scheduler.cycles.recorders import Recorders
from moorings_core.kubernetes.scheduler.default_preemption.preemption import PreemptionEvaluator
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client, Patch
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Key, Object, condition_of, resource_version_of, uid_of

from .gang_members import Gang

log = get_logger(__name__)
MAX_WRITES = 64
"""In one commit: so many patches are made without a pause"""
# Between writes of a PodGroup's condition, which counts pods as they arrive; and after an error
GROUP_SECONDS = 0.1
RETRY_SECONDS = 1.0


class PodReports:
    """Written between the batches of decisions: a patch that overtook a Binding would call a bound pod unschedulable."""

    def __init__(self, client: Client, events: Recorders, evaluator: PreemptionEvaluator) -> None:
        self._client, self._events, self._evaluator = client, events, evaluator
        self.messages: dict[Key, str] = {}
        """What is to be said of each pod"""

    async def write(self) -> None:
        """Write what has changed; a pod's nomination is written with it."""
        while self.messages:
            some = [self.messages.popitem() for _ in range(min(MAX_WRITES, len(self.messages)))]
            patches = [patch for key, message in some if (patch := self._patch(key, message))]
            await asyncio.sleep(0)
            for result in await self._client.commit(patches) if patches else ():
                if isinstance(result, ApiError) and not isinstance(result, NotFound):
                    log.warning("error updating pod", error=str(result))
            await asyncio.sleep(0)

    def _patch(self, key: Key, message: str) -> Patch | None:
        pod = self._evaluator.pod(key)
        if pod is None or pod["spec"].get("nodeName"):
            return None
        if (patch := unschedulable_patch(pod, message, self._evaluator.nominations.node_of(key))) is None:
            return None
        self._events.event(pod, "Warning", "FailedScheduling", message)
        return Patch(PODS, key.namespace, key.name, {"metadata": {"uid": uid_of(pod)}, **patch}, "strategic", "status")


class GroupReports:
    """Keeps the condition PodGroupInitiallyScheduled."""

    def __init__(self, client: Client) -> None:
        self._client, self._due, self._wake = client, dict[Gang, None](), asyncio.Event()

    def changed(self, gang: Gang) -> None:
        """Have the condition of a gang looked at."""
        self._due[gang] = None
        self._wake.set()

    async def run(self) -> None:
        """Write until cancelled."""
        while await self._wake.wait():
            self._wake.clear()
            due, self._due = self._due, {}
            failed = [gang for gang in due if not await self._write(gang)]
            await asyncio.sleep(RETRY_SECONDS if failed else GROUP_SECONDS)
            for gang in failed:
                self.changed(gang)

    async def _write(self, gang: Gang) -> bool:
        await asyncio.sleep(0)
        if gang.group is None or (condition := wanted_condition(gang.group, len(gang.bound), gang.failure)) is None:
            return True
        patch = {"metadata": {"resourceVersion": resource_version_of(gang.group)}, "status": {"conditions": [condition]}}
        try:
            await self._client.patch(POD_GROUPS, gang.key.name, gang.key.namespace, patch, type="strategic", subresource="status")
        except ApiError as error:
            log.warning("error updating pod group", group=gang.key, error=str(error))
            return False
        return True


def wanted_condition(group: Object, bound: int, failure: tuple[str, str] | None) -> Object | None:
    """Return the condition to write, or None. Once it is true it stays so, as k8s.io/api/scheduling/v1beta1 says."""
    known = condition_of(group, INITIALLY_SCHEDULED) or {}
    is_scheduled = bound >= max(min_count(group), 1)
    said = ("Scheduled", "") if is_scheduled else failure
    if known.get("status") == "True" or said is None or said == (known.get("reason"), known.get("message")):
        return None
    now = timestamps.now()
    since = now if is_scheduled else known.get("lastTransitionTime", now)
    return {"type": INITIALLY_SCHEDULED, "status": str(is_scheduled), "reason": said[0], "message": said[1], "lastTransitionTime": since}
