"""Labs that end with the process that has made them, for pytest's fixtures and for programs that run without pytest."""

from __future__ import annotations

import itertools
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from moorings_core.base import patience
from moorings_core.ports.errors import MooringsError

from .bundled import cluster_files
from .cluster import CommandFailed, run
from .machine_side import runs_on_machine

MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
UP_SECONDS = 180.0
UNDO_SECONDS = 90.0
Source = str | os.PathLike[str] | Mapping[str, Any]
"""A cluster file: its text, its path, or its content as a dict"""
counter = itertools.count()


class Watchdog:
    """A process that takes a lab down once this one is gone; with `dismiss` it goes without doing so.

    It tries again while another process, such as an `up` that undoes its work, still changes the lab.
    """

    def __init__(self, name: str) -> None:
        script = 'read -r word || for _ in 1 2 3 4 5 6 7 8 9; do "$@"; case $? in 0|4) exit;; esac; sleep 5; done'
        command = ["sh", "-c", script, "sh", *MOORINGS, "down", name]
        self._process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True
        )

    def dismiss(self) -> None:
        """Call it off."""
        patience.communicate(self._process, 10, b"bye\n")

    def act(self) -> None:
        """Let it take the lab down now, and wait for that."""
        patience.communicate(self._process, UNDO_SECONDS)


@runs_on_machine
def make(name: str, file: Path, *flags: str) -> Watchdog:
    """Bring a lab up with a watchdog. Raises CommandFailed; then, and when it is interrupted, nothing of the lab is left."""
    environment = _environment(file)
    _fetch(file, flags)
    watchdog = Watchdog(name)
    command = [*MOORINGS, "up", "-f", str(file), "--name", name, "--no-merge", *flags]
    with tempfile.TemporaryFile("w+") as words:  # no pipe: `up` must be able to write while it undoes its work after our end
        up = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=words, stderr=words, start_new_session=True, env=environment)
        try:
            patience.communicate(up, UP_SECONDS)
        except BaseException:
            up.send_signal(signal.SIGINT)
            patience.communicate(up, UNDO_SECONDS)
            watchdog.act()
            raise
        if up.returncode != 0:
            watchdog.act()
            words.seek(0)
            raise CommandFailed(subprocess.CompletedProcess(command, up.returncode, "", words.read()))
    return watchdog


def _fetch(file: Path, flags: Sequence[str]) -> None:
    """Download upstream's Kubernetes first, because that may take longer than `up` may. Raises NoRelease."""
    from moorings_core.config import lab_kubernetes, load_text, read

    try:
        text = read(file)
        for flag in flags:
            if flag.startswith("--kubernetes="):
                text = lab_kubernetes.with_version(text, lab_kubernetes.version_in(flag.partition("=")[2]))
        wanted = load_text(text).lab.kubernetes
    except (MooringsError, OSError, ValueError):  # `up` reports it
        return
    if wanted.upstream:
        from .upstream import cache

        cache.require_runnable(wanted.upstream)
        cache.provide(wanted)


def _environment(file: Path) -> dict[str, str]:
    """Return the environment of `up`, which closes the lab unless its file asks for a way out."""
    from moorings_core.config import load_text, read

    from .egress import mode

    with suppress(MooringsError, OSError):  # `up` reports it
        if load_text(read(file)).lab.egress == mode.OPEN:
            return dict(os.environ)
    return {**os.environ, mode.VARIABLE: mode.CLOSED}


@runs_on_machine
def remove(name: str) -> list[str]:
    """Take a lab down, and return what it has left on the machine. Raises CommandFailed."""
    from . import layout
    from .host import leak_check

    try:
        own = layout.find(name).id
    except LookupError:  # its user has taken it down
        return []
    run([*MOORINGS, "down", name], timeout=60)
    return [f"{r.kind} {r.name}" for r in leak_check.leftovers(leak_check.read(), leak_check.living()) if r.lab == own]


def text_of(source: Source) -> str:
    """Return the text of a cluster file that is given as text, path, an example's name or dict. Raises MooringsError, OSError."""
    if isinstance(source, Mapping):
        import yaml

        return str(yaml.safe_dump(dict(source), sort_keys=False))
    if isinstance(source, str) and cluster_files.is_yaml(source):
        return source
    from moorings_core.config import read
    from moorings_core.config.lab_manifests import with_absolute_manifests

    file = cluster_files.find(source)
    return with_absolute_manifests(read(file), file)


def new_name(*preferred: str) -> str:
    """Return a free name. A lab's id is a short hash of its name, and `up` refuses a name whose id another lab has."""
    from .host import leak_check
    from .layout import Layout

    taken = leak_check.living()
    names = itertools.chain(preferred, (f"t{os.getpid()}-{number}" for number in counter))
    return next(name for name in names if Layout(name, 0).id not in taken)


@contextmanager
def file_of(source: Source) -> Iterator[Path]:
    """Give the path of a cluster file. A file is used where it is, because it may have relative paths."""
    if not isinstance(source, Mapping) and not (isinstance(source, str) and cluster_files.is_yaml(source)):
        yield cluster_files.find(source)
        return
    with tempfile.TemporaryDirectory(prefix="moorings-lab-") as directory:
        file = Path(directory, "cluster.yaml")
        file.write_text(text_of(source), encoding="utf-8")
        yield file
