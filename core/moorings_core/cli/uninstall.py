"""`moorings uninstall`: takes the server and the agent off this host."""

from __future__ import annotations

import os
import sys

import click

from moorings_core.base.command_errors import BadArgument
from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.clusters.lifecycle.membership import CEPH_RECORD
from moorings_core.clusters.uninstall import installed
from moorings_core.clusters.uninstall.stages import Uninstallation
from moorings_core.config.installation import Flags

from .options import with_dry_run

PLACES = ("--data", "--credentials", "--root", "--kubelet-dir", "--run", "--containerd-socket", "--cgroup")


@click.command()
@click.option("--yes", is_flag=True, help="do not ask for confirmation")
@click.option("--delete-data", is_flag=True, help="also delete the volumes in the agent's directory, and the audit log")
@with_dry_run
@click.argument("more", nargs=-1, metavar="[-- FLAGS]", type=click.UNPROCESSED)
def command(yes: bool, delete_data: bool, dry_run: bool, output: str, more: tuple[str, ...]) -> None:
    """Remove the server and the agent from this host, with their pods, network, keys and the server's store. Volumes are kept.

    FLAGS, such as --data and --root, name the directories of the server and the agent. They are needed only without a systemd unit.

    Example: moorings uninstall --dry-run
    """
    flags = Flags.parse(more)
    if wrong := [flag for flag, values in flags.values.items() if flag not in PLACES or not all(values or [""])]:
        raise BadArgument(f"{wrong[0]}: only {', '.join(PLACES)} may follow --, each with a value")
    if os.geteuid():
        raise BadArgument("only root can see and remove an installation: try sudo")
    host = installed.read(flags)
    work = Uninstallation.of(host, delete_data=delete_data)
    steps = work.preview()
    shows_plan = dry_run or not yes or not steps
    preview = announce_host(dry_run=shows_plan, output=output)
    if shows_plan:
        preview.show(*steps, unchanged="moorings is not installed on this host")
    if dry_run or not steps:
        return
    if not yes:
        _confirm(has_server=host.has_server)
    for step in work.run():
        click.echo(step)
    for path in work.kept():
        click.echo(f"kept {path}")
    if os.path.exists(CEPH_RECORD):
        click.echo("kept Ceph, its daemons and its keys: see docs/guides/ceph-on-hosts.md#a-former-host-returns")


def _confirm(*, has_server: bool) -> None:
    if not sys.stdin.isatty():
        raise BadArgument("confirmation needs a terminal: add --yes. Nothing was changed")
    warning = "The server's objects and keys can only be restored from a backup (moorings backup FILE). " if has_server else ""
    click.confirm(f"{warning}Uninstall?", abort=True, err=True)
