"""`moorings cluster create`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import yaml

from moorings_core.base.terminal.finding_output import PROGRESS, Layout
from moorings_core.base.terminal.output import printable
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Plan
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.clusters.apply.differences import find_differences
from moorings_core.clusters.apply.site import Site
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.provisioning import AsksAccount, EnablesApis

from .backup_warnings import await_first_backup, warn_if_unprotected, warn_of_predecessors
from .cloud_machines import CloudMachines
from .cluster_text import ClusterFile
from .errors import Refused, StepFailed, listing
from .growth import Growth
from .session import Options, open_session
from .verification import verify

LAYOUT = Layout(PROGRESS.columns, words={Verdict.SKIPPED: "not checked"})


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


def review_account(cloud: CloudMachines, review: Review, *, has_bucket: bool) -> None:
    """Ask the cloud's account about the new machines before anything is billed, and report its answers and what will be billed.

    Blocks. Raises StepFailed with all failures, MooringsError.
    """
    provisioner = cloud.provisioner
    if not isinstance(provisioner, AsksAccount):
        return
    new = [launch.pool for launch in cloud.plan().launches if not launch.existing]
    if not new:
        return
    review.report(_bill(provisioner.billed(new), has_bucket=has_bucket))
    _require_no_failure(review, "the account", provisioner.ask_account(new))
    if not review.dry_run and isinstance(provisioner, EnablesApis) and provisioner.enable_apis():
        _require_no_failure(review, "the account, with its APIs enabled", provisioner.ask_account(new))


def _bill(resources: Sequence[str], *, has_bucket: bool) -> str:
    lines = [f"{count} x {resource}" for resource, count in Counter(resources).items()]
    if has_bucket:
        lines.append("by use: the bucket for backups of the store")
    lines.append("by use: traffic, load balancers, volumes and snapshots, including those of the check")
    return listing("what will be billed", lines)


def _require_no_failure(review: Review, heading: str, answers: Sequence[Finding]) -> None:
    review.report(listing(heading, map(printable, LAYOUT.lines(answers))))
    if failures := [f"{answer.area}: {answer.text}" for answer in answers if answer.is_error]:
        raise StepFailed(listing("these checks failed, so nothing was created", failures))
