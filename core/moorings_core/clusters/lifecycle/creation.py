"""`moorings cluster create`."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from pathlib import Path

import yaml

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Plan
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.clusters.apply.differences import find_differences
from moorings_core.clusters.apply.site import Site

from .account_review import review_account
from .backup_warnings import await_first_backup, warn_if_unprotected, warn_of_predecessors
from .cluster_text import ClusterFile
from .errors import Refused
from .growth import Growth
from .session import Options, open_session
from .verification import verify


async def create(file: ClusterFile, options: Options, review: Review, kubeconfig_copy: Path | None = None, uid: str = "") -> Path | None:
    """Create the cluster, or what is missing of it, and check it. Return its kubeconfig; None in a dry run. Raises MooringsError."""
    if kubeconfig_copy:
        _require_replaceable(kubeconfig_copy, file.config.name)
    async with open_session(file, options, uid) as session:
        growth = Growth(session)
        await growth.inspect()
        title = f"cluster {file.config.name}"
        plan = Plan(title, await growth.plan(), growth.api.url if growth.api else "", f"the {title} has all its machines")
        await warn_of_predecessors(session)
        is_accepted = review.accepts(plan)
        if session.cloud:
            await in_thread(partial(review_account, session.cloud, review, has_bucket=bool(growth.bucket.url)))
        if not is_accepted:
            await warn_if_unprotected(session, growth.bucket, growth.hosts)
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
        if growth.leaving or (await find_differences(client, Site(api.kubeconfig, await growth.text()))).changes:
            say(f"warning: the cluster differs from the file in ways that only `moorings apply -f {file.path}` changes")
        await warn_if_unprotected(session, growth.bucket, growth.hosts)
        await await_first_backup(session, growth.bucket)
        await verify(client, options, f"the cluster is installed (kubeconfig: {kubeconfig}), but its check failed")
        return kubeconfig


def _require_replaceable(kubeconfig: Path, cluster: str) -> None:
    """The user's ~/.kube/config would lose its other clusters."""
    if kubeconfig.exists() and (content := kubeconfig.read_bytes()):
        with suppress(yaml.YAMLError, LookupError, TypeError):
            if [entry["name"] for entry in yaml.safe_load(content)["clusters"]] == [cluster]:
                return
        raise Refused(f"{kubeconfig} holds something other than this cluster's kubeconfig, and would be replaced: choose another file")
