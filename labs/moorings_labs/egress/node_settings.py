"""What the nodes read of a lab's way out: their resolv.conf, and the proxy variables of their programs."""

import asyncio
import hashlib
import json
import os
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_labs import program_restart
from moorings_labs.lab import Lab
from moorings_labs.networking import egress_layout
from moorings_labs.node import node_processes
from moorings_labs.node.node_files import NodePlan

from . import http_proxy
from .settings import Settings, load

FINGERPRINT = "MOORINGS_LAB_ENVIRONMENT"
"""Shows with which variables and CA certificates a running containerd was started: it reads both only once"""
CA_BUNDLES = ("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem")
"""Source: Go, crypto/x509/root_linux.go"""


def cluster_ranges(lab: Lab) -> list[str]:
    """Return the ranges of pods and Services."""
    return [*lab.config.network.pod_cidrs, *lab.config.services.cidrs]


def write(lab: Lab, settings: Settings) -> None:
    """Write the files that nodes read."""
    searches = _search_domains() if settings.is_open else []
    text = f"nameserver {egress_layout.gateway(lab.layout)}\n" + (f"search {' '.join(searches)}\n" if searches else "")
    file = egress_layout.resolv_conf(lab.layout)
    if not file.exists() or file.read_text() != text:
        file.write_text(text)  # in place: running nodes have this inode mounted
    file.chmod(0o644)
    variables = environment(lab, settings)
    if settings.is_open:
        variables[FINGERPRINT] = _fingerprint(variables, settings)
    atomic_files.write(egress_layout.environment(lab.layout), json.dumps(variables).encode())


def _search_domains() -> list[str]:
    """The last `search` or `domain` counts. Source: resolv.conf(5)."""
    file = Path("/etc/resolv.conf")
    lines = [line.split() for line in file.read_text(errors="replace").splitlines()] if file.exists() else []
    return next((words[1:] for words in reversed(lines) if words[:1] in (["search"], ["domain"])), [])


def with_proxy(lab: Lab, given: Mapping[str, str]) -> dict[str, str]:
    """Return the environment of a command that enters a node. In an open lab, it has the proxy variables of that node's programs."""
    settings = load(lab.layout)
    if not (settings.is_open and http_proxy.is_set(settings.variables)):
        return dict(given)
    of_nodes = environment(lab, settings)
    others = {name: value for name, value in given.items() if name not in http_proxy.VARIABLES}
    return others | {name: value for name in http_proxy.VARIABLES if (value := of_nodes[name])}


def environment(lab: Lab, settings: Settings) -> dict[str, str | None]:
    """Return the variables of the nodes' programs; None for those that they must not inherit."""
    variables: dict[str, str | None] = dict.fromkeys(http_proxy.VARIABLES)
    # Not through /etc/resolv.conf: a pod that starts while that mount is being renewed would keep the machine's servers.
    variables["MOORINGS_AGENT_RESOLV_CONF"] = str(egress_layout.resolv_conf(lab.layout))
    if not settings.is_open:
        return variables | {name: settings.variables.get(name) for name in http_proxy.TRUST}
    layout = lab.layout
    subnets = [str(lab.state.block), layout.prefix6(str(lab.state.block))]
    machine = [egress_layout.host(layout), layout.address(254)]  # Python's clients do not match ranges
    domains = [".svc", f".{lab.config.services.dns.domain}", f".{egress_layout.DOMAIN}"]
    variables |= http_proxy.for_nodes(settings.variables, egress_layout.host(layout), [*subnets, *machine, *cluster_ranges(lab), *domains])
    return variables


def _fingerprint(variables: dict[str, str | None], settings: Settings) -> str:
    digest = hashlib.sha256(json.dumps(variables, sort_keys=True).encode())
    directories = settings.variables.get("SSL_CERT_DIR", "/etc/ssl/certs").split(os.pathsep)
    certificates = sorted(file for directory in directories for file in Path(directory).glob("*"))
    for bundle in (*map(Path, (*CA_BUNDLES, settings.variables.get("SSL_CERT_FILE", ""))), *certificates):
        digest.update(bundle.read_bytes() if bundle.is_file() else b"")
    return digest.hexdigest()


async def restart_runtimes(lab: Lab, timeout: float) -> None:
    """Restart each containerd that runs with another proxy or CA; its containers keep running. Raises LabTimeout."""
    mark = os.fsencode(f"{FINGERPRINT}={json.loads(egress_layout.environment(lab.layout).read_text())[FINGERPRINT]}")
    await asyncio.gather(*(_restart(plan, mark, timeout) for plan in lab.plans))


async def _restart(plan: NodePlan, mark: bytes, timeout: float) -> None:
    pid = node_processes.program_of(plan.layout, plan.node.name, "containerd")
    if pid and mark not in node_processes.environment(pid):
        await program_restart.restart(plan.layout, plan.node.name, "containerd", timeout, plan.is_runtime_listening)
