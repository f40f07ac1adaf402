"""Service account tokens for image credential provider plugins (`tokenAttributes`): a pod pulls with its own identity.

Source: KEP-4412; upstream's pkg/credentialprovider/plugin/plugin.go.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, NamedTuple

from moorings_core.client.resources import SERVICE_ACCOUNTS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object

from .token_manager import TokenManager


class TokenAttributes(NamedTuple):
    """by_token: answers are cached for one token, not for all of a service account."""

    audience: str
    by_token: bool
    requires_account: bool
    required_annotations: tuple[str, ...]
    optional_annotations: tuple[str, ...]

    @classmethod
    def parse(cls, given: Any) -> TokenAttributes:
        """Read a provider's tokenAttributes. Raises KeyError, ValueError."""
        if given["cacheType"] not in ("Token", "ServiceAccount"):
            raise ValueError(f"cacheType {given['cacheType']!r} is neither Token nor ServiceAccount")
        keys = (tuple(map(str, given.get(f"{kind}ServiceAccountAnnotationKeys") or ())) for kind in ("required", "optional"))
        return cls(str(given["serviceAccountTokenAudience"]), given["cacheType"] == "Token", bool(given["requireServiceAccount"]), *keys)


class Identity(NamedTuple):
    """fields: of the plugin's request. scope: pods with the same one share cached answers."""

    fields: Object
    scope: Hashable


NODE = Identity({}, None)


class PodIdentities:
    """Asks the API for the accounts and tokens of this node's pods."""

    def __init__(self, client: Client) -> None:
        self._client, self._tokens = client, TokenManager(client)

    async def of(self, pod: Object, attributes: TokenAttributes) -> Identity | None:
        """Return a pod's identity for a plugin's request, or None if the plugin does not apply to the pod. Raises ApiError."""
        name = pod["spec"].get("serviceAccountName")
        if not name:
            return None if attributes.requires_account else NODE
        account = (await self._client.get(SERVICE_ACCOUNTS, name, pod["metadata"]["namespace"]))["metadata"]
        present = account.get("annotations") or {}
        if not set(attributes.required_annotations) <= present.keys():
            return None
        passed = {key: present[key] for key in (*attributes.required_annotations, *attributes.optional_annotations) if key in present}
        self._tokens.drop_expired()
        token = (await self._tokens.get(pod, attributes.audience)).text
        scope = account["uid"], tuple(passed.items()), token if attributes.by_token else ""
        return Identity({"serviceAccountToken": token, "serviceAccountAnnotations": passed}, scope)
