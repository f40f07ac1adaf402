"""Machines of all hypervisors, as the shared controllers ask for them. Load balancers and routes are not made here."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from concurrent.futures import TimeoutError as FutureTimeout
from functools import partial
from ipaddress import ip_address
from typing import Any

from moorings_cloud.engine.errors import ResourceNotFound
from moorings_cloud.engine.intents import Intent
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ClusterView, Instance, Provider, Quota, ResourceType
from moorings_cloud.metal.pools import Pool
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.ports.objects import Object

from .connection import Hypervisors, Unreachable, unless_deleted
from .domains import Domain, parse_domain

log = get_logger(__name__)
NAME = "libvirt"


class LibvirtProvider(Provider):
    """A `Provider` without resources. pools: addresses of Services, which a machine answers for but does not have.

    patience: seconds that a list waits for hypervisors.
    """

    name = NAME
    types: Mapping[str, ResourceType] = {}
    load_balancer_class = "moorings.dev/libvirt"

    def __init__(self, libvirt: Hypervisors, pools: Sequence[Pool] = (), patience: float = 10.0) -> None:
        self._libvirt, self._pools, self._patience = libvirt, pools, patience
        self._threads = ThreadPoolExecutor(len(libvirt.names), thread_name_prefix=NAME)
        self._reading: dict[str, Future[None]] = {}
        self._known: dict[str, dict[str, Instance]] = {}
        """By hypervisor and providerID. Lookups count, too: else a new machine would be gone once its hypervisor is silent"""
        self._complain = RepeatFilter(log.warning)

    def instances(self) -> Sequence[Instance]:
        """Return the machines of all hypervisors. Of one that does not answer they are as they were last seen.

        Raises Unreachable where nothing is known of one: its machines would count as deleted.
        """
        self._ask(self._libvirt.names, self._list)
        return [each for host in self._libvirt.names for each in list(self._known[host].values())]

    def instances_of(self, provider_ids: Sequence[str], names: Sequence[str]) -> Sequence[Instance]:
        """Return some of `instances`. A providerID is looked up on its hypervisor, a name on all."""
        hosts = [host for host in self._libvirt.names if names or host in map(_host_of, provider_ids)]
        self._ask(hosts, partial(self._look_up, provider_ids, set(names)))
        known = [self._known[host] for host in hosts]
        named = [each for some in known if names for each in list(some.values()) if each.names.intersection(names)]
        return [*named, *filter(None, (some.get(each) for some in known for each in provider_ids))]

    def _ask(self, hosts: Sequence[str], read: Callable[[str, Any], None]) -> None:
        """Update what is known. A call without an answer in time goes on, and its hypervisor gets no other meanwhile."""
        for host in hosts:
            if host not in self._reading or self._reading[host].done():
                work = partial(read if host in self._known else self._list, host)
                self._reading[host] = self._threads.submit(self._libvirt.of(host).call, work)
        end = time.monotonic() + self._patience
        for host in hosts:
            self._wait(host, end)

    def _wait(self, host: str, end: float) -> None:
        try:
            self._reading[host].result(max(end - time.monotonic(), 0))
        except (Unreachable, FutureTimeout) as error:
            reason = str(error) or f"{host}: no answer for {self._patience:g} s"
            if host not in self._known:
                raise Unreachable(reason) from error
            self._complain("a hypervisor does not answer, keeping what is known of its machines", error=reason)

    def _list(self, host: str, connection: Any) -> None:
        self._known[host] = self._read(host, connection.listAllDomains())

    def _look_up(self, provider_ids: Sequence[str], names: set[str], host: str, connection: Any) -> None:
        """Names are compared here, as a Node has its machine's name in lower case. Source: virDomainLookupByUUIDString."""
        domains = [each for each in connection.listAllDomains() if names & {each.name(), each.name().lower()}] if names else []
        for provider_id in (each for each in provider_ids if _host_of(each) == host):
            with unless_deleted():
                domains.append(connection.lookupByUUIDString(provider_id.rpartition("/")[2]))
        known, found = self._known[host], self._read(host, domains)
        named = [each.provider_id for each in known.values() if names & each.names] if names else []
        known.update(found)
        for gone in {*provider_ids, *named} - found.keys():
            known.pop(gone, None)

    def _read(self, host: str, domains: Collection[Any]) -> dict[str, Instance]:
        found = list[Instance]()
        for each in domains:
            with unless_deleted():
                found.append(self._instance(host, each))
        return {each.provider_id: each for each in found}

    def _instance(self, host: str, found: Any) -> Instance:
        import libvirt

        domain = parse_domain(found.XMLDesc())
        stopped = found.state()[0] in (libvirt.VIR_DOMAIN_SHUTOFF, libvirt.VIR_DOMAIN_CRASHED)
        addresses = () if stopped else self._addresses(found, domain)
        return Instance(
            provider_id=f"{NAME}://{host}/{domain.uuid}",
            names=frozenset({domain.name, domain.name.lower()}),
            type=domain.type,
            zone=host,
            addresses=[("InternalIP", each) for each in addresses],
            state="stopped" if stopped else "running",
            partial=not domain.has_agent,
        )

    def _addresses(self, found: Any, domain: Domain) -> Sequence[str]:
        """Return a machine's addresses, from the first source that has some: its agent knows all, a lease or the neighbour table one."""
        import libvirt

        sources = [libvirt.VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_LEASE, libvirt.VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_ARP]
        if domain.has_agent:
            sources.insert(0, libvirt.VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_AGENT)
        for source in sources:
            try:
                interfaces = found.interfaceAddresses(source)
            except libvirt.libvirtError:  # the driver has no such source, or the agent does not answer
                continue
            if own := own_addresses(interfaces, domain.macs, self._pools):
                return own
        return ()

    def power_off(self, provider_id: str) -> bool:
        """Cut a machine's power; return whether it ran. One that is gone is off. Raises CloudError."""
        host, _, uuid = provider_id.removeprefix(f"{NAME}://").partition("/")

        def work(connection: Any) -> bool:
            domain = connection.lookupByUUIDString(uuid)
            if not domain.isActive():
                return False
            domain.destroy()
            return True

        try:
            return self._libvirt.of(host).call(work)
        except ResourceNotFound:
            return False

    def read_facts(self) -> None:
        """Return nothing: nothing is built."""

    def load_balancer(self, service: Object, view: ClusterView) -> Sequence[Resource]:
        """Return nothing: addresses of Services are from pools."""
        return ()

    def shared(self, services: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return nothing."""
        return ()

    def routes(self, nodes: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return nothing: the cluster's own network carries pods between machines."""
        return ()

    def ingress(self, service: Object, observed: Sequence[Observed]) -> Sequence[Object]:
        """Return nothing."""
        return ()

    def warnings(self, service: Object) -> Sequence[str]:
        """Return nothing."""
        return ()

    def settle(self, intents: Sequence[Intent]) -> None:
        """Return at once: libvirt's calls end with the connection."""

    def quotas(self) -> Sequence[Quota]:
        """Return nothing: hypervisors have none."""
        return ()


def _host_of(provider_id: str) -> str:
    return provider_id.removeprefix(f"{NAME}://").rpartition("/")[0]


def own_addresses(interfaces: Mapping[str, Any], macs: frozenset[str], pools: Sequence[Pool]) -> Sequence[str]:
    """Return the addresses of a machine's own interfaces, IPv4 first. Pure.

    An agent lists those of pods as well; the neighbour table has addresses of Services, which the machine answers for.
    """
    found = dict[str, None]()
    for interface in interfaces.values():
        if str(interface.get("hwaddr") or "").lower() not in macs:
            continue
        for each in interface.get("addrs") or ():
            address = ip_address(each["addr"])
            if not (address.is_link_local or address.is_loopback or any(pool.holds(str(address)) for pool in pools)):
                found[str(address)] = None
    return sorted(found, key=lambda address: ":" in address)
