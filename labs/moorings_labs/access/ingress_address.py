"""Waits until a lab's Ingresses can be reached, and says how."""

import asyncio
import os
from contextlib import suppress

from moorings_core.base import atomic_files
from moorings_core.client.http import HttpClient
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.gateway import INGRESS_SERVICE, LOCAL_CA, NAMESPACE
from moorings_labs.egress import http_proxy
from moorings_labs.layout import Layout
from moorings_labs.rootless import mode as rootless

SECONDS = 30.0
POLL_SECONDS = 0.05
CA_FILE = "ingress-ca.crt"


async def how_to_reach(layout: Layout) -> str:
    """Return the lines for the user. The local CA's certificate is written beside the kubeconfig."""
    client = HttpClient.from_kubeconfig(layout.kubeconfig)
    try:
        async with asyncio.timeout(SECONDS):
            while not (address := await _address(client)):
                await asyncio.sleep(POLL_SECONDS)
        trust = await _trust(client, layout)
    except TimeoutError:
        return f"\nIngresses have no address yet: see `kubectl describe service -n {NAMESPACE} {INGRESS_SERVICE}` and the agents' logs"
    finally:
        await client.close()
    direct = "--noproxy '*' " if http_proxy.is_set(os.environ) else ""
    if rootless.is_active():
        curl = f"moorings unshare curl --connect-to ::{address}: {trust}{direct}https://shop.example/"
        return f"\nIngresses are at {address}. For the host shop.example:\n  {curl}"
    return (
        f"\nIngresses are at {address}. For the host shop.example:\n"
        f"  curl --connect-to ::{address}: {trust}{direct}https://shop.example/\n"
        f"  or add to /etc/hosts: {address} shop.example"
    )


async def _address(client: Client) -> str:
    """Return the load balancer's address once a node serves each of its ports."""
    with suppress(ApiError, OSError):
        service = await client.get(SERVICES, INGRESS_SERVICE, NAMESPACE)
        slices = await client.list(ENDPOINT_SLICES, NAMESPACE, labels=f"kubernetes.io/service-name={INGRESS_SERVICE}")
        served = {port["name"] for each in slices.items if each["endpoints"] for port in each["ports"]}
        for each in service["status"]["loadBalancer"].get("ingress", ()) if len(served) == len(service["spec"]["ports"]) else ():
            return str(each.get("ip") or each["hostname"])
    return ""


async def _trust(client: Client, layout: Layout) -> str:
    found = await find(client, CONFIG_MAPS, LOCAL_CA, NAMESPACE)
    if found is None:
        return ""
    atomic_files.write(file := layout.kubeconfig.with_name(CA_FILE), found["data"]["ca.crt"].encode(), 0o644)
    return f"--cacert {file} "
