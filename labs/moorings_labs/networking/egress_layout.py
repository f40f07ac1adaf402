"""The addresses, names and files of a lab's way out (see `egress`)."""

from pathlib import Path

from moorings_labs.layout import DAEMON, Layout

DOMAIN = "moorings.internal"
HOST_NAME = f"host.{DOMAIN}"
IMAGES_NAME = f"images.{DOMAIN}"


def gateway(layout: Layout) -> str:
    """Return the nodes' router, which also serves DNS and shared images."""
    return layout.address(1)


def host(layout: Layout) -> str:
    """Return the address of HOST_NAME. It is not that of the machine's link to the lab, where a firewall such as ufw drops connections."""
    return layout.address(2)


def directory(layout: Layout) -> Path:
    """Return the daemon's directory."""
    return layout.node_root(DAEMON)


def resolv_conf(layout: Layout) -> Path:
    """Return the file that all nodes see as /etc/resolv.conf."""
    return directory(layout) / "resolv.conf"


def environment(layout: Layout) -> Path:
    """Return the file with the proxy variables of the nodes' programs."""
    return directory(layout) / "environment.json"


def registries(layout: Layout) -> Path:
    """Return the directory with the hosts.toml of registries that neither a node nor the machine configures."""
    return directory(layout) / "registries"


def served(layout: Layout) -> Path:
    """Return the file into which the daemon copies its settings once it serves them."""
    return directory(layout) / "served.json"
