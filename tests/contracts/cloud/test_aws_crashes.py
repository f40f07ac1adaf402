"""The provider of AWS ends before and after calls, and the next one goes on."""

from __future__ import annotations

import os

from tests.cloud_doubles.crash_search import CrashSearch
from tests.gates.rotation import offset
from tests.unit.cloud.aws_objects import port, service

from moorings_cloud.aws import network_load_balancer
from moorings_labs.clouds.aws import AwsDouble

from .aws_account import Account, Cluster, clients_for

EVERY = int(os.environ.get("MOORINGS_EVERY_CRASH", "17"))
"""1 tries all crashes, which takes minutes"""
SERVICE = service(port(80), port(53, "UDP"), loadBalancerSourceRanges=["10.0.0.0/8"], annotations={"aws-load-balancer-proxy-protocol": "*"})


class Lives:
    """An account in which one process follows another."""

    def __init__(self, double):
        self.double = double
        self.account = Account(double, clients_for(double))
        for each in self.account.clients.values():  # making others for each proxy would take longer than all the rest
            each.meta.events.register("before-call", self._by_proxy)

    def _by_proxy(self, params, **_):
        params["url"] = params["url"].replace(self.double.url, self.proxy)

    async def prepare(self):
        self.account.machines = self.double.add_instances(["node-0", "node-1"])
        self.account.parameters["vpc"] = self.double.ec2.default_vpc.id

    async def live(self, url, *services):
        """Be a whole process: read what exists and bring it to what is wanted."""
        self.proxy = url
        cluster = Cluster(self.account)
        try:
            await cluster.start()
            await (cluster.serve(*services) if services else cluster.remove(SERVICE))
        finally:
            cluster.close()


async def test_a_crash_anywhere_leaves_nothing_behind(monkeypatch):
    name_of = network_load_balancer.name_of  # each new account has another VPC, and names depend on its id

    def same(*words, facts, limit):
        return name_of(*words, facts=[each for each in facts if not str(each).startswith("vpc-")], limit=limit)

    monkeypatch.setattr(network_load_balancer, "name_of", same)
    with AwsDouble() as double:
        lives = Lives(double)
        search = CrashSearch(double, lambda url: lives.live(url, SERVICE), lives.live, prepare=lives.prepare, every=EVERY, offset=offset())
        report = await search.run()
    assert report.wrong == []
    assert report.crashes >= 4
    assert report.leftovers == 0
