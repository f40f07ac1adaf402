"""`moorings cluster status`: servers, store, nodes, certificates and backups of a running cluster, from the API alone."""

from __future__ import annotations

import json
import sys
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import urlsplit

import click
from prometheus_client.parser import text_string_to_metric_families

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import API_SERVER_LEASES, CONFIG_MAPS, EVENTS, LEASES, NODES
from moorings_core.ports.errors import MooringsError, ServerTimeout, ServiceUnavailable
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.store.server import IN_USE

from . import cluster_findings as findings
from .admin_connection import KUBECONFIG, cluster_config, with_client
from .cluster_findings import SERVER_LOG, Finding
from .volume_findings import stranded_volumes

CERTIFICATES, BACKUP = "moorings_certificate_expiration_timestamp_seconds", "moorings_backup_last_success_timestamp_seconds"
OUTPUT = click.option("-o", "--output", type=click.Choice(["text", "json"]), default="text", show_default=True)


class NoMetrics(MooringsError):
    """The user may not read the server's metrics."""


@click.group()
def command() -> None:
    """Look at a running cluster. Example: moorings cluster status"""


@command.command()
@KUBECONFIG
@OUTPUT
def status(kubeconfig: Path, output: str) -> None:
    """Show what needs attention, and the command for it; the exit code is 1 if anything does."""
    report(with_client(kubeconfig, _look), output)


def report(found: list[Finding], output: str) -> None:
    """Print findings and exit, with 1 if any has advice."""
    if output == "json":
        click.echo(json.dumps([finding._asdict() for finding in found], indent=2))
    else:
        for finding in found:
            click.echo(
                f"{'!' if finding.advice else ' '} {finding.area:14}{finding.text}" + f"\n{'':16}-> {finding.advice}" * bool(finding.advice)
            )
    sys.exit(1 if any(finding.advice for finding in found) else 0)


async def _look(client: HttpClient) -> list[Finding]:
    server = urlsplit(client.credentials.server).hostname or ""
    try:
        return await _read(client, server, datetime.now(UTC))
    except (ServiceUnavailable, ServerTimeout) as error:
        return [Finding("servers", f"{client.credentials.server} does not answer: {error}", SERVER_LOG.format(server))]


async def _read(client: HttpClient, server: str, now: datetime) -> list[Finding]:
    config = await cluster_config(client)
    readiness = (await client.raw("GET", "/readyz", {"verbose": "true"})).body.decode(errors="replace")
    config_map = await client.get(CONFIG_MAPS, "moorings", "kube-system")
    store = json.loads((config_map["metadata"].get("annotations") or {}).get(IN_USE, "{}"))
    samples = await _metrics(client)
    ends = {file: value for name, file, value in samples if name == CERTIFICATES}
    return [
        *findings.servers((await client.list(LEASES, "kube-system", labels=API_SERVER_LEASES)).items, now),
        *findings.store(store.get("backend", config.server.store.backend), readiness, server),
        *findings.nodes((await client.list(NODES, labels=REAL_NODES)).items),
        *findings.certificates(ends, (await client.list(EVENTS, fields="reason=CertificateExpiring")).items, server, now),
        *await stranded_volumes(client),
        *findings.ca_rotation(config_map),
        *findings.cloud(config.cloud.backend, config_map, server),
        *findings.backups(config.server.backups, next((value for name, _, value in samples if name == BACKUP), None), server, now),
    ]


async def _metrics(client: HttpClient) -> list[tuple[str, str, float]]:
    """Return name, label `file` and value of the samples about certificates and backups."""
    answer = await client.raw("GET", "/metrics")
    if answer.status != 200:
        raise NoMetrics(f"GET /metrics is answered with {answer.status}: give an administrator's --kubeconfig")
    wanted = "".join(line for line in answer.body.decode().splitlines(keepends=True) if line.startswith((CERTIFICATES, BACKUP)))
    return [(s.name, s.labels.get("file", ""), s.value) for family in text_string_to_metric_families(wanted) for s in family.samples]
