"""What a program on a machine asks beside the API, as long as it is told to ask here: metadata (GCE_METADATA_HOST) and tokens."""

from __future__ import annotations

from urllib.parse import urlsplit

import orjson

METADATA = "/computeMetadata/v1/"
TOKEN = {"access_token": "double", "expires_in": 3600, "token_type": "Bearer"}


def guest_answer(cloud, target):
    """Return (body, content type), None for calls of the API. The machine is the one of `GceDouble.guest`."""
    path = urlsplit(target).path
    if path == "/token" or path.endswith("/token"):
        return orjson.dumps(TOKEN), "application/json"
    if path in ("/", METADATA):
        return b"", "text/plain"
    return (metadata(cloud, path.removeprefix(METADATA)).encode(), "text/plain") if path.startswith(METADATA) else None


def metadata(cloud, key):
    """Return one value of the metadata server, "" for what it lacks."""
    zone = next(iter(cloud.store.collection("zones"))).rpartition("/")[2]
    instance = cloud.store.get(cloud.hooks.guest) or {"name": "elsewhere", "id": "1"}
    place = cloud.hooks.guest.split("/")[1] if cloud.hooks.guest else zone
    values = {
        "project/project-id": cloud.project,
        "project/numeric-project-id": "1",
        "universe/universe-domain": "googleapis.com",
        "instance/zone": f"projects/1/zones/{place}",
        "instance/name": instance["name"],
        "instance/id": instance["id"],
        "instance/machine-type": f"projects/1/machineTypes/{instance.get('machineType', 'e2-medium').rpartition('/')[2]}",
        "instance/network-interfaces/0/network": "projects/1/networks/default",
    }
    return values.get(key.rstrip("/"), "")
