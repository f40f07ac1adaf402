"""One run of `moorings check`, from the survey to the cleanup."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from moorings_core.base.tasks import cancel_all
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import STORAGE_CLASSES
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.ports.findings import Failed, Failure, Finding, Skipped, Verdict, finding_of
from moorings_core.ports.objects import Object, name_of

from . import dns, exposure, pod_network, policy, services, survey, volumes
from .cleanup import clean_up
from .context import Context
from .probes import Probe, Prober
from .results import CannotCheck, Settings
from .waiting import together
from .workspace import Workspace

MAX_CLASSES = 16
CLEANUP_SECONDS = 30.0
"""The least wait for an object to go, however short --timeout is"""


async def run_checks(client: HttpClient, settings: Settings, say: Callable[[str], None]) -> list[Finding]:
    """Return the results. Cleans up also when cancelled. Raises CannotCheck, and ApiError if the run can't begin."""
    nodes = await survey.read_nodes(client)
    chosen = survey.choose_nodes(nodes, settings)
    classes = await _storage_classes(client, settings)
    promises = await survey.read_promises(client)
    settings = replace(settings, image=settings.image or promises.image)
    workspace = Workspace(client, settings.namespace)
    context = Context(client, settings, promises, workspace, Prober(client, workspace, settings))
    patience = max(settings.timeout, CLEANUP_SECONDS)
    renewing = asyncio.create_task(workspace.keep_alive())
    try:
        await workspace.open()
        say(f"checking in namespace {workspace.namespace} with {settings.image}")
        # First, because leftovers may hold the last address of a pool.
        leftovers = await together(_result("leftovers", _remove(other, patience)) for other in await workspace.abandoned())
        network, storage = await together([_check_network(context, nodes, chosen), _check_storage(context, classes, chosen)])
    except asyncio.CancelledError:
        say("interrupted, cleaning up; interrupt again to leave the cleanup to a later check")
        raise
    finally:
        cleanup = await _result("cleanup", _remove(workspace, patience))
        renewing.cancel()
        if cleanup.failures and workspace.anchor:
            say(f"objects labelled {workspace.selector} may be left in namespace {workspace.namespace}")
    return [*network, *storage, *leftovers, cleanup]


async def _result(name: str, check: Awaitable[str]) -> Finding:
    try:
        return await finding_of(name, check)
    except ApiError as error:
        cause = (
            "a missing right (see docs/guides/check.md), a quota or a policy" if isinstance(error, Forbidden) else "the server or a webhook"
        )
        failure = Failure("this machine -> API server", str(error), cause)
        return Finding(name, failure.hop, verdict=Verdict.FAILED, failures=(failure,))


async def _remove(workspace: Workspace, timeout: float) -> str:
    await clean_up(workspace, timeout)
    return f"{workspace.name} is removed"


async def _check_network(context: Context, nodes: Sequence[survey.Node], chosen: list[str]) -> list[Finding]:
    guarded: list[asyncio.Task[Probe]] = []
    checks: dict[str, Callable[[Context], Awaitable[str]]] = {
        "pods": pod_network.check_pods,
        "mtu": pod_network.check_mtu,
        "service": services.check_service,
        "nodeport": services.check_node_port,
        "dns": dns.check_dns,
        "policy": lambda context: policy.check_policy(context, guarded[0]),
        "loadbalancer": exposure.check_load_balancer,
        "ingress": exposure.check_ingress,
    }
    names = [name for name in checks if name in context.settings.checks]
    if not names:
        return []
    # The policy's check takes longest, so its pod starts with the others.
    if chosen and "policy" in names:
        guarded.append(asyncio.create_task(context.prober.start("guarded", chosen[-1])))
    try:
        started = await _result("nodes", _start_probes(context, nodes, chosen))
        if len(context.probes) < 2:
            return [started, *(Finding.skipped(name, "fewer than two probe pods run") for name in names)]
        return [started, *await together(_result(name, checks[name](context)) for name in names)]
    finally:
        await cancel_all(guarded)


async def _start_probes(context: Context, nodes: Sequence[survey.Node], chosen: list[str]) -> str:
    named = context.settings.nodes
    failures = [
        Failure(f"node {node.name}", f"not Ready: {node.problem}", "it is off, or its kubelet, runtime or CNI plugin is not running")
        for node in nodes
        if node.problem and (not named or node.name in named)
    ]
    if not chosen:
        failures.append(Failure("choosing nodes", "no node takes pods", "all are cordoned, tainted or not Ready: name some with --node"))

    async def start(number: int, node: str) -> None:
        try:
            context.probes.append(await context.prober.start(f"probe-{number}", node))
        except Failed as error:
            failures.extend(error.failures)

    await together(start(number, node) for number, node in enumerate(chosen if chosen[1:] else chosen * 2))
    context.probes.sort(key=lambda probe: probe.node)
    if failures:
        raise Failed.at(*failures)
    return f"pods started on {len(chosen)} of {len(nodes)}: {', '.join(chosen)}"


async def _storage_classes(client: HttpClient, settings: Settings) -> list[Object]:
    if "volume" not in settings.checks:
        return []
    classes = {name_of(item): item for item in (await client.list(STORAGE_CLASSES)).items}
    if unknown := set(settings.storage_classes) - classes.keys():
        raise CannotCheck(f"--storage-class: the cluster has no {', '.join(sorted(unknown))}: see `kubectl get storageclasses`")
    return [classes[name] for name in sorted(set(settings.storage_classes) or classes)]


async def _check_storage(context: Context, classes: Sequence[Object], chosen: Sequence[str]) -> list[Finding]:
    if "volume" not in context.settings.checks:
        return []
    if not classes:
        return [Finding.skipped("volume", "the cluster has no StorageClass")]
    with_free_volumes = asyncio.ensure_future(volumes.classes_with_free_volumes(context.client))

    async def check(number: int, storage_class: Object) -> str:
        if not chosen:
            raise Skipped("no node accepts pods: name one with --node")
        if number >= MAX_CLASSES:
            raise Skipped(f"one run checks at most {MAX_CLASSES} classes: name this one with --storage-class")
        has_free_volumes = name_of(storage_class) in await with_free_volumes
        return await volumes.check_volume(context, storage_class, f"volume-{number}", has_free_volumes=has_free_volumes)

    return await together(_result(f"volume/{name_of(item)}", check(number, item)) for number, item in enumerate(classes))
