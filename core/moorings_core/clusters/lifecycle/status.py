"""`moorings cluster status` for a file with `machines`. It runs no preflight, and needs only one server that answers."""

from datetime import UTC, datetime

from moorings_core.client import kubeconfig
from moorings_core.client.admin_client import connected
from moorings_core.health.cluster_status import cluster_status, status_from_server, with_findings
from moorings_core.health.kubeconfig_findings import kubeconfig_expiry
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.findings import Finding
from moorings_core.ports.machines import SERVER

from .cluster_text import ClusterFile
from .errors import NotCreated
from .hosts import Host
from .local_files import saved_kubeconfigs
from .session import Options, Session, open_session

SERVER_SECONDS = 15.0


async def status_of_machines(file: ClusterFile) -> list[Finding]:
    """Return the cluster's state. The servers are reached by SSH, or else with the saved kubeconfig. Raises MooringsError."""
    # A dry run takes no lock, so this works beside a command that hangs.
    async with open_session(file, Options(SERVER_SECONDS, dry_run=True)) as session:
        if session.cloud:
            session.cloud.require_machines()
        targets = session.cloud.running_targets() if session.cloud else session.listed_targets()
        survey = await session.survey([target for target in targets if SERVER in target.roles])
        if not any(host.runs_server for host in survey.hosts):  # the file may have given the role to other hosts
            survey.hosts += (await session.survey([target for target in session.listed_targets() if SERVER not in target.roles])).hosts
        if not session.uid and not survey.unreachable:
            raise NotCreated.of(file.config.name, file.path)
        advice = f"start it, or see docs/guides/servers.md; then: moorings apply -f {file.path}"
        problems = [
            Finding.failed("servers", f"SSH does not reach {target.title}: {reason}", advice) for target, reason in survey.unreachable
        ]
        for zone in session.cloud.unreachable_zones if session.cloud else ():
            problems.append(Finding.failed("cloud", f"the cloud can't list the zone {zone}", "see the cloud's status page"))
        for server in (host for host in survey.hosts if host.runs_server):
            try:
                return with_findings(await _ask(session, server), problems)
            except MooringsError as error:
                problems.append(Finding.failed("servers", str(error), advice))
        saved = [session.files.kubeconfig] if session.uid else saved_kubeconfigs(file.config.name)
        if survey.unreachable and len(saved) == 1 and saved[0].exists():  # with several, the name does not say which cluster is meant
            return with_findings(await connected(saved[0], cluster_status), problems)
        text = "no server answers" if problems else "no server is running"
        return [Finding.failed("servers", text, f"moorings apply -f {file.path}"), *problems]


async def _ask(session: Session, server: Host) -> list[Finding]:
    _, client = await session.open_api(server)
    found = await status_from_server(client)
    saved = session.files.kubeconfig
    if not saved.exists():
        return found
    return with_findings(found, kubeconfig_expiry(kubeconfig.load(saved), datetime.now(UTC), str(saved)))
