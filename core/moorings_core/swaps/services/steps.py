"""The steps of a swap of the service proxy."""

import shlex
from contextlib import suppress
from functools import partial

from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.client.resources import BACKEND_SWAPS, ENDPOINT_SLICES, SERVICES
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.dns import NAMESPACE, SERVICE_NAME
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object
from moorings_core.ports.proxy import PROBE_PROXY, PROXY_NAME, SKIPPED_BY
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Stage, runs_port
from moorings_core.swaps.network.pod_probes import on_each, remove_probes, require_pods, retried, script_failure
from moorings_core.swaps.probing import SKIP_ADVICE
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

from .probe import PORT, START_FOREIGN

MAX_ENDPOINTS = 8
KUBELET_PORT = 10250


class ServicesSteps(Steps):
    """Both proxies serve from prepare until retire."""

    needs_node = True

    def takes_part(self, node: Object) -> bool:
        """Whether a node runs an agent or the chart's proxy."""
        return runs_port(node, "services")

    async def check(self, run: SwapRun) -> None:
        """Also find the nodes that can't probe, because they have no route to the Service range."""
        reports = await self.on_nodes(run, Stage.CHECK)
        if unrouted := sorted(name for name, report in reports.items() if report.detail.get("unrouted")):
            await run.remember(probedByPods=unrouted)

    async def prepare(self, run: SwapRun) -> None:
        """Start the new proxy, if it can be verified."""
        if Waiver.SKIP_PROBES not in run.waivers:
            await require_pods(run, run.state.get("probedByPods", ()))
        await super().prepare(run)

    async def verify(self, run: SwapRun) -> None:
        """Have each node, or else a pod on it, connect to a Service through the new proxy."""
        if Waiver.SKIP_PROBES in run.waivers:
            await run.note("the new proxy was not probed, because the swap is forced")
            return
        addresses = await create_probe(run)
        if not addresses:
            raise SwapFailed(f"neither an API server nor a node has an address in the IP family of Services; {SKIP_ADVICE}")
        reports = await self.on_nodes(run, Stage.VERIFY, {"addresses": addresses})
        if unprobed := [name for name, report in reports.items() if not report.detail.get("probed")]:
            await on_each(run, unprobed, partial(probe_from_pod, run, addresses[0]))
            await run.note(f"new pods on {some(unprobed)} reached a Service")

    async def retire(self, run: SwapRun) -> None:
        """Remove the probe Service and the old proxy."""
        await delete_probe(run)
        await super().retire(run)
        if run.source.backend in EXTERNAL_NAMES and run.target.backend not in EXTERNAL_NAMES:
            await run.note("now stop the external proxy and remove its rules on every node: `kube-proxy --cleanup`")

    async def roll_back(self, run: SwapRun) -> None:
        """Remove the new proxy and the probe Service."""
        await super().roll_back(run)
        await remove_probes(run)
        await delete_probe(run)


async def probe_from_pod(run: SwapRun, address: str, node: str) -> None:
    """Raise SwapFailed unless a new pod on a node reaches the probe Service."""
    script = retried(f"timeout 5 nc {shlex.quote(address)} {PORT} </dev/null", "no connection")
    if failure := await script_failure(run, node, script, run.target.backend):
        advice = START_FOREIGN if run.target.backend in EXTERNAL_NAMES else ""
        raise SwapFailed(f"{node}: the new proxy does not serve the probe Service at {address}: {failure}{advice}; {SKIP_ADVICE}")


async def create_probe(run: SwapRun, address: str = "") -> list[str]:
    """Create the swap's probe Service, and return its ClusterIPs of the families that have endpoints.

    The old proxy ignores it (ports/proxy: SKIPPED_BY), so a connection to it has passed the new one. address: its only ClusterIP.
    """
    name = _name(run)
    spec: Object = {"clusterIP": address} if address else {"ipFamilyPolicy": "PreferDualStack"}
    spec["ports"] = [{"port": PORT}]
    with suppress(AlreadyExists):
        await run.client.create(SERVICES, {"metadata": _metadata(run, name, _labels(run)), "spec": spec})
    service = await run.client.get(SERVICES, name, NAMESPACE)
    cluster_ips = []
    for family, cluster_ip in zip(service["spec"]["ipFamilies"], service["spec"]["clusterIPs"], strict=True):
        addresses, port = await _listeners(run, family)
        if not addresses:
            continue
        metadata = _metadata(run, f"{name}-{family.lower()}", {SERVICE_NAME: name})
        endpoints = [{"addresses": [address]} for address in addresses[:MAX_ENDPOINTS]]
        piece = {"metadata": metadata, "addressType": family, "endpoints": endpoints, "ports": [{"port": port}]}
        with suppress(AlreadyExists):
            await run.client.create(ENDPOINT_SLICES, piece)
        cluster_ips.append(cluster_ip)
    return cluster_ips


async def delete_probe(run: SwapRun) -> None:
    """Delete the probe Service and its slices, whose names contain the swap's UID."""
    name = _name(run)
    for resource, suffix in ((SERVICES, ""), (ENDPOINT_SLICES, "-ipv4"), (ENDPOINT_SLICES, "-ipv6")):
        with suppress(NotFound):
            await run.client.delete(resource, name + suffix, NAMESPACE)


async def _listeners(run: SwapRun, family: str) -> tuple[list[str], int]:
    """Return addresses and port of the API servers, which no firewall hides from nodes; in the other IP family those of agents."""
    for piece in (await run.client.list(ENDPOINT_SLICES, "default", labels=f"{SERVICE_NAME}=kubernetes")).items:
        if piece["addressType"] == family and piece.get("endpoints"):
            return [endpoint["addresses"][0] for endpoint in piece["endpoints"]], piece["ports"][0]["port"]
    addresses = [address for node in run.nodes.items.values() if is_ready(node) for address in internal_ips(node)]
    return [address for address in addresses if (":" in address) == (family == "IPv6")], KUBELET_PORT


def _labels(run: SwapRun) -> dict[str, str]:
    if run.source.backend in EXTERNAL_NAMES:
        return {} if run.target.backend in EXTERNAL_NAMES else {PROXY_NAME: PROBE_PROXY}
    return {} if run.source.backend == run.target.backend else {SKIPPED_BY: run.source.backend}


def _name(run: SwapRun) -> str:
    return f"swap-probe-{run.uid}"


def _metadata(run: SwapRun, name: str, labels: dict[str, str]) -> Object:
    owner = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "name": run.name, "uid": run.uid}
    return {"name": name, "namespace": NAMESPACE, "labels": labels, "ownerReferences": [owner]}
