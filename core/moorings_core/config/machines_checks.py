"""The rules of the section `machines` that span several fields."""

from collections.abc import Iterator, Sequence

from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import MAX_NODE_NAME, NODE, SERVER, MachinesConfig

from . import own_ceph, parameters
from .backends import installed
from .machines_section import MOST_MACHINES
from .parameters import Problem, Use

SERVER_COUNTS = (1, 3, 5)


def server_count(machines: MachinesConfig) -> int:
    """Return how many machines have the role server."""
    return _count(machines, SERVER)


def node_count(machines: MachinesConfig) -> int:
    """Return how many machines have the role node."""
    return _count(machines, NODE)


def problems(config: ClusterConfig) -> Iterator[Problem]:
    """Yield what keeps a cluster from being created on the file's machines, if it has any."""
    machines = config.machines
    if machines.hosts and machines.pools:
        yield Problem("machines.pools", "give either hosts or pools, not both")
    elif machines.hosts or machines.pools:
        yield from _servers(config)
        yield from _hosts(machines) if machines.hosts else _pools(config)
        yield from _ceph_disks(machines)
    if (count := len(machines.hosts) + sum(pool.count for pool in machines.pools)) > MOST_MACHINES:
        yield Problem("machines", f"expected at most {MOST_MACHINES} machines, got {count}")


def _count(machines: MachinesConfig, role: str) -> int:
    return sum(role in host.roles for host in machines.hosts) + sum(pool.count for pool in machines.pools if role in pool.roles)


def _servers(config: ClusterConfig) -> Iterator[Problem]:
    count = server_count(config.machines)
    if count not in SERVER_COUNTS:
        path = "machines.hosts" if config.machines.hosts else "machines.pools"
        yield Problem(path, f"expected 1, 3 or 5 machines with `roles: [server]` or `roles: [server, node]`, got {count}")
    if count > 1 and config.server.store.backend not in ("sqlite", "etcd"):
        yield Problem("server.store.backend", "several servers share an etcd: leave the store out, and one is set up for you")


def _hosts(machines: MachinesConfig) -> Iterator[Problem]:
    yield from _repeated("machines.hosts[{}].address", [host.address for host in machines.hosts])
    yield from _repeated("machines.hosts[{}].name", [host.name for host in machines.hosts])
    for index, host in enumerate(machines.hosts):
        if len(host.name) > MAX_NODE_NAME:
            yield Problem(f"machines.hosts[{index}].name", f"expected at most {MAX_NODE_NAME} characters")
    for field, value in (("allowFrom", machines.allow_from), ("parameters", machines.parameters)):
        if value:
            yield Problem(f"machines.{field}", "applies only to pools, which a cloud creates: leave it out")


def _ceph_disks(machines: MachinesConfig) -> Iterator[Problem]:
    indexes = [index for index, host in enumerate(machines.hosts) if host.ceph_disks]
    if 0 < len(indexes) < own_ceph.COPIES:
        text = f"Ceph keeps {own_ceph.COPIES} copies on as many hosts, but only {len(indexes)} have cephDisks: give disks to more hosts"
        yield Problem(f"machines.hosts[{indexes[0]}].cephDisks", text)
    for index in indexes:
        path = f"machines.hosts[{index}].cephDisks"
        disks = machines.hosts[index].ceph_disks
        if len(disks) > own_ceph.MOST_DISKS:
            yield Problem(path, f"expected at most {own_ceph.MOST_DISKS} disks, got {len(disks)}")
        yield from _repeated(f"{path}[{{}}]", disks)


def _pools(config: ClusterConfig) -> Iterator[Problem]:
    pools = config.machines.pools
    clouds = sorted(installed("provisioner"))
    if config.cloud.backend in clouds:
        yield from parameters.problems(Use("provisioner", config.cloud.backend, "machines.parameters", config.machines.parameters))
    else:
        advice = f"set cloud.backend to one of {', '.join(clouds)}, or list machines.hosts"
        yield Problem("machines.pools", f"the cloud {config.cloud.backend!r} creates no machines: {advice}")
    yield from _repeated("machines.pools[{}].name", [pool.name for pool in pools])
    for index, pool in enumerate(pools):
        if len(longest := f"{config.name}-{pool.name}-{MOST_MACHINES}") > MAX_NODE_NAME:
            advice = "shorten the pool's or the cluster's name"
            yield Problem(f"machines.pools[{index}].name", f"names such as {longest} have more than {MAX_NODE_NAME} characters: {advice}")
        if pool.spot and SERVER in pool.roles:
            yield Problem(f"machines.pools[{index}].spot", "servers hold the cluster's state, so they can't be spot machines")
        yield from _repeated(f"machines.pools[{index}].zones[{{}}]", pool.zones)


def _repeated(path: str, values: Sequence[str]) -> Iterator[Problem]:
    seen = set()
    for index, value in enumerate(values):
        if value and value in seen:
            yield Problem(path.format(index), f"{value} is given twice")
        seen.add(value)
