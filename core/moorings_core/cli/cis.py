"""`moorings cis`: checks the security of a running cluster, in the manner of kube-bench.

The rows follow the CIS Kubernetes Benchmark and the NSA/CISA Kubernetes Hardening Guide 1.2; their numbers are moorings' own, and those of
the tests' marker `security`.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

import click

from moorings_core.client.http import HttpClient
from moorings_core.ports.errors import ApiError

from .admin_connection import KUBECONFIG, cluster_config, with_client
from .cis_checks import authorization, endpoints, settings, source_code, workloads
from .cis_checks.check import Failed, Skipped, Target
from .host_options import DATA

Check = Callable[[Target], Awaitable[str]]
ROWS: tuple[tuple[str, Check], ...] = (
    ("anonymous access", endpoints.anonymous_access),
    ("TLS", endpoints.transport_security),
    ("agents' API", endpoints.agent_authentication),
    ("node authorizer", authorization.node_authorizer),
    ("RBAC escalation", authorization.privilege_escalation),
    ("bound tokens", authorization.bound_tokens),
    ("encryption at rest", settings.encryption),
    ("audit log", settings.audit_log),
    ("Pod Security", settings.pod_security),
    ("seccomp", settings.seccomp),
    ("user namespaces", workloads.user_namespaces),
    ("network policies", settings.network_policies),
    ("cloud metadata", settings.cloud_metadata),
    ("joining", authorization.joining),
    ("request limits", settings.request_limits),
    ("paths and mounts", workloads.paths_and_mounts),
    ("file modes", settings.file_modes),
    ("source code", source_code.unsafe_calls),
)


class Row(NamedTuple):
    """result: PASS, FAIL or SKIP."""

    number: int
    name: str
    result: str
    text: str


@click.command()
@KUBECONFIG
@DATA
@click.option("-o", "--output", type=click.Choice(["text", "json"]), default="text", show_default=True)
def command(kubeconfig: Path, data: Path, output: str) -> None:
    """Check the security of a running cluster; nothing is stored. The exit code is 1 if a check fails. Example: moorings cis"""
    rows = with_client(kubeconfig, partial(_check_all, data))
    if output == "json":
        click.echo(json.dumps([row._asdict() for row in rows], indent=2))
    else:
        click.echo("\n".join(f"{row.result} {row.number:2} {row.name:20}{row.text}" for row in rows))
    sys.exit(1 if any(row.result == "FAIL" for row in rows) else 0)


async def _check_all(data: Path, client: HttpClient) -> list[Row]:
    target = Target(client, await cluster_config(client), data)
    return [Row(number, name, *await _result(check, target)) for number, (name, check) in enumerate(ROWS, 1)]


async def _result(check: Check, target: Target) -> tuple[str, str]:
    try:
        return "PASS", await check(target)
    except Skipped as reason:
        return "SKIP", str(reason)
    except Failed as problem:
        return "FAIL", str(problem)
    except (ApiError, OSError) as error:
        return "FAIL", f"the check did not finish: {str(error) or 'no answer'}"
