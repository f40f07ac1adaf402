"""Installs the servers: the first one creates the cluster's keys, and the others get a copy of them and of its settings."""

from __future__ import annotations

import json
import shlex
from collections.abc import Sequence
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path

from moorings_core.clusters.keys.certificates import ADMIN, SERVING, key_of
from moorings_core.clusters.restarts import applied_settings
from moorings_core.clusters.restarts.settings import settings_of, with_settings
from moorings_core.config import installation
from moorings_core.config.cluster_file import with_store
from moorings_core.kubernetes.store import active_store
from moorings_core.ports.cluster import ClusterConfig, StoreConfig

from . import scripts
from .host_facts import read_facts
from .hosts import Host, by_name
from .parallel import for_all

PKI = f"{installation.SERVER_DATA}/pki"
APPLIED = installation.SERVER_DATA / applied_settings.FILE
RANGES = ("network.podCIDRs", "services.CIDRs")


class ServerInstaller:
    """Files are put in place, and not given as --config: `install server` would refuse one that differs from a restored cluster's.

    Once a server has run, its settings are left to `moorings apply`. All methods raise MooringsError.
    """

    def __init__(self, config: ClusterConfig, uid: str, seconds: float, further_flags: Sequence[str]) -> None:
        self._config = config
        self._uid = uid
        self._seconds = seconds
        self._further_flags = further_flags

    async def start_first(self, host: Host, text: str) -> None:
        """Start the server that has the cluster's keys or creates them, unless it runs."""
        if host.holds_store and self._runs(host):
            return
        files = ""
        if not (host.holds_store and "server" in host.facts.finished):
            if store := host.facts.store:
                text = with_store(text, store.backend, store.parameters)
                if previous := await _read(host, installation.CLUSTER_FILE):
                    text = with_settings(text, settings_of(previous, RANGES))
            files = scripts.write_file(str(installation.CLUSTER_FILE), text.encode()) + f"rm -f {APPLIED}\n"
        await for_all("starting the server", by_name([host]), partial(self._install, files))

    async def start_others(self, first: Host, servers: Sequence[Host], store: StoreConfig) -> None:
        """Start the new servers on a store. Then restart, one at a time, those that are stopped or reach it in another way."""

        async def install(files: str, host: Host) -> None:
            await self._install(files, host)
            host.facts = await read_facts(host.connection)

        if new := [host for host in servers if not host.holds_store]:
            await for_all("starting the other servers", by_name(new), partial(install, await _copies_script(first, store)))
        for host in servers:
            if not (self._runs(host) and host.facts.store and host.facts.store.matches(store)):
                await for_all("restarting a server", by_name([host]), partial(install, await _store_script(host, store)))

    async def note_store(self, host: Host, store: StoreConfig) -> None:
        """Have a server's own cluster file name the store that it was swapped to."""
        await host.connection.change(await _store_script(host, store))

    def _flags(self, host: Host) -> list[str]:
        return ["--advertise", host.server_address(self._config), "--", "--cluster-uid", self._uid, *self._further_flags]

    def _runs(self, host: Host) -> bool:
        return scripts.is_finished(host, "server", self._flags(host))

    async def _install(self, files: str, host: Host) -> None:
        flags = self._flags(host)
        command = shlex.join([host.moorings("server"), "install", "server", "--wait", f"{self._seconds:g}", *flags])
        script = f"{scripts.note_begun('server')}{files}{command}\n{scripts.note_finished('server', flags)}"
        await host.connection.change(script, seconds=self._seconds + 120)


async def _read(host: Host, path: Path) -> str:
    return await host.connection.read(f"test ! -e {path} || cat {path}\n")


async def _file_script(source: Host, store: StoreConfig) -> str:
    text = with_store(await _read(source, installation.CLUSTER_FILE), store.backend, store.parameters)
    return scripts.write_file(str(installation.CLUSTER_FILE), text.encode())


async def _store_script(host: Host, store: StoreConfig) -> str:
    """After a swap a server follows its record, and before one its cluster file."""
    script = await _file_script(host, store)
    if host.facts.store:
        record = replace(host.facts.store, parameters=dict(store.parameters))
        script += scripts.write_file(str(installation.SERVER_DATA / active_store.FILE), json.dumps(asdict(record)).encode())
    return script


async def _copies_script(first: Host, store: StoreConfig) -> str:
    """A server that comes later starts with the keys and settings of the running ones, whatever the user's file says by now."""
    excluded = " ".join(f"--exclude=./{name}" for name in (SERVING, key_of(SERVING), ADMIN))
    keys = await first.connection.read(f'archive=$(cd {PKI} && tar -c {excluded} -f - . | base64); printf %s "$archive"\n')
    script = _copy_script(keys) + await _file_script(first, store)
    if applied := await _read(first, APPLIED):
        script += scripts.write_file(str(APPLIED), applied.encode())
    return script


def _copy_script(archive: str) -> str:
    return f"""\
if test ! -e {PKI}; then
  rm -rf {PKI}.new; mkdir -p -m 700 {installation.SERVER_DATA} {PKI}.new
  printf %s {shlex.quote(archive)} | base64 -d | tar -x -C {PKI}.new -f -
  test -s {PKI}.new/sa.key; sync -f {PKI}.new; mv {PKI}.new {PKI}
fi
"""
