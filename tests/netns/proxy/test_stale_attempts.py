"""A connection attempt to an endpoint that has gone does not capture a later connection from the same port."""

import asyncio
import socket

import pytest

from moorings_core.kernel.conntrack import Conntrack
from moorings_core.ports.proxy import ProxySettings
from moorings_proxy.nftables import NftablesProxy
from moorings_testing import until
from moorings_testing.contracts.proxy_world import NODE, VIP, WEB, entry

pytestmark = [pytest.mark.netns, pytest.mark.slow]
SILENT = "10.64.9.9"
OTHER_SILENT = "10.64.9.8"


def attempt(lab, source, address, port, source_port):
    with lab.socket(source, address, socket.SOCK_STREAM) as client:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        client.bind(("", source_port))
        client.settimeout(0.3)
        try:
            client.connect((address, port))
        except OSError:
            return "no answer"
        client.settimeout(10)
        return client.recv(100).decode().split()[0]


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize(("source", "address", "port"), [("p2", VIP, 80), ("world", NODE, 30080)])
async def test_only_attempts_to_a_removed_endpoint_are_forgotten(lab, source, address, port, is_restarted):
    live = lab.pod()[1]
    lab.pod()
    lab.serve("p1")
    lab.run("node", "ip", "route", "add", "10.64.9.0/24", "via", live)  # that pod does not forward
    settings = ProxySettings(("10.64.0.0/16",), ("10.96.0.0/16",), netns=lab.node)
    proxy = NftablesProxy(settings)
    conntrack = Conntrack(lab.node)
    try:
        for number, silent in enumerate((SILENT, OTHER_SILENT)):
            await proxy.sync({WEB: entry(silent)})
            assert await asyncio.to_thread(attempt, lab, source, address, port, 5555 + number) == "no answer"
        assert {flow.reply.source for flow in conntrack.unanswered()} == {SILENT, OTHER_SILENT}
        table = {WEB: entry(live, OTHER_SILENT)}
        if is_restarted:
            await proxy.close()
            proxy = NftablesProxy(settings)
            await proxy.sync(table)
        else:
            await proxy.change(table)
        await proxy.flush_conntrack(table)
        await until(lambda: len(conntrack.unanswered()) < 2, "an attempt is deleted")
        assert [flow.reply.source for flow in conntrack.unanswered()] == [OTHER_SILENT]
        await proxy.change({WEB: entry(live)})
        assert await asyncio.to_thread(attempt, lab, source, address, port, 5556) == "no answer", (
            "without a sweep, the port follows its attempt"
        )
        assert await asyncio.to_thread(attempt, lab, source, address, port, 5555) == "p1"
    finally:
        conntrack.close()
        await proxy.close()
