"""Collects the report of a lab, of a cluster file's machines, or of a kubeconfig's cluster. What fails becomes a gap in it."""

import asyncio
import platform
from functools import partial
from importlib import metadata
from pathlib import Path

from moorings_core.base import programs, release
from moorings_core.client.admin_client import connected, require_kubeconfig
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import listing
from moorings_core.clusters.lifecycle.hosts import Host, Target, servers_of
from moorings_core.clusters.lifecycle.local_files import saved_kubeconfigs
from moorings_core.clusters.lifecycle.session import Options, Session, open_session
from moorings_core.config import installation, read
from moorings_core.config.kubeconfig_choice import labs
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.provisioning import MachineState

from . import from_api, from_hosts
from .archive import Report

SSH_SECONDS = 30.0
SCRIPT_SECONDS = 300.0


async def of_lab(lab: str, kubeconfig: Path | None) -> Report:
    """Read the lab's files and its API. Raises MooringsError if there is no such lab."""
    report = Report()
    for node, path in labs(lab).log_files(lab):
        from_hosts.add_log_file(report, node, path)
    _add_cluster_file(report, labs(lab).cluster_file(lab))
    with report.attempt("the API"):
        await connected(kubeconfig or labs(lab).kubeconfig(lab), partial(from_api.collect, report))
    return _finished(report)


async def of_kubeconfig(kubeconfig: Path) -> Report:
    """Read the API, and this host if it has a server or an agent. Raises MooringsError if it finds nothing."""
    report = Report()
    if any(installation.unit_file(role).exists() for role in ("server", "agent")):
        await from_hosts.collect(report, platform.node(), _run_here)
        if path := installation.cluster_file(installation.server_data()):
            _add_cluster_file(report, path)
    report.gaps.append("logs of other hosts: pass -f with the file of `cluster create`, or run this command on them, too")
    with report.attempt("the API"):
        require_kubeconfig(kubeconfig)
        await connected(kubeconfig, partial(from_api.collect, report))
    return _finished(report)


async def of_machines(file: ClusterFile) -> Report:
    """Read all hosts over SSH, and the API of the first server that answers."""
    report = Report()
    report.add_cluster_file("cluster.yaml", file.text)
    kubeconfigs = saved_kubeconfigs(file.config.name)
    has_api = False
    with report.attempt("the machines"):
        # A dry run takes no lock, so this works beside a command that hangs.
        async with open_session(file, Options(SSH_SECONDS, dry_run=True)) as session:
            if session.uid:
                kubeconfigs = [session.files.kubeconfig]
            survey = await session.survey(_targets(report, session))
            report.gaps += [f"host {target.title}: {reason}" for target, reason in survey.unreachable]
            await asyncio.gather(*(from_hosts.collect(report, host.name, host.connection.read) for host in survey.hosts))
            has_api = await _add_first_api(report, session, servers_of(survey.hosts))
    if not has_api and len(kubeconfigs) == 1:  # with several, the name does not say which cluster is meant
        with report.attempt("the API, with the saved kubeconfig"):
            await connected(kubeconfigs[0], partial(from_api.collect, report))
    return _finished(report)


def _targets(report: Report, session: Session) -> list[Target]:
    if session.cloud is None:
        return session.listed_targets()
    targets = []
    for machine in session.cloud.machines.values():
        if machine.state == MachineState.RUNNING:
            targets.append(session.cloud.target(machine))
        else:
            report.gaps.append(f"host {machine.name}: its machine is not running")
    return targets


async def _add_first_api(report: Report, session: Session, servers: list[Host]) -> bool:
    for server in servers:
        with report.attempt(f"the API on {server.name}"):
            _, client = await session.open_api(server, from_api.FIRST_ANSWER_SECONDS)
            await from_api.collect(report, client)
            return True
    return False


def _add_cluster_file(report: Report, path: Path) -> None:
    with report.attempt("the cluster file"):
        report.add_cluster_file("cluster.yaml", read(path))


async def _run_here(script: str) -> str:
    return (await programs.run_async(["sh", "-c", script], timeout=SCRIPT_SECONDS)).stdout


def _finished(report: Report) -> Report:
    if report.is_empty:
        raise MooringsError(listing("nothing could be collected", report.gaps))
    if not report.knows_secrets:
        report.gaps.append("the Secrets could not be read, so their values are removed from logs only where they look like credentials")
    packages = sorted(f"{package.name} {package.version}" for package in metadata.distributions())
    versions = {"moorings": release.VERSION, "python": platform.python_version(), "system": platform.platform(), "packages": packages}
    report.add_own("versions.yaml", versions)
    return report
