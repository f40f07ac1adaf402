"""The files of server and agent. Only entries that moorings makes are deleted, by name: a directory may hold backups or anything else."""

import os
from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.base import release
from moorings_core.base.pki import file_set
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.clusters.install import join, networkd, systemd_units
from moorings_core.clusters.restarts import applied_settings
from moorings_core.config import installation
from moorings_core.kernel import mounts
from moorings_core.kubernetes.kubelet import deep_directories, sandbox_seccomp
from moorings_core.kubernetes.store import active_store, store_choice
from moorings_core.ports.cleanup import Removal
from moorings_core.ports.errors import MooringsError

from .installed import AGENT_MARK, Installed

OF_RUN = ("cni.sock", "attachments.journal*", "bgp", "network-baseline.json", "gateway", "gateways.json", "gt", "g[0-9]")
OF_ROOT = (
    "plugins",
    "plugins_registry",
    "image-pulls",
    "servers.json",
    sandbox_seccomp.NAME,
    "cni",
    "proxies",
    "gateway",
    "dra",
    "external-network",
    "pods",
    "logs",
)
OF_DATA = ("store", "store-[0-9]*", "csi", applied_settings.FILE, store_choice.UNFINISHED, "pki", active_store.FILE)
ETCD = (Path("/etc/moorings/etcd"), Path("/var/lib/moorings-etcd"))
"""Of the member that `moorings cluster create` sets up"""
CNI_CACHE = (Path("/var/lib/cni/results"), Path("/var/lib/cni"))
"""The runtime makes these for the first pod, and again whenever it needs them. Source: libcni, cacheAdd"""


class StillMounted(MooringsError):
    """Deleting a directory would reach into another file system."""


def delete_agent(installed: Installed, *, delete_data: bool) -> list[Removal]:
    """Return the deletions of the agent's state and credentials, and of its volumes on request."""
    paths = _credentials(installed.credentials)
    if installed.has_agent:
        paths += [] if delete_data else filter(_is_unused_pool, volumes(installed))
        paths += [*_entries(installed.run, OF_RUN), *_entries(installed.root, (*OF_ROOT, AGENT_MARK))]
    if delete_data or (installed.has_agent and all(map(_is_unused_pool, volumes(installed)))):
        paths.append(installed.root / installation.LAST_KNOWN)  # a restore needs it for the volumes that stay
    return _deletions([*(volumes(installed) if delete_data else ()), *paths])


def volumes(installed: Installed) -> list[Path]:
    """Return the pools below the agent's root. Once the agent has gone, a pool is known by its ledger or its file system's image."""
    pools = [path for path in sorted((installed.root / "volumes").glob("*")) if not _is_empty_mount(path)]
    return [path for path in pools if installed.has_agent or _is_pool(path)]


def _is_pool(path: Path) -> bool:
    mount_point = path.with_name(path.name.removesuffix(".img"))
    return (path / "meta").is_dir() or (mount_point.is_dir() and mount_point.with_name(f"{mount_point.name}.img").is_file())


def _is_unused_pool(pool: Path) -> bool:
    """Whether a pool has neither data nor a record of any: only its locks, its format and empty directories."""
    if not (pool / "meta").is_dir() or pool.is_symlink():
        return False
    entries = [path for path in (*pool.iterdir(), *(pool / "meta").iterdir()) if path != pool / "meta"]
    return all((path.name.startswith(("lock.", release.FORMAT_FILE)) and path.is_file()) or _is_empty_directory(path) for path in entries)


def _is_empty_directory(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink() and not any(path.iterdir())


def _has_audit_log(data: Path) -> bool:
    """Once the server has gone, its audit log is known by its content."""
    with suppress(OSError), (data / "audit/audit.log").open("rb") as log:
        return b"audit.k8s.io" in log.readline(1 << 16)
    return False


def delete_server(installed: Installed, *, delete_data: bool) -> list[Removal]:
    """Return the deletions of the server's store and keys, and of its audit log on request."""
    paths = [installed.data / "audit"] if delete_data and (installed.has_server or _has_audit_log(installed.data)) else []
    paths += _entries(installed.data, OF_DATA) if installed.has_server else []
    paths += [installation.CLUSTER_FILE] if "server" in installed.units else []
    return _deletions([*paths, *(ETCD if "etcd" in installed.units else ())])


def delete_units(installed: Installed) -> list[Removal]:
    """Return the deletions of the units. They come last, because they record where everything else is."""
    drop_ins = [installation.UNITS / scopes / "moorings.conf" for scopes in systemd_units.SCOPES]
    return _deletions([*drop_ins, networkd.drop_in(), *map(installation.unit_file, installed.units)])


def remove_empty_directories(installed: Installed, *, had_agent: bool) -> None:
    """Remove the directories of the installation that hold nothing any more."""
    own = (installed.root / "volumes", installed.root, installed.data, installed.run, installed.credentials)
    defaults = (installation.SERVER_DATA.parent, installation.CLUSTER_FILE.parent)
    for directory in (
        *own,
        *defaults,
        *(CNI_CACHE if had_agent else ()),
        *(installation.UNITS / scopes for scopes in systemd_units.SCOPES),
        networkd.drop_in().parent,
    ):
        with suppress(OSError):
            directory.rmdir()


def _credentials(directory: Path) -> list[Path]:
    files = NodeCredentials(directory)
    pending = directory / join.PENDING_KEY
    if not (files.node_name() or pending.exists()) or (directory / "ca.key").exists():
        return []
    others = [directory / name for name in (file_set.JOURNAL, release.FORMAT_FILE)]
    return [files.kubeconfig, files.key, files.authority, files.former_authorities, *others, files.certificate, pending]


def _entries(directory: Path, patterns: Iterable[str]) -> list[Path]:
    return [path for pattern in patterns for path in sorted(directory.glob(pattern))]


def _deletions(paths: Iterable[Path]) -> list[Removal]:
    present = [path for path in paths if os.path.lexists(path) and not _is_empty_mount(path)]
    return [Removal(f"delete {path}", partial(_delete, path)) for path in present]


def _is_empty_mount(path: Path) -> bool:
    return _is_empty_directory(path) and mounts.is_mount_point(path)


def _delete(path: Path) -> None:
    """A directory that is a disk of its own is emptied."""
    if path.is_symlink() or not path.is_dir():
        path.unlink(missing_ok=True)
        return
    real = path.resolve()
    if below := [mount.path for mount in mounts.mount_table() if real in Path(mount.path).parents]:
        raise StillMounted(f"{path} is not deleted, because {below[-1]} is mounted: unmount it, then run the command again")
    if not mounts.is_mount_point(path):
        deep_directories.remove(path)
        return
    for child in path.iterdir():
        _delete(child)
