"""Endpoint reconciler of the Service `kubernetes`: it leads to the servers that renew their identity Leases.

No clocks are compared: a server is gone once another one has renewed its own Lease a few times and seen no renewal of that one's. So
neither a skewed clock nor a store that pauses for all removes a server. Source: kube-apiserver, pkg/controlplane/reconcilers/lease.go.
"""

import asyncio
import math
from collections.abc import Callable, Collection, Sequence

from moorings_core.base.log import get_logger
from moorings_core.client.resources import API_SERVER_LEASES, ENDPOINT_SLICES, ENDPOINTS, LEASES, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict
from moorings_core.ports.objects import Object, name_of

from .identity_lease import NAMESPACE, IdentityLease, address_of, status_of

log = get_logger(__name__)
SERVICE = "kubernetes"
SERVICE_NAMESPACE = "default"
PERIOD_ALONE = 10.0
PERIOD_SHARED = 0.75
MISSED = 3
"""Renewals that a server may miss"""


class Liveness:
    """Which servers renew their Leases."""

    def __init__(self) -> None:
        self._seen: dict[str, tuple[str, float]] = {}
        """By Lease: its renewTime, and for how many seconds of this server's own periods it has had that"""

    def observe(self, leases: Sequence[Object], endpoints: Collection[str], period: float) -> set[str]:
        """Return the addresses of live servers. One of which no renewal was seen yet stays in the endpoints, or out of them."""
        before, self._seen, live = self._seen, {}, set()
        for lease in filter(address_of, leases):
            name, renewed = name_of(lease), lease.get("spec", {}).get("renewTime", "")
            last, silence = before.get(name, (renewed, math.inf))
            is_new = renewed != last or (silence == math.inf and address_of(lease) in endpoints)
            self._seen[name] = renewed, 0 if is_new else silence + period
            if self._seen[name][1] < MISSED * status_of(lease)["period"]:
                live.add(address_of(lease))
        return live


async def reconcile_endpoints(client: Client, lease: IdentityLease, is_shared: Callable[[], bool]) -> None:
    """Renew a server's Lease and keep the endpoints until cancelled; then delete the Lease. is_shared: whether there may be others."""
    liveness = Liveness()
    try:
        while True:
            period = PERIOD_SHARED if is_shared() else PERIOD_ALONE
            try:
                async with asyncio.timeout(2 * period):  # a write that was sent to a lost leader of etcd fails only after 7 s
                    await lease.renew(period)
                piece = await client.get(ENDPOINT_SLICES, SERVICE, SERVICE_NAMESPACE)
                others = (await client.list(LEASES, NAMESPACE, labels=API_SERVER_LEASES)).items if is_shared() else ()
                await _lead_to(client, piece, sorted({lease.address, *liveness.observe(others, _addresses(piece), period)}))
            except (ApiError, TimeoutError) as error:
                log.warning("renewing the identity lease failed", lease=lease.name, error=str(error) or "no answer")
            await lease.wait(period)
    finally:
        await lease.delete()


def _addresses(piece: Object) -> list[str]:
    return [endpoint["addresses"][0] for endpoint in piece.get("endpoints") or ()]


async def _delete_own(client: Client, metadata: Object) -> None:
    """Delete the EndpointSlice as it was read. Raises Conflict if it has changed, or is not the servers' own."""
    labels = metadata.get("labels") or {}
    if labels.get("kubernetes.io/service-name") != SERVICE or "endpointslice.kubernetes.io/managed-by" in labels:
        raise Conflict(f"the EndpointSlice {SERVICE_NAMESPACE}/{SERVICE} belongs to another Service or controller: check its labels")
    await client.delete(ENDPOINT_SLICES, SERVICE, SERVICE_NAMESPACE, uid=metadata["uid"], version=metadata["resourceVersion"])


async def _lead_to(client: Client, piece: Object, addresses: Sequence[str]) -> None:
    """Set the endpoints of the Service to these servers, as far as they are of its address family."""
    service = await client.get(SERVICES, SERVICE, SERVICE_NAMESPACE)
    family = "IPv6" if ":" in service["spec"]["clusterIP"] else "IPv4"
    wanted = [address for address in addresses if (":" in address) == (family == "IPv6")]
    if not wanted:
        return
    if piece["addressType"] != family:  # which can't be changed: a server was started with an address of the wrong family
        await _delete_own(client, piece["metadata"])
        metadata = {part: piece["metadata"][part] for part in ("name", "namespace", "labels")}
        piece = await client.create(ENDPOINT_SLICES, {**piece, "metadata": metadata, "addressType": family, "endpoints": []})
    if _addresses(piece) == wanted:
        return
    log.info("endpoints of the Service kubernetes changed", addresses=wanted)
    old = await client.get(ENDPOINTS, SERVICE, SERVICE_NAMESPACE)
    subset = {**old["subsets"][0], "addresses": [{"ip": address} for address in wanted]}
    await client.patch(ENDPOINTS, SERVICE, SERVICE_NAMESPACE, {"subsets": [subset]})
    endpoints = [{"addresses": [address], "conditions": {"ready": True}} for address in wanted]
    await client.patch(ENDPOINT_SLICES, SERVICE, SERVICE_NAMESPACE, {"endpoints": endpoints})  # last: it is what is compared
