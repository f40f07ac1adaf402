"""Gives links the properties of the cluster file.

What was given is noted below /run, so that a repeated `up` touches only the links that change.
"""

import json
from collections.abc import Collection

from moorings_core.base import atomic_files
from moorings_core.ports.links import LinkProperties
from moorings_labs.layout import Layout
from moorings_labs.topology.model import Link, Topology

FILE = "link-settings.json"
PLAIN = repr(LinkProperties())
CHANGING = "changing"


def apply(layout: Layout, topology: Topology, devices: Collection[str]) -> None:
    """Bring the links between some devices to their properties. Raises LinkError. Blocks."""
    for link in topology.links:
        if all(end.device in devices for end in link.ends):
            _ensure(layout, topology, link, link.properties)


def forget(layout: Layout, topology: Topology, device: str) -> None:
    """End the shaping of a device's links, which are gone. Raises LinkError. Blocks."""
    for link in topology.links_of(device):
        _ensure(layout, topology, link, LinkProperties())


def _ensure(layout: Layout, topology: Topology, link: Link, properties: LinkProperties) -> None:
    file = layout.run / FILE
    given: dict[str, str] = json.loads(file.read_bytes()) if file.exists() else {}
    if given.get(link.name, PLAIN) == repr(properties):
        return
    from moorings_labs.links.ends import End  # most labs have only plain links
    from moorings_labs.links.shaper import Shaper

    layout.run.mkdir(parents=True, exist_ok=True)
    atomic_files.write(file, json.dumps(given | {link.name: CHANGING}).encode())
    first, second = (End(str(topology.device(end.device).netns), end.name) for end in link.ends)
    Shaper(layout.run).apply(first, second, properties)
    Shaper(layout.run).apply(second, first, properties)
    atomic_files.write(file, json.dumps(given | {link.name: repr(properties)}).encode())
