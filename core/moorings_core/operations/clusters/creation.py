"""`moorings cluster create`, and `moorings apply` for a file with machines."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import yaml

from moorings_core.client.http import HttpClient
from moorings_core.operations.apply import execution
from moorings_core.operations.apply.change_plan import ApplyMethod, NotChangeable
from moorings_core.operations.apply.plan import UNCHANGED, make_plan
from moorings_core.operations.apply.site import Site
from moorings_core.operations.swapping import Say
from moorings_core.restarts.settings import settings_of, with_settings
from moorings_core.swaps import stored_file
from moorings_core.terminal.progress import say

from .cluster_text import ClusterFile
from .errors import NotCreated, Refused, listing
from .growth import Growth
from .session import Options, open_session
from .shrinking import Shrinking, leaving_names
from .verification import verify


async def create(file: ClusterFile, options: Options, show: Say, kubeconfig_copy: Path | None = None) -> Path | None:
    """Create the cluster, or what is missing of it, and check it. Return its kubeconfig; None in a dry run. Raises MooringsError."""
    if kubeconfig_copy:
        _require_replaceable(kubeconfig_copy, file.config.name)
    async with open_session(file, options) as session:
        growth = Growth(session)
        await growth.inspect()
        lines = list(growth.plan())
        (show if options.dry_run else say)(listing("plan", lines) if lines else f"the cluster {file.config.name} has all its machines")
        if options.dry_run:
            return None
        api, client = await growth.run()
        if kubeconfig_copy:
            api.write(kubeconfig_copy, api.url)
        kubeconfig = kubeconfig_copy or session.files.kubeconfig
        if not api.is_direct:
            say(
                f"warning: this machine does not reach {api.url}; kubectl needs a route or an SSH tunnel to it "
                "(see docs/guides/clusters.md)"
            )
        if leaving_names(growth) or (await make_plan(client, Site(api.kubeconfig, await growth.text()))).changes:
            say(f"warning: the cluster differs from the file in ways that only `moorings apply -f {file.path}` changes")
        await verify(client, options, f"the cluster is installed (kubeconfig: {kubeconfig}), but its check failed")
        return kubeconfig


async def apply(file: ClusterFile, options: Options, settings: execution.ApplyOptions, show: Say) -> None:
    """Add machines, remove machines, then apply the other sections. Raises MooringsError."""
    async with open_session(file, options) as session:
        if session.cloud and not session.cloud.machines:
            raise _not_created(file)
        growth = Growth(session)
        await growth.inspect()
        if not session.uid:
            raise _not_created(file)
        if changes := [*growth.plan(), *(f"drain and remove {name}" for name in leaving_names(growth))]:
            show(listing("changes machines", changes))

        def show_settings(text: str) -> None:
            show("no other setting changes" if changes and text == UNCHANGED else text)

        shrinking = None
        if growth.api and growth.client:
            site = Site(growth.api.kubeconfig, await growth.text())
            if lines := (await make_plan(growth.client, site)).lines(ApplyMethod.NEVER):
                raise NotChangeable(listing("this file can't be applied to the cluster; nothing was changed", lines))
            shrinking = Shrinking(session, growth, growth.client)
            await shrinking.inspect()
            if options.dry_run:
                await execution.apply(site, replace(settings, dry_run=True), show_settings)
        if options.dry_run:
            return
        api, client = await growth.run()
        text = await growth.text()
        await _store_machines(client, text)
        if shrinking is None:
            shrinking = Shrinking(session, growth, client)
            await shrinking.inspect()
        await shrinking.run()
        await execution.apply(Site(api.kubeconfig, text), settings, show_settings)


def _require_replaceable(kubeconfig: Path, cluster: str) -> None:
    """The user's ~/.kube/config would lose its other clusters."""
    if kubeconfig.exists() and (content := kubeconfig.read_bytes()):
        with suppress(yaml.YAMLError, LookupError, TypeError):
            if [entry["name"] for entry in yaml.safe_load(content)["clusters"]] == [cluster]:
                return
        raise Refused(f"{kubeconfig} holds something other than this cluster's kubeconfig, and would be replaced: choose another file")


def _not_created(file: ClusterFile) -> NotCreated:
    return NotCreated(f"the cluster {file.config.name} does not exist: `moorings cluster create -f {file.path}` creates it")


async def _store_machines(client: HttpClient, text: str) -> None:
    await stored_file.edit_file(client, lambda stored: with_settings(stored, settings_of(text, ["machines"])))
