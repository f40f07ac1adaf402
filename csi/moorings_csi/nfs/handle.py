"""The id of an NFS volume: SERVER:PATH/DIRECTORY, as DeleteVolume gets nothing else. Pure."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath

from moorings_csi import capabilities
from moorings_csi.errors import InvalidRequest
from moorings_csi.ledger import id_of

from .directories import DATA
from .parameters import check_path, check_server

CHECKS = {"server": check_server, "path": check_path}
_DIRECTORY = re.compile(r"pvc-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|vol-[0-9a-f]{32}")


@dataclass(frozen=True, slots=True)
class Handle:
    """Where a volume is. path: of the export, without a trailing slash."""

    server: str
    path: str
    directory: str

    @property
    def export(self) -> str:
        """The export as mount.nfs takes it."""
        return f"{self._host}:{self.path or '/'}"

    @property
    def id(self) -> str:
        """The volume's id."""
        return f"{self._host}:{self.path}/{self.directory}"

    @property
    def data(self) -> str:
        """What pods mount."""
        return f"{self.id}/{DATA}"

    @property
    def _host(self) -> str:
        return f"[{self.server}]" if ":" in self.server else self.server


def of_request(name: str, parameters: Mapping[str, str]) -> Handle:
    """Return the handle of a new volume by its StorageClass' parameters. Raises InvalidRequest."""
    for parameter in parameters:
        if parameter not in CHECKS and not parameter.startswith(capabilities.PREFIX):
            raise InvalidRequest(f"parameter {parameter!r} of the StorageClass is unknown; {capabilities.hint(parameter, list(CHECKS))}")
    for parameter, check in CHECKS.items():
        if wrong := check(parameters[parameter]) if parameter in parameters else "is missing":
            raise InvalidRequest(f"parameter {parameter} of the StorageClass: {wrong}")
    path = "".join(f"/{part}" for part in PurePosixPath(parameters["path"]).parts[1:])
    return Handle(parameters["server"], path, name if _DIRECTORY.fullmatch(name) else id_of("vol", name))


def parse(volume_id: str) -> Handle | None:
    """Return the handle in an id, or None if this driver makes no such id."""
    host, _, rest = volume_id.partition(":/")
    path, _, directory = f"/{rest}".rpartition("/")
    server = host.removeprefix("[").removesuffix("]")
    if check_server(server) or check_path(path or "/") or not _DIRECTORY.fullmatch(directory):
        return None
    return Handle(server, path, directory)
