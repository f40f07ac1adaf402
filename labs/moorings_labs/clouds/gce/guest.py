"""The metadata server and the token endpoint of OAuth 2.0, on the API's listener. Programs find them by GCE_METADATA_HOST.

Sources: "Predefined metadata keys" and "Authenticate workloads using service accounts" in Compute Engine's docs; RFC 6749, section 6.
"""

from __future__ import annotations

from typing import NamedTuple
from urllib.parse import parse_qs

import orjson

from .cloud import Cloud
from .documents import Json
from .identity import Caller

METADATA = "/computeMetadata/v1/"
ACCOUNTS = "instance/service-accounts/"


class Answer(NamedTuple):
    """An HTTP response."""

    status: int
    body: bytes = b""
    content_type: str = "application/json; charset=UTF-8"


def guest_answer(cloud: Cloud, path: str, content: bytes, client: str) -> Answer | None:
    """Return the answer, None for calls of the APIs. The instance is the one with the client's address, else `GceDouble.guest`."""
    if path == "/token":
        return _refreshed(cloud, parse_qs(content.decode(errors="replace")).get("refresh_token", [""])[0])
    if path in ("/", METADATA):
        return Answer(200, b"", "text/plain")
    if not path.startswith(METADATA):
        return None
    key = path.removeprefix(METADATA).rstrip("/")
    with cloud.transaction():
        instance = cloud.store.get(next(iter(cloud.users_of(client, "instances")), cloud.hooks.guest))
        if key.startswith(ACCOUNTS):
            return _account(cloud, instance, key)
        value = _metadata(cloud, instance or {"name": "elsewhere", "id": "1"}).get(key)
    return Answer(200, (value or "").encode(), "text/plain") if value is not None or instance is None else Answer(404)


def _token(cloud: Cloud, caller: Caller) -> Answer:
    return Answer(200, orjson.dumps({"access_token": cloud.token_for(caller), "expires_in": 3600, "token_type": "Bearer"}))


def _refreshed(cloud: Cloud, refresh_token: str) -> Answer:
    with cloud.transaction():
        caller = cloud.tokens.get(refresh_token) or cloud.hooks.caller
        return _token(cloud, caller) if caller else Answer(400, orjson.dumps({"error": "invalid_grant"}))


def _account(cloud: Cloud, instance: Json | None, key: str) -> Answer:
    """An instance gets tokens of its own service account only, and none without one."""
    if instance is None:
        return _token(cloud, cloud.hooks.caller) if cloud.hooks.caller and key.endswith("/token") else Answer(404)
    name, _, rest = key.removeprefix(ACCOUNTS).partition("/")
    for account in instance.get("serviceAccounts", ()):
        if name not in ("default", account["email"]):
            continue
        if rest == "token":
            return _token(cloud, Caller(f"serviceAccount:{account['email']}", tuple(account.get("scopes", ()))))
        if rest == "email":
            return Answer(200, account["email"].encode(), "text/plain")
        return Answer(200, orjson.dumps(account | {"aliases": ["default"]}), "application/json")
    return Answer(404)


def _metadata(cloud: Cloud, instance: Json) -> dict[str, str]:
    zone = instance.get("zone", next(iter(cloud.store.collection("zones")))).rpartition("/")[2]
    port = instance.get("networkInterfaces", [{}])[0]
    return {
        "project/project-id": cloud.project,
        "project/numeric-project-id": "1",
        "universe/universe-domain": "googleapis.com",
        "instance/zone": f"projects/1/zones/{zone}",
        "instance/name": instance["name"],
        "instance/id": instance["id"],
        "instance/machine-type": f"projects/1/machineTypes/{instance.get('machineType', 'e2-medium').rpartition('/')[2]}",
        "instance/network-interfaces/0/network": f"projects/1/networks/{port.get('network', 'default').rpartition('/')[2]}",
        "instance/network-interfaces/0/ip": port.get("networkIP", ""),
        **{f"instance/attributes/{item['key']}": item["value"] for item in instance.get("metadata", {}).get("items", ())},
    }
