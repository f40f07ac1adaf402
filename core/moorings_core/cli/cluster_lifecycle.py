"""`moorings cluster create | upgrade | reboot | delete | bundle`. Operations are imported on use, so that `--help` stays fast."""

from __future__ import annotations

import asyncio
import shlex
import sys
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from moorings_core.base.terminal.plan_review import Review, ask
from moorings_core.base.terminal.progress import say
from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.clusters.bundles.platforms import ARCHITECTURES, OLDEST_GLIBC, PYTHONS, Platform
from moorings_core.ports.losses import Waiver

from .option_types import WholeSeconds
from .options import EXISTING_FILE, FILE_OR_STDIN
from .plan_options import with_review, with_waivers

MACHINE_SECONDS = 300
GLIBCS = [f"2.{minor}" for minor in range(OLDEST_GLIBC, 60)]
NEW_FILE = click.Path(dir_okay=False, path_type=Path)
FILE = click.option("-f", "--file", type=FILE_OR_STDIN, required=True, help="the cluster file, which must have a `machines` section")
BUNDLES = click.option(
    "--bundle",
    "bundles",
    type=EXISTING_FILE,
    multiple=True,
    envvar="MOORINGS_BUNDLE",
    help="a file from `moorings cluster bundle` to install on hosts instead of the version that runs here; one per platform",
)
CHECK = click.option("--check/--no-check", default=True, help="test the cluster with real pods, as `moorings check` does")
CHECK_IMAGE = click.option(
    "--check-image", default="", envvar="MOORINGS_CHECK_IMAGE", help="the busybox image for the check; default: busybox:1.37"
)
TIMEOUT = click.option(
    "--timeout",
    type=WholeSeconds(1, 86400),
    default=MACHINE_SECONDS,
    show_default=True,
    help="seconds to wait for each machine, process or pod to start",
)


@click.command()
@FILE
@with_review
@BUNDLES
@CHECK
@CHECK_IMAGE
@click.option("--write-kubeconfig", "copy", type=NEW_FILE, help="also write the administrator's kubeconfig to this file")
@TIMEOUT
def create(file: Path, review: Review, bundles: tuple[Path, ...], check: bool, check_image: str, copy: Path | None, timeout: int) -> None:
    """Create a cluster on your hosts or in a cloud, and print the path of its kubeconfig. Safe to interrupt and repeat.

    Example: export KUBECONFIG=$(moorings cluster create -f metal.yaml)
    """
    from moorings_core.clusters.lifecycle import creation
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.lifecycle.session import Options

    with ended_by_signals():
        options = Options(timeout, review.dry_run, bundles, check, check_image)
        report_kubeconfig(review, asyncio.run(creation.create(ClusterFile.load(file), options, as_progress(review), copy)))


def as_progress(review: Review) -> Review:
    """Return a review that leaves the standard output to the path of the kubeconfig, unless the plan is the result."""
    return replace(review, write=say) if review.output == "text" and not review.dry_run else review


def report_kubeconfig(review: Review, kubeconfig: Path | None) -> None:
    """Print the path, if the command was no dry run."""
    if kubeconfig:
        say(f"Next: export KUBECONFIG={shlex.quote(str(kubeconfig))}")
        review.report(str(kubeconfig))


@click.command()
@FILE
@with_review
@BUNDLES
@CHECK
@CHECK_IMAGE
@TIMEOUT
@with_waivers(Waiver.SKIP_HEALTH_CHECK)
def upgrade(
    file: Path, waivers: frozenset[Waiver], review: Review, bundles: tuple[Path, ...], check: bool, check_image: str, timeout: int
) -> None:
    """Upgrade a cluster's hosts to this release, one at a time. It stops at the first failed check; pods keep running.

    Example: moorings cluster upgrade -f metal.yaml
    """
    from moorings_core.clusters.lifecycle import upgrade as operation
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.lifecycle.session import Options

    with ended_by_signals():
        asyncio.run(
            operation.upgrade(
                ClusterFile.load(file, is_in_use=True), Options(timeout, review.dry_run, bundles, check, check_image, waivers), review
            )
        )


@click.command()
@FILE
@with_review
@click.option("--host", "hosts", multiple=True, metavar="NAME", help="reboot only this host; repeatable")
@click.option("--update-packages", is_flag=True, help="first upgrade each host's packages with apt")
@click.option("--if-needed", is_flag=True, help="skip hosts that have neither /run/reboot-required nor a kernel installed since their boot")
@CHECK
@CHECK_IMAGE
@TIMEOUT
@with_waivers(Waiver.ALLOW_UNOWNED_PODS, Waiver.ALLOW_STRANDING, Waiver.IGNORE_BUDGETS, Waiver.SKIP_HEALTH_CHECK)
def reboot(file: Path, waivers: frozenset[Waiver], review: Review, check: bool, check_image: str, timeout: int, **flags: Any) -> None:
    """Drain and reboot a cluster's hosts, one at a time. It stops at the first host that does not return, and resumes there.

    Example: moorings cluster reboot -f metal.yaml --update-packages --if-needed
    """
    from moorings_core.clusters.lifecycle import reboot as operation
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.lifecycle.session import Options

    options = Options(timeout, review.dry_run, (), check, check_image, waivers)
    request = operation.Request(flags["hosts"], flags["update_packages"], flags["if_needed"])
    with ended_by_signals():
        asyncio.run(operation.reboot(ClusterFile.load(file, is_in_use=True), options, request, review))


@click.command()
@FILE
@with_review
@click.option("--delete-data", is_flag=True, allow_from_autoenv=False, help="also delete volumes, disks and the bucket of backups")
@with_waivers(Waiver.ALLOW_DATA_LOSS)
def delete(file: Path, review: Review, delete_data: bool, waivers: frozenset[Waiver]) -> None:
    """Delete a cluster. In a cloud it deletes the machines and the network; on your hosts it uninstalls moorings.

    It asks for confirmation, and keeps volumes unless you pass --delete-data. In a cloud, volumes on the machines' own disks can't be
    kept, so it stops for them unless you pass --allow-data-loss. --delete-data also deletes what an earlier deletion has kept.

    Example: moorings cluster delete -f gce.yaml
    """
    from moorings_core.clusters.lifecycle import deletion
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile

    cluster = ClusterFile.load(file, is_in_use=True)

    def confirm() -> None:
        if review.may_ask:
            _ask_for_name(cluster.config.name)

    with ended_by_signals():
        asyncio.run(deletion.delete(cluster, review, confirm, delete_data=delete_data, waivers=waivers))


@click.command()
@click.argument("output", type=NEW_FILE)
@click.option("-f", "--file", type=FILE_OR_STDIN, help="include the backends and the cloud SDKs that this cluster file uses")
@click.option("--python", type=click.Choice(PYTHONS), default=PYTHONS[0], show_default=True, help="the Python version of the hosts")
@click.option(
    "--architecture",
    type=click.Choice(ARCHITECTURES),
    default=ARCHITECTURES[0],
    show_default=True,
    help="the CPU architecture of the hosts",
)
@click.option(
    "--glibc", type=click.Choice(GLIBCS), metavar="2.N", default="2.36", show_default=True, help="the oldest glibc version on the hosts"
)
@click.option("--add", "additions", type=EXISTING_FILE, multiple=True, help="also include this wheel, such as your own backend; repeatable")
def bundle(output: Path, file: Path | None, python: str, architecture: str, glibc: str, additions: tuple[Path, ...]) -> None:
    """Write the installed moorings and its dependencies to one file, for --bundle on a machine without a package index.

    Example: moorings cluster bundle moorings.bundle --python 3.12 --architecture aarch64
    """
    from moorings_core.clusters.bundles import building
    from moorings_core.config import load_text, read_valid

    if output.exists():
        raise click.UsageError(f"{output} exists: choose another name, or remove it")
    with tempfile.TemporaryDirectory() as directory:
        platform = Platform(python, architecture, int(glibc.removeprefix("2.")))
        config = load_text(read_valid(file) if file else "", str(file))
        built = building.build(platform, building.extras_of(config), Path(directory), additions, building.packages_of(config))
        built.save(output)
    click.echo(f"{output}: release {built.release}, {len(built.wheels)} wheels, {output.stat().st_size >> 20} MiB")


def _ask_for_name(name: str) -> None:
    if not sys.stdin.isatty():
        raise click.UsageError("nothing was deleted: confirmation needs a terminal, so pass --yes")
    if ask("Type the cluster's name to delete it:") != name:
        raise click.UsageError(f"nothing was deleted: the cluster's name is {name}")
