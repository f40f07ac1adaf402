"""The kubeconfig that the holder of a grant gets."""

from __future__ import annotations

import base64
import os
from dataclasses import dataclass
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.base.command_errors import BadArgument
from moorings_core.base.pki.kubeconfig import AUTHORITY, SERVER_NAME
from moorings_core.client.kubeconfig import Credentials


@dataclass(frozen=True, slots=True)
class KubeconfigFile:
    """A file to write. Of the administrator's credentials, it gets only the CA and the name in the server's certificate."""

    path: Path
    holder: str
    namespace: str
    server: str
    administrator: Credentials

    def require_replaceable(self) -> None:
        """Raise BadArgument if the path has anything but an earlier kubeconfig for this holder and server. Raises OSError."""
        if not self.path.parent.is_dir():
            raise BadArgument(f"{self.path.parent} is not a directory: choose another file with --out")
        if os.path.lexists(self.path) and not self._has_heading():
            raise BadArgument(f"{self.path} exists, and is not an earlier kubeconfig of {self._context}: choose another file with --out")

    def write(self, token: str) -> None:
        """Write it, readable only by its owner. Raises OSError."""
        name = self._context
        document = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": name, "cluster": self._cluster()}],
            "users": [{"name": name, "user": {"token": token}}],
            "contexts": [{"name": name, "context": {"cluster": name, "user": name, "namespace": self.namespace}}],
            "current-context": name,
        }
        atomic_files.write(self.path, self._heading + yaml.safe_dump(document, sort_keys=False).encode())

    @property
    def _context(self) -> str:
        return f"{self.holder}@{self.server.removeprefix('https://')}"

    @property
    def _heading(self) -> bytes:
        return f"# Written by `moorings access grant` for {self._context}\n".encode()

    def _has_heading(self) -> bool:
        if not self.path.is_file():
            return False
        with self.path.open("rb") as file:
            return file.read(len(self._heading)) == self._heading

    def _cluster(self) -> dict[str, str]:
        cluster = {"server": self.server}
        authority = self.administrator.ca
        if authority.file or authority.data:
            cluster[AUTHORITY] = base64.b64encode(authority.read()).decode()
        if self.server != self.administrator.server:
            cluster["tls-server-name"] = SERVER_NAME
        elif self.administrator.server_name:
            cluster["tls-server-name"] = self.administrator.server_name
        return cluster
