"""The images that nodes report, and the score of nodes that have a pod's images already. Pure.

Source: kube-scheduler's ImageLocality plugin. An image counts by its size times the share of nodes that have it, so that the pods of a new
image don't all follow the first.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from moorings_core.ports.objects import Object

from .node_array_types import Integers

MIN_BYTES, MAX_BYTES_PER_IMAGE = 23 << 20, 1000 << 20
MAX_SIZE = 1 << 40


@dataclass(slots=True, eq=False)
class Image:
    """An image's size in bytes, as the first node reported it, and the positions of the nodes that have it."""

    size: int
    nodes: set[int] = field(default_factory=set)

    def scaled(self, all_nodes: int) -> int:
        """Return the bytes that it counts for."""
        return int(self.size * (len(self.nodes) / all_nodes))

    def column(self, capacity: int) -> Integers:
        """Return 1 for the nodes that have it."""
        found = np.zeros(capacity, np.int64)
        found[np.fromiter(self.nodes, np.int64, len(self.nodes))] = 1
        return found


class NodeImages:
    """Images by each of their names."""

    def __init__(self) -> None:
        self._images: dict[str, Image] = {}
        self._names: dict[int, list[str]] = {}

    def set(self, position: int, images: Sequence[Object]) -> None:
        """Replace a node's images by those of its status."""
        sizes = {name: min(max(image.get("sizeBytes") or 0, 0), MAX_SIZE) for image in images for name in image.get("names") or ()}
        for name in self._names.pop(position, ()):
            if name not in sizes:
                self._images[name].nodes.discard(position)
                if not self._images[name].nodes:
                    del self._images[name]
        for name, size in sizes.items():
            (self._images.get(name) or self._images.setdefault(name, Image(size))).nodes.add(position)
        if sizes:
            self._names[position] = list(sizes)

    def known(self, names: Sequence[str]) -> list[Image]:
        """Return those of the images that any node has."""
        return [self._images[name] for name in names if name in self._images]

    def scores(self, names: Sequence[str], all_nodes: int, capacity: int) -> Integers | None:
        """Return 0..100 for each node; None if no node has any of the images."""
        if not (known := self.known(names)):
            return None
        most = MAX_BYTES_PER_IMAGE * len(names)
        there = np.clip(sum(image.column(capacity) * image.scaled(all_nodes) for image in known), MIN_BYTES, most)
        scores: Integers = 100 * (there - MIN_BYTES) // (most - MIN_BYTES)
        return scores


def image_score(there: int, images: int) -> int:
    """Return the score of one node from the scaled bytes that it has of so many images."""
    most = MAX_BYTES_PER_IMAGE * images
    return 100 * (min(max(there, MIN_BYTES), most) - MIN_BYTES) // (most - MIN_BYTES)


def image_names(spec: Object) -> tuple[str, ...]:
    """Return the images of a pod's containers and image volumes, each with a tag."""
    names = [container.get("image", "") for container in (*spec.get("initContainers", ()), *spec.get("containers", ()))]
    names += [volume["image"].get("reference", "") for volume in spec.get("volumes", ()) if "image" in volume]
    return tuple(name if name.rfind(":") > name.rfind("/") else f"{name}:latest" for name in names)
