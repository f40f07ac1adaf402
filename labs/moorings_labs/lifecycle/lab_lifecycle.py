"""The life of a lab: creates, starts, stops and removes labs and their nodes. Every step is idempotent, so that `up` can resume.

What is to be made is written down before anything is made, so that a lab whose `up` was killed can be finished or taken down.
"""

from __future__ import annotations

import asyncio
import os
import signal
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import replace
from pathlib import Path

from moorings_core.base import atomic_files, patience
from moorings_core.base.component_helpers.node_conditions import takes_pods
from moorings_core.base.polling import poll_async
from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.plans import Method, PlanStep, counted
from moorings_core.base.terminal.progress import say, step
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.config import load_text, with_lab
from moorings_core.config.storage_choice import is_cloud_disks
from moorings_core.config.validation import validate
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.cluster import ClusterConfig, LabNode, PublishedPort
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.ports.sites import SITE
from moorings_labs import journal, platform_record
from moorings_labs import layout as layouts
from moorings_labs.access import api_port, kubeconfig_contexts, port_publishing, reachability
from moorings_labs.ceph.defaults import BACKENDS as CEPH
from moorings_labs.disks import mounting, power
from moorings_labs.disks.disk import Disk, disks_of
from moorings_labs.egress import control as egress
from moorings_labs.egress import settings as egress_settings
from moorings_labs.egress.mode import is_forced_closed
from moorings_labs.host import cgroups, inotify_limits, leak_check, volume_loops
from moorings_labs.image import golden_image
from moorings_labs.lab import Lab, LabTimeout, find_lab, has_quorum, need_server, no_such_lab
from moorings_labs.layout import DAEMON, FAULT_KEEPER, Layout
from moorings_labs.links.shaper import Shaper
from moorings_labs.networking import network
from moorings_labs.networking.load_balancer_pool import with_pools
from moorings_labs.node import bytecode, identity, node_files, node_namespaces, node_overrides, node_processes
from moorings_labs.node.node_files import NodePlan
from moorings_labs.platform_record import Platform
from moorings_labs.upstream import release

from . import (
    api_readiness,
    ceph_host,
    certificates,
    convergence,
    image_loading,
    lab_needs,
    name_validation,
    preflight,
    removal,
    routers,
    running_release,
)
from .exits import Exits
from .locks import faults_locked, locked, numbering
from .machine_watch import unless_cut_off, unless_refused
from .storage_readiness import poll_seconds, wait_for_storage

POLL_SECONDS = 0.05


def check(text: str, source: str) -> ClusterConfig:
    """Return the configuration of a cluster file. Raises ConfigError and UnknownBackend, which name the file."""
    try:
        load_text(text, source)
    except MooringsError:
        validate(text, source, preflight.machine())  # finds all that is wrong
        raise
    return load_text(with_lab(text), source)


async def up(
    name: str,
    text: str,
    timeout: float,
    *,
    unnamed: bool = False,
    publish: Sequence[PublishedPort] = (),
    begun: Callable[[str], None] | None = None,
    platform: Platform | None = None,
    connected: Callable[[Lab], Awaitable[None]] | None = None,
) -> Lab:
    """Create, complete or upgrade a lab; return when every node is Ready.

    Raises LabError, BadName, BadPort, PortTaken, ConfigError, UnknownBackend.
    unnamed: verbs without a name are to mean this lab. publish: ports of the machine, in addition to those of the cluster file.
    begun: is called with the name of a lab that was not there, before anything of it is made.
    platform: what a new lab imitates. connected: is awaited when the network exists, before machines start.
    """
    text = with_lab(text)
    config = load_text(text)
    state = layouts.load(name)
    variables = egress_settings.machine_variables(egress_settings.load(layouts.find(name)).variables if state else {})
    way_out = egress.plan(config, variables, open_by_default=state.open_by_default if state else platform is None)
    lab_needs.require(config)
    if state is None:
        _require_creatable(name, config, publish)
    else:
        await _take_over(find_lab(name))
    programs = await _upstream_programs(name, text, config, platform)
    with locked(name):
        if begun is not None and layouts.load(name) is None:
            begun(name)
        lab = _prepare(name, text, config, platform, unnamed=unnamed)
        if programs:
            release.save(lab.layout, programs)
        storage = load_text(with_pools(text, lab.layout)).storage if any(each.backend in CEPH for each in config.storage) else ()
        lab = await asyncio.to_thread(ceph_host.enlist, lab, storage)
        changed = replace(lab, config=node_overrides.apply(lab.layout, config))
        port_publishing.probe(lab.layout, port_publishing.ports_of_lab(lab.layout, changed.config.lab.nodes, publish))
        port_publishing.save(lab.layout, publish)
        await asyncio.gather(*(provide_disk(plan) for plan in lab.plans if plan.node.disk))
        starting = [node for node, _ in lab.state.nodes if lab.state.incomplete or not node_processes.pid_of(lab.layout, node)]
        running = [plan for plan in lab.plans if node_processes.pid_of(lab.layout, plan.node.name)]
        if state is not None:
            from . import upgrade  # slow to import, and a new lab has nothing to upgrade

            await upgrade.end_outdated_daemons(lab.layout)
        with step("network"):
            await asyncio.to_thread(Shaper(lab.layout.run).repair)
            await connect(lab, dict(lab.state.nodes), timeout)
            if lab.servers:
                reachability.require_route(lab)
            await egress.apply(lab, way_out, timeout, optional=not config.lab.egress)
        if connected is not None:
            await connected(lab)
        with step("certificates and images"):
            if lab.servers:
                await asyncio.to_thread(certificates.make, lab.layout, lab.state, config)
                await asyncio.to_thread(lab.distribution.make_keys)
            prepared = await asyncio.to_thread(golden_image.directory)
        inotify_limits.raise_low()
        with step("machines"):
            await _start_machines(_with_flags_of(config, lab).plans, prepared)
        if not lab.servers:
            replace(lab.state, incomplete=False).save(lab.layout)
            return lab
        api_port.reserve(lab)
        await _publish_api(changed)
        if running:
            await _upgrade_running_nodes(lab, changed, running, timeout)
        if lab.state.incomplete and config.lab.images:
            with step("lab.images"):
                await image_loading.load(lab, config.lab.images)
        with step("API"):
            await unless_cut_off(api_readiness.wait(lab, lab.servers, timeout), lab)
        await ceph_host.provide(lab, storage)
        with step("nodes ready"):
            await unless_refused(ready(lab, {plan.node.name for plan in lab.plans if plan.is_node}, timeout), lab.config)
        lab = await _complete_cluster(lab, name, text, starting, timeout)
        replace(lab.state, incomplete=False).save(lab.layout)
        return lab


def _require_creatable(name: str, config: ClusterConfig, publish: Sequence[PublishedPort]) -> None:
    name_validation.check_lab(name)
    lab_needs.require_store(config)
    nodes = config.lab.nodes
    ports = port_publishing.check([*port_publishing.of_nodes(nodes), *publish], [node.name for node in nodes])
    port_publishing.probe(Layout(name, 0), ports)


async def _take_over(lab: Lab) -> None:
    """Refuse a lab that runs a release which is too old, and otherwise migrate its files. Raises LabError."""
    await asyncio.to_thread(running_release.require_supported, lab, is_repair=True)
    lab.layout.migrate_cluster_file()


async def _upstream_programs(name: str, text: str, config: ClusterConfig, platform: Platform | None) -> release.Release | None:
    if not config.lab.kubernetes.upstream:
        return None
    from . import upstream_release

    if layouts.load(name) is not None:
        _require_changeable(find_lab(name), text)  # before a download that would be of no use
    return upstream_release.provide(name, config, platform)


def _with_flags_of(config: ClusterConfig, lab: Lab) -> Lab:
    """The rest of a changed file is applied through the API, which a wrong flag may keep from starting."""
    kubernetes = replace(lab.config.lab.kubernetes, flags=config.lab.kubernetes.flags)
    return replace(lab, config=replace(lab.config, lab=replace(lab.config.lab, kubernetes=kubernetes)))


async def _upgrade_running_nodes(lab: Lab, changed: Lab, running: Sequence[NodePlan], timeout: float) -> None:
    from . import upgrade

    await asyncio.to_thread(publish_ports, changed)  # an outdated forwarder has ended, and the restarts take a while
    if lab.distribution.has("restarts"):
        await upgrade.restart_outdated(lab, running, timeout)


async def _complete_cluster(lab: Lab, name: str, text: str, starting: list[str], timeout: float) -> Lab:
    """Do the steps of `up` that need Ready nodes. Return the lab, read again if its cluster file has changed."""
    if with_pools(text, lab.layout) != lab.layout.cluster_file.read_text():
        await _change(lab, with_pools(text, lab.layout), timeout)
        lab = find_lab(name)
    if lab.config.lab.simulated and "controllers" in lab.config.server.run:
        from .simulated_nodes import wait_for_simulated

        with step("simulated nodes"):
            await wait_for_simulated(lab, timeout)
    await convergence.of_pod_ranges(lab, starting, timeout)
    if lab.state.incomplete and lab.config.lab.kubernetes.upstream:
        from . import upstream_addons

        await upstream_addons.deploy(lab, timeout)
    if lab.state.incomplete and lab.config.lab.manifests:
        from . import manifests

        with step("manifests"):
            await manifests.apply(lab, lab.config.lab.manifests, timeout)
    await asyncio.to_thread(publish_ports, lab)
    bytecode.compile_missing(lab.layout, dict(lab.state.nodes))
    return lab


async def connect(lab: Lab, nodes: Collection[str], timeout: float) -> None:
    """Complete the network as far as some nodes, and return when its routers have converged. Raises LabError, NetworkError, LinkError."""
    await asyncio.to_thread(network.build, lab.layout, lab.topology, nodes)
    if lab.config.lab.topology.routers:
        await asyncio.to_thread(routers.start, lab)
        await convergence.of_routers(lab, timeout)


def publish_ports(lab: Lab) -> None:
    """Open the published ports, and close those that are no longer published."""
    ports = [*port_publishing.ports_of_lab(lab.layout, lab.config.lab.nodes), *api_port.published(lab)]
    port_publishing.publish(lab.layout, port_publishing.plan(ports, lab.config.lab.nodes, lab.state, api_port.published(lab)))


async def _publish_api(lab: Lab) -> None:
    """Open the ports early where the kubeconfig may name one of them."""
    if api_port.published(lab):
        await asyncio.to_thread(publish_ports, lab)


async def _change(lab: Lab, text: str, timeout: float) -> None:
    from moorings_core.base.terminal.plan_review import Review
    from moorings_core.clusters.apply.execution import apply
    from moorings_core.clusters.apply.options import ApplyOptions

    from .lab_site import LabSite

    if lab.config.lab.kubernetes.backends:
        await apply(LabSite(lab, text), ApplyOptions(timeout), Review(write=say))
    else:
        await LabSite(lab, text).apply_own_changes(timeout)


def _removal_steps(layout: Layout, nodes: list[str]) -> list[PlanStep]:
    loss = Loss(LossKind.DATA, "the objects and volumes on", [ObjectName("Node", "", node) for node in nodes])
    context = f"context {kubeconfig_contexts.name_of(layout.name)}"
    return [
        PlanStep(str(layout.root), counted(len(nodes), "node"), Method.DELETE, losses=[loss]),
        *(PlanStep(place.path, context, Method.DELETE) for place in kubeconfig_contexts.recorded(layout)),
    ]


async def down(name: str, *, dry_run: bool = False, preview: Preview = TEXT_PREVIEW) -> None:
    """Remove a lab, complete or not; with dry_run only check it and say what would go. Raises NoSuchLab, LabError."""
    if layouts.load(name) is None:
        if not dry_run:
            removal.finish(name)
        raise no_such_lab(name)
    with faults_locked(name), locked(name):
        state = layouts.load(name)
        if state is None:
            return  # another process took it down meanwhile
        layout = Layout(state.name, state.number)
        await asyncio.to_thread(removal.check, layout)
        if dry_run:
            preview.show(*_removal_steps(layout, list(dict(state.nodes))))
            return
        await node_processes.kill_alone(layout, FAULT_KEEPER)
        await node_processes.kill(layout, platform_record.DAEMON)
        for path, problem in kubeconfig_contexts.remove(layout).items():
            say(f"the context {kubeconfig_contexts.name_of(name)} stays in {path}: {problem}")
        bytecode.compile_missing(layout, dict(state.nodes))
        groups = [path.name for parent in cgroups.directories(layout.cgroup) for path in parent.glob("*") if path.is_dir()]
        nodes = {*dict(state.nodes), *state.devices, *groups, port_publishing.FORWARDER, DAEMON}
        await asyncio.gather(*(power.cut(disk, len(nodes)) for disk in disks_of(layout)))
        await asyncio.gather(*(node_processes.kill(layout, node, len(nodes)) for node in nodes))
        await asyncio.to_thread(Shaper(layout.run).stop)
        await network.remove(layout, state)
        await asyncio.gather(*(asyncio.to_thread(mounting.remove, disk) for disk in disks_of(layout)))
        await asyncio.gather(*(asyncio.to_thread(volume_loops.release, node_root) for node_root in layout.root.glob("nodes/*")))
        await asyncio.gather(asyncio.to_thread(removal.remove_disks, layout), asyncio.to_thread(cgroups.remove, layout.cgroup, *nodes))
        removal.require_released(layout, state)
        await asyncio.to_thread(removal.remove, layout)


async def power_off(lab: Lab, node: str) -> None:
    """Power a node off abruptly: it loses its processes, its network state, and unsynced data on a disk of its own. Raises LabError."""
    await power_off_at_once(lab, [node])


async def power_off_at_once(lab: Lab, nodes: Sequence[str]) -> None:
    """Power nodes off so that none has time to react to the end of another. Raises LabError."""
    plans = {node: lab.plan(node) for node in nodes}
    with locked(lab.state.name):
        for node in nodes:
            if node_processes.first_process(lab.layout, node):
                journal.append(lab.layout, "power", f"{node} is powered off")
        await power.cut_at_once([Disk(lab.layout, node) for node in nodes], len(nodes))
        for node in nodes:
            await node_processes.power_off(lab.layout, node)
            await network.unplug(lab.layout, lab.topology, node)
        for plan in plans.values():
            await provide_disk(plan)


async def provide_disk(plan: NodePlan) -> None:
    """Make or mount the disk of a node that has one. Raises DiskError."""
    await asyncio.to_thread(mounting.provide, Disk(plan.layout, plan.node.name), plan.node.disk)


async def shut_down(lab: Lab, node: str, timeout: float) -> None:
    """Have a node end its pods gracefully, then power it off. Raises LabError, LabTimeout."""
    name = lab.plan(node).node.name
    lab.distribution.require("node shutdown")
    if agent := node_processes.program_of(lab.layout, name, "agent"):
        os.kill(agent, signal.SIGPWR)
        deadline = patience.Deadline(timeout)
        if not await poll_async(lambda: node_processes.program_of(lab.layout, name, "agent") != agent, deadline, POLL_SECONDS):
            hint = f"moorings node poweroff {lab.state.name}/{name}"
            raise LabTimeout(f"{name} is still stopping its pods after {timeout:g}s. Next: {hint}")
    await asyncio.to_thread(power.write_out, Disk(lab.layout, name))
    await power_off(lab, node)


async def start(lab: Lab, node: str, timeout: float) -> None:
    """Start a node that is powered off, and wait until it is Ready. Raises LabError, NodeError, LabTimeout."""
    plan = lab.plan(node)
    if not (plan.is_server or plan.is_bare):
        need_server(lab)
    with locked(lab.state.name):
        await asyncio.to_thread(running_release.require_supported, lab, is_repair=plan.is_server or plan.is_bare)
        await _power_on(lab, node, timeout)
        await wait_until_started(lab, node, timeout)


async def power_on(lab: Lab, node: str, timeout: float = 60) -> None:
    """Start a node without waiting for it, and without need of the server. Raises LabError, NodeError."""
    with locked(lab.state.name):
        await asyncio.to_thread(running_release.require_supported, lab, is_repair=True)
        await _power_on(lab, node, timeout)


async def _power_on(lab: Lab, node: str, timeout: float) -> None:
    plan = lab.plan(node)
    await provide_disk(plan)
    await connect(lab, {node}, timeout)
    await egress.resume(lab, timeout)
    if not node_processes.pid_of(lab.layout, node):
        await asyncio.to_thread(node_namespaces.start, plan)
        journal.append(lab.layout, "power", f"{node} is powered on")
    await asyncio.to_thread(image_loading.catch_up, plan)
    await _publish_api(lab)


async def wait_until_started(lab: Lab, node: str, timeout: float) -> None:
    """Wait until the API answers and a node is Ready. Raises LabError, LabTimeout."""
    plan = lab.plan(node)
    if plan.is_bare:
        return
    if plan.runs_etcd and not has_quorum(lab):
        say(f"{node} is on; the API answers once most servers are")
        return
    need_server(lab)
    await api_readiness.wait(lab, [node] if plan.is_server else [], timeout)
    if plan.is_node:
        await ready(lab, {node}, timeout)


async def ready(lab: Lab, wanted: set[str], timeout: float) -> None:
    """Wait until nodes are Ready and their storage can be used. Raises LabTimeout naming what is missing."""
    client = HttpClient.from_kubeconfig(lab.layout.kubeconfig)
    missing = wanted
    boots = {node: identity.boot_id(lab.layout, node) for node in wanted}
    serving: set[str] = set()
    port = lab.distribution.ready_port
    exits = Exits(lab, wanted)
    try:
        async with patience.timeout(timeout):
            while missing:
                reported = wanted & await _ready_nodes(client, boots, is_external=lab.config.network.backend in EXTERNAL_NAMES)
                # If only the agent has restarted, the API may still have the node's Ready of before.
                serving |= {node for node in reported - serving if node_processes.is_listening(lab.layout, node, "agent", port)}
                missing = wanted - (reported & serving)
                exits.require_few(missing)
                await asyncio.sleep(poll_seconds(len(missing)) if missing else 0)
        if lab.config.network.backend in EXTERNAL_NAMES and wanted - await _ready_nodes(client, boots, is_external=False):
            say("network.backend is external: nodes become Ready once you have installed a CNI plugin")
            return
        elsewhere = {node for node in wanted if SITE in lab.plan(node).node.labels}
        await wait_for_storage(client, wanted - elsewhere, [each.name for each in lab.config.storage], lab.state.name)
        without_disks = [each.name for each in lab.config.storage if not is_cloud_disks(each.backend)]
        await wait_for_storage(client, elsewhere, without_disks, lab.state.name)
    except TimeoutError:
        node = min(missing)
        programs = dict.fromkeys((lab.distribution.node_program, "agent"))
        last = "\n".join(f"its {name}'s last lines:\n{node_files.last_lines(lab.layout, node, name)}" for name in programs)
        hint = f"moorings logs {lab.state.name}/{node}"
        raise LabTimeout(f"node {node} is not Ready after {timeout:g}s; {last}\nNext: {hint}") from None
    finally:
        await client.close()


async def _ready_nodes(client: HttpClient, boots: dict[str, str], *, is_external: bool) -> set[str]:
    """Return the nodes that are Ready by a status from their current boot."""
    try:
        page = await client.list(NODES, labels=REAL_NODES)
    except (ApiError, OSError, TimeoutError):
        return set()
    current = [node for node in page.items if node["status"].get("nodeInfo", {}).get("bootID", "") == boots.get(name_of(node))]
    return {name_of(node) for node in current if takes_pods(node) or (is_external and _lacks_cni(node))}


def _lacks_cni(node: Object) -> bool:
    """A foreign CNI plugin can be installed only once the lab is up."""
    return any("runtime network not ready" in condition.get("message", "") for condition in node["status"].get("conditions") or ())


def _prepare(name: str, text: str, config: ClusterConfig, platform: Platform | None, *, unnamed: bool) -> Lab:
    """Write the state of a new lab to disk before anything is created; an existing lab keeps its state."""
    if layouts.load(name) is None:
        if other := leak_check.labs_under_other_roots().get(Layout(name, 0).id):
            raise layouts.NameTaken(f"lab {name!r} would share its id with a running lab in {other}: choose another name")
        removal.require_unused(Layout(name, 0).root)
        with numbering():
            overrides = _overrides(config, platform)
            state = preflight.choose(name, replace(config, lab=replace(config.lab, nodes=overrides.of(config.lab.nodes))), network.used())
            state = replace(state, unnamed=unnamed, incomplete=True, open_by_default=not (platform or is_forced_closed()))
            layout = Layout(state.name, state.number)
            layout.root.mkdir(parents=True, exist_ok=True, mode=0o700)
            atomic_files.write(layout.cluster_file, with_pools(text, layout).encode())
            for interrupted in (platform_record.FILE, "members.json"):
                (layout.root / interrupted).unlink(missing_ok=True)
            if platform:
                node_overrides.save(layout, overrides)
                platform_record.save(layout, platform)
            state.save(layout)
        return find_lab(name)
    lab = find_lab(name)
    _require_changeable(lab, text)
    return lab


def _require_changeable(lab: Lab, text: str) -> None:
    from moorings_core.clusters.apply.change_plan import require_possible  # here: a lab's first `up` changes no file

    from .lab_site import planned_changes

    require_possible(planned_changes(lab.layout, with_pools(text, lab.layout)), lab.state.name)


def _overrides(config: ClusterConfig, platform: Platform | None) -> node_overrides.NodeOverrides:
    """A platform's bare machines are hosts of the lab, and an empty platform has none of the file's nodes."""
    if platform is None:
        return node_overrides.NodeOverrides()
    removed = tuple(node.name for node in config.lab.nodes if platform.is_empty)
    return node_overrides.NodeOverrides(tuple(LabNode(name, roles=()) for name in platform.machines), removed)


async def _start_machines(plans: Sequence[NodePlan], prepared: Path) -> None:
    forked = {plan.node.name: plan for plan in plans if plan.is_node and not plan.is_server and not plan.launcher}

    async def fork() -> None:
        await asyncio.gather(*(asyncio.to_thread(_make_disk, plan, prepared) for plan in forked.values()))
        await asyncio.to_thread(node_namespaces.fork_all, list(forked.values()))
        await asyncio.gather(*(asyncio.to_thread(image_loading.catch_up, plan) for plan in forked.values()))

    await asyncio.gather(*(asyncio.to_thread(start_machine, plan, prepared) for plan in plans if plan.node.name not in forked), fork())


def start_machine(plan: NodePlan, prepared: Path) -> None:
    """Start a node; a new one gets its disk first."""
    _make_disk(plan, prepared)
    node_namespaces.start(plan)
    image_loading.catch_up(plan)


def _make_disk(plan: NodePlan, prepared: Path) -> None:
    if plan.is_node or (plan.is_bare and plan.node.name != platform_record.CLIENT):
        plan.root.mkdir(parents=True, exist_ok=True)
        golden_image.copy(prepared, plan.root / "containerd")
    if plan.node.disk and not node_processes.pid_of(plan.layout, plan.node.name):
        Disk(plan.layout, plan.node.name).sync()
