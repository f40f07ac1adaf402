"""The kubeconfig that a backend's verb uses. Labs provide theirs by the entry point group moorings.kubeconfig."""

from __future__ import annotations

import os
from pathlib import Path

from moorings_core.ports.errors import MooringsError

from . import installation
from .backends import installed


class NoLabs(MooringsError):
    """A lab is named where labs are not installed."""

    exit_code = 2


def kubeconfig_of(lab: str | None, given: Path | None) -> Path:
    """Return the kubeconfig of a verb's cluster: the one given, a lab's, the user's own, or this server's. Raises MooringsError."""
    if given is not None:
        return given
    if lab is None:
        own = Path(os.environ.get("KUBECONFIG") or "~/.kube/config").expanduser()
        return own if os.environ.get("KUBECONFIG") or own.exists() else server_kubeconfig() or own
    found = installed("kubeconfig").get("lab")
    if found is None:
        raise NoLabs(f"{lab}: labs are not installed here; use --kubeconfig")
    path: Path = found.load()(lab)
    return path


def server_kubeconfig() -> Path | None:
    """Return the administrator's kubeconfig if this host is a server and the user may see it."""
    kubeconfig = installation.admin_kubeconfig()
    return kubeconfig if os.access(kubeconfig, os.R_OK) else None
