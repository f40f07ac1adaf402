"""Installs the servers: the first one creates the cluster's keys, and the others get a copy of them and of its settings."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from functools import partial

from moorings_core.config import installation
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.server import applied_settings
from moorings_core.server.certificates import ADMIN, SERVING, key_of

from . import scripts
from .cluster_text import has_own_etcd
from .etcd import install_etcd
from .hosts import Host, by_name
from .membership import ROOT
from .parallel import for_all

PKI = f"{installation.SERVER_DATA}/pki"
STAGED_FILE = f"{ROOT}/cluster.yaml"


async def install_servers(config: ClusterConfig, text: str, servers: Sequence[Host], uid: str, seconds: float) -> None:
    """Install and start those that don't run yet, and wait until they are ready. Raises MooringsError."""
    if has_own_etcd(config):
        await install_etcd(config, servers, uid)

    def flags(host: Host) -> list[str]:
        return ["--advertise", host.server_address(config), "--", "--cluster-uid", uid]

    async def install(host: Host, preparation: str = "", text: str | None = None) -> None:
        await host.connection.change(preparation + _install_script(host, flags(host), text, seconds), seconds=seconds + 120)

    pending = [host for host in servers if not scripts.is_finished(host, "server", flags(host))]
    first = min(servers, key=lambda host: ("server" not in host.facts.data, "server" not in host.facts.finished))
    # Once a server has run, its settings are left to `moorings apply`, which may have changed them.
    first_text = None if "server" in first.facts.finished and "server" in first.facts.data else text
    await for_all("starting the server", by_name(host for host in pending if host is first), partial(install, text=first_text))
    if others := [host for host in pending if host is not first]:
        excluded = " ".join(f"--exclude=./{name}" for name in (SERVING, key_of(SERVING), ADMIN))
        keys = await first.connection.read(f'archive=$(cd {PKI} && tar -c {excluded} -f - . | base64); printf %s "$archive"\n')
        copies = _copy_script(keys) + await _settings_script(first)
        await for_all("starting the other servers", by_name(others), partial(install, preparation=copies))


async def _settings_script(first: Host) -> str:
    """A server that comes later starts with the settings of the running ones, whatever the user's file says by now."""
    script = ""
    for path in (installation.CLUSTER_FILE, installation.SERVER_DATA / applied_settings.FILE):
        if content := await first.connection.read(f"test ! -e {path} || cat {path}\n"):
            script += f"if test ! -e {installation.unit_file('server')}; then\n{scripts.write_file(str(path), content.encode())}fi\n"
    return script


def _copy_script(archive: str) -> str:
    return f"""\
if test ! -e {PKI}; then
  rm -rf {PKI}.new; mkdir -p -m 700 {installation.SERVER_DATA} {PKI}.new
  printf %s {shlex.quote(archive)} | base64 -d | tar -x -C {PKI}.new -f -
  test -s {PKI}.new/sa.key; sync -f {PKI}.new; mv {PKI}.new {PKI}
fi
"""


def _install_script(host: Host, flags: Sequence[str], text: str | None, seconds: float) -> str:
    """text: a new cluster file, or None for the one that the host has."""
    command = [host.moorings("server"), "install", "server", "--wait", f"{seconds:g}"]
    staging = ""
    if text is not None:
        staging = f"trap 'rm -f {STAGED_FILE}' EXIT\n" + scripts.write_file(STAGED_FILE, text.encode())
        command += ["--config", STAGED_FILE]
    return staging + scripts.note_begun("server") + f"{shlex.join([*command, *flags])}\n" + scripts.note_finished("server", flags)
