"""Brings the definitions of moorings' own kinds up to this release. An old schema would silently prune the new fields."""

from collections.abc import Iterable, Iterator

from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, name_of


async def upgrade_definitions(client: Client, definitions: Iterable[Object]) -> None:
    """Replace the schemas that this release has added fields to. One of a later release stays. Raises ApiError."""
    for wanted in definitions:
        if name_of(wanted).endswith(".moorings.dev"):
            stored = await client.get(CUSTOM_RESOURCE_DEFINITIONS, name_of(wanted))
            if _fields(stored) < _fields(wanted):
                await client.update(
                    CUSTOM_RESOURCE_DEFINITIONS, stored | {"spec": stored["spec"] | {"versions": wanted["spec"]["versions"]}}
                )


def _fields(definition: Object) -> set[str]:
    versions = definition["spec"]["versions"]
    return {path for version in versions for path in _paths(version["name"], version["schema"]["openAPIV3Schema"])}


def _paths(path: str, schema: Object) -> Iterator[str]:
    yield path
    for name, field in schema.get("properties", {}).items():
        yield from _paths(f"{path}.{name}", field)
    if "items" in schema:
        yield from _paths(f"{path}[]", schema["items"])
