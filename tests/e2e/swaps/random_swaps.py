"""Random swaps of all ports, and a kill -9 that waits for a chosen phase of each."""

import asyncio
import os
import signal
import sys
from contextlib import suppress
from dataclasses import dataclass

from moorings_core import patience
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS
from moorings_core.ports.errors import ApiError
from moorings_core.swaps.backend_swap import phase_of
from moorings_core.swaps.choice import PATHS, Section
from moorings_core.swaps.requests import SwapRefused, SwapTimeout, watch_swap
from moorings_labs.faults.processes import process_of
from moorings_labs.lab import find_lab
from moorings_testing import config_map, until

PHASES = ["Checking", "Preparing", "Switching", "Verifying", "Retiring", "RollingBack"]
VICTIMS = ["client", "server", "agent"]
ETCD = "http://127.0.0.1:2379"


@dataclass(frozen=True)
class Round:
    number: int
    port: str
    victim: str
    phase: str


def rounds(random, count, ports=tuple(PATHS)):
    """Ports take turns, and none repeats a pair of victim and phase before it has had all."""
    kills = [(victim, phase) for victim in VICTIMS for phase in PHASES]
    by_port = {port: random.sample(kills, len(kills)) for port in ports}
    turns = [(port, *by_port[port][turn % len(kills)]) for turn in range(count) for port in random.sample(ports, len(ports))]
    return [Round(number, *turn) for number, turn in enumerate(turns[:count])]


def section_of(port):
    return Section(port, "local" if port == "storage" else "")


def words_for(random, round_, present):
    """Return the arguments of a swap that changes something."""

    def other(*backends):
        return random.choice([backend for backend in backends if backend != present.backend])

    number = round_.number
    match round_.port:
        case "network":
            tunnel = ["vxlan", "-p", f"vni={100 + number}", "-p", f"port={random.choice([8472, 4789])}"]
            return random.choice([[other("vxlan", "routed")], tunnel, [present.backend, "--mtu", str(1300 + number * 37 % 150)]])
        case "services":
            return [other("nftables", "ebpf")]
        case "dns":
            return ["builtin", "--allow-queries-from", f"198.51.100.{number % 250}/32"]
        case "gateway":
            return ["haproxy", "-p", f"accessLog={not present.parameters.get('accessLog', True)}"]
        case "cloud":
            return ["metal", "-p", f"pools=[{present.parameters['pools'][0]}, 203.0.113.{number % 250}/32]", "--drain", "0"]
        case "storage":
            return ["local", other("hostpath", "image"), "--keep", "1s"]
        case _:
            return ["sqlite"] if present.backend == "etcd" else ["etcd", "-p", f"endpoints={ETCD}", "-p", f"prefix=/round-{number}/"]


async def swap_with_kill(lab, client, words, round_, node, kubeconfig):
    """Return the swap's last status, and the phase that was last seen before the kill. A rollback is caused by cancelling the swap."""
    program = ("server", "server") if round_.victim == "server" else (node, "agent")
    pid = await asyncio.to_thread(process_of, find_lab(lab.name), *program)
    events = client.watch(BACKEND_SWAPS, since=(await client.list(BACKEND_SWAPS, limit=1)).version)
    options = ("--kubeconfig", kubeconfig, "--timeout=180")  # a swap may wait for two restarts: of its victim, and of the last round's
    command = (sys.executable, "-m", "moorings_core.cli", "swap", round_.port, *words, *options)
    process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT)
    output = asyncio.create_task(process.communicate())
    statuses = []
    try:
        async with patience.timeout(90):
            swap = await _until_phase(client, events, round_.phase)
        async with patience.timeout(300):
            with suppress(ProcessLookupError):
                os.kill(process.pid if round_.victim == "client" else pid, signal.SIGKILL)
            with suppress(SwapRefused, SwapTimeout):
                await watch_swap(client, swap, statuses.append)
            await asyncio.shield(output)
    finally:
        await events.aclose()
        with suppress(ProcessLookupError):
            process.kill()
        text = (await output)[0].decode()
        if sys.exception():
            print(text)
    status = statuses[-1] if statuses else swap["status"]
    assert round_.victim == "client" or (process.returncode == 0) is (status["phase"] == "Completed"), text
    return status, phase_of(swap).value


async def _until_phase(client, events, phase):
    name = ""
    async for event in events:
        swap = event.object
        if event.type == "ADDED" and not swap["spec"].get("dryRun"):
            name = swap["metadata"]["name"]
            if phase == "RollingBack":  # keeps the cancelled swap readable
                await client.patch(BACKEND_SWAPS, name, "", {"metadata": {"finalizers": ["moorings.dev/backend-swap", "example.org/test"]}})
        if swap["metadata"].get("name") != name:
            continue
        if phase_of(swap) == phase or phase_of(swap).is_final:
            return swap
        if phase == "RollingBack" and phase_of(swap) == "Switching":
            await client.delete(BACKEND_SWAPS, name)
    raise AssertionError("the watch has ended")


async def write_objects(client, acknowledged):
    """Create ConfigMaps until cancelled. The API is away while its only server restarts, so a failure is no acknowledgement."""
    for number in range(10**9):
        with suppress(ApiError, OSError):
            await client.create(CONFIG_MAPS, config_map(f"write-{number}"))
            acknowledged.add(f"write-{number}")
        await asyncio.sleep(0.2)


async def answered(request):
    """Return the answer of a server that may be starting."""

    async def attempt():
        with suppress(ApiError, OSError):
            return await request()

    return await until(attempt, "an answer of the server", timeout=120)
