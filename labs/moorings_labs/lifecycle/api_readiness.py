"""Waits for a lab's servers."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from moorings_core.base import patience
from moorings_core.client import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import ApiError
from moorings_labs.access import reachability
from moorings_labs.lab import Lab, LabError, LabTimeout
from moorings_labs.node import etcd_member, node_files, node_processes

from .exits import Exits

POLL_SECONDS = 0.05
MAX_EXITS = 2
"""Times that a program may exit during start before `up` gives up: a missing prerequisite does not appear by itself"""


async def wait(lab: Lab, servers: Sequence[str], timeout: float) -> None:
    """Wait until these servers answer, and the address in the kubeconfig. Raises LabTimeout, and LabError when one keeps exiting."""
    credentials = kubeconfig.load(lab.layout.kubeconfig)
    server = lab.server
    program = lab.distribution.api_program
    exits = Exits(lab, ())
    try:
        async with patience.timeout(timeout):
            for server in servers if len(lab.servers) > 1 else ():
                await _answer(lab, server, replace(credentials, server=f"https://{lab.plan(server).address}:{lab.config.server.port}"))
            await _answer(lab, server, credentials)
            for server in servers:
                for program, port in lab.distribution.server_ports().items():
                    while not node_processes.is_listening(lab.layout, server, program, port):
                        exits.require_few([server])
                        await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        if len(lab.servers) == 1:
            await asyncio.to_thread(reachability.require_unfiltered, lab)
        last = node_files.last_words(lab.layout, server, program)
        hint = f"moorings logs {lab.state.name}/{server}"
        raise LabTimeout(f"the {program} does not answer after {timeout:g}s; its last lines:\n{last}\nNext: {hint}") from None


async def _answer(lab: Lab, server: str, credentials: kubeconfig.Credentials) -> None:
    program = "etcd" if etcd_member.is_wanted(lab.config) else "server"  # a server may exit until its member has a quorum
    exits = node_files.ends(lab.layout, server, program)
    watched = Exits(lab, ())
    async with HttpClient(credentials) as client:
        while True:
            try:
                await client.list(NODES, limit=1)
                return
            except (ApiError, OSError, TimeoutError):
                watched.require_few([server])
                if not watched and node_files.ends(lab.layout, server, program) >= exits + MAX_EXITS:
                    last = node_files.last_words(lab.layout, server, program)
                    raise LabError(f"the {program} exits during start; its last lines:\n{last}") from None
                await asyncio.sleep(POLL_SECONDS)
