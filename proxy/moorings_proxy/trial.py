"""Serves one Service that uses every kind of rule, to show that a kernel takes them. See `Declaration.trial`."""

from contextlib import closing

from moorings_core.kernel.ipvs import Ipvs
from moorings_core.kernel.nftables import Commands, connect, wire
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ProxySettings, ServiceEntry, ServicePort

from .ipvs.proxier import IpvsFamilyTable
from .ipvs.ruleset import IpvsRuleset
from .nftables.family_table import FamilyTable
from .nftables.ruleset import Ruleset

SETTINGS = ProxySettings(pod_cidrs=("10.244.0.0/16",), service_cidrs=("10.96.0.0/16",))
PORTS = (
    ServicePort("TCP", 80, 30080, endpoints=(Endpoint("10.244.0.2", 80), Endpoint("10.244.1.2", 80))),
    ServicePort("TCP", 81, 30081),
)
SERVICES = {
    Key("trial", "plain"): ServiceEntry(PORTS, ("10.96.0.2",), load_balancer_ips=("192.0.2.1",), source_ranges=("192.0.2.0/24",)),
    Key("trial", "sticky"): ServiceEntry((ServicePort("TCP", 80, endpoints=PORTS[0].endpoints),), ("10.96.0.3",), affinity=60),
}


def nftables_rules() -> None:
    """Raises ProxyError. The agent writes the table of IPv6 also in a cluster without it."""
    with closing(connect()) as connection, closing(Commands()) as commands:
        for family in (wire.IPV4, wire.IPV6):
            FamilyTable(Ruleset(family), SETTINGS, connection, commands).sync(SERVICES)


def ipvs_rules() -> None:
    """Raises ProxyError, IpvsMissing."""
    with closing(connect()) as connection, closing(Commands()) as commands, closing(Ipvs()) as ipvs:
        for family in (wire.IPV4, wire.IPV6):
            IpvsFamilyTable(IpvsRuleset(family), SETTINGS, connection, commands, ipvs).sync(SERVICES)
