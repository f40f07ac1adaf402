"""The real apt and dpkg, with their database, their source and their root in a directory."""

from __future__ import annotations

import hashlib
import os
import subprocess
from pathlib import Path

from moorings_core.clusters.lifecycle.ssh import PREAMBLE

DIRECTORIES = (
    "bin",
    "etc/apt/apt.conf.d",
    "etc/apt/preferences.d",
    "var/cache/apt/archives/partial",
    "var/lib/apt/lists/partial",
    "var/lib/dpkg/updates",
    "var/log/apt",
)


class PrivateApt:
    """Its package lists are empty. Its source has `runtime`, which depends on `library`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        for directory in DIRECTORIES:
            (root / directory).mkdir(parents=True)
        (root / "var/lib/dpkg/status").touch()
        (root / "apt.conf").write_text(f'Dir "{root}"; Dir::Bin::dpkg "{root}/bin/dpkg"; APT::Sandbox::User "root";')
        (root / "etc/apt/sources.list").write_text(f"deb [trusted=yes] copy:{root} ./\n")
        options = f"--root={root} --log=/dev/null --force-not-root,script-chrootless,unsafe-io"
        self.add_program("bin/dpkg", f'exec /usr/bin/dpkg {options} "$@"')
        (root / "Packages").write_text(self._build("library", "") + self._build("runtime", "Depends: library\n"))

    def add_program(self, path: str, script: str) -> None:
        """Write a shell script. Those in bin come first in PATH, and one named like runtime.postinst runs as that package's script."""
        (self.root / path).write_text(f"#!/bin/sh\n{script}\n")
        (self.root / path).chmod(0o755)

    def start(self, script: str) -> subprocess.Popen[str]:
        """Start a script as it runs on a host, for a user who reads German."""
        variables = {
            "PATH": f"{self.root}/bin:{os.defpath}",
            "APT_CONFIG": f"{self.root}/apt.conf",
            "DPKG_ADMINDIR": f"{self.root}/var/lib/dpkg",
            "LANGUAGE": "de",
        }
        return subprocess.Popen(["sh", "-c", PREAMBLE + script], env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def run(self, script: str) -> subprocess.CompletedProcess[str]:
        """Run a script to its end."""
        process = self.start(script)
        output, errors = process.communicate()
        return subprocess.CompletedProcess(script, process.returncode, output, errors)

    def status(self) -> str:
        """Return dpkg's state of `runtime`."""
        return self.run("dpkg-query -Wf '${db:Status-Status}' runtime >&2").stderr

    def _build(self, name: str, fields: str) -> str:
        control = f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: test\n{fields}"
        (self.root / name / "DEBIAN").mkdir(0o755, parents=True)
        (self.root / name / "DEBIAN/control").write_text(control)
        for script in ("preinst", "postinst"):
            hook = self.root / f"{name}.{script}"
            self.add_program(f"{name}/DEBIAN/{script}", f"test ! -e {hook} || exec {hook}")
        subprocess.run(["dpkg-deb", "-Znone", "--build", self.root / name], check=True, capture_output=True)
        content = (self.root / f"{name}.deb").read_bytes()
        return f"{control}Filename: ./{name}.deb\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n\n"
