"""What a host has of Ceph, and what is on the disks that the file names. One shell script reads it, and changes nothing."""

import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.membership import CEPH_RECORD
from moorings_core.clusters.lifecycle.ssh import ScriptFailed
from moorings_core.config import own_ceph

from .disk_functions import FUNCTIONS, LABEL
from .host_files import ADMIN_KEYRING, CONFIGURATION, DATA, KINDS, LISTED_PATH, OF_DAEMONS

UNFINISHED = "moorings-unfinished"
"""In an OSD's directory until its disk is formatted. With this file it has never run, and holds no data"""
UUID = r"[0-9a-f-]{36}"
SCRIPT = f"""\
set +e; exec 2>/dev/null
{FUNCTIONS}
row() {{ printf '%s\\t' "$@"; echo; }}
row memory "$(awk '$1 == "MemTotal:" {{print $2}}' /proc/meminfo)"
for file in {CEPH_RECORD} {CONFIGURATION} {ADMIN_KEYRING} {own_ceph.HEALTH_KEYRING} {" ".join(OF_DAEMONS)}; do
  test -e $file && row file $(sha256sum $file)
done
test -e {ADMIN_KEYRING} && row key "$(sed -n 's/^[[:space:]]*key *= *//p' {ADMIN_KEYRING} | sha256sum)"
for directory in {DATA}/????????-????-*; do test -d "$directory" && row file - "$directory"; done
for kind in {" ".join(KINDS)}; do
  for directory in {DATA}/$kind/ceph-*; do
    test -d "$directory" || continue
    name=${{directory#{DATA}/$kind/ceph-}}
    unit=ceph-$kind@$name.service
    row daemon $kind "$name" "$(systemctl is-active --quiet "$unit" && systemctl is-enabled --quiet "$unit" && echo runs)"
    test $kind = osd || continue
    uuid=$(cat "$directory/fsid")
    path=$(cat "$directory/{LISTED_PATH}")
    device=$(find_disk "$uuid" "$path")
    row osd "$name" "$uuid" "$path" "$device" "$(blockdev --getsize64 "$device")" "$(ls "$directory/{UNFINISHED}")"
  done
done
for path in $paths; do
  row disk "$path" "$(is_readable "$path" && readlink -f "$path")" "$(blockdev --getsize64 "$path")" "$(obstacle "$path")" \\
    "$(test -b "$path" && label "$path")"
done
true
"""


class Daemon(NamedTuple):
    """kind: "mon", "mgr", "mds" or "osd". name: its ID."""

    kind: str
    name: str

    @property
    def unit(self) -> str:
        """The distribution's unit for it."""
        return f"ceph-{self.kind}@{self.name}.service"

    @property
    def directory(self) -> str:
        """Where the unit expects its data."""
        return f"{DATA}/{self.kind}/ceph-{self.name}"

    def __str__(self) -> str:
        return f"{self.kind}.{self.name}"


@dataclass(frozen=True, slots=True)
class Disk:
    """What is at a path of the file. device: "" if it can't be read. obstacle: why it is not empty. size: in bytes."""

    path: str
    device: str = ""
    size: int = 0
    obstacle: str = ""
    osd_uuid: str = ""
    """From its label, if it has one of Ceph"""
    fsid: str = ""


@dataclass(frozen=True, slots=True)
class LocalOsd:
    """An OSD's directory. path: how the file has named its disk. device: where that disk is now; "" if it is gone or has failed."""

    id: str
    uuid: str
    path: str
    device: str = ""
    size: int = 0
    is_unfinished: bool = False

    @property
    def daemon(self) -> Daemon:
        """Its daemon."""
        return Daemon("osd", self.id)


@dataclass(frozen=True, slots=True)
class HostState:
    """memory: in bytes. checksums: of Ceph's files, by path. daemons: whether each is enabled and runs."""

    memory: int = 0
    checksums: Mapping[str, str] = field(default_factory=dict)
    daemons: Mapping[Daemon, bool] = field(default_factory=dict)
    osds: Sequence[LocalOsd] = ()
    disks: Sequence[Disk] = ()
    key_digest: str = ""
    """Of the administrator's key. A Ceph that a restore has founded anew has the former one's fsid, but another key"""

    @property
    def has_monitor(self) -> bool:
        """Whether it has a monitor's data."""
        return any(daemon.kind == "mon" for daemon in self.daemons)

    @property
    def can_administer(self) -> bool:
        """Whether it has the administrator's key."""
        return ADMIN_KEYRING in self.checksums


async def read_host_state(host: Host) -> HostState:
    """Raises ScriptFailed."""
    output = await host.connection.read(f"paths={shlex.quote(' '.join(host.target.ceph_disks))}\n{SCRIPT}")
    try:
        return parse(output)
    except (ValueError, LookupError, TypeError) as error:
        raise ScriptFailed(f"{host.name}: the state of its Ceph can't be read: {error}") from error


def parse(output: str) -> HostState:
    """Read the script's output. Raises ValueError, LookupError, TypeError."""
    rows: dict[str, list[list[str]]] = {kind: [] for kind in ("memory", "file", "key", "daemon", "osd", "disk")}
    for line in output.splitlines():
        kind, *fields = line.removesuffix("\t").split("\t")
        rows[kind].append(fields)
    [[kibibytes]] = rows["memory"]
    return HostState(
        memory=int(kibibytes) << 10,
        checksums={path: checksum for checksum, path in rows["file"]},
        daemons={Daemon(kind, name): bool(runs) for kind, name, runs in rows["daemon"]},
        osds=[_osd(*fields) for fields in rows["osd"]],
        disks=[_disk(*fields) for fields in rows["disk"]],
        key_digest="".join(digest for [digest] in rows["key"]),
    )


def _osd(number: str, uuid: str, path: str, device: str, size: str, unfinished: str) -> LocalOsd:
    return LocalOsd(number, uuid, path, device, int(size or 0), bool(unfinished))


def _disk(path: str, device: str, size: str, obstacle: str, label: str) -> Disk:
    osd_uuid = re.match(rf"{LABEL} ({UUID})", label)
    fsid = re.search(rf"ceph_fsid\$ +({UUID})", label) if osd_uuid else None
    return Disk(path, device, int(size or 0), obstacle, osd_uuid[1] if osd_uuid else "", fsid[1] if fsid else "")
