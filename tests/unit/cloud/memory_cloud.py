"""A cloud in memory, a whole Provider: it keeps what it is given, and fails when it is told to.

Load balancers have a "balancer" each, and share the "group" of all nodes; those with externalTrafficPolicy Local have a group of their own.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable
from dataclasses import replace

from moorings_cloud import controller
from moorings_cloud.engine.errors import InvalidConfiguration, QuotaExceeded, ResourceExists, ResourceInUse, ResourceNotFound
from moorings_cloud.engine.model import Observed, Reference, Resource
from moorings_cloud.engine.provider import Instance, Provider, Quota, ResourceType
from moorings_core.ports.parameters import Declaration, Parameter

OWNER = "cluster-1"
CLASS = "moorings.dev/memory"
WRONG = "memory/wrong"
"""An annotation that makes a Service one that can't be built"""


class MemoryType(ResourceType):
    """Resources of one type. fail: called before and after each change with (verb, name, "before" or "after"), and may raise."""

    def __init__(self, cloud, name, mutable=()):
        self.cloud, self.name, self.mutable = cloud, name, frozenset(mutable)

    def list(self):
        self.cloud.calls.append(("list", self.name, ""))
        return [each for key, each in list(self.cloud.resources.items()) if key.type == self.name and each.owned]

    def find(self, name):
        self.cloud.calls.append(("find", self.name, name))
        return next((each for key, each in list(self.cloud.resources.items()) if key == (self.name, name)), None)

    def create(self, resource, token):
        with self.cloud.call("create", resource.key):
            if resource.key in self.cloud.resources:
                raise ResourceExists(f"{resource.key} exists")
            if resource.type == "balancer" and self.cloud.count("balancer") >= self.cloud.most:
                raise QuotaExceeded(f"{self.cloud.most} of {self.cloud.most} balancers")
            made = Observed(resource.type, resource.name, resource.stack, resource.spec, self.cloud.outputs(resource.type))
            self.cloud.resources[resource.key] = made
        return made

    def update(self, resource, observed, fields, token):
        with self.cloud.call("update", resource.key):
            if resource.key not in self.cloud.resources:
                raise ResourceNotFound(f"{resource.key} is gone")
            before = self.cloud.resources[resource.key]
            made = replace(before, spec={**before.spec, **{name: resource.spec[name] for name in fields}})
            self.cloud.resources[resource.key] = made
        return made

    def delete(self, observed, token):
        with self.cloud.call("delete", observed.key):
            mine = observed.outputs["id"]
            for each in list(self.cloud.resources.values()) if self.name != "route" else ():  # nothing refers to a route
                if mine in each.spec.values():
                    raise ResourceInUse(f"{observed.key} is used by {each.key}")
            if self.cloud.resources.pop(observed.key, None) is None:
                raise ResourceNotFound(f"{observed.key} is gone")


class MemoryCloud(Provider):
    """Types: "group" (mutable: members), "balancer" (mutable: group, ports), which refers to a group, and "route" (mutable: node)."""

    load_balancer_class = CLASS

    def __init__(self, name="memory", network="198.18"):
        self.name, self.network = name, network
        self.resources, self.calls = {}, []
        self.fail: Callable[[str, str, str], None] = lambda verb, name, when: None
        self.settled, self.built = [], []
        self.facts = "one zone"
        self.machines: list[Instance] = []
        self.most = 10_000
        """The quota of balancers"""
        self.serves = True
        """Whether new balancers have addresses"""
        self._numbers = itertools.count(1)
        self.types = {
            "group": MemoryType(self, "group", ["members"]),
            "balancer": MemoryType(self, "balancer", ["group", "ports"]),
            "route": MemoryType(self, "route", ["node"]),
        }

    def outputs(self, kind):
        number = next(self._numbers)
        return {"id": f"{kind}:{number}"} | ({"address": f"{self.network}.{number >> 8}.{number & 255}"} if kind == "balancer" else {})

    def call(self, verb, key):
        return _Call(self, verb, key)

    def settle(self, intents):
        self.settled += intents

    def read_facts(self):
        self.calls.append(("facts", "", ""))
        return self.facts

    def load_balancer(self, service, view):
        metadata, spec = service["metadata"], service["spec"]
        stack, name = f"{metadata['namespace']}/{metadata['name']}", f"{metadata['name']}-{metadata['uid'][:8]}"
        self.built.append(stack)
        if WRONG in (metadata.get("annotations") or {}):
            raise InvalidConfiguration(f"annotation {WRONG}: take it away")
        ports = [port["port"] for port in spec["ports"]]
        if spec.get("externalTrafficPolicy") != "Local":
            return [Resource("balancer", name, stack, {"group": Reference("group", "nodes"), "ports": ports})]
        return [
            Resource("balancer", name, stack, {"group": Reference("group", name), "ports": ports}),
            Resource("group", name, stack, {"members": _ids(view.nodes)}),
        ]

    def shared(self, services, view):
        if WRONG in str([service["metadata"].get("annotations") for service in services]):
            raise KeyError(WRONG)
        return [Resource("group", "nodes", "cluster", {"members": _ids(view.nodes)})] if services else []

    def sharing_key(self, service):
        return str(service["metadata"].get("annotations") or {})

    def routes(self, nodes, view):
        return [
            Resource("route", f"{node['metadata']['name']}-{number}", "routes", {"node": node["spec"]["providerID"], "range": cidr})
            for node in nodes
            for number, cidr in enumerate(node["spec"]["podCIDRs"])
        ]

    def ingress(self, service, observed):
        return [{"ip": each.outputs["address"]} for each in observed if each.type == "balancer" and self.serves]

    def warnings(self, service):
        return [f"{name} has no effect here" for name in service["metadata"].get("annotations") or {} if name.startswith("other/")]

    def instances(self):
        self.calls.append(("instances", "", ""))
        return list(self.machines)

    def quotas(self):
        return [Quota("balancers", self.most, self.count("balancer"), "global")]

    def count(self, kind):
        return sum(key.type == kind for key in list(self.resources))

    @property
    def writes(self):
        return [(verb, name) for verb, _, name in self.calls if verb in ("create", "update", "delete")]


class IncrementalCloud(MemoryCloud):
    """Has the optional methods for single nodes, too."""

    def instances_of(self, provider_ids, names):
        self.calls.append(("lookup", "", ""))
        return [each for each in self.machines if each.provider_id in provider_ids or each.names.intersection(names)]


def _ids(nodes):
    return [node["spec"]["providerID"] for node in nodes]


def create(context, parameters):
    """Make it a backend, for the contract of clouds: parameters has the MemoryCloud as "cloud"."""
    declared = Declaration([Parameter("cloud", "a MemoryCloud", "the cloud", required=True), Parameter("size", "number", "", check=_size)])
    return controller.create(context, parameters, lambda parameters, *, cluster: parameters["cloud"], declared)


def _size(value):
    return "" if isinstance(value, int) else "expected a number"


class _Call:
    def __init__(self, cloud, verb, key):
        self.cloud, self.verb, self.key = cloud, verb, key

    def __enter__(self):
        self.cloud.calls.append((self.verb, *self.key))
        self.cloud.fail(self.verb, self.key.name, "before")

    def __exit__(self, kind, error, trace):
        if error is None:
            self.cloud.fail(self.verb, self.key.name, "after")
