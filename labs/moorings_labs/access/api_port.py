"""A port of the machine's loopback that leads to a lab's API, for users with an HTTP proxy, labs with several servers and rootless ones.

kubectl sends every other address to HTTPS_PROXY, and a kubeconfig can't turn that off. Source: golang.org/x/net/http/httpproxy, useProxy.
The port costs a relay and is useless inside nodes, so other labs have it only where a proxy is set, or where sudo may hide one.
"""

from __future__ import annotations

import os
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.ports.cluster import PublishedPort
from moorings_labs.egress import http_proxy
from moorings_labs.lab import Lab
from moorings_labs.layout import Layout
from moorings_labs.rootless import mode as rootless
from moorings_labs.rootless import outside

from . import port_publishing

LOOPBACK = "127.0.0.1"


def reserve(lab: Lab) -> None:
    """Give a lab a port if it needs one, or another if a program has taken it. The lab's own kubeconfig gets it where it must."""
    layout = lab.layout
    is_required = http_proxy.is_set(os.environ) or len(lab.servers) > 1 or rootless.is_active()
    needs_first = not _number(layout) and (is_required or "SUDO_UID" in os.environ)
    if needs_first or _is_taken(lab):
        with outside.bound_socket(LOOPBACK, 0) as probe:
            atomic_files.write(_file(layout), b"%d" % probe.getsockname()[1])
    text = layout.kubeconfig.read_text()
    if (is_required or f"server: https://{LOOPBACK}:" in text) and text != kubeconfig(layout):
        atomic_files.write(layout.kubeconfig, kubeconfig(layout).encode())


def published(lab: Lab) -> list[PublishedPort]:
    """Return the lab's port, if it has one."""
    number = _number(lab.layout)
    return [PublishedPort(number, lab.config.server.port, "tcp", LOOPBACK, lab.server)] if number else []


def kubeconfig(layout: Layout) -> str:
    """Return the lab's kubeconfig with the port, if it has one."""
    text = layout.kubeconfig.read_text()
    number = _number(layout)
    if not number:
        return text
    document = yaml.safe_load(text)
    for entry in document["clusters"]:
        if entry["name"] == layout.name:
            entry["cluster"]["server"] = f"https://{LOOPBACK}:{number}"
    return yaml.safe_dump(document, sort_keys=False)


def _is_taken(lab: Lab) -> bool:
    try:
        port_publishing.probe(lab.layout, published(lab))
    except port_publishing.PortTaken:
        return True
    return False


def _number(layout: Layout) -> int:
    return int(_file(layout).read_text()) if _file(layout).exists() else 0


def _file(layout: Layout) -> Path:
    return layout.root / "api-port"
