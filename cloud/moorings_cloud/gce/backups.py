"""A prefix of a bucket of Cloud Storage as the target of scheduled backups."""

from collections.abc import Mapping
from typing import Any

from moorings_cloud.engine.errors import AccessDenied, ResourceNotFound
from moorings_core.ports.backup import byte_range
from moorings_core.ports.cluster import BackupsConfig

from . import require_client
from .settings import Settings, read_settings
from .storage_api import StorageApi, object_path, objects_path


class GcsTarget:
    """A `ports.backup.ObjectStore`."""

    def __init__(self, url: str, settings: Settings) -> None:
        require_client()
        self._bucket, _, prefix = url.partition("://")[2].partition("/")
        self._prefix = f"{prefix.rstrip('/')}/" if prefix else ""
        self._api = StorageApi(settings)

    def names(self) -> list[str]:
        """Return the names of the objects directly below the prefix."""
        items = self._api.items(objects_path(self._bucket), prefix=self._prefix, delimiter="/")
        return [item["name"].removeprefix(self._prefix) for item in items]

    def sizes(self, prefix: str) -> dict[str, int]:
        """Return the sizes of the objects whose names begin with a prefix."""
        items = self._api.items(objects_path(self._bucket), prefix=self._prefix + prefix)
        try:
            return {item["name"].removeprefix(self._prefix): int(item["size"]) for item in items}
        except AccessDenied as error:
            raise PermissionError(str(error)) from None

    def put(self, name: str, content: bytes) -> None:
        """Store an object."""
        self._api.upload(self._bucket, self._prefix + name, content)

    def get(self, name: str) -> bytes:
        """Read an object."""
        return self._api.download(self._bucket, self._prefix + name)

    def read(self, name: str, first: int, last: int | None) -> bytes:
        """Read a part of an object."""
        try:
            return self._api.download(self._bucket, self._prefix + name, byte_range(first, last))
        except AccessDenied as error:
            raise PermissionError(str(error)) from None
        except ResourceNotFound as error:
            raise FileNotFoundError(str(error)) from None

    def delete(self, name: str) -> None:
        """Delete an object."""
        self._api.delete(object_path(self._bucket, self._prefix + name))


def create(config: BackupsConfig) -> GcsTarget:
    """Return the target of an address gs://BUCKET/PREFIX, with the application default credentials."""
    return GcsTarget(config.to, Settings(project="", region="", network="", endpoint=config.endpoint))


def create_in_cloud(config: BackupsConfig, cloud: str, parameters: Mapping[str, Any]) -> GcsTarget:
    """On Compute Engine, return it with the cloud's endpoint and credentials."""
    return GcsTarget(config.to, read_settings(parameters)) if cloud == "gce" and not config.endpoint else create(config)
