"""Pieces of the shell scripts that change hosts."""

import base64
import hashlib
import shlex
from collections.abc import Sequence

from .hosts import Host
from .membership import FINISHED


def write_file(path: str, content: bytes, mode: int = 0o600) -> str:
    """Return the lines that replace a file atomically. printf is built into the shell, so the content is on no command line."""
    target = shlex.quote(path)
    return f"""\
mkdir -p "$(dirname {target})"
(umask 077; printf %s '{base64.b64encode(content).decode()}' | base64 -d > {target}.new)
chmod {mode:o} {target}.new; sync {target}.new; mv {target}.new {target}
"""


def is_finished(host: Host, role: str, settings: Sequence[str]) -> bool:
    """Whether a role has been installed with these settings, and runs."""
    return was_installed(host, role, settings) and role in host.facts.active


def was_installed(host: Host, role: str, settings: Sequence[str]) -> bool:
    """Whether a role's last installation had these settings, and was completed."""
    return host.facts.finished.get(role) == _digest(settings)


def note_finished(role: str, settings: Sequence[str]) -> str:
    """Return the lines that record an installation as complete."""
    return write_file(f"{FINISHED}/{role}", f"{_digest(settings)}\n".encode(), 0o644)


def note_begun(role: str) -> str:
    """Return the lines that precede a change of an installation, so that returning to the previous settings installs those again."""
    return f"test ! -e {FINISHED}/{role} || echo changing > {FINISHED}/{role}\n"


def _digest(settings: Sequence[str]) -> str:
    return hashlib.sha256(shlex.join(settings).encode()).hexdigest()[:16]
