"""The marker `lab_backends`: its combinations, and how a cluster file or a running lab gets one of them."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.http import HttpClient
from moorings_core.config import backends, passwords
from moorings_core.ports.errors import MooringsError
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import Spec, target_of
from moorings_core.swaps.choice import Choice, Section, config_of
from moorings_core.swaps.requests import run_swap
from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.networking.load_balancer_pool import with_pools

T = TypeVar("T")
PORTS = ("store", "network", "proxy", "dns", "storage", "cloud", "gateway")
"""In the order of swapping: a gateway needs the cloud's addresses"""
EXAMPLE = 'lab_backends(network=["vxlan", "routed"], proxy=["nftables", "ipvs"])'


class BadMarker(MooringsError):
    """The marker can't be applied; the text says what to write instead."""


@dataclass(frozen=True, slots=True)
class Selection:
    """The backend of one port in one run of a test."""

    port: str
    choice: Choice


def combinations(positional: Sequence[object], keywords: Mapping[str, object]) -> list[tuple[Selection, ...]]:
    """Return every combination of the marker's arguments. Raises BadMarker, UnknownBackend."""
    if positional or not keywords:
        raise BadMarker(f"name the ports, as in {EXAMPLE}")
    if {"proxy", "services"} <= keywords.keys():
        raise BadMarker("proxy and services are the same port: leave one out")
    return list(itertools.product(*(_selections(port, values) for port, values in keywords.items())))


def _selections(port: str, values: object) -> list[Selection]:
    port = "proxy" if port == "services" else port
    if port not in PORTS:
        raise BadMarker(f"{port!r} is not a port; choose from {', '.join(PORTS)}")
    entries = values if isinstance(values, list | tuple) else [values]
    if not entries:
        raise BadMarker(f"{port} lists no backend, so the test would never run")
    return [Selection(port, _choice(port, entry)) for entry in entries]


def _choice(port: str, entry: object) -> Choice:
    match entry:
        case str(name):
            choice = Choice(name)
        case {"backend": str(name), "parameters": dict(parameters), **rest} if not rest:
            choice = Choice(name, parameters)
        case _:
            raise BadMarker(f'{port}: expected a name or {{"backend": NAME, "parameters": {{...}}}}, got {entry!r}')
    if name not in backends.installed(port):
        raise backends.UnknownBackend(port, name, sorted(backends.installed(port)))
    return choice


def with_backends(text: str, selections: Sequence[Selection]) -> str:
    """Return a cluster file as it would be after swaps to these backends. Raises ConfigError, BadMarker."""
    for selection in selections:
        section = _section(text, selection.port)
        spec = Spec(port=section.port, backend=selection.choice.backend, parameters=selection.choice.parameters)
        text = section.write(text, target_of(spec, section.read(text)))
    return text


@contextmanager
def swapped(cluster: Cluster, selections: Sequence[Selection]) -> Iterator[None]:
    """Swap a running lab to these backends, and back at the end of the block. Raises SwapRefused, SwapTimeout."""
    original = _call(cluster, _read_file)
    wanted = with_pools(with_backends(original, selections), layout.find(cluster.name))
    ports = {selection.port for selection in selections}
    if "gateway" in ports:
        ports.add("cloud")
    with ExitStack() as restorations:
        for port in sorted(ports, key=PORTS.index):
            section = _section(original, port)
            restorations.callback(_call, cluster, partial(_swap, section, section.read(original)))
            _call(cluster, partial(_swap, section, section.read(wanted)))
        yield


def _section(text: str, port: str) -> Section:
    if port != "storage":
        return Section("services" if port == "proxy" else port)
    for storage_class in config_of(text).storage:
        if storage_class.default:
            return Section(port, storage_class.name)
    raise BadMarker("storage chooses the backend of the default class, and the cluster file has none: add `default: true` to a class")


async def _read_file(client: HttpClient) -> str:
    return passwords.insert_passwords(await stored_file.read_file(client), await read_passwords(client))


async def _swap(section: Section, choice: Choice, client: HttpClient) -> None:
    if section.read(await _read_file(client)) != choice:
        spec = Spec(port=section.port, backend=choice.backend, parameters=choice.parameters, settings=choice.settings, replace=True)
        if section.name:
            spec["name"] = section.name
            spec["options"] = {"force": True}  # tests leave pods without an owner, which would keep their volumes from moving
        await run_swap(client, spec)


def _call(cluster: Cluster, operation: Callable[[HttpClient], Awaitable[T]]) -> T:
    async def with_client() -> T:
        async with HttpClient.from_kubeconfig(cluster.kubeconfig) as client:
            return await operation(client)

    with ThreadPoolExecutor(1) as pool:  # this thread's event loop belongs to the user's tests
        return pool.submit(asyncio.run, with_client()).result()
