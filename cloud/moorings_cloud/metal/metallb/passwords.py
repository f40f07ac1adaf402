"""The passwords of BGPPeers with `passwordSecret`. The controller copies them into one Secret, so that nodes need to read no other.

As in MetalLB (internal/config, passwordFromSecretForPeer), the source is a basic-auth Secret in its own namespace, whatever
namespace the reference names.
"""

import asyncio
import base64
from collections.abc import Mapping

from moorings_core.base import problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key

from .definitions import NAMESPACE

log = get_logger(__name__)
SOURCE_TYPE = "kubernetes.io/basic-auth"
COPY = Key("kube-system", "moorings-bgp-passwords")
"""The role moorings:node names it"""
COPY_TYPE = "moorings.dev/bgp-passwords"
RETRY = Backoff(0.2, 30)


def watch_sources(client: Client) -> Informer:
    """Return the informer of the Secrets that a BGPPeer may name."""
    return Informer(client, SECRETS, NAMESPACE, fields=f"type={SOURCE_TYPE}")


def watch_copy(client: Client) -> Informer:
    """Return the informer of the copy. A user's Secret of that name has another type, and is neither read nor overwritten."""
    return Informer(client, SECRETS, COPY.namespace, fields=f"metadata.name={COPY.name},type={COPY_TYPE}")


def passwords_in(secrets: Informer) -> dict[str, str]:
    """Return the passwords in either informer, by the name of their source. Bytes that aren't UTF-8 become unprintable text."""
    encoded: dict[str, str] = {}
    for key, secret in secrets.items.items():
        data = secret.get("data") or {}
        encoded |= data if key == COPY else {key.name: data.get("password") or ""}
    return {name: base64.b64decode(value).decode(errors="surrogateescape") for name, value in encoded.items()}


class PasswordCopier:
    """Maintains the copy. It writes nothing before the first `publish`, so a restart of the controller ends no session."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._passwords: Mapping[str, str] | None = None
        self._due = asyncio.Event()
        self.informer = watch_copy(client)
        self.informer.on_change(lambda old, new: self._due.set())

    def publish(self, passwords: Mapping[str, str]) -> None:
        """Set the passwords that nodes get."""
        self._passwords = passwords
        self._due.set()

    async def run(self) -> None:
        """Write the copy until cancelled. The caller runs `informer`."""
        await self.informer.synced(timeout=3600)
        failures = 0
        try:
            while await self._due.wait():
                self._due.clear()
                try:
                    await self._write()
                except ApiError as error:
                    log.warning("writing the BGP passwords failed, retrying", secret=str(COPY), error=str(error))
                    if failures:  # one conflict is normal: the informer lags behind the last write
                        problems.report("cloud", f"writing the Secret {COPY} failed: {error}", COPY)
                    failures += 1
                    await asyncio.sleep(RETRY.delay(failures))
                    self._due.set()
                else:
                    failures = 0
                    problems.clear("cloud", COPY)
        finally:
            problems.clear("cloud", COPY)

    async def _write(self) -> None:
        if self._passwords is None or self._passwords == passwords_in(self.informer):
            return
        data = {name: base64.b64encode(password.encode()).decode() for name, password in self._passwords.items()}
        if stored := self.informer.items.get(COPY):
            await self._client.update(SECRETS, stored | {"data": data})
        else:
            await self._client.create(SECRETS, {"metadata": COPY._asdict(), "type": COPY_TYPE, "data": data})
