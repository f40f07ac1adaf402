"""The distribution's packages that a host needs for its roles and the cluster's backends."""

import shlex
from collections.abc import Collection

from moorings_core.config import own_ceph
from moorings_core.config.needs import all_needs, needs_of
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import NODE, SERVER
from moorings_core.ports.needs import Need

from . import apt
from .cluster_text import has_own_etcd

BASE = (
    Need("tar", ["tar"], ["tar"], roles=(SERVER, NODE)),
    Need("containerd", ["containerd"], ["containerd"]),
    Need("runc", ["runc"], ["runc"]),
    Need("nft", ["nft"], ["nftables"]),
    Need("conntrack", ["conntrack"], ["conntrack"]),
)
"""What hosts need with any backends"""
ETCD_MEMBER = Need("etcd", ["etcd"], ["etcd-server"], roles=(SERVER,), service="etcd")

CEPH_ROLE = "ceph"
"""What a host with `cephDisks` has beside the roles of the file"""
CEPH = (
    Need("ceph-mon", ["ceph-mon"], ["ceph-mon"], roles=(CEPH_ROLE,)),
    Need("ceph-mgr", ["ceph-mgr"], ["ceph-mgr"], roles=(CEPH_ROLE,)),
    Need("ceph-mds", ["ceph-mds"], ["ceph-mds"], roles=(CEPH_ROLE,)),
    Need("ceph-osd", ["ceph-osd", "ceph-bluestore-tool"], ["ceph-osd"], roles=(CEPH_ROLE,)),
    Need("ceph-fuse", ["ceph-fuse"], ["ceph-fuse"], roles=(CEPH_ROLE,)),
    Need("ceph-common", ["ceph", "rbd"], ["ceph-common"], roles=(CEPH_ROLE, SERVER)),
)


def possible_needs() -> list[Need]:
    """Return all that a host may need with the backends that are installed here."""
    return [*BASE, ETCD_MEMBER, *CEPH, *(declared.need for declared in all_needs())]


def host_needs(config: ClusterConfig, roles: Collection[str]) -> list[Need]:
    """Return what a host of a cluster needs."""
    needs = [*BASE, *needs_of(config)]
    if has_own_etcd(config):
        needs.append(ETCD_MEMBER)
    if own_ceph.has_disks(config):
        needs += CEPH
    return [need for need in needs if any(role in roles for role in need.roles)]


def missing_packages(
    config: ClusterConfig, roles: Collection[str], programs: Collection[str], python: str, unfinished: Collection[str] = ()
) -> list[str]:
    """Return what a host with these programs lacks.

    python: the version that it will use, "" if it has none. unfinished: packages that dpkg has begun to install.
    """
    system = {f"ensurepip-{python}": f"python{python or 3}-venv", "certificates": "ca-certificates"}
    if SERVER in roles:
        system["zoneinfo"] = "tzdata"
    missing = {package for name, package in system.items() if name not in programs or package in unfinished}
    for need in host_needs(config, roles):
        modules = [f"{need.python_module}-{python}"] if need.python_module else []
        signs = [*need.programs, *modules] or [f"package-{package}" for package in need.packages]
        if any(sign not in programs for sign in signs):
            missing.update(need.packages)
        missing.update(package for package in need.packages if package in unfinished)
    return sorted(missing)


def uses_system_modules(config: ClusterConfig) -> bool:
    """Whether hosts get a Python module from their distribution."""
    return any(need.python_module and need.packages for need in needs_of(config))


def install_script(packages: Collection[str]) -> str:
    """Return the script that installs packages, without the services that moorings runs itself."""
    services = {need.service for need in possible_needs() if need.service and any(package in packages for package in need.packages)}
    masks = "".join(f"systemctl mask --quiet {shlex.quote(service)}.service\n" for service in sorted(services))
    return masks + apt.install_script(packages)
