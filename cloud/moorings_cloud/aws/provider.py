"""The provider of AWS for the engine and the controllers."""

import time
from collections.abc import Collection, Hashable, Mapping, Sequence
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.intents import Intent
from moorings_cloud.engine.model import Observed, Resource, ResourceKey
from moorings_cloud.engine.provider import ClusterView, Instance, Provider, Quota, ResourceType
from moorings_core.ports.objects import Object

from .access import LBC_CLASS, closed_balancers
from .annotations import warnings
from .client import Api
from .facts import Facts
from .instances import instance_id, instance_of
from .load_balancer_calls import LoadBalancers
from .network import Network
from .network_load_balancer import facts_in, load_balancer
from .prefixes import Prefixes
from .routes import Mode, Routes, node_routes
from .security_groups import NodeAccess, SecurityGroups
from .shared_access import group_name, needs, shared
from .tags import Owner
from .target_groups import TargetGroups

NODE_PORTS = (30000, 32767)
SETTLE_SECONDS = 2.0
"""How long a request of a process that has ended may still take effect: AWS carries out at once what it has received"""


class AwsProvider(Provider):
    """AWS in one region and VPC. parameters: as `parameters.AWS` declares them; cluster: UID of the namespace kube-system."""

    name = "aws"

    def __init__(self, parameters: Mapping[str, Any], *, cluster: str) -> None:
        self._parameters = parameters
        self.cluster_name = str(parameters.get("clusterName") or "kubernetes")
        self.load_balancer_class = str(parameters.get("loadBalancerClass") or LBC_CLASS)
        first, last = parameters.get("nodePorts") or NODE_PORTS
        self._node_ports = (int(first), int(last))
        self.api = Api(str(parameters.get("region") or ""), str(parameters.get("endpoint") or ""))
        self.network = Network(self.api, self.cluster_name, str(parameters.get("vpc") or ""))
        owner = Owner(cluster, self.cluster_name)
        ranges = list(parameters.get("podRanges") or ())
        groups = SecurityGroups(self.api, self.network, owner)
        self.types: Mapping[str, ResourceType] = {
            "security-group": groups,
            "node-access": NodeAccess(self.api, self.network, owner, groups.names),
            "target-group": TargetGroups(self.api, owner),
            "load-balancer": LoadBalancers(self.api, owner, groups.names, group_name(self.cluster_name, cluster, "nodes")),
            "route": Routes(self.api, self.network, self.cluster_name, ranges if self.mode == "auto" else ()),
            "prefixes": Prefixes(self.api, self.network, ranges if self.mode == "prefixes" else ()),
        }

    @property
    def mode(self) -> Mode:
        """How the VPC reaches pods."""
        given = self._parameters.get("routes", "auto")
        return "prefixes" if given == "prefixes" else "auto" if given in ("auto", True) else "none"

    def read_facts(self) -> Facts:
        """Return the VPC's subnets, groups, machines and route tables."""
        return self.network.facts()

    def load_balancer(self, service: Object, view: ClusterView) -> Sequence[Resource]:
        """Return the resources of a Service. Raises InvalidConfiguration."""
        return load_balancer(service, self._named(view), self._parameters.get("subnets") or (), self._parameters.get("tags"))

    def closure(self, service: Object, observed: Sequence[Observed], view: ClusterView) -> Mapping[ResourceKey, Resource | None]:
        """Return the load balancers that admit clients that the Service excludes, with a security group that admits nobody."""
        return {resource.key: resource for resource in closed_balancers(service, observed, self._named(view))}

    def shared(self, services: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return the groups that load balancers share, and what these may reach on nodes."""
        return shared(services, self._named(view), facts_in(view), self._node_ports) if services else ()

    def sharing_key(self, service: Object) -> Hashable:
        """Return what a Service needs of the shared groups: most Services have the same few ports."""
        return needs(service, self._node_ports)

    def node_kind(self, node: Object, view: ClusterView) -> Hashable:
        """Return a node's security groups: one of them has to let load balancers in."""
        machine = facts_in(view).machines.get(instance_id(node))
        return tuple(machine.groups) if machine else None

    def lacks_machine(self, node: Object, view: ClusterView) -> bool:
        """Whether a node's instance was launched after the facts were read."""
        return instance_id(node) not in facts_in(view).machines

    def routes(self, nodes: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return the routes to the pods of nodes."""
        if self.mode != "none" and not self._parameters.get("podRanges"):
            raise InvalidConfiguration("the cluster's pod ranges are not known, so its routes can't be identified")
        return node_routes(nodes, facts_in(view), self.cluster_name, self.mode)

    def ingress(self, service: Object, observed: Sequence[Observed]) -> Sequence[Object]:
        """Return the load balancer's name: its addresses change. It can be looked up some minutes after it was made."""
        found = sorted((each for each in observed if each.type == "load-balancer"), key=lambda each: each.created or time.time())
        return [{"hostname": found[-1].outputs["address"]}] if found and found[-1].outputs.get("address") else []

    def warnings(self, service: Object) -> Sequence[str]:
        """Return what a Service asks for and does not get."""
        return warnings(service)

    def instances(self) -> Sequence[Instance]:
        """Return the VPC's machines that are not terminated."""
        zones = self.network.zones.get()
        return [instance_of(each, zones) for each in self.network.instances.get()]

    def instances_of(self, provider_ids: Sequence[str], names: Sequence[str]) -> Sequence[Instance]:
        """Return some machines by the filters `instance-id` and `private-dns-name`. Source: DescribeInstances in botocore's model."""
        ids = [each.rpartition("/")[2] for each in provider_ids] + [name.partition(".")[0] for name in names]
        found = self.network.instances_with("instance-id", [each for each in ids if each.startswith("i-")])
        found += self.network.instances_with("private-dns-name", [*names, *(f"{name}.*" for name in names if "." not in name)])
        zones = self.network.zones.get()
        return [instance_of(each, zones) for each in found]

    def instances_at(self, addresses: Sequence[str]) -> Sequence[Instance]:
        """Return some machines by the filter `private-ip-address`."""
        zones = self.network.zones.get()
        return [instance_of(instance, zones) for instance in self.network.instances_with("private-ip-address", addresses)]

    def existing(self, provider_ids: Sequence[str]) -> Collection[str]:
        """Return those of these machines that are not terminated, in whichever VPC of the region."""
        by_id = {each.rpartition("/")[2]: each for each in provider_ids}
        return {by_id[each] for each in self.network.existing(list(by_id))}

    def start_machine(self, provider_id: str) -> None:
        """Start a stopped instance. Raises CloudError: NoCapacity for an interrupted Spot instance, which only EC2 can start again."""
        self.api.call("ec2", "start_instances", InstanceIds=[provider_id.rpartition("/")[2]])
        self.network.instances.changed()

    def settle(self, intents: Sequence[Intent]) -> None:
        """Wait until requests of an earlier process have taken effect."""
        time.sleep(SETTLE_SECONDS)

    def quotas(self) -> Sequence[Quota]:
        """Return how many load balancers and target groups the account may have in the region, and has."""
        limits = {each["Name"]: float(each["Max"]) for each in self.api.items("elbv2", "describe_account_limits", "Limits")}
        used = {
            "network-load-balancers": sum(
                each.get("Type") == "network" for each in self.api.items("elbv2", "describe_load_balancers", "LoadBalancers")
            ),
            "target-groups": sum(1 for _ in self.api.items("elbv2", "describe_target_groups", "TargetGroups")),
        }
        return [Quota(name, limits[name], used[name], self.api.resolved_region) for name in used if name in limits]

    def _named(self, view: ClusterView) -> ClusterView:
        """Return a view with the name that AWS' tags have."""
        return ClusterView(view.cluster, self.cluster_name, view.nodes, view.facts)
