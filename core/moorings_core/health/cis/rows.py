"""The rows of `moorings cis`.

The rows follow the CIS Kubernetes Benchmark and the NSA/CISA Kubernetes Hardening Guide 1.2; their numbers are moorings' own, and those of
the tests' marker `security`.
"""

from collections.abc import Awaitable, Callable
from pathlib import Path

from moorings_core.client.admin_client import cluster_config
from moorings_core.client.http import HttpClient
from moorings_core.ports.errors import ApiError
from moorings_core.ports.findings import Finding, finding_of

from . import authorization, endpoints, settings, source_code, workloads
from .check import Target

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


async def check_all(data: Path, client: HttpClient) -> list[Finding]:
    """Run every check, in the order of their numbers."""
    target = Target(client, await cluster_config(client), data)
    return [await _result(name, check(target)) for name, check in ROWS]


async def _result(name: str, check: Awaitable[str]) -> Finding:
    try:
        return await finding_of(name, check)
    except (ApiError, OSError) as error:
        return Finding.failed(name, f"the check did not finish: {str(error) or 'no answer'}")
