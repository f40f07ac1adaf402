"""Writes to the cluster's ConfigMap and Secret. Each changes only its own part, on the version that it has read."""

from collections.abc import Callable, Collection, Mapping

from moorings_core.client import editing
from moorings_core.client.resources import CONFIG_MAPS, SECRETS
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object


async def read_config_map(client: Client) -> Object:
    """Return the ConfigMap with the cluster file. Raises ApiError."""
    try:
        return await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    except NotFound:
        cause = "it runs neither moorings' core, nor its chart, nor a lab's backends"
        raise NotFound(
            f"the cluster has no cluster file (ConfigMap {NAMESPACE}/{NAME}): {cause}. Change a lab with `moorings up -f`"
        ) from None


async def read_file(client: Client) -> str:
    """Return the stored cluster file. Raises ApiError."""
    return str(((await read_config_map(client)).get("data") or {}).get(FILE, ""))


async def edit_file(client: Client, edit: Callable[[str], str], annotations: Mapping[str, str | None] | None = None) -> None:
    """Change the file and annotations in one write; `edit` is called again if somebody else was faster. Raises ApiError."""

    def patch(stored: Object) -> Object:
        return {"metadata": {"annotations": dict(annotations or {})}, "data": {FILE: edit((stored.get("data") or {}).get(FILE, ""))}}

    await editing.edit(client, CONFIG_MAPS, NAME, NAMESPACE, patch)


async def annotate(client: Client, annotations: Mapping[str, str | None]) -> None:
    """Set annotations of the ConfigMap; None removes one. Raises ApiError."""
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"metadata": {"annotations": dict(annotations)}})


async def remove_passwords(client: Client, keys: Collection[str]) -> None:
    """Remove keys from the Secret. Raises ApiError."""
    if keys:
        await client.patch(SECRETS, NAME, NAMESPACE, {"data": dict.fromkeys(keys)})
