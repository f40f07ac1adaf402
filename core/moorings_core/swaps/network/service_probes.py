"""Verifies that the pods of a node that has changed its CNI plugin reach Services and DNS."""

import secrets
from collections.abc import Mapping

from moorings_core.base.component_helpers.probe_pods import HTTP_PORT
from moorings_core.client.resources import ENDPOINT_SLICES, SERVICES
from moorings_core.ports import dns
from moorings_core.ports.errors import Forbidden
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.probing import SKIP_ADVICE
from moorings_core.swaps.run import SwapRun

from .pod_probes import SERVE_BULK, download, probe_metadata, retried, script_failure, start_server

ENDPOINT_OF = "moorings.dev/swap-probe-service"
DOMAIN = "$(awk '/^search/ {print $2}' /etc/resolv.conf | cut -d. -f2-)"
"""svc.DOMAIN, because a pod's first search domain is NAMESPACE.svc.DOMAIN. Source: Kubernetes, "DNS for Services and Pods"."""
LOOKUP = retried(f"timeout 6 nslookup kubernetes.default.{DOMAIN} | grep -q ^Name:", "kubernetes.default does not resolve")


async def probe_services(run: SwapRun, node: str) -> None:
    """Reach a Service from another pod, and one from its own endpoint. Raises SwapFailed."""
    network = run.target.backend
    address, labels = await _create_service(run)
    await start_server(run, node, network, labels)
    if failure := await script_failure(run, node, download(address), network):
        raise SwapFailed(f"with {network}, pods on {node} do not reach Services ({failure}). Check the service proxy; {SKIP_ADVICE}")
    address, labels = await _create_service(run)
    if failure := await script_failure(run, node, SERVE_BULK + download(address), network, labels):
        problem = f"with {network}, a pod on {node} does not reach itself through a Service ({failure})"
        raise SwapFailed(f"{problem}. Turn on the CNI plugin's hairpin mode; {SKIP_ADVICE}")


async def probe_dns(run: SwapRun, node: str) -> None:
    """Resolve a name, if the cluster has a DNS. One that the swap has left without endpoints fails the health check. Raises SwapFailed."""
    network = run.target.backend
    slices = (await run.client.list(ENDPOINT_SLICES, dns.NAMESPACE, labels=f"{dns.SERVICE_NAME}={dns.NAME}")).items
    endpoints = [endpoint for piece in slices for endpoint in piece.get("endpoints") or ()]
    if not any(endpoint.get("conditions", {}).get("ready", True) for endpoint in endpoints):
        await run.note(f"no DNS to probe: the Service {dns.NAMESPACE}/{dns.NAME} has no ready endpoint")
    elif failure := await script_failure(run, node, LOOKUP, network):
        raise SwapFailed(f"with {network}, pods on {node} do not reach cluster DNS ({failure}). Check the way to port 53; {SKIP_ADVICE}")


async def _create_service(run: SwapRun) -> tuple[str, Mapping[str, str]]:
    """Return the ClusterIP of a new Service, and the labels that it selects."""
    labels = {ENDPOINT_OF: secrets.token_hex(8)}
    spec = {"selector": labels, "ports": [{"port": HTTP_PORT}]}
    try:
        service = await run.client.create(SERVICES, {"apiVersion": "v1", "kind": "Service", "metadata": probe_metadata(run), "spec": spec})
    except Forbidden as error:
        raise SwapFailed(f"no probe Service can be created: {error}; {SKIP_ADVICE}") from None
    return service["spec"]["clusterIP"], labels
