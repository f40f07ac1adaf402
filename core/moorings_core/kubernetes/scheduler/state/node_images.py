"""The images that nodes report, and the score of nodes that have a pod's images already. Pure.

Source: kube-scheduler's ImageLocality plugin. An image counts by its size times the share of nodes that have it, so that the pods of a new
image don't all follow the first.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from moorings_core.ports.objects import Object

from .node_array_types import Booleans, Integers

MIN_BYTES = 23 << 20
MAX_BYTES_PER_IMAGE = 1000 << 20
MAX_SIZE = 1 << 40


@dataclass(slots=True, eq=False)
class Image:
    """An image's size in bytes, as the first node reported it, and the positions of the nodes that have it."""

    size: int
    nodes: set[int] = field(default_factory=set)
    _column: Booleans | None = None

    def scaled(self, all_nodes: int) -> int:
        """Return the bytes that it counts for."""
        return int(self.size * (len(self.nodes) / all_nodes))

    def column(self, capacity: int) -> Booleans:
        """Return the nodes that have it; only to be read."""
        if self._column is None or len(self._column) != capacity:
            self._column = np.zeros(capacity, bool)
            self._column[list(self.nodes)] = True
        return self._column

    def mark(self, position: int, *, is_there: bool) -> None:
        """Note whether a node has it."""
        (self.nodes.add if is_there else self.nodes.discard)(position)
        if self._column is not None and position < len(self._column):
            self._column[position] = is_there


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
                self._images[name].mark(position, is_there=False)
                if not self._images[name].nodes:
                    del self._images[name]
        for name, size in sizes.items():
            (self._images.get(name) or self._images.setdefault(name, Image(size))).mark(position, is_there=True)
        if sizes:
            self._names[position] = list(sizes)

    def known(self, names: Sequence[str]) -> list[Image]:
        """Return those of the images that any node has."""
        return [self._images[name] for name in names if name in self._images]

    def scores(self, names: Sequence[str], all_nodes: int, capacity: int) -> Integers | None:
        """Return 0..100 for each node; None if no node has any of the images."""
        if not (known := self.known(names)):
            return None
        if len(known) == 1:
            return known[0].column(capacity).astype(np.int64) * image_score(known[0].scaled(all_nodes), len(names))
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
