"""Reads what the cluster's events say is wrong with an object."""

from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object

from .resources import EVENTS


async def last_warning(client: Client, subject: Object) -> str:
    """Return the message of an object's newest warning, or "". Raises ApiError."""
    metadata = subject["metadata"]
    events = await client.list(EVENTS, metadata["namespace"], fields=f"involvedObject.uid={metadata['uid']},type=Warning")
    newest = max(events.items, key=lambda event: event.get("lastTimestamp") or event["metadata"]["creationTimestamp"], default=None)
    return str(newest.get("message", "")) if newest else ""
