"""Tries a new `address` on a Service of its own: a cloud takes the Ingresses' present address away even if it can't give the new one."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from moorings_core.addresses import parse_address
from moorings_core.client.resources import SERVICES
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.gateway import INGRESS_SERVICE, NAMESPACE
from moorings_core.ports.objects import Object
from moorings_core.swaps.run import SwapRun

POLL_SECONDS = 0.25


async def try_address(run: SwapRun) -> None:
    """Return when the cloud has given the target's address, and has taken it back."""
    address = run.target.parameters.get("address")
    in_use = await _service(run, INGRESS_SERVICE)
    if address and in_use and not _has(in_use, address) and not run.state.get("addressTried"):
        metadata = {"namespace": NAMESPACE, "name": _name(run), "annotations": run.target.parameters.get("serviceAnnotations") or {}}
        spec = {"type": "LoadBalancer", "loadBalancerIP": address, "ipFamilyPolicy": "PreferDualStack", "ports": [{"port": 80}]}
        with suppress(AlreadyExists):
            await run.client.create(SERVICES, {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
        while not _has(await _service(run, _name(run)), address):
            await run.waiting_for(f"the cloud to give the address {address} (see `kubectl events -n {NAMESPACE}`)")
            await asyncio.sleep(POLL_SECONDS)
        await run.remember(addressTried=True)
    await end_trial(run)


async def end_trial(run: SwapRun) -> None:
    """Delete this swap's Service, and wait until it is gone."""
    while await _service(run, _name(run)):
        with suppress(NotFound):
            await run.client.delete(SERVICES, _name(run), NAMESPACE)
        await run.waiting_for(f"the cloud to release the Service {NAMESPACE}/{_name(run)}")
        await asyncio.sleep(POLL_SECONDS)


def _name(run: SwapRun) -> str:
    return f"trial-{run.uid}"


async def _service(run: SwapRun, name: str) -> Object:
    try:
        return await run.client.get(SERVICES, name, NAMESPACE)
    except NotFound:
        return {}


def _has(service: Object, address: str) -> bool:
    entries = ((service.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()
    return any(parse_address(entry.get("ip", "")) == parse_address(address) for entry in entries)
