"""The distribution's packages of the programs that labs use, and the command that installs them."""

import os
import platform
from collections.abc import Iterable

from moorings_labs.rootless import mode as rootless

FEDORA_NAMES = {
    "bird2": "bird",
    "busybox-static": "busybox",
    "conntrack": "conntrack-tools",
    "etcd-server": "etcd",
    "iproute2": "iproute",
    "iptables": "iptables-nft",
    "libpcap0.8": "libpcap",
    "libvirt-dev": "libvirt-devel",
    "mount": "util-linux",
    "nfs-common": "nfs-utils",
    "pkg-config": "pkgconf-pkg-config",
    "python3-dev": "python3-devel",
    "uidmap": "shadow-utils",
}
"""By Debian's name, where they differ"""
DEBIAN_SERVICES = {"bird2": "bird", "containerd": "containerd", "etcd-server": "etcd", "haproxy": "haproxy"}
"""Packages that start a service, which labs do not use: nodes run their own processes"""


def family() -> str:
    """Return "debian" or "fedora" for those distributions and their derivatives, else "". Source: os-release(5)."""
    try:
        release = platform.freedesktop_os_release()
    except OSError:
        return ""
    names = [release["ID"], *release.get("ID_LIKE", "").split()]
    if "debian" in names or "ubuntu" in names:
        return "debian"
    return "fedora" if "fedora" in names else ""


def hint(package: str) -> str:
    """Return a few words on how to get a package, which is given by Debian's name."""
    hints = {"debian": f"apt-get install {package}", "fedora": f"dnf install {FEDORA_NAMES.get(package, package)}"}
    return hints.get(family(), f"Debian calls its package {package}")


def install_commands(packages: Iterable[str]) -> list[str]:
    """Return shell lines that install packages, given by Debian's names, and remove none."""
    names = sorted(set(packages))
    sudo = "sudo " if os.geteuid() or rootless.is_active() else ""
    if not names:
        return []
    if family() == "fedora":
        return [f"{sudo}dnf install {' '.join(sorted({FEDORA_NAMES.get(name, name) for name in names}))}"]
    if family() != "debian":
        return [f"# install with your package manager what Debian calls: {' '.join(names)}"]
    commands = [f"{sudo}apt-get install --no-remove --no-install-recommends {' '.join(names)}"]
    if services := [DEBIAN_SERVICES[name] for name in names if name in DEBIAN_SERVICES]:
        commands.append(f"# labs need none of their services: {sudo}systemctl disable --now {' '.join(services)}")
    return commands
