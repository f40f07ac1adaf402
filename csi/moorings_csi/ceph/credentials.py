"""The user and key for a call: those in its CSI secrets. Snapshot classes need not name a Secret, and unstaging gets none."""

import base64
import re
from collections.abc import Mapping, Sequence

from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_csi.errors import InvalidRequest

from .connection import Ceph
from .parameters import KEY, NAME, USER

KEY_TEXT = re.compile(r"(?:^|key\s*=\s*)([A-Za-z0-9+/]{38}==|[A-Za-z0-9+/]{59}=)$", re.MULTILINE)
"""A key alone, or in a keyring as `ceph auth get-or-create` prints it: a header of 12 bytes, and a secret of 16 (aes) or 32 (aes256k)"""


class Credentials:
    """secret: NAMESPACE/NAME of the Secret for calls that have none; client None: there is no API to read it from."""

    def __init__(self, monitors: Sequence[str], secret: str, client: Client | None) -> None:
        self._monitors = monitors
        self._secret = secret
        self._client = client
        self._last: dict[str, Ceph] = {}
        """By pool: classes may have different users"""

    def of(self, secrets: Mapping[str, str], place: str = "") -> Ceph:
        """Return Ceph for the data of a Secret, as an editor may have saved it. Raises InvalidRequest, which never quotes a value."""
        user, key = (secrets.get(name, "").removeprefix("\ufeff").replace("\r", "").strip() for name in (USER, KEY))
        user = user.removeprefix("client.")
        keys = KEY_TEXT.findall(key)
        if not NAME.fullmatch(user):
            raise InvalidRequest(f"the Secret of the class needs {USER}, the name of a user of Ceph, and {KEY}")
        if len(keys) != 1:
            raise InvalidRequest(f"{KEY} in the Secret of the class is not one key of Ceph: `ceph auth get-key client.{user}` prints it")
        ceph = Ceph(self._monitors, user, keys[0])
        if place:
            self._last[place] = ceph
        return ceph

    def last(self, place: str) -> Ceph | None:
        """Return what this process has used last for a pool."""
        return self._last.get(place)

    async def for_call(self, secrets: Mapping[str, str], place: str = "") -> Ceph:
        """Return Ceph for a call that may have no secrets. Raises InvalidRequest."""
        if secrets:
            return self.of(secrets, place)
        last = self.last(place)
        try:
            default = self.of(await self._read())
        except InvalidRequest:
            if last is None:
                raise
            return last
        return default if last is None or last.user == default.user else last

    async def _read(self) -> dict[str, str]:
        problem = "the call has no Secret: name one in the csi.storage.k8s.io/ parameters of its StorageClass or VolumeSnapshotClass"
        if self._client is None:
            raise InvalidRequest(problem)
        namespace, _, name = self._secret.partition("/")
        try:
            data = (await self._client.get(SECRETS, name, namespace)).get("data") or {}
        except ApiError as error:
            raise InvalidRequest(f"{problem} ({self._secret} can't be read: {error})") from error
        return {field: base64.b64decode(value).decode(errors="replace") for field, value in data.items()}
