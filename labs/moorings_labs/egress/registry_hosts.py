"""The hosts.toml files of an open lab: shared images first, and registries on the machine's loopback. Source: containerd, docs/hosts.md."""

import shutil
from collections.abc import Collection
from urllib.parse import urlsplit

from moorings_core.base import atomic_files
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout

from . import loopback
from .settings import Settings

REDIRECTING = "/redirecting"
"""Below this path the mirror redirects to the registry. Elsewhere it answers 404, so that containerd tries the user's next mirror"""


def local_registries(layout: Layout, settings: Settings) -> dict[str, str]:
    """Return the URL in the lab of each name that a registry on the machine's loopback may have."""
    hosts = ("localhost", "127.0.0.1", "registry.localhost", egress_layout.HOST_NAME, *loopback.aliases())
    return {f"{host}:{port}": f"http://{egress_layout.host(layout)}:{port}" for port in settings.host_ports for host in hosts}


def plan(layout: Layout, settings: Settings, listening: Collection[int]) -> dict[str, str]:
    """Return the text of each file, by registry. listening: the ports at which the machine has a server."""
    if not settings.is_open:
        return {}
    mirror = f'[host."http://{egress_layout.gateway(layout)}{REDIRECTING}"]\n  capabilities = ["pull"]\n'
    files = {"_default": mirror}
    for name, url in local_registries(layout, settings).items():
        if urlsplit(url).port in listening or name.startswith(egress_layout.HOST_NAME):
            files[name] = f'server = "{url}"\n{mirror}'
        else:  # the registry may run on the node itself, which containerd then tries last
            files[name] = f'{mirror}[host."{url}"]\n'
    return files


def write(layout: Layout, settings: Settings) -> None:
    """Write the files and remove all others; containerd reads them at every pull."""
    files = plan(layout, settings, [port for port in settings.host_ports if settings.is_open and loopback.listens(port)])
    for directory in egress_layout.registries(layout).glob("*"):
        if directory.name not in files:
            shutil.rmtree(directory)
    for registry, text in files.items():
        directory = egress_layout.registries(layout) / registry
        directory.mkdir(parents=True, exist_ok=True)
        file = directory / "hosts.toml"
        if not file.exists() or file.read_text() != text:
            atomic_files.write(file, text.encode())
