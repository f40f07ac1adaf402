"""`moorings load`: imports archives, or images of this machine by name, into a lab's nodes."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Sequence
from pathlib import Path

from moorings_core import programs
from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_labs.disks.disk import Disk
from moorings_labs.host import snapshotter
from moorings_labs.image import host_images, image_archive
from moorings_labs.lab import Lab, LabError, LabTimeout
from moorings_labs.node import node_namespaces, node_processes
from moorings_labs.node.node_files import NodePlan

IMPORT_SECONDS, IMPORT_BYTES_PER_SECOND = 120.0, 5e6
"""What importing an image may take at most on a busy machine with a slow disk"""


async def load(lab: Lab, images: Sequence[str]) -> dict[str, bool]:
    """Import images into every node that runs; return which nodes have them. Raises ImageError, LabError, NoSuchImage, NotSaved."""
    found: dict[str, bool] = {}
    for image in images:
        if Path(image).is_file():
            found = await _load_archive(lab, Path(image), image)
            continue
        with tempfile.TemporaryDirectory(prefix="moorings-load-") as directory:
            archive = Path(directory) / "image.tar"
            await asyncio.to_thread(host_images.save, image, archive)
            found = await _load_archive(lab, archive, image)
    return found


async def _load_archive(lab: Lab, archive: Path, name: str) -> dict[str, bool]:
    """Import an image archive into every node that runs; return which nodes have it. Raises ImageError, LabError."""
    if not image_archive.is_archive(archive):
        raise LabError(f"{archive} is not an image archive: create one with `docker save` or `ctr image export`")
    await asyncio.to_thread(image_archive.check_architecture, archive, name)
    running = [p for p in lab.plans if p.is_node and node_processes.pid_of(lab.layout, p.node.name)]
    if not running:
        raise LabError(f"{name} was not loaded: no node of lab {lab.state.name} is running. Next: moorings up {lab.state.name}")
    await asyncio.gather(*(_import(plan, archive) for plan in running))
    return {plan.node.name: plan in running for plan in lab.plans if plan.is_node}


async def _import(plan: NodePlan, archive: Path) -> None:
    words = ["images", "import", "--snapshotter", snapshotter.snapshotter(), "-"]
    command = ["ctr", "--address", str(plan.socket), "--namespace", "k8s.io", *words]
    inside = node_namespaces.enter(plan.layout, plan.node.name)
    bound = IMPORT_SECONDS + archive.stat().st_size / IMPORT_BYTES_PER_SECOND
    with image_archive.unpacked(archive) as file:  # a node has another working directory, and a /tmp of its own
        try:
            done = await asyncio.to_thread(programs.run, [*inside, *command], stdin=file, timeout=bound, check=False)
        except programs.ProgramTimeout:
            raise LabTimeout(f"node {plan.node.name}: importing {archive.name} did not finish within {bound:.0f}s") from None
    if done.returncode != 0:
        raise LabError(f"node {plan.node.name}: importing {archive.name} failed: {done.stderr.strip()}")
    await asyncio.to_thread(Disk(plan.layout, plan.node.name).sync)  # containerd does not sync the layers that it unpacks


__getattr__ = names_moved_to("moorings_labs.cli.image_arguments")
