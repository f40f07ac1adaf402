"""The watches of 500 agents on one server, by HTTP/1.1 and by HTTP/2: memory, descriptors, time until all watch again.

The cluster has a Node and an EndpointSlice of DNS for each agent, which all of them list. The agents are one Go program beside it.
`python -m tests.bench.bench_watches HTTP/2` measures one protocol.
"""

from __future__ import annotations

import asyncio
import os
import select
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from moorings_core.base.pki.authority import Authority
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import ENDPOINT_SLICES, NODES
from moorings_core.kernel import open_file_limit
from moorings_core.ports import dns
from moorings_testing import node
from tests.e2e.access.server_process import Server

from .report import figure

AGENTS, SECONDS = 500, 180
PROTOCOLS = ("HTTP/2", "HTTP/1.1")
"""What agents use, and what they fall back to"""
WATCHES = [
    "/api/v1/namespaces/kube-system/configmaps?fieldSelector=metadata.name%3Dmoorings",
    "/api/v1/nodes?fieldSelector=metadata.name%3DNODE",
    "/api/v1/pods?fieldSelector=spec.nodeName%3DNODE",
    *(f"/api/v1/{plural}?" for plural in ("namespaces", "nodes", "persistentvolumeclaims", "persistentvolumes", *["services"] * 2)),
    "/api/v1/services?PROBE",
    *(f"/apis/discovery.k8s.io/v1/endpointslices?{probe}" for probe in ("", "PROBE")),
    *(f"/apis/networking.k8s.io/v1/{plural}?" for plural in ("networkpolicies", "servicecidrs")),
    *(f"/apis/storage.k8s.io/v1/{plural}?" for plural in ("csidrivers", "csinodes", "storageclasses")),
]
"""Those of an agent with the default cluster file, as the audit log has them"""


def main() -> None:
    """Measure and print."""
    open_file_limit.raise_limit()
    with tempfile.TemporaryDirectory() as directory:
        server, agents = Server(Path(directory)), Path(directory, "agents")
        build_agents(agents)
        try:
            server.start()
            asyncio.run(_populate(server))
            server.stop()
            for protocol in sys.argv[1:] or PROTOCOLS:
                _measure(server, [str(agents), server.url, str(server.data / "pki"), str(AGENTS), protocol, *WATCHES], protocol)
        finally:
            server.stop(signal.SIGKILL)


def build_agents(program: Path) -> None:
    """Build the Go program, without cgo as scripts/upstream.sh does: the two share Go's cache."""
    source = Path(__file__).with_name("agents") / "main.go"
    subprocess.run(["go", "build", "-o", program, source], check=True, env={**os.environ, "CGO_ENABLED": "0"})


async def _populate(server: Server) -> None:
    client, authority = HttpClient.from_kubeconfig(server.data / "pki/admin.kubeconfig"), Authority.load_or_create(server.data / "pki", "")
    for number in range(AGENTS):
        name = f"node-{number}"
        authority.issue(f"system:node:{name}", organizations=["system:nodes"]).write(server.data / "pki", name)
        made = await client.create(NODES, node(name))
        await client.create(ENDPOINT_SLICES, dns.endpoint_slice(made, f"192.0.{number // 250}.{number % 250 + 1}", dns.PORT))
    await client.close()


def _measure(server: Server, command: list[str], protocol: str) -> None:
    server.launch_again()
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as agents:
        try:
            _all_watch(agents, protocol)
            server.stop(signal.SIGKILL)
            begun, used = time.monotonic(), _cpu_seconds(agents.pid)
            server.launch_again()
            _all_watch(agents, protocol)
            what, process = f"{AGENTS} agents, {AGENTS * len(WATCHES)} watches, {protocol}", Path(f"/proc/{server.pid}")
            figure(f"{what}: all watch again after a kill", time.monotonic() - begun, "s", "<= 10")
            figure(f"{what}: CPU until then, server", _cpu_seconds(server.pid), "s")
            figure(f"{what}: CPU until then, agents", _cpu_seconds(agents.pid) - used, "s")
            status = dict(line.split(":") for line in (process / "status").read_text().splitlines())
            for name, field in (("server, RSS", "VmRSS"), ("server, peak RSS", "VmHWM")):
                figure(f"{what}: {name}", int(status[field].split()[0]) / 1000, "MB", "<= 1500")
            figure(f"{what}: descriptors", len(list((process / "fd").iterdir())), "")
        finally:
            agents.kill()
            server.stop(signal.SIGKILL)


def _cpu_seconds(pid: int) -> float:
    """Source: proc_pid_stat(5), utime and stime."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def _all_watch(agents: subprocess.Popen[str], protocol: str) -> None:
    if not select.select([agents.stdout], [], [], SECONDS)[0]:
        raise SystemExit(f"not all watches are open after {SECONDS} s")
    assert agents.stdout.readline().startswith(protocol)


if __name__ == "__main__":
    main()
