"""The steps of a gateway swap. Nodes prove their data planes; the backend's controller says whether traffic is led to them."""

import asyncio
import re
from contextlib import suppress
from functools import partial

from moorings_core.base.addresses import parse_address
from moorings_core.client.lookup import find
from moorings_core.client.resources import SERVICES
from moorings_core.config.backend_calls import call_backend, rehearse_create
from moorings_core.config.backends import create, load
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.gateway import INGRESS_SERVICE, NAMESPACE, SwappableController, moves_listeners
from moorings_core.ports.objects import Object, status_of
from moorings_core.ports.proxy import HEALTH_PORT
from moorings_core.ports.server import ServerContext
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

DRAIN_SECONDS = 3.0
"""For service proxies and load balancers to follow the EndpointSlices; nodes see that only while there is traffic"""
REVERT_SECONDS = 30.0


class GatewaySteps(Steps):
    """See docs/guides/gateway.md#swapping-the-gateway."""

    timeout = 120.0

    async def check(self, run: SwapRun) -> None:
        """Ask the target's controller, then the nodes."""
        context = ServerContext(run.client, await run.config(run.target))
        await rehearse_create("gateway", run.target.backend, context, run.target.parameters)
        controller = await _controller(run, run.target)
        if controller and (refusal := await controller.refusal(run.source.parameters)):
            raise SwapFailed(refusal)
        await _check_ports(run)
        await super().check(run)
        if run.target.backend != "none" and controller is None:
            await run.note(f"{run.target.backend} has no hand-over: requests may fail while it starts, and no request verifies it")
        if run.target.backend != "none" and context.config.cloud.backend == "none":
            await run.note("the cluster has no cloud, so Ingresses and Gateways get no address: see `moorings swap cloud`")

    async def prepare(self, run: SwapRun) -> None:
        """Try the address and the data planes, and open the target's ports."""
        await try_address(run)
        await super().prepare(run)

    async def verify(self, run: SwapRun) -> None:
        """Wait for the controller, then send a request through each node."""
        await _in_effect(run, run.target)
        await super().verify(run)

    async def retire(self, run: SwapRun) -> None:
        """Close the source's ports."""
        await _drain(run)
        await super().retire(run)

    async def roll_back(self, run: SwapRun) -> None:
        """Lead traffic back before the target's ports close."""
        if not run.state.get("reverted"):
            await self.on_nodes(run, Stage.REVERT)
            with suppress(TimeoutError):  # the source may have been broken before the swap
                async with asyncio.timeout(REVERT_SECONDS):
                    await _in_effect(run, run.source)
            await _drain(run)
            await run.remember(reverted=True)
        await super().roll_back(run)
        await end_trial(run)


async def _check_ports(run: SwapRun) -> None:
    """Binding shows no conflict with the service proxy, which translates its ports or listens with SO_REUSEPORT."""
    ports = run.target.parameters.get("nodePorts")
    bounds = re.fullmatch(r"([0-9]+)-([0-9]+)", str(ports))
    if bounds is None or ports == run.source.parameters.get("nodePorts"):
        return
    low, high = map(int, bounds.groups())
    first, last = (await run.config(run.target)).services.node_ports
    if low <= last and first <= high:
        raise SwapFailed(f"gateway.parameters.nodePorts overlaps services.nodePorts ({first}-{last}): choose another range")
    if low <= HEALTH_PORT <= high:
        raise SwapFailed(f"gateway.parameters.nodePorts contains the service proxy's health port {HEALTH_PORT}: choose another range")


async def _controller(run: SwapRun, choice: Choice) -> SwappableController | None:
    await call_backend(choice.backend, partial(load, "gateway", choice.backend))
    component = create("gateway", choice.backend, ServerContext(run.client, await run.config(choice)), choice.parameters)
    return component if isinstance(component, SwappableController) else None


async def _in_effect(run: SwapRun, choice: Choice) -> None:
    controller = await _controller(run, choice)
    while controller and (subject := await controller.awaited(list(run.nodes.items.values()))):
        await run.pause_for(subject)


async def _drain(run: SwapRun) -> None:
    if "none" not in (run.source.backend, run.target.backend) and moves_listeners(run.source.parameters, run.target.parameters):
        seconds = run.options.get("drainSeconds", DRAIN_SECONDS)
        await run.extend(seconds + run.timeout)
        await run.pause_for("load balancers to leave the ports that close", seconds)


async def try_address(run: SwapRun) -> None:
    """Return when the cloud has given the target's address, and has taken it back.

    Tries a new `address` on a Service of its own: a cloud takes the Ingresses' present address away even if it can't give the new one.
    """
    address = run.target.parameters.get("address")
    in_use = await _service(run, INGRESS_SERVICE)
    if address and in_use and not _has(in_use, address) and not run.state.get("addressTried"):
        metadata = {"namespace": NAMESPACE, "name": _name(run), "annotations": run.target.parameters.get("serviceAnnotations") or {}}
        spec = {"type": "LoadBalancer", "loadBalancerIP": address, "ipFamilyPolicy": "PreferDualStack", "ports": [{"port": 80}]}
        with suppress(AlreadyExists):
            await run.client.create(SERVICES, {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
        while not _has(await _service(run, _name(run)), address):
            await run.pause_for(f"the cloud to give the address {address} (see `kubectl events -n {NAMESPACE}`)")
        await run.remember(addressTried=True)
    await end_trial(run)


async def end_trial(run: SwapRun) -> None:
    """Delete this swap's Service, and wait until it is gone."""
    while await _service(run, _name(run)):
        with suppress(NotFound):
            await run.client.delete(SERVICES, _name(run), NAMESPACE)
        await run.pause_for(f"the cloud to release the Service {NAMESPACE}/{_name(run)}")


def _name(run: SwapRun) -> str:
    return f"trial-{run.uid}"


async def _service(run: SwapRun, name: str) -> Object:
    return await find(run.client, SERVICES, name, NAMESPACE) or {}


def _has(service: Object, address: str) -> bool:
    entries = (status_of(service).get("loadBalancer") or {}).get("ingress") or ()
    return any(parse_address(entry.get("ip", "")) == parse_address(address) for entry in entries)
