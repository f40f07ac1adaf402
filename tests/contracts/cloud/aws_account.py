"""An account of AWS on loopback with some machines, and a cluster that is served by the provider of AWS."""

from __future__ import annotations

import threading

from moorings_cloud.aws import create_provider
from moorings_cloud.aws.client import make_client
from moorings_cloud.engine.intents import NoIntents
from moorings_cloud.engine.provider import ClusterView
from moorings_cloud.engine.stacks import Stacks


class Account:
    """A new account of the double, whose machines are in its default VPC. clients: of `clients_for`, since making them takes long."""

    def __init__(self, double, clients, machines=2):
        double.reset()
        self.double, self.clients = double, clients
        self.ec2, self.elb = clients["owner ec2"], clients["owner elbv2"]
        self.machines = double.add_instances([f"node-{n}" for n in range(machines)])
        self.empty = double.state()
        self.parameters = {
            "region": double.region,
            "endpoint": double.url,
            "vpc": double.ec2.default_vpc.id,
            "clusterName": "test",
            "podRanges": ["10.64.0.0/16"],
        }

    def nodes(self, machines=None):
        """Return a Node for each machine."""
        return [
            {"metadata": {"name": each}, "spec": {"providerID": f"aws:///eu-central-1a/{each}", "podCIDRs": [f"10.64.{n}.0/24"]}}
            for n, each in enumerate(self.machines if machines is None else machines)
        ]

    def left(self):
        """Return the names of what was made since."""
        found = self.double.state()
        return sorted(name for name, facts in found.items() if self.empty.get(name) != facts)


def clients_for(double):
    """Return the provider's clients, which have the documented policy of a server, and those of the account's owner."""
    owners = {f"owner {name}": double.client(name) for name in ("ec2", "elbv2")}
    return {name: make_client(name, double.region, double.url) for name in ("ec2", "elbv2")} | owners


class Killed(BaseException):
    """Stands for the end of the process."""


class Cluster:
    """A provider with its stacks. calls: the operations that were called; before, after: called with each, and may raise.

    Once one raises Killed, nothing more is called.
    """

    def __init__(self, account, uid="uid-1", **parameters):
        self.account, self.uid, self.calls = account, uid, []
        self.before = self.after = lambda operation: None
        self.provider = create_provider({**account.parameters, **parameters}, cluster=uid)
        self._call, self.provider.api.call = self.provider.api.call, self._noted
        self.provider.api._clients = account.clients
        self._running, self._ended, self.dead = 0, threading.Condition(), False
        self.stacks = Stacks(self.provider, NoIntents())

    def _noted(self, service, operation, **parameters):
        if self.dead:
            raise Killed
        with self._ended:
            self._running += 1
        try:
            self.before(operation)
            self.calls.append(operation)
            answer = self._call(service, operation, **parameters)
            self.after(operation)
            return answer
        except Killed:
            self.dead = True
            raise
        finally:
            with self._ended:
                self._running -= 1
                self._ended.notify_all()

    @property
    def writes(self):
        """The operations that change something."""
        return [each for each in self.calls if not each.startswith("describe")]

    async def start(self):
        """Read what exists."""
        await self.stacks.start()
        self.facts = await self.stacks.call(self.provider.read_facts)
        return self

    def view(self, nodes=None):
        """Return the cluster as load balancers are built from it."""
        return ClusterView(self.uid, "test", self.account.nodes() if nodes is None else nodes, self.facts)

    async def serve(self, *services, nodes=None):
        """Bring the load balancers of some Services up to date, and return the addresses of the last one."""
        view, ingress = self.view(nodes), []
        await self.stacks.apply("cluster", self.provider.shared(services, view))
        for service in services:
            observed = await self.stacks.apply(stack_of(service), self.provider.load_balancer(service, view))
            ingress = self.provider.ingress(service, observed)
        return ingress

    async def remove(self, *services):
        """Delete the load balancers of all Services."""
        for service in services:
            await self.stacks.apply(stack_of(service), [])
        await self.stacks.apply("cluster", [])

    def close(self):
        """End the threads, and wait for calls under way."""
        self.stacks.close()
        with self._ended:
            assert self._ended.wait_for(lambda: not self._running, 30)


def stack_of(service):
    """Return the name of a Service's stack."""
    return "{namespace}/{name}".format(**service["metadata"])
