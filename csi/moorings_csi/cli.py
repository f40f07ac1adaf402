"""`moorings csi`: the CSI driver alone, with upstream's kubelet and sidecars or by itself."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Coroutine
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, cast

import click

from moorings_core.cli.options import LOG_LEVEL, STATUS_ADDRESS

if TYPE_CHECKING:
    from .ceph.driver import CephDriver
    from .disks.driver import DiskDriver

CEPH = ("ceph", "cephfs")
PATH = click.Path(path_type=Path)


@click.command(name="csi")
@click.option("--endpoint", required=True, metavar="unix://PATH", help="the CSI socket")
@click.option(
    "--pool",
    required=True,
    help="the storage backend: image, btrfs, hostpath, lvm, nfs, ceph, cephfs, or a cloud's disks (gce, aws, libvirt)",
)
@click.option("--root", type=PATH, help="directory for volumes and the journal; not needed for nfs and cloud disks")
@click.option(
    "--role", type=click.Choice(["controller", "node", "both"]), default="both", show_default=True, help="which CSI services to run"
)
@click.option("--node-id", default=socket.gethostname, show_default="the host's name", help="the name of this machine's Node")
@click.option("--registration-directory", type=PATH, help="the kubelet's plugins_registry directory; default: do not register")
@click.option("--kubeconfig", type=PATH, help="for cloud disks: the kubeconfig for reading the Node; default: the pod's service account")
@click.option("--provider-id", default="", help="for cloud disks: the ID of this machine; default: spec.providerID of the Node")
@click.option("--parameter", "parameters", multiple=True, metavar="NAME=VALUE", help="parameter of the pool; see docs/guides/storage.md")
@LOG_LEVEL
@STATUS_ADDRESS
def csi(
    endpoint: str,
    pool: str,
    root: Path | None,
    role: str,
    node_id: str,
    registration_directory: Path | None,
    kubeconfig: Path | None,
    provider_id: str,
    parameters: tuple[str, ...],
    log_level: str,
    status_address: str = "",
) -> None:
    """Run the CSI driver on a unix socket until SIGTERM.

    Example: moorings csi --endpoint unix:///run/csi.sock --pool image --root /var/lib/volumes
    """
    from moorings_core.base.log import setup_logging
    from moorings_core.base.supervise import until_stopped
    from moorings_core.config.backends import check, installed
    from moorings_core.kernel import open_file_limit

    from .driver import POOLS, Driver, DriverOptions
    from .ledger import Role

    scheme, _, path = endpoint.partition("://")
    if scheme != "unix" or not path.startswith("/"):
        raise click.UsageError(f"--endpoint {endpoint}: expected unix:// and an absolute path")
    given, part = dict(_pair(p) for p in parameters), cast("Role", role)
    if "encrypted" in given:
        raise click.UsageError(
            "--parameter encrypted: this is a parameter of the StorageClass, together with its Secret; see docs/guides/encryption.md"
        )
    setup_logging(log_level)
    open_file_limit.raise_limit()
    if pool in installed("disks"):
        from .disks.driver import DiskDriver

        disks = partial(DiskDriver, pool, node_id, Path(path), registration_directory, part, provider_id=provider_id, parameters=given)
        work = _serve_disks(disks, kubeconfig)
    elif pool == "nfs":
        from .nfs.driver import NfsDriver

        work = NfsDriver(node_id, Path(path), registration_directory, part, given).run()
    elif pool not in (*POOLS, *CEPH):
        raise click.UsageError(f"--pool {pool}: expected one of {', '.join((*POOLS, 'nfs', *CEPH, *sorted(installed('disks'))))}")
    elif root is None:
        raise click.UsageError(f"--pool {pool} needs --root: the directory of volumes and journal")
    elif pool in CEPH:
        from .ceph.backend import require_clients
        from .ceph.driver import CephDriver

        if (pool, role) == ("ceph", "controller"):  # it maps no image
            require_clients()
        else:
            check("storage", pool, given)
        ceph = partial(CephDriver, pool, node_id, root.absolute(), Path(path), registration_directory, part, given)
        work = _serve_disks(ceph, kubeconfig)
    else:
        options = DriverOptions(pool, node_id, root.absolute(), Path(path), registration_directory, part, given)
        work = Driver(options).run()
    asyncio.run(until_stopped(_with_status(work, Path(path), status_address) if status_address else work))


async def _with_status(work: Coroutine[None, None, None], endpoint: Path, address: str) -> None:
    from moorings_core.processes.standalone.status import Status, socket_obstacle

    await Status(partial(socket_obstacle, endpoint)).beside(work, address)


async def _serve_disks(driver: partial[DiskDriver] | partial[CephDriver], kubeconfig: Path | None) -> None:
    """Run a driver of disks with the API that the kubeconfig or the pod's service account leads to; without both it has none."""
    from moorings_core.client.http import HttpClient
    from moorings_core.client.kubeconfig import KubeconfigError, in_pod, load

    try:
        client = HttpClient(load(kubeconfig) if kubeconfig else in_pod())
    except KubeconfigError:
        if kubeconfig:
            raise
        await driver().run()
        return
    async with client:
        await driver(client=client).run()


def _pair(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not equals:
        raise click.UsageError(f"--parameter {text}: expected NAME=VALUE")
    return name, value
