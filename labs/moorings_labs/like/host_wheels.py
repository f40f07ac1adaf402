"""Fills the wheel cache for `moorings cluster create` in a closed lab, where no package index answers.

A lab's hosts have this machine's Python. If moorings runs on another version, its compiled packages don't run on them.
"""

import platform
import sysconfig
import tempfile
from collections.abc import Collection
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.terminal.progress import step
from moorings_core.clusters.bundles import building
from moorings_core.clusters.bundles.platforms import PYTHONS, Platform

VERSION_COMMAND = ("/usr/bin/python3", "-c", "import sysconfig; print(sysconfig.get_python_version())")


def fetch(extras: Collection[str], packages: Collection[str] = ()) -> None:
    """Build the hosts' bundle once, and keep only what that leaves in the cache. Raises BundleError, OSError."""
    python = programs.run(VERSION_COMMAND, timeout=programs.GENEROUS_SECONDS).stdout.strip()
    library, version = platform.libc_ver()
    if python == sysconfig.get_python_version() or python not in PYTHONS or library != "glibc":
        return
    hosts = Platform(python, platform.machine(), int(version.removeprefix("2.")))
    with step(f"wheels for the hosts' Python {python}"), tempfile.TemporaryDirectory() as directory:
        building.build(hosts, extras, Path(directory), packages=packages)
