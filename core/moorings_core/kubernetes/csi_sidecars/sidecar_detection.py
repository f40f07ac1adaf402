"""Drivers that have come with upstream's sidecars: these make, attach and grow their volumes, and nobody else has to.

A sidecar is known by its image, and its driver by the directory of the socket that both have from the node. What runs on other nodes
only is not seen here: then the driver's CSIDriver says so (see `driver_assignment`).
"""

import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path

from moorings_core.client.informer import Informer
from moorings_core.ports.objects import Key, Object, key_of

PROGRAM = re.compile(r"csi-(provisioner|attacher|resizer|snapshotter)(:[^/]*)?(@[^/]*)?$")
"""The end of an image's name: mirrors put words of their own before it"""


class OwnSidecars:
    """The directories of sockets at which a sidecar of this node's pods works."""

    def __init__(self) -> None:
        self._by_pod: dict[Key, frozenset[str]] = {}
        self.on_changed: list[Callable[[], None]] = []

    def listen(self, pods: Informer) -> None:
        """Follow this node's pods."""
        pods.on_change(self._changed)

    def work_at(self, socket: Path) -> bool:
        """Whether a driver's socket has sidecars beside the agent."""
        return any(str(socket.parent) in directories for directories in self._by_pod.values())

    def _changed(self, old: Object | None, new: Object | None) -> None:
        pod = new or old
        assert pod is not None
        known, found = self._by_pod.get(key_of(pod)), frozenset(served_by(new)) if new is not None else frozenset()
        if found:
            self._by_pod[key_of(pod)] = found
        elif known:
            del self._by_pod[key_of(pod)]
        if found != (known or frozenset()):
            for call in self.on_changed:
                call()


def served_by(pod: Object) -> Iterator[str]:
    """Yield the directories of the node that a pod's sidecars have."""
    places = {v["name"]: os.path.normpath(v["hostPath"]["path"]) for v in pod["spec"].get("volumes") or () if "hostPath" in v}
    for container in pod["spec"]["containers"]:
        if places and PROGRAM.search(container["image"]):
            yield from (places[m["name"]] for m in container.get("volumeMounts") or () if m["name"] in places)
