"""Fills the wheel cache for the tests that run `moorings cluster create` in a closed lab, where no package index answers.

A lab's hosts have this machine's Python. If the environment has another version, its compiled packages don't run on them.
"""

import platform
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

from moorings_core.clusters.bundles import building
from moorings_core.clusters.bundles.platforms import PYTHONS, Platform
from moorings_core.clusters.bundles.wheels import BundleError
from moorings_core.config.needs import all_needs

VERSION_COMMAND = ("/usr/bin/python3", "-c", "import sysconfig; print(sysconfig.get_python_version())")


def main() -> None:
    """Build the hosts' bundle once, and keep only what that leaves in the cache."""
    python = subprocess.check_output(VERSION_COMMAND, text=True, timeout=60).strip()
    if python == sysconfig.get_python_version() or python not in PYTHONS:
        return
    _, glibc = platform.libc_ver()
    hosts = Platform(python, platform.machine(), int(glibc.removeprefix("2.")))
    with tempfile.TemporaryDirectory() as directory:
        try:
            building.build(hosts, building.bundled_extras(declared.need for declared in all_needs()), Path(directory))
        except BundleError as error:
            sys.exit(f"setup: {error}")


if __name__ == "__main__":
    main()
