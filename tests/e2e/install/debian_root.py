"""A minimal Debian in a directory, with a copy of the checkout in /src. Its mounts and processes end with each command."""

import shutil
import ssl
import subprocess
from pathlib import Path

from tests.support.installed import ROOT, SYSTEM_PATH

# pivot_root, because entering a node's mount namespace would leave a mere chroot.
ENTER = """
mount --bind "$1" "$1"
cd "$1"
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
mount -t tmpfs tmpfs run
pivot_root . mnt
cd /src
umount -l /mnt
exec bash -euc "$2"
"""
TRUST = "/etc/machine-ca.crt"


class DebianRoot:
    def __init__(self, path: Path, suite: str):
        self.path = path
        command = ["mmdebstrap", "--quiet", "--variant=apt", "--include=make,mount", "--dpkgopt=force-unsafe-io", suite, path]
        subprocess.run(["unshare", "--mount", *command], check=True, timeout=900)
        shutil.copy("/etc/hosts", path / "etc/hosts")
        shutil.copy(ssl.get_default_verify_paths().cafile or "/etc/ssl/certs/ca-certificates.crt", f"{path}{TRUST}")
        (path / "src").mkdir()
        subprocess.run(["sh", "-c", 'git ls-files -z | xargs -0 cp -P --parents -t "$0"', path / "src"], cwd=ROOT, check=True)

    def run(self, script, *, network=True, code=0):
        """Return what a script prints, after checking its exit code."""
        namespaces = ["unshare", "--mount", "--pid", "--kill-child", *([] if network else ["--net"])]
        variables = {"PATH": SYSTEM_PATH, "HOME": "/root", "MOORINGS_LAB_EGRESS": "closed", "SSL_CERT_FILE": TRUST, "PIP_CERT": TRUST}
        command = [*namespaces, "sh", "-ec", ENTER, "sh", self.path, script]
        result = subprocess.run(command, env=variables, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=1500)
        print(result.stdout)
        assert result.returncode == code
        return result.stdout

    def packages(self):
        command = ["dpkg-query", f"--admindir={self.path}/var/lib/dpkg", "-W", "-f", "${db:Status-Status} ${Package}\n"]
        return {line.split()[1] for line in subprocess.check_output(command, text=True).splitlines() if line.startswith("installed")}

    def services(self):
        return {link.name for link in self.path.glob("etc/systemd/system/multi-user.target.wants/*.service")}

    def install_stand_in(self, name, fields):
        """Install a package with these control fields and the files below /tmp/NAME."""
        control = self.path / "tmp" / name / "DEBIAN/control"
        control.parent.mkdir(parents=True)
        control.write_text(f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: moorings\nDescription: stand-in\n{fields}\n")
        self.run(f"dpkg-deb -Znone -b /tmp/{name}; dpkg -i /tmp/{name}.deb")
