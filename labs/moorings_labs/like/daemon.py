"""The process of a lab's cloud: `python -m moorings_labs.like.daemon LAB`. `cloud_process` starts it and asks it.

The double's threads live in the switch's namespace, which has no way out of the lab.
"""

from __future__ import annotations

import asyncio
import json
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import replace

from moorings_core.base.log import get_logger, setup_logging
from moorings_core.kernel.namespaces import call_in, enter
from moorings_core.ports.errors import MooringsError
from moorings_labs import cloud_process
from moorings_labs.lab import Lab, find_lab
from moorings_labs.lifecycle import locks
from moorings_labs.networking.network import NETNS
from moorings_labs.node import platform_environment
from moorings_labs.platform_record import Platform

from . import resolver, tls_relay
from .cloud_service import CloudService
from .cloud_state import Cloud
from .sites import internet_of

log = get_logger(__name__)
ROUND_SECONDS = 0.5
"""Real clouds check health about ten times less often"""


def _cloud(lab: Lab, platform: Platform) -> Cloud:
    listen = (platform_environment.api_address(lab.layout), platform_environment.API_PORT)
    if platform.like == "gce":
        from .gce import Gce

        return Gce(
            platform.parameters,
            listen,
            is_empty=platform.is_empty,
            sites=internet_of(lab).ranges,
            port=lab.config.server.port,
            tunnel_port=replace(lab.config.network, backend="wireguard").tunnel_port,  # also for a later swap
        )
    from .aws import Aws

    return Aws(platform.parameters, listen)


def _repeat(one_round: Callable[[], None], due: threading.Event) -> None:
    problem = ""
    while True:
        due.clear()
        try:
            one_round()
            problem = ""
        except Exception as error:  # the next round begins again from the cloud's state
            if problem != repr(error):
                log.warning("following the cloud failed", step=one_round.__name__, error=repr(error))
            problem = repr(error)
            time.sleep(ROUND_SECONDS)
        due.wait(ROUND_SECONDS)


def _answer(service: CloudService, verb: str, argument: str) -> cloud_process.Report | str:
    try:
        if verb == "preempt":
            service.preempt(argument)
        if verb != "report":
            service.follow_machines()
            service.follow_network()
        return service.report()
    except (MooringsError, OSError) as error:
        return str(error)


async def _serve_commands(lab: Lab, service: CloudService) -> None:
    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        verb, argument = json.loads(await reader.readline())
        writer.write(json.dumps(await asyncio.to_thread(_answer, service, verb, argument)).encode() + b"\n")
        writer.close()

    lab.layout.run.mkdir(parents=True, exist_ok=True)
    server = await asyncio.start_unix_server(answer, cloud_process.socket_path(lab.layout), start_serving=False)
    cloud_process.socket_path(lab.layout).chmod(0o600)
    await server.serve_forever()


def _start_relay(lab: Lab) -> None:
    loop = asyncio.new_event_loop()
    switch = str(NETNS / lab.layout.switch)
    call_in(switch, lambda: loop.run_until_complete(tls_relay.listen(lab.layout)))

    def run() -> None:
        enter(switch)
        loop.run_forever()

    threading.Thread(target=run, daemon=True).start()


def main(name: str) -> None:
    """Serve until the process is killed."""
    setup_logging("INFO")
    locks.hold_in_background()
    lab = find_lab(name)
    platform = lab.platform
    assert platform is not None

    def start() -> CloudService:
        service = CloudService(lab, platform, _cloud(lab, platform))
        service.start()
        return service

    service = call_in(str(NETNS / lab.layout.switch), start)
    if platform.like == "gce":
        _start_relay(lab)
    else:
        dns = call_in(str(NETNS / lab.layout.switch), lambda: resolver.listen(platform_environment.api_address(lab.layout)))
        threading.Thread(target=resolver.serve, args=(dns, service.balancers), daemon=True).start()
    service.adopt_nodes()
    service.follow_network()
    rounds = {
        service.follow_network: service.network_changed,
        service.follow_machines: service.machines_changed,
        service.follow_health: threading.Event(),
    }
    for one_round, due in rounds.items():
        threading.Thread(target=_repeat, args=(one_round, due), daemon=True).start()
    asyncio.run(_serve_commands(lab, service))


if __name__ == "__main__":
    main(sys.argv[1])
