"""The hosts.toml files of an open lab: shared images first, and registries on the machine's loopback. Source: containerd, docs/hosts.md."""

from __future__ import annotations

import shutil

from moorings_core import atomic_files
from moorings_labs import egress_layout
from moorings_labs.layout import Layout

from .settings import Settings

REDIRECTING = "/redirecting"
"""Below this path the mirror redirects to the registry. Elsewhere it answers 404, so that containerd tries the user's next mirror"""


def local_registries(layout: Layout, settings: Settings) -> dict[str, str]:
    """Return the URL in the lab of each name that a registry on the machine's loopback may have."""
    hosts = ("localhost", "127.0.0.1", egress_layout.HOST_NAME)
    return {f"{host}:{port}": f"http://{egress_layout.host(layout)}:{port}" for port in settings.host_ports for host in hosts}


def plan(layout: Layout, settings: Settings) -> dict[str, str]:
    """Return the text of each file, by registry. Pure."""
    if not settings.is_open:
        return {}
    mirror = f'[host."http://{egress_layout.gateway(layout)}{REDIRECTING}"]\n  capabilities = ["pull"]\n'
    return {"_default": mirror} | {name: f'server = "{url}"\n{mirror}' for name, url in local_registries(layout, settings).items()}


def write(layout: Layout, settings: Settings) -> None:
    """Write the files and remove all others; containerd reads them at every pull."""
    files = plan(layout, settings)
    for directory in egress_layout.registries(layout).glob("*"):
        if directory.name not in files:
            shutil.rmtree(directory)
    for registry, text in files.items():
        directory = egress_layout.registries(layout) / registry
        directory.mkdir(parents=True, exist_ok=True)
        atomic_files.write(directory / "hosts.toml", text.encode())
