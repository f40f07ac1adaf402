"""The guard of `sweep --cluster`: whether the cluster that is said to be gone still runs."""

from __future__ import annotations

from pathlib import Path

import click
import yaml

from moorings_core.base.text_files import read_text
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import files_of
from moorings_core.client.resources import NAMESPACES
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.objects import uid_of

TIMEOUT = 5


async def refuse_running(kubeconfig: Path, cluster: str, *, force: bool) -> None:
    """Raise UsageError if a kubeconfig, or a list as in KUBECONFIG, leads to the cluster of this UID. force: not if that is unknown."""
    for file in dict.fromkeys([*files_of(kubeconfig), kubeconfig]):  # merged, the files may choose yet another context
        try:
            uid = await _running_uid(file)
        except Exception as error:  # whatever went wrong, it does not show that the cluster is gone
            if force:
                continue
            advice = "If that cluster is gone, add --force"
            raise click.UsageError(f"can't tell whether {file} leads to the cluster {cluster}: {reason_of(error)}. {advice}") from error
        if uid == cluster:
            raise click.UsageError(f"--cluster {cluster} is the running cluster of {file}: stop its servers first, or omit --cluster")


async def _running_uid(kubeconfig: Path) -> str | None:
    """Return the UID of a kubeconfig's cluster; None if it names no cluster, or nothing listens at the server's address."""
    if not any((yaml.safe_load(read_text(file)) or {}).get("clusters") for file in files_of(kubeconfig)):
        return None
    client = HttpClient.from_kubeconfig(kubeconfig, timeout=TIMEOUT)
    try:
        return uid_of(await client.get(NAMESPACES, "kube-system"))
    except MooringsError as error:
        if isinstance(error.__cause__, ConnectionRefusedError):
            return None
        raise
    finally:
        await client.close()
