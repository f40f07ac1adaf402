"""Surveys a cluster's health from outside, through the API alone."""

from __future__ import annotations

import ssl
from contextlib import suppress
from datetime import UTC, datetime
from urllib.parse import urlsplit

from prometheus_client.parser import text_string_to_metric_families

from moorings_core.base.terminal.finding_output import Layout
from moorings_core.client.admin_client import cluster_config
from moorings_core.client.http import HttpClient
from moorings_core.config.errors import ConfigError
from moorings_core.ports.errors import MooringsError, ServerTimeout, ServiceUnavailable, Unauthorized
from moorings_core.ports.findings import Finding, Verdict

from .cluster_findings import SERVER_LOG
from .kubeconfig_findings import kubeconfig_expiry
from .server_choice import move_to_ready_server
from .survey import ServerFacts, survey

CERTIFICATES = "moorings_certificate_expiration_timestamp_seconds"
BACKUP = "moorings_backup_last_success_timestamp_seconds"
LAYOUT = Layout(
    columns=("{verdict} {area:12}", "{text}"),
    keys={"area": "area", "text": "text", "advice": "advice", "topic": "topic"},
    words={Verdict.OK: " ", Verdict.WARNING: "?", Verdict.FAILED: "!"},
)


class NoMetrics(MooringsError):
    """The user may not read the server's metrics."""


async def cluster_status(client: HttpClient) -> list[Finding]:
    """Return the state of a cluster, from the client's server or another one that its kubeconfig lists."""
    expiry = kubeconfig_expiry(client.credentials, datetime.now(UTC))
    detour = await move_to_ready_server(client)
    try:
        return with_findings([*detour, *await status_from_server(client)], expiry)
    except Unauthorized:
        if not any(finding.is_error for finding in expiry):
            raise
        return expiry


def with_findings(found: list[Finding], more: list[Finding]) -> list[Finding]:
    """Return both, with the lines of each area together."""
    areas = list(dict.fromkeys(finding.area for finding in (*found, *more)))
    return sorted((*found, *more), key=lambda finding: areas.index(finding.area))


async def status_from_server(client: HttpClient) -> list[Finding]:
    """Return the state of a cluster as the client's server sees it."""
    server = urlsplit(client.credentials.server).hostname or ""
    try:
        with suppress(ConfigError):  # the survey reports that
            await cluster_config(client)  # its error says best what is wrong with the credentials or the cluster
        return await survey(client, await _server_facts(client, server))
    except (ServiceUnavailable, ServerTimeout) as error:
        if isinstance(error.__cause__, ssl.SSLCertVerificationError):
            advice = "if the CA was replaced, or the cluster was created again, use its new kubeconfig"
            return [Finding.failed("servers", f"the kubeconfig does not trust {client.credentials.server}: {error}", advice)]
        return [Finding.failed("servers", f"{client.credentials.server} does not answer: {error}", SERVER_LOG.format(server))]


async def _server_facts(client: HttpClient, server: str) -> ServerFacts:
    readiness = await client.raw("GET", "/readyz", {"verbose": "true"})
    samples = await _metrics(client)
    return ServerFacts(
        address=server,
        readiness=readiness.body.decode(errors="replace"),
        certificate_ends={file: value for name, file, value in samples if name == CERTIFICATES},
        newest_backup=next((value for name, _, value in samples if name == BACKUP), None),
    )


async def _metrics(client: HttpClient) -> list[tuple[str, str, float]]:
    """Return name, label `file` and value of the samples about certificates and backups."""
    answer = await client.raw("GET", "/metrics")
    if answer.status != 200:
        raise NoMetrics(f"GET /metrics is answered with {answer.status}: give an administrator's --kubeconfig")
    wanted = "".join(line for line in answer.body.decode().splitlines(keepends=True) if line.startswith((CERTIFICATES, BACKUP)))
    return [(s.name, s.labels.get("file", ""), s.value) for family in text_string_to_metric_families(wanted) for s in family.samples]
