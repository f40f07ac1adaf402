"""Finds the lab behind a kubeconfig by its address and its CA. Addresses are reused, and a restored backup has the same CA."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

import yaml

from moorings_core.client.kubeconfig import Credentials, load
from moorings_core.ports.errors import MooringsError
from moorings_labs.layout import Layout, all_labs

from . import api_port


def lab_of(kubeconfig: Path) -> str | None:
    """Return the lab of the current context. An unusable kubeconfig leads to none, and is reported by whoever connects with it."""
    with suppress(MooringsError, OSError):
        credentials = load(kubeconfig)
        for state in all_labs():
            if _leads_to(credentials, Layout(state.name, state.number)):
                return state.name
    return None


def _leads_to(credentials: Credentials, layout: Layout) -> bool:
    try:
        own = load(layout.kubeconfig)
        published = yaml.safe_load(api_port.kubeconfig(layout))
    except (MooringsError, OSError):
        return False  # the lab is being created or deleted
    servers = {own.server, *(entry["cluster"]["server"] for entry in published["clusters"])}
    return credentials.server in servers and bool(credentials.ca) and credentials.ca.read() == own.ca.read()
