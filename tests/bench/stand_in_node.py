"""A node without containers: it writes what an agent writes for a pod, at once: a token, three statuses, four Events, the deletion."""

from __future__ import annotations

import asyncio
import itertools
import secrets
from datetime import UTC, datetime

from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import LEASES, NODES, PODS, SERVICE_ACCOUNTS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object
from moorings_testing import node

NAME, ADDRESS, LEASE_SECONDS = "node-1", "192.0.2.1", 5
CONDITIONS = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady")


class StandInNode:
    """client: with the node's own certificate."""

    def __init__(self, client: Client) -> None:
        self._client, self._events = client, EventRecorder(client, "kubelet", NAME)
        self._addresses = itertools.cycle(f"10.244.0.{number}" for number in range(2, 255))
        self._tasks = asyncio.TaskGroup()

    async def run(self) -> None:
        """Register, and answer for pods until cancelled."""
        await self._client.create(NODES, node(NAME, ip=ADDRESS))
        pods = Informer(self._client, PODS, fields=f"spec.nodeName={NAME}")
        pods.on_change(self._changed)
        async with self._tasks:
            for work in (pods.run, self._events.run, self._renew_lease):
                self._tasks.create_task(work())

    async def _renew_lease(self) -> None:
        while True:
            spec = {"holderIdentity": NAME, "leaseDurationSeconds": 40, "renewTime": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%fZ}"}
            lease = {"apiVersion": LEASES.api_version, "kind": "Lease", "metadata": {"name": NAME}, "spec": spec}
            await self._client.patch(LEASES, NAME, "kube-node-lease", lease, type="apply")
            await asyncio.sleep(LEASE_SECONDS)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if old is None:
            self._tasks.create_task(self._start(new))
        elif new is not None and "deletionTimestamp" in new["metadata"] and "deletionTimestamp" not in old["metadata"]:
            self._tasks.create_task(self._end(new))

    async def _start(self, pod: Object) -> None:
        metadata, address = pod["metadata"], next(self._addresses)
        bound = {"kind": "Pod", "apiVersion": "v1", "name": metadata["name"], "uid": metadata["uid"]}
        request = {"metadata": {"namespace": metadata["namespace"]}, "spec": {"boundObjectRef": bound}}
        await self._client.create(SERVICE_ACCOUNTS, request, subresource="token", name="default")
        await self._report(pod, "Pending", {"waiting": {"reason": "ContainerCreating"}})
        await self._record(pod, "Pulled", "Created", "Started")
        await self._report(pod, "Running", {"running": {"startedAt": _now()}}, podIP=address, podIPs=[{"ip": address}])

    async def _end(self, pod: Object) -> None:
        await self._record(pod, "Killing")
        await self._report(pod, "Succeeded", {"terminated": {"exitCode": 0, "reason": "Completed", "finishedAt": _now()}})
        await self._client.delete(PODS, pod["metadata"]["name"], pod["metadata"]["namespace"], uid=pod["metadata"]["uid"], grace=0)

    async def _record(self, pod: Object, *reasons: str) -> None:
        """Wait for the Events, too: the recorder drops what it can't keep up with."""
        for reason in reasons:
            self._events.event(pod, "Normal", reason, f"{reason} container main", field_path="spec.containers{main}")
        await self._events.flush(60)

    async def _report(self, pod: Object, phase: str, state: Object, **more: object) -> None:
        ready, container = phase == "Running", pod["spec"]["containers"][0]
        run = {"name": container["name"], "image": container["image"], "imageID": "sha256:" + 64 * "0", "state": state}
        run |= {"containerID": f"containerd://{secrets.token_hex(32)}", "ready": ready, "started": ready, "restartCount": 0}
        conditions = [{"type": name, "status": str(ready), "lastTransitionTime": _now()} for name in CONDITIONS]
        status = {"phase": phase, "hostIP": ADDRESS, "hostIPs": [{"ip": ADDRESS}], "conditions": conditions, "containerStatuses": [run]}
        name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        await self._client.patch(PODS, name, namespace, {"status": status | more}, type="strategic", subresource="status")


def _now() -> str:
    return f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"
