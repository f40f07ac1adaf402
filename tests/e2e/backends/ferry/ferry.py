"""A network backend that somebody else wrote: it knows moorings' ports and the `ip` command, and nothing more.

It carries pod traffic by plain routes with a routing protocol of its own number.
"""

import asyncio
import json
from collections.abc import Sequence
from typing import Any

from moorings_cni.backend import Backend
from moorings_core.ports.network import NetworkError, Peer, Transport
from moorings_core.ports.node import NodeContext

PROTOCOL, FAMILIES = "99", ("-4", "-6")


class Ferry(Transport):
    """A `ports.network.Transport`."""

    name = "ferry"

    def overhead(self, addresses: Sequence[str]) -> int:
        return 0

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        links = json.loads(await ip("-j", "address"))
        if not {a["local"] for link in links for a in link.get("addr_info", ())} & set(own.addresses):
            raise NetworkError(f"no interface of this node has one of its addresses: {', '.join(own.addresses)}")

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        wanted = {
            cidr: address for peer in peers for cidr in peer.pod_cidrs for address in peer.addresses if (":" in address) == (":" in cidr)
        }
        for cidr, address in wanted.items():
            await ip("route", "replace", cidr, "via", address, "proto", PROTOCOL)
        for family in FAMILIES:
            for route in json.loads(await ip("-j", family, "route", "show", "proto", PROTOCOL)):
                if route["dst"] not in wanted:
                    await ip(family, "route", "del", route["dst"], "proto", PROTOCOL)

    async def withdraw(self) -> None:
        for family in FAMILIES:
            await ip(family, "route", "flush", "proto", PROTOCOL)


async def ip(*words: str) -> str:
    process = await asyncio.create_subprocess_exec("ip", *words, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE)
    output, error = await asyncio.wait_for(process.communicate(), 10)
    if process.returncode:
        raise OSError(f"ip {' '.join(words)}: {error.decode()}")
    return output.decode() or "[]"


def transport(context: NodeContext, parameters: dict[str, Any]) -> Ferry:
    return Ferry()


backend = Backend(transport)
