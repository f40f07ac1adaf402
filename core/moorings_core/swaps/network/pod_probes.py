"""Verifies a network with real pods: only the runtime can call plugins that others wrote as they expect it."""

from __future__ import annotations

import asyncio
import shlex
import time
from collections.abc import Mapping
from contextlib import suppress

from moorings_core.client.resources import BACKEND_SWAPS, PODS
from moorings_core.client.warning_events import last_warning
from moorings_core.component_helpers.node_conditions import is_ready
from moorings_core.component_helpers.probe_pods import SERVE, STAY, addresses_of, default_image, last_words, probe_spec, url_of
from moorings_core.config.cluster_map import NAMESPACE
from moorings_core.ports.errors import ApiError, Conflict, NotFound, first_cause
from moorings_core.ports.objects import Object
from moorings_core.supervise import in_own_task
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.run import SwapRun

LABEL = "moorings.dev/swap-probe"
POLL_SECONDS = 0.2
START_SECONDS = 120.0
TRAFFIC_SECONDS = 15
ADVICE = "Check the routes, firewalls and MTU between these nodes"
SERVER = f'seq 30000 > /tmp/bulk && echo "$TOKEN" >> /tmp/bulk && {SERVE} || exit; {STAY}'
CLIENT = f"""
end=$(($(date +%s) + {TRAFFIC_SECONDS}))
for url; do
  until timeout 3 wget -Y off -qO- "$url"bulk 2>/tmp/error | grep -q "$TOKEN"; do
    [ $(date +%s) -lt $end ] || {{ echo "no answer from $url $(cat /tmp/error)" > /dev/termination-log; exit 1; }}
    sleep 1
  done
done
"""


class NodeDeleted(SwapFailed):
    """A probe has failed that says nothing about the network, because one of its nodes no longer exists."""


async def probe(run: SwapRun, pairs: Mapping[str, str], network: str, advice: str = ADVICE) -> None:
    """Have a new pod on each node download from a new pod on its partner. Raises SwapFailed, which names the pair and the network."""
    image = run.target.parameters.get("probeImage") or default_image(await stored_file.read_file(run.client))
    await run.waiting_for(f"probe pods on {', '.join(pairs)}")
    await run.extend(2 * (START_SECONDS + TRAFFIC_SECONDS))
    try:
        await in_own_task(_probe_pairs(run, image, pairs, network, advice))
    except ExceptionGroup as errors:
        if deleted := [name for name in (*pairs, *pairs.values()) if not run.nodes.get(name)]:
            raise NodeDeleted(f"{deleted[0]} was deleted during its probe") from errors
        raise first_cause(errors) from None
    await remove_probes(run)


async def remove_probes(run: SwapRun) -> None:
    """Delete the swap's pods, and wait until those of Ready nodes are gone."""
    await run.waiting_for("the probe pods to end")
    while True:
        pods = (await run.client.list(PODS, NAMESPACE, labels=f"{LABEL}={run.uid}")).items
        for metadata in (pod["metadata"] for pod in pods if "deletionTimestamp" not in pod["metadata"]):
            with suppress(NotFound, Conflict):
                await run.client.delete(PODS, metadata["name"], NAMESPACE, uid=metadata["uid"])
        if not any(is_ready(run.nodes.get(pod["spec"]["nodeName"]) or {}) for pod in pods):
            return
        await asyncio.sleep(POLL_SECONDS)


async def _probe_pairs(run: SwapRun, image: str, pairs: Mapping[str, str], network: str, advice: str) -> None:
    async with asyncio.TaskGroup() as tasks:
        for node, partner in pairs.items():
            tasks.create_task(_probe_pair(run, image, node, partner, network, advice))


async def _probe_pair(run: SwapRun, image: str, node: str, partner: str, network: str, advice: str) -> None:
    server = await _run_pod(run, probe_spec(image, SERVER, run.uid, partner), network)
    if server["status"]["phase"] != "Running" or not addresses_of(server):
        raise SwapFailed(f"the probe pod on {partner} does not serve: {last_words(server)}. Is {image} a busybox?")
    urls = shlex.join(map(url_of, addresses_of(server)))
    client = await _run_pod(run, probe_spec(image, f"set -- {urls}{CLIENT}", run.uid, node), network)
    while client["status"]["phase"] == "Running":
        client = await _read_again(run, client)
    if client["status"]["phase"] != "Succeeded":
        raise SwapFailed(f"pod traffic does not pass over {network}: {node} -> {partner} ({last_words(client)}). {advice}")


async def _run_pod(run: SwapRun, spec: Object, network: str) -> Object:
    """Return a pod that is no longer Pending."""
    owner = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "name": run.name, "uid": run.uid}
    metadata = {"generateName": "network-probe-", "namespace": NAMESPACE, "labels": {LABEL: run.uid}, "ownerReferences": [owner]}
    deadline = time.monotonic() + min(run.timeout, START_SECONDS)
    pod = await _create(run, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}, deadline)
    while pod["status"]["phase"] == "Pending":
        if time.monotonic() > deadline:
            reason = await last_warning(run.client, pod) or last_words(pod)
            advice = "; name a busybox in the parameter probeImage" if "image" in reason.lower() else ""
            raise SwapFailed(f"no pod starts on {spec['nodeName']} with {network}: {reason}{advice}")
        pod = await _read_again(run, pod)
    return pod


async def _create(run: SwapRun, pod: Object, deadline: float) -> Object:
    """The drain may have evicted an admission webhook. Repeating the whole step would move the swap's deadline each time."""
    while True:
        try:
            return await run.client.create(PODS, pod)
        except ApiError as error:
            if (error.code < 500 and error.code not in (409, 429)) or time.monotonic() > deadline:
                raise SwapFailed(f"no probe pod can be created in {NAMESPACE}: {error}") from None
        await asyncio.sleep(POLL_SECONDS)


async def _read_again(run: SwapRun, pod: Object) -> Object:
    await asyncio.sleep(POLL_SECONDS)
    return await run.client.get(PODS, pod["metadata"]["name"], NAMESPACE)
