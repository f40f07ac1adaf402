"""Imports images into a lab's nodes: at once into those that run, and into the others when they start."""

import asyncio
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from moorings_core.base import patience, programs
from moorings_core.base.polling import poll
from moorings_core.base.terminal.progress import say
from moorings_labs.disks.disk import Disk
from moorings_labs.host import snapshotter
from moorings_labs.image import image_archive, image_store
from moorings_labs.image.image_store import StoredArchive
from moorings_labs.lab import Lab, LabError, LabTimeout, find_lab
from moorings_labs.node import node_namespaces, node_processes
from moorings_labs.node.node_files import NodePlan

# What importing an image may take at most on a busy machine with a slow disk
IMPORT_SECONDS = 120.0
IMPORT_BYTES_PER_SECOND = 5e6

CONTAINERD_SECONDS = 30.0
POLL_SECONDS = 0.02


async def load(lab: Lab, images: Sequence[str]) -> dict[str, bool]:
    """Load images and print their warnings; return which nodes have them already. Raises as `load_one`."""
    for image in images:
        archive = await asyncio.to_thread(load_one, lab, image)
        for warning in archive.warnings:
            say(f"warning: {warning}")
    running = _running(lab)
    return {plan.node.name: plan in running for plan in lab.plans if plan.is_node}


def load_one(lab: Lab, image: str) -> StoredArchive:
    """Import an image into every node that runs, and keep it for the others. Raises ImageError, LabError, NoSuchImage, NotSaved."""
    if Path(image).is_file() and not image_archive.is_archive(Path(image)):
        raise LabError(f"{image} is not an image archive: create one with `docker save` or `ctr image export`")
    archive = image_store.prepare(lab.layout, image)
    try:
        running = _running(lab)
        if not running:
            raise LabError(f"{image} was not loaded: no node of lab {lab.state.name} is running. Next: moorings up {lab.state.name}")
        with ThreadPoolExecutor() as pool:
            list(pool.map(catch_up, running))  # first, or an older image of that name could replace this one
            list(pool.map(lambda plan: _import(plan, archive, image), running))
    except BaseException:
        archive.remove()  # what containerd refuses would keep later nodes from starting
        raise
    image_store.keep(lab.layout, archive)
    for plan in _running(find_lab(lab.state.name)):  # a node may have started meanwhile
        catch_up(plan)
    return archive


def catch_up(plan: NodePlan) -> None:
    """Give a running node the images that were loaded without it. Raises LabError, LabTimeout."""
    if plan.is_node:
        for archive in image_store.archives(plan.layout):
            if not _receipt(plan, archive).exists():
                _import(plan, archive, archive.names[0])


def _running(lab: Lab) -> list[NodePlan]:
    return [plan for plan in lab.plans if plan.is_node and node_processes.pid_of(lab.layout, plan.node.name)]


def _receipt(plan: NodePlan, archive: StoredArchive) -> Path:
    """It is in containerd's directory, so that it is lost with the images."""
    return plan.root / "containerd" / f"imported-{archive.path.stem}"


def _import(plan: NodePlan, archive: StoredArchive, title: str) -> None:
    node = plan.node.name
    if not poll(plan.is_runtime_listening, patience.Deadline(CONTAINERD_SECONDS), POLL_SECONDS):
        raise LabTimeout(f"node {node}: cannot import {title}, as containerd is not running. Next: moorings logs {plan.layout.name}/{node}")
    words = ["images", "import", "--snapshotter", snapshotter.snapshotter(), "-"]
    command = [*node_namespaces.enter(plan.layout, node), "ctr", "--address", str(plan.socket), "--namespace", "k8s.io", *words]
    bound = IMPORT_SECONDS + archive.path.stat().st_size / IMPORT_BYTES_PER_SECOND
    with archive.path.open("rb") as file:
        try:
            done = programs.run(command, stdin=file, timeout=bound, check=False)
        except programs.ProgramTimeout:
            raise LabTimeout(f"node {node}: importing {title} did not finish within {bound:.0f}s") from None
    if done.returncode != 0:
        raise LabError(f"node {node}: importing {title} failed: {done.stderr.strip()}")
    Disk(plan.layout, node).sync()  # containerd does not sync the layers that it unpacks
    _receipt(plan, archive).touch()
