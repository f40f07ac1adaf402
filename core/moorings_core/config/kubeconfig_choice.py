"""The kubeconfig that a backend's verb uses. Labs provide theirs by the entry point group moorings.kubeconfig."""

from __future__ import annotations

import os
from pathlib import Path

from moorings_core.ports.errors import MooringsError

from .backends import installed


class NoLabs(MooringsError):
    """A lab is named where labs are not installed."""

    exit_code = 2


def kubeconfig_of(lab: str | None, given: Path | None) -> Path:
    """Return the kubeconfig of a verb's cluster: the one given, a lab's, or the user's own. Raises MooringsError."""
    if given is not None:
        return given
    if lab is None:
        return Path(os.environ.get("KUBECONFIG") or "~/.kube/config").expanduser()
    found = installed("kubeconfig").get("lab")
    if found is None:
        raise NoLabs(f"{lab}: labs are not installed here; use --kubeconfig")
    path: Path = found.load()(lab)
    return path
