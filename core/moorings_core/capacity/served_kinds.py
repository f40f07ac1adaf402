"""Refuses manifests of kinds that the cluster does not serve, as `kubectl apply` does."""

import re
from collections.abc import Sequence

from moorings_core.base.suggestions import nearest
from moorings_core.client.http import HttpClient
from moorings_core.ports.errors import NotFound

from .additions import READ
from .manifests import Manifest

API_VERSION = re.compile(r"([a-z0-9][a-z0-9.-]{0,252}/)?[a-z0-9-]{1,63}")


async def require_served(client: HttpClient, manifests: Sequence[Manifest]) -> None:
    """Raise BadInput for a kind that is neither served nor defined by a CustomResourceDefinition among the manifests."""
    known = set(READ).union(*map(_defined_by, manifests))
    for manifest in manifests:
        key = (manifest.obj["apiVersion"], manifest.obj["kind"])
        if key not in known:
            known |= await _served(client, key[0])
        if key not in known:
            raise manifest.error(f"the cluster serves no kind {key[1]!r} in {key[0]!r}; {_advice(key[1], known)}")


async def _served(client: HttpClient, version: str) -> set[tuple[str, str]]:
    if not API_VERSION.fullmatch(version):
        return set()
    try:
        document = await client.document(f"/apis/{version}" if "/" in version else f"/api/{version}", {})
    except NotFound:
        return set()
    return {(version, resource["kind"]) for resource in document.get("resources") or () if "/" not in resource["name"]}


def _defined_by(manifest: Manifest) -> set[tuple[str, str]]:
    if manifest.obj["kind"] != "CustomResourceDefinition":
        return set()
    try:
        spec = manifest.obj["spec"]
        return {(f"{spec['group']}/{version['name']}", str(spec["names"]["kind"])) for version in spec["versions"]}
    except (KeyError, TypeError):
        raise manifest.error("this CustomResourceDefinition needs spec.group, spec.names.kind and spec.versions") from None


def _advice(kind: str, known: set[tuple[str, str]]) -> str:
    spellings = {name.lower(): f"{name} in {version}" for version, name in sorted(known)}
    match = spellings.get(kind.lower()) or spellings.get(nearest(kind.lower(), spellings))
    return f"did you mean {match}?" if match else "correct it, or add its CustomResourceDefinition"
