"""`moorings down`: deletes a lab."""

from __future__ import annotations

import asyncio
import gc

import click

from moorings_core.cli.cluster_options import ChosenCluster
from moorings_core.cli.options import with_dry_run

from .lab_argument import with_lab_argument


@click.command()
@with_lab_argument
@with_dry_run
def down(name: str | None, dry_run: bool = False, output: str = "text") -> None:
    """Delete a lab with everything that belongs to it.

    Without a name it deletes the default lab, and only if that is the cluster which other commands would use.

    Example: moorings down
    """
    from moorings_labs import layout
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import lab_lifecycle
    from moorings_labs.rootless import entry

    from . import lab_argument

    if layout.root() == layout.user_root():
        entry.join()
    entry.join_existing()
    doctor.require(doctor.NEEDED[:1])
    lab = lab_argument.resolve(name)
    if name is None:
        _require_chosen(lab)
    preview = lab_argument.announce_lab(lab, dry_run=dry_run, output=output)
    asyncio.run(lab_lifecycle.down(lab, dry_run=dry_run, preview=preview))
    gc.freeze()  # the process is about to end, and its last collections would visit every imported object


def _require_chosen(default: str) -> None:
    """Refuse the default lab if the user works with another cluster, and may mean that one."""
    from moorings_core.client.kubeconfig import KubeconfigError

    try:
        if ChosenCluster().target.lab == default:
            return
    except (KubeconfigError, click.UsageError):
        pass  # their advice names flags that `down` lacks
    raise click.UsageError(f"your current cluster is not the default lab {default!r}: run `moorings down LAB`; `moorings list` shows labs")
