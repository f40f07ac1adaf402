"""The distribution's packages that a host needs for its roles and the cluster's backends."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from moorings_core.config.parameters import Use, uses
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import NODE, SERVER

from .cluster_text import has_own_etcd

PROGRAMS = {
    "bird": "bird2",
    "ceph": "ceph-common",
    "ceph-fuse": "ceph-fuse",
    "clang": "clang",
    "conntrack": "conntrack",
    "containerd": "containerd",
    "cryptsetup": "cryptsetup-bin",
    "etcd": "etcd-server",
    "haproxy": "haproxy",
    "ip": "iproute2",
    "lvm": "lvm2",
    "mkfs.btrfs": "btrfs-progs",
    "mkfs.ext4": "e2fsprogs",
    "mkfs.xfs": "xfsprogs",
    "mount.nfs": "nfs-common",
    "nft": "nftables",
    "qemu-storage-daemon": "qemu-system-common qemu-block-extra",
    "runc": "runc",
    "tar": "tar",
    "thin_check": "thin-provisioning-tools",
    "wireguard-go": "wireguard-go",
}
"""Debian's and Ubuntu's package of each program"""
SERVICES = {"bird2": "bird", "etcd-server": "etcd", "haproxy": "haproxy"}
"""The services that these packages start. moorings runs the programs itself, on the same ports"""
APT = "DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -qq -o DPkg::Lock::Timeout=600"
KEEP_CONFIGURATION = "-o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold"
"""dpkg would ask about a file that is there already, such as containerd's config.toml, and fail without an answer"""
UPDATE_SECONDS = 300


def missing_packages(config: ClusterConfig, roles: Collection[str], programs: Collection[str], python: str) -> list[str]:
    """Return what a host with these programs lacks. python: the version that it will use, "" if it has none."""
    packages = {name: PROGRAMS[name] for name in _programs(config, roles) if name in PROGRAMS}
    packages[f"ensurepip-{python}"] = f"python{python or 3}-venv"
    packages["certificates"] = "ca-certificates"
    if SERVER in roles:
        packages["zoneinfo"] = "tzdata"
    if uses_libvirt(config):
        packages[f"libvirt-{python}"] = "python3-libvirt"
    return sorted({package for name, package in packages.items() if name not in programs})


def uses_libvirt(config: ClusterConfig) -> bool:
    """Whether hosts need libvirt's binding, which has no wheel."""
    return any(use.backend == "libvirt" for use in uses(config))


def install_script(packages: Collection[str]) -> str:
    """Return the script that installs packages. It removes none.

    A new machine's own update may hold the lock of the package lists, for which apt-get does not wait. An update fails if any source
    does, such as the installation's DVD, so only the installation decides.
    """
    masks = "".join(f"systemctl mask --quiet {SERVICES[package]}.service\n" for package in packages if package in SERVICES)
    return f"""\
{masks}deadline=$(($(date +%s) + {UPDATE_SECONDS}))
until output=$({APT} update 2>&1); do
  case $output in *"Could not get lock"*) test "$(date +%s)" -lt $deadline && sleep 1 && continue; esac
  echo "$output" >&2; break
done
{APT} {KEEP_CONFIGURATION} install --yes --no-remove --no-install-recommends {" ".join(packages)} >&2
"""


def _programs(config: ClusterConfig, roles: Collection[str]) -> Iterator[str]:
    yield "tar"
    if SERVER in roles and has_own_etcd(config):
        yield "etcd"
    if any(entry.backend == "ceph" for entry in config.storage):
        yield "ceph"
    if NODE not in roles:
        return
    yield from ("containerd", "runc", "nft", "conntrack")
    for use in uses(config):
        yield {"ebpf": "clang", "haproxy": "haproxy", "btrfs": "mkfs.btrfs", "lvm": "lvm", "nfs": "mount.nfs"}.get(use.backend, "")
        if use.port in ("network", "cloud") and use.parameters.get("bgp"):
            yield "bird"
        if use.backend == "wireguard" and use.parameters.get("implementation") == "userspace":
            yield "wireguard-go"  # otherwise not needed: Debian's and Ubuntu's kernels have the module
        if use.port == "storage" and use.parameters.get("client") == "userspace":
            yield from {"ceph": ("qemu-storage-daemon",), "cephfs": ("ceph", "ceph-fuse")}.get(use.backend, ())
        if use.port == "storage":
            yield from _storage_programs(use)


def _storage_programs(use: Use) -> Iterator[str]:
    """For `aws`, `encrypted` is EBS's own encryption."""
    switches = {"luks" if use.backend == "aws" else "encrypted": "cryptsetup"} | ({"thin": "thin_check"} if use.backend == "lvm" else {})
    for parameters in (use.parameters, use.parameters.get("class") or {}):
        yield from (f"mkfs.{parameters.get(name) or 'ext4'}" for name in ("fsType", "poolFsType"))
        yield from (program for name, program in switches.items() if str(parameters.get(name)).lower() == "true")
