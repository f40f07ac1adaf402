"""Runs moorings' program on a node with upstream's Kubernetes: `python -m moorings_labs.upstream agent | controller SETTINGS`."""

import asyncio
import json
import sys
from pathlib import Path
from typing import Any

from moorings_core.base.log import setup_logging
from moorings_core.base.supervise import until_stopped
from moorings_core.client.http import HttpClient
from moorings_core.kernel import open_file_limit
from moorings_core.ports.runtime import CniDirectories
from moorings_core.processes.standalone.node import Host


async def _run(program: str, settings: dict[str, Any]) -> None:
    client = HttpClient.from_kubeconfig(Path(settings["kubeconfig"]), user_agent=f"moorings-{program}")
    root = Path(settings["root"])
    run = Path(settings["run"])
    if program == "controller":
        from . import controller

        await controller.run(client, Path(settings["cluster_file"]).read_text(), root, run)
        return
    from . import agent

    client.use_http2()
    host = Host(settings["name"], root, run, settings["cgroup"], CniDirectories(*map(Path, settings["cni"])), Path(settings["kubelet"]))
    files = (Path(settings["runtime_socket"]), Path(settings["resolv_conf"]))
    await agent.run(
        client, agent.Settings(host, settings["address"], *files, settings["labels"], settings["servers"], settings["backends"])
    )


if __name__ == "__main__":
    setup_logging()
    open_file_limit.raise_limit()
    asyncio.run(until_stopped(_run(sys.argv[1], json.loads(Path(sys.argv[2]).read_text()))))
