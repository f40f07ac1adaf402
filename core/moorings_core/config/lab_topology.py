"""The fields of the section `lab` that describe its network. Racks and sites are written out as switches, routers and links."""

from __future__ import annotations

import itertools
import re
from collections.abc import Mapping
from dataclasses import replace
from ipaddress import ip_network
from typing import Any, NamedTuple, TypeVar

from moorings_core.base import limits
from moorings_core.ports.cluster import LabConfig, LabNode
from moorings_core.ports.links import LinkProperties
from moorings_core.ports.topology import MAIN_SWITCH, LabLink, LabRouter, LabSwitch, TopologyConfig

from . import lab_network, link_properties
from .yaml_reader import Cursor, Parser, boolean, choice, integer, list_of, name, record, schema_of, text, with_schema

T = TypeVar("T")
Fields = dict[str, tuple[str, Parser[Any]]]
BORDER = "border"
"""The router that joins spines and sites to the main switch"""
BORDER_ASN = 65000
LEAF_ASNS = 65000
SPINE_ASNS = 65100
ROUTER_ASNS = 65200
"""The Nth leaf, spine or entry of `routers` has this number plus N. All are private: RFC 6996"""


class _Racks(NamedTuple):
    racks: int = 0
    spines: int = 2
    nodes: int = 0
    routing: str = "bgp"
    link: LinkProperties = LinkProperties()


class _Site(NamedTuple):
    name: str
    nat: bool = False
    link: LinkProperties = LinkProperties()


class _Router(NamedTuple):
    name: str
    switches: tuple[str, ...] = ()
    routing: str = ""
    asn: int = 0


def with_topology(lab: LabConfig, values: Mapping[str, Any], default_nodes: tuple[LabNode, ...]) -> LabConfig:
    """Return a lab with the parsed values of FIELDS. default_nodes: those of a file that names none, the server first."""
    racks: _Racks = values.get("racks", _Racks(spines=0))
    parts = [_of_racks(racks), *map(_of_site, values.get("sites", ()))]
    own_switches: tuple[LabSwitch, ...] = values.get("switches", ())
    switches = [
        *([switch for switch in own_switches if switch.name == MAIN_SWITCH] or [LabSwitch(MAIN_SWITCH)]),
        *(switch for part in parts for switch in part.switches),
        *(switch for switch in own_switches if switch.name != MAIN_SWITCH),
    ]
    routers = [router for part in parts for router in part.routers]
    if routers:
        routers.insert(0, LabRouter(BORDER, (MAIN_SWITCH,), BORDER_ASN if routers[0].asn else 0))
    for number, router in enumerate(values.get("routers", ()), 1):
        routers.append(LabRouter(router.name, router.switches, router.asn or (ROUTER_ASNS + number if router.routing == "bgp" else 0)))
    links = {frozenset(link.between): link for part in parts for link in part.links}
    for link in values.get("links", ()):
        links[frozenset(link.between)] = replace(links.get(frozenset(link.between), link), properties=link.properties)
    nodes = lab.nodes or (default_nodes[:1] if racks.nodes else default_nodes)
    topology = TopologyConfig(tuple(switches), tuple(routers), tuple(links.values()), values.get("ipv6", False))
    return replace(lab, nodes=(*nodes, *_rack_nodes(racks, lab), *values.get("hosts", ())), topology=topology)


def _of_racks(racks: _Racks) -> TopologyConfig:
    def asn(number: int) -> int:
        return number if racks.routing == "bgp" else 0

    switches = tuple(LabSwitch(f"rack-{n}", rack=f"rack-{n}") for n in range(1, racks.racks + 1))
    spines = [LabRouter(f"spine-{n}", asn=asn(SPINE_ASNS + n)) for n in range(1, racks.spines + 1)]
    leaves = [LabRouter(f"leaf-{n}", (switch.name,), asn(LEAF_ASNS + n), rack=switch.rack) for n, switch in enumerate(switches, 1)]
    links = (LabLink((leaf, spine.name), racks.link) for leaf in (BORDER, *(leaf.name for leaf in leaves)) for spine in spines)
    return TopologyConfig(switches, (*spines, *leaves), tuple(links))


def _of_site(site: _Site) -> TopologyConfig:
    router = LabRouter(f"{site.name}-router", (site.name,), nat=site.nat, site=site.name)
    return TopologyConfig((LabSwitch(site.name, site=site.name),), (router,), (LabLink((router.name, BORDER), site.link),))


def _rack_nodes(racks: _Racks, lab: LabConfig) -> list[LabNode]:
    taken = {node.name for node in lab.nodes}
    names = (f"node-{number}" for number in itertools.count(1) if f"node-{number}" not in taken)
    return [LabNode(next(names), switches=(f"rack-{n}",)) for n in range(1, racks.racks + 1) for _ in range(racks.nodes)]


def _requiring(field: str, parser: Parser[T]) -> Parser[T]:
    def parse(cursor: Cursor) -> T:
        if field not in cursor.fields() or cursor.fields()[field].is_empty():
            raise cursor.fail(f"expected a field {field}")
        return parser(cursor)

    return with_schema(parse, schema_of(parser) | {"required": [field]})


def _at_most(limit: int, parser: Parser[T]) -> Parser[tuple[T, ...]]:
    def parse(cursor: Cursor) -> tuple[T, ...]:
        if len(cursor.items()) > limit:
            raise cursor.fail(f"expected at most {limit} entries, got {len(cursor.items())}")
        return list_of(parser)(cursor)

    return with_schema(parse, schema_of(list_of(parser)) | {"maxItems": limit})


def _switch_names(cursor: Cursor) -> tuple[str, ...]:
    names = _NAMES(cursor)
    if not names or len(set(names)) < len(names):
        raise cursor.fail("expected one switch or more, each once")
    return names


def _between(cursor: Cursor) -> tuple[str, ...]:
    names = list_of(text)(cursor)
    if len(names) != 2 or names[0] == names[1]:
        raise cursor.fail("expected two different devices, such as [leaf-1, spine-1]")
    return names


def _link(cursor: Cursor) -> LabLink:
    values = _LINK(cursor)
    return LabLink(values.pop("between"), link_properties.checked(cursor, LinkProperties(**values)))


def _router(cursor: Cursor) -> _Router:
    router = _ROUTER(cursor)
    if router.asn and router.routing == "static":
        raise cursor.fail("a router with static routes has no AS number: leave out asn, or write `routing: bgp`")
    return router


def _bridge(cursor: Cursor) -> str:
    if not re.fullmatch(r"[\w.-]{1,15}", text(cursor), re.ASCII):
        raise cursor.fail(f"expected the name of a bridge of this machine, of at most 15 characters, got {cursor.describe()}")
    return text(cursor)


def _subnet(cursor: Cursor) -> str:
    cidr: str = lab_network.FIELDS["subnet"][1](cursor)
    if ip_network(cidr).prefixlen != 24:
        raise cursor.fail(f"expected a /24, got {cidr}")
    return cidr


def _host(**values: Any) -> LabNode:
    return LabNode(roles=(), **values)


_NAMES = _at_most(limits.MAX_LAB_SWITCHES_OF_DEVICE, name)
_NAME: Fields = {"name": ("name", name)}
_SWITCHES: Fields = {"switches": ("switches", with_schema(_switch_names, schema_of(_NAMES)))}
_PROPERTIES: Fields = {"link": ("link", link_properties.link_properties)}
_ROUTING: Fields = {"routing": ("routing", choice("static", "bgp"))}
_BETWEEN: Fields = {"between": ("between", with_schema(_between, schema_of(list_of(text))))}
_LINK: Parser[dict[str, Any]] = _requiring("between", record(dict, {**_BETWEEN, **link_properties.FIELDS}))
_ROUTER = _requiring("name", record(_Router, _NAME | _SWITCHES | _ROUTING | {"asn": ("asn", integer(1, (1 << 32) - 2))}))
_SITE = _requiring("name", record(_Site, _NAME | _PROPERTIES | {"nat": ("nat", boolean)}))
_SWITCH: Fields = {"bridge": ("bridge", with_schema(_bridge, schema_of(text))), "subnet": ("subnet", with_schema(_subnet, schema_of(text)))}
_RACKS: Fields = {
    "count": ("racks", integer(1, limits.MAX_LAB_RACKS)),
    "spines": ("spines", integer(1, limits.MAX_LAB_SPINES)),
    "nodes": ("nodes", integer(0, 1000)),
}
NODE_FIELDS = _SWITCHES | _PROPERTIES
FIELDS: Fields = {
    "racks": ("racks", _requiring("count", record(_Racks, _RACKS | _ROUTING | _PROPERTIES))),
    "sites": ("sites", _at_most(limits.MAX_LAB_SWITCHES, _SITE)),
    "switches": ("switches", _at_most(limits.MAX_LAB_SWITCHES, _requiring("name", record(LabSwitch, _NAME | _SWITCH)))),
    "routers": ("routers", _at_most(limits.MAX_LAB_ROUTERS, with_schema(_router, schema_of(_ROUTER)))),
    "links": ("links", _at_most(limits.MAX_LAB_LINKS, with_schema(_link, schema_of(_LINK)))),
    "hosts": ("hosts", list_of(_requiring("name", record(_host, _NAME | NODE_FIELDS)))),
    "ipv6": ("ipv6", boolean),
}
