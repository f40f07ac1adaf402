"""Copies the user's restic (machines.restic) to the nodes, since Debian 12 and Ubuntu 24.04 package one that is too old for backups."""

import bz2
import hashlib
import platform
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from moorings_core.base.limits import MAX_RESTIC_FILE_BYTES
from moorings_core.volumes.volume_backups import COPIED_RESTIC, RECENT_RESTIC

from .errors import Refused
from .hosts import Host, by_name
from .parallel import for_all

RELEASE = "restic_VERSION_linux_ARCHITECTURE.bz2 from https://github.com/restic/restic/releases"
ARCHITECTURES = {b"\x3e\0": "x86_64", b"\xb7\0": "aarch64"}
"""By e_machine, at offset 18 of a program. Source: elf(5)"""


@dataclass(frozen=True, slots=True)
class Program:
    """An unpacked restic. digest: its SHA-256."""

    path: Path
    digest: str


class ResticFiles:
    """The files of machines.restic. They are read at once, so that a wrong one is reported before any machine is created."""

    def __init__(self, files: Sequence[Path], directory: Path, *, on_servers: bool = False) -> None:
        """on_servers: servers need it even if they are no nodes. Raises Refused."""
        self._on_servers = on_servers
        self._programs: dict[str, Program] = {}
        for file in files:
            content = _read(file)
            architecture = ARCHITECTURES.get(content[18:20]) if content.startswith(b"\x7fELF") else None
            if architecture is None:
                raise Refused(f"machines.restic: {file} is not a Linux program for x86-64 or arm64: expected {RELEASE}")
            if architecture in self._programs:
                raise Refused(f"machines.restic: {file} is the second file for {architecture}: give one for each architecture")
            path = directory / f"restic-{architecture}"
            path.write_bytes(content)
            self._programs[architecture] = Program(path, hashlib.sha256(content).hexdigest())

    def lacking(self, hosts: Sequence[Host]) -> list[Host]:
        """Return the nodes that don't have their file yet. Raises Refused if there is none for a node's architecture."""
        nodes = [host for host in hosts if (host.is_node or self._on_servers) and self._programs]
        for host in nodes:
            if host.facts.architecture not in self._programs:
                raise Refused(f"machines.restic has no file for {host.facts.architecture}, which {host.name} needs: add {RELEASE}")
        return [host for host in nodes if host.facts.restic != self._programs[host.facts.architecture].digest]

    def for_this_machine(self) -> str:
        """Return the path of the program that runs here, or ""."""
        program = self._programs.get(platform.machine())
        if program is None:
            return ""
        program.path.chmod(0o700)
        return str(program.path)

    async def copy(self, hosts: Sequence[Host]) -> None:
        """Give each node its file. Raises Refused, StepFailed."""
        await for_all("copying restic", by_name(self.lacking(hosts)), self._copy)

    async def _copy(self, host: Host) -> None:
        program = self._programs[host.facts.architecture]
        await host.connection.change(_install_script(program.digest), program.path)
        host.facts = replace(host.facts, restic=program.digest)


def _read(file: Path) -> bytes:
    try:
        with file.open("rb") as stream:
            is_packed = stream.peek(3).startswith(b"BZh")
            content = (bz2.BZ2File(stream) if is_packed else stream).read(MAX_RESTIC_FILE_BYTES + 1)
    except (OSError, EOFError) as error:
        raise Refused(f"machines.restic: {file} can't be read: {getattr(error, 'strerror', None) or error}") from error
    if len(content) > MAX_RESTIC_FILE_BYTES:
        raise Refused(f"machines.restic: {file} has more than {MAX_RESTIC_FILE_BYTES >> 20} MiB: expected {RELEASE}")
    return content


def _install_script(digest: str) -> str:
    """An interrupted upload ends like a complete one, so the digest is checked. A running backup keeps the file that it has."""
    return f"""\
new={COPIED_RESTIC}.new
trap 'rm -f $new' EXIT
cat > $new
echo "{digest}  $new" | sha256sum --check --quiet >&2
chmod 755 $new
version=$($new version)
echo "$version" | grep -Eq '{RECENT_RESTIC}' || {{ echo "machines.restic is not restic 0.18 or later: $version" >&2; exit 1; }}
sync $new
mv $new {COPIED_RESTIC}
"""
