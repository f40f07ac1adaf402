"""Verifies a network with real pods: only the runtime can call plugins that others wrote as they expect it."""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Callable, Collection, Coroutine, Mapping

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.component_helpers.probe_pods import SERVE, STAY, addresses_of, default_image, last_words, probe_spec, url_of
from moorings_core.base.name_lists import some
from moorings_core.base.polling import Attempts
from moorings_core.base.supervise import in_own_task
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import BACKEND_SWAPS, PODS, SERVICES
from moorings_core.client.warning_events import last_warning
from moorings_core.config.cluster_map import NAMESPACE
from moorings_core.ports.errors import ApiError, first_cause
from moorings_core.ports.objects import Object, is_deleting, name_of
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Section
from moorings_core.swaps.probing import SKIP_ADVICE
from moorings_core.swaps.run import SwapRun

LABEL = "moorings.dev/swap-probe"
PARALLEL_NODES = 16
POLL_SECONDS = 0.2
START_SECONDS = 120.0
TRAFFIC_SECONDS = 15
ADVICE = "Check the routes, firewalls and MTU between these nodes"
SERVE_BULK = f'seq 30000 > /tmp/bulk && echo "$TOKEN" >> /tmp/bulk && {SERVE} || exit'
SERVER = f"{SERVE_BULK}; {STAY}"


class NodeDeleted(SwapFailed):
    """A probe has failed that says nothing about the network, because one of its nodes no longer exists."""


def retried(command: str, failure: str) -> str:
    """Return a script that repeats a command until it succeeds, or ends the pod with a message."""
    return f"""
end=$(($(date +%s) + {TRAFFIC_SECONDS}))
until {{ {command}; }} 2>/tmp/error; do
  [ $(date +%s) -lt $end ] || {{ echo {shlex.quote(failure)} "$(cat /tmp/error)" > /dev/termination-log; exit 1; }}
  sleep 1
done
"""


def download(address: str) -> str:
    """Return a script that fetches many full-size packets from a probe pod."""
    url = url_of(address)
    return retried(f'timeout 3 wget -Y off -qO- {shlex.quote(url)}bulk | grep -q "$TOKEN"', f"no answer from {url}")


async def probe(run: SwapRun, pairs: Mapping[str, str], network: str, advice: str = ADVICE) -> None:
    """Have a new pod on each node download from a new pod on its partner. Raises SwapFailed, which names the pair and the network."""

    async def probe_pair(node: str) -> None:
        addresses = await start_server(run, pairs[node], network)
        if failure := await script_failure(run, node, "".join(map(download, addresses)), network):
            raise SwapFailed(f"pod traffic does not pass over {network}: {node} -> {pairs[node]} ({failure}). {advice}")

    await on_each(run, pairs, probe_pair, pairs.values())


async def require_pods(run: SwapRun, nodes: Collection[str]) -> None:
    """Raise SwapFailed unless probe pods run on the nodes whose agents can't verify the swap."""

    async def try_pod(node: str) -> None:
        await start_server(run, node, run.source.backend)

    try:
        await on_each(run, nodes, try_pod)
    except SwapFailed as error:
        raise SwapFailed(f"only pods can verify the swap on {some(nodes)}, but {error}; {SKIP_ADVICE}") from None


async def on_each(
    run: SwapRun, nodes: Collection[str], work: Callable[[str], Coroutine[None, None, None]], partners: Collection[str] = ()
) -> None:
    """Run a probe for each node, and then remove its objects. Raises what the probe raises, or NodeDeleted."""

    async def work_on(batch: Collection[str]) -> None:
        async with asyncio.TaskGroup() as tasks:
            for node in batch:
                tasks.create_task(work(node))

    names = list(nodes)
    for start in range(0, len(names), PARALLEL_NODES):
        batch = names[start : start + PARALLEL_NODES]
        await run.waiting_for(f"probe pods on {', '.join(batch)}")
        await run.extend(2 * (START_SECONDS + TRAFFIC_SECONDS))
        try:
            await in_own_task(work_on(batch))
        except ExceptionGroup as errors:
            if deleted := [name for name in (*batch, *partners) if not run.nodes.get(name)]:
                raise NodeDeleted(f"{deleted[0]} was deleted during its probe") from errors
            raise first_cause(errors) from None
        await remove_probes(run)


async def remove_probes(run: SwapRun) -> None:
    """Delete the swap's pods and their Services, and wait until the pods of Ready nodes are gone."""
    selector = f"{LABEL}={run.uid}"
    for service in (await run.client.list(SERVICES, NAMESPACE, labels=selector)).items:
        await delete_exactly(run.client, SERVICES, service)
    while True:
        pods = (await run.client.list(PODS, NAMESPACE, labels=selector)).items
        for pod in (pod for pod in pods if not is_deleting(pod)):
            await delete_exactly(run.client, PODS, pod)
        if not any(is_ready(run.nodes.get(pod["spec"]["nodeName"]) or {}) for pod in pods):
            return
        await run.pause_for("the probe pods to end")


async def start_server(run: SwapRun, node: str, network: str, labels: Mapping[str, str] | None = None) -> list[str]:
    """Return the addresses of a new pod that serves `download`. Raises SwapFailed."""
    server = await _run_pod(run, node, SERVER, network, labels)
    if server["status"]["phase"] != "Running" or not addresses_of(server):
        raise SwapFailed(f"the probe pod on {node} does not serve: {last_words(server)}. Is {await _image(run)} a busybox?")
    return addresses_of(server)


async def script_failure(run: SwapRun, node: str, script: str, network: str, labels: Mapping[str, str] | None = None) -> str:
    """Run a script in a new pod; return why it has failed, or "". Raises SwapFailed if the pod does not start."""
    pod = await _run_pod(run, node, script, network, labels)
    while pod["status"]["phase"] == "Running":
        pod = await _read_again(run, pod)
    if pod["status"]["phase"] == "Succeeded":
        return ""
    return last_words(pod) or "the pod has failed"


def probe_metadata(run: SwapRun, labels: Mapping[str, str] | None = None) -> Object:
    """Return the metadata of an object that `remove_probes` deletes."""
    owner = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "name": run.name, "uid": run.uid}
    labels = {LABEL: run.uid, **(labels or {})}
    return {"generateName": "network-probe-", "namespace": NAMESPACE, "labels": labels, "ownerReferences": [owner]}


async def _image(run: SwapRun) -> str:
    text = await stored_file.read_file(run.client)
    network = run.target if run.section.port == "network" else Section("network").read(text)
    return network.parameters.get("probeImage") or default_image(text)


async def _run_pod(run: SwapRun, node: str, script: str, network: str, labels: Mapping[str, str] | None) -> Object:
    """Return a pod that is no longer Pending."""
    spec = probe_spec(await _image(run), script, run.uid, node)
    seconds = min(run.timeout, START_SECONDS)
    attempts = Attempts(seconds, 0)  # each read pauses
    pod = await _create(run, {"apiVersion": "v1", "kind": "Pod", "metadata": probe_metadata(run, labels), "spec": spec}, seconds)
    async for _ in attempts:
        pod = await _read_again(run, pod)
        if pod["status"]["phase"] != "Pending":
            return pod
    reason = await last_warning(run.client, pod) or last_words(pod)
    advice = "; name a busybox in the network's parameter probeImage" if "image" in reason.lower() else ""
    raise SwapFailed(f"no pod starts on {node} with {network}: {reason}{advice}")


async def _create(run: SwapRun, pod: Object, seconds: float) -> Object:
    """The drain may have evicted an admission webhook. Repeating the whole step would move the swap's deadline each time."""
    async for _ in Attempts(seconds, POLL_SECONDS):
        try:
            return await run.client.create(PODS, pod)
        except ApiError as error:
            refusal = str(error)
            if error.code < 500 and error.code not in (409, 429):
                break
    raise SwapFailed(f"no probe pod can be created in {NAMESPACE}: {refusal}")


async def _read_again(run: SwapRun, pod: Object) -> Object:
    await asyncio.sleep(POLL_SECONDS)
    return await run.client.get(PODS, name_of(pod), NAMESPACE)
