"""The part of `moorings up` that concerns --like, --empty and --hosts."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

if TYPE_CHECKING:
    from moorings_core.ports.cluster import ClusterConfig
    from moorings_labs.lab import Lab
    from moorings_labs.like.creation import Blueprint
    from moorings_labs.platform_record import Like


def blueprint(name: str, text: str, config: ClusterConfig | None, like: Like | None, *, empty: bool, hosts: int) -> Blueprint | None:
    """Return None for an ordinary lab. A lab that exists stays what it is. config: None without a file. Raises UsageError, LabError."""
    from moorings_core.ports.cluster import ClusterConfig
    from moorings_labs import layout, platform_record

    exists = layout.load(name) is not None
    platform = platform_record.load(layout.find(name)) if exists else None
    if (empty or hosts) and not like:
        raise click.UsageError("--empty and --hosts need --like")
    if hosts and (like != "metal" or (config and config.machines.hosts)):
        raise click.UsageError("--hosts is for --like metal without a file that lists hosts")
    if not (like or platform):
        if config and config.machines.pools and config.cloud.backend in ("gce", "aws"):  # its server would use the real account
            raise click.UsageError(f"the file describes machines in a cloud: rehearse it with --like {config.cloud.backend}")
        return None
    from moorings_labs.like import creation
    from moorings_labs.rootless import mode as rootless

    rootless.require_real_root("--like", "its machines have block devices and cgroups of their own")
    if exists and (platform is None or like not in (None, platform.like)):
        raise click.UsageError(f"lab {name} exists and is not like {like}: choose another name, or run `moorings down {name}` first")
    like = platform.like if platform else like
    assert like is not None
    wanted = creation.plan(like, text, config or ClusterConfig(), empty=empty or bool(platform and platform.is_empty), hosts=hosts)
    return creation.for_existing(name, wanted, is_specified=bool(config or hosts)) if platform else wanted


def fetch_host_wheels(like: Like, config: ClusterConfig) -> None:
    """Download what the client of an empty platform can't. A failure is only a warning, because the user may have a bundle."""
    from moorings_core.base.terminal.progress import say
    from moorings_core.clusters.bundles import building
    from moorings_core.clusters.bundles.wheels import BundleError
    from moorings_labs.like import host_wheels

    of_cloud = set() if like == "metal" else {like}
    try:
        host_wheels.fetch(building.extras_of(config) | of_cloud, building.packages_of(config))
    except (BundleError, OSError) as error:
        say(f"warning: {error}\n  `moorings cluster create` can't download it inside the lab: repeat this command once the index answers")


def completed(name: str, text: str) -> str:
    """Return a cluster file as `up` would give it to a lab, so that `apply` does not undo a platform's defaults."""
    from moorings_labs import layout, platform_record

    platform = platform_record.load(layout.find(name)) if layout.load(name) else None
    if platform is None or platform.is_empty:
        return text
    from moorings_labs.like import cluster_file

    return cluster_file.completed(platform.like, text, platform.parameters)


def say_how_to_use(lab: Lab, file: Path | None) -> None:
    """Print the next command."""
    from moorings_core.base.terminal.progress import say

    on_client = f"moorings exec {lab.state.name}/client --"
    if lab.servers:
        say(f"A client outside the cluster's network: {on_client} curl http://ADDRESS")
    else:
        say(f"\nThe platform is empty. Try: {on_client} moorings cluster create -f {file or 'FILE'}")
