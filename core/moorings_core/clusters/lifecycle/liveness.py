"""Whether a node really runs. Its Node stays Ready for a while after it was switched off, and in a store that was just restored."""

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import LEASES, NODES
from moorings_core.ports.client import Client
from moorings_core.ports.objects import spec_of

LEASE_NAMESPACE = "kube-node-lease"
POLL_SECONDS = 0.5


async def is_alive(client: Client, name: str, seconds: float) -> bool:
    """Wait until the node renews its Lease or is no longer Ready. If neither happens in time, it counts as alive. Raises ApiError.

    Only changes are compared, so this machine's clock does not matter.
    """
    renewals = set()
    async for attempt in Attempts(seconds, POLL_SECONDS):
        if not any(map(is_ready, (await client.list(NODES, fields=f"metadata.name={name}")).items)):
            return False
        leases = await client.list(LEASES, LEASE_NAMESPACE, fields=f"metadata.name={name}")
        renewals.add(tuple(spec_of(lease).get("renewTime") for lease in leases.items))
        if len(renewals) > 1:
            break
        if attempt == 1:
            say(f"waiting to see whether {name} still reports to the cluster")
    return True
