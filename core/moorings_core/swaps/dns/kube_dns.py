"""The Service kube-system/kube-dns in a handover. Its ClusterIP is in every pod's resolv.conf, so only its endpoints change.

The nodes' servers have a slice each, and the traffic policy Local. An external DNS has a selector, and the policy Cluster.
"""

import asyncio
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import ENDPOINT_SLICES, ENDPOINTS, PODS, SERVICES
from moorings_core.ports import dns
from moorings_core.ports.client import Client
from moorings_core.ports.dns import MANAGED_BY, NAME, NAMESPACE, SERVICE_NAME, SLICE_CONTROLLER, EndpointRole
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object, is_deleting, name_of
from moorings_core.swaps.backend_swap import SwapFailed

SELECTOR = {"k8s-app": NAME}
"""The label of CoreDNS' pods. Source: kubeadm, cmd/kubeadm/app/phases/addons/dns/manifests.go"""
DRAINING = "swap.moorings"
MIRRORING_CONTROLLER = "endpointslicemirroring-controller.k8s.io"
POLL_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class PodServer:
    """A Ready pod of the external DNS, and where it listens."""

    pod: Object
    address: str
    port: int
    named_ports: Mapping[str, int]


class KubeDns:
    """Idempotent changes of the Service and its slices."""

    def __init__(self, client: Client) -> None:
        self._client = client

    async def spec(self) -> Object:
        """Return the Service's spec. Raises SwapFailed."""
        try:
            spec: Object = (await self._client.get(SERVICES, NAME, NAMESPACE))["spec"]
        except NotFound:
            raise SwapFailed(f"the Service {NAMESPACE}/{NAME} does not exist; create it as docs/guides/services.md shows") from None
        return spec

    async def patch(self, spec: Mapping[str, object]) -> None:
        """Change the Service's spec."""
        await self._client.patch(SERVICES, NAME, NAMESPACE, {"spec": spec})

    async def pod_servers(self) -> list[PodServer]:
        """Return the Ready pods of the external DNS, whether or not the Service selects them yet."""
        spec = await self.spec()
        labels = ",".join(f"{key}={value}" for key, value in (spec.get("selector") or SELECTOR).items())
        target = next((port["targetPort"] for port in spec["ports"] if port["port"] == dns.PORT), dns.PORT)
        servers = []
        for pod in filter(_is_ready, (await self._client.list(PODS, NAMESPACE, labels=labels)).items):
            ports = {
                port.get("name"): port["containerPort"] for container in pod["spec"]["containers"] for port in container.get("ports", ())
            }
            number = ports.get(target, dns.PORT) if isinstance(target, str) else target
            servers.append(PodServer(pod, pod["status"]["podIP"], number, ports))
        if not servers:
            raise SwapFailed(f"no Ready pod in {NAMESPACE} has the label {labels}: deploy CoreDNS or its replacement first")
        return servers

    async def select_pods(self) -> None:
        """Return when the external DNS has a ready endpoint in the Service."""
        if not (await self.spec()).get("selector"):
            await self.patch({"selector": SELECTOR})
        while not any(_ready_endpoints(piece) for piece in await self._slices(SLICE_CONTROLLER)):
            await asyncio.sleep(POLL_SECONDS)

    async def deselect_pods(self, drain_seconds: float) -> None:
        """Take the external DNS out of the Service.

        Proxies delete the UDP flows of an endpoint that goes, and with them the answers on their way. So copies of its endpoints stay
        for a while as terminating, which gives them no new flows.
        """
        for piece in await self._slices(SLICE_CONTROLLER):
            labels = {SERVICE_NAME: NAME, MANAGED_BY: DRAINING}
            metadata = {"name": f"draining-{name_of(piece)}", "namespace": NAMESPACE, "labels": labels}
            endpoints = [endpoint | {"conditions": EndpointRole.DRAINING.conditions} for endpoint in _ready_endpoints(piece)]
            with suppress(AlreadyExists):
                await self._client.create(ENDPOINT_SLICES, piece | {"metadata": metadata, "endpoints": endpoints})
        await self.patch({"selector": None})
        await self._delete_pod_endpoints()
        await asyncio.sleep(drain_seconds)
        await self._delete_pod_endpoints()  # a reconcile that began before the patch may have written them again
        await self._delete(await self._slices(DRAINING))

    async def delete_node_slices(self, keep: Collection[str] = ()) -> None:
        """Delete the slices of the nodes' servers, except those of the nodes in `keep`."""
        names = set(map(dns.slice_name, keep))
        await self._delete([piece for piece in await self._slices(dns.SLICE_MANAGER) if name_of(piece) not in names])

    async def _delete_pod_endpoints(self) -> None:
        """Controllers leave the endpoints of a Service that has lost its selector."""
        with suppress(NotFound):
            await self._client.delete(ENDPOINTS, NAME, NAMESPACE)
        await self._delete([*await self._slices(SLICE_CONTROLLER), *await self._slices(MIRRORING_CONTROLLER)])

    async def _slices(self, manager: str) -> Collection[Object]:
        return (await self._client.list(ENDPOINT_SLICES, NAMESPACE, labels=f"{SERVICE_NAME}={NAME},{MANAGED_BY}={manager}")).items

    async def _delete(self, slices: Collection[Object]) -> None:
        for piece in slices:
            await delete_exactly(self._client, ENDPOINT_SLICES, piece)


def _ready_endpoints(piece: Object) -> list[Object]:
    return [endpoint for endpoint in piece.get("endpoints") or () if endpoint["conditions"].get("ready")]


def _is_ready(pod: Object) -> bool:
    return is_ready(pod) and not is_deleting(pod)
