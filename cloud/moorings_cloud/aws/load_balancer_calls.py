"""Network load balancers with their listeners."""

from collections.abc import Mapping, Sequence
from threading import Lock
from typing import Any

from moorings_cloud.engine.errors import CloudError, ResourceExists, ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource, Spec
from moorings_cloud.engine.provider import ResourceType
from moorings_core.base.log import get_logger

from .client import Api
from .elb_attributes import Balancing
from .errors import completing
from .listener_calls import Listeners
from .network_load_balancer import GENERATED_NAME
from .tags import Owner, managed, pairs

log = get_logger(__name__)
SUBNET_FIELDS = {"allocation": "AllocationId", "ipv4": "PrivateIPv4Address", "ipv6": "IPv6Address"}
PRIVATE_LINK = "EnforceSecurityGroupInboundRulesOnPrivateLinkTraffic"
KINDS = ("tags", "attributes", "listeners")


class LoadBalancers(ResourceType):
    """Load balancers by their names, which are unique in a region.

    group_names: the names of this cluster's security groups by id; nodes_group: the name of the shared one that lets nobody in.
    """

    mutable = frozenset({"ipType", "subnets", "addresses", "securityGroups", "privateLinkRules", "listeners", "attributes", "tags"})

    def __init__(self, api: Api, owner: Owner, group_names: Mapping[str, str], nodes_group: str) -> None:
        self._api, self._groups, self._nodes_group = api, group_names, nodes_group
        self._common = Balancing(api, owner, "load_balancer")
        self._listeners = Listeners(api)
        self._naming = Lock()

    def list(self) -> Sequence[Observed]:
        """Return this cluster's load balancers. The listeners of each are read once, later those of one a minute."""
        answer = self._api.items("elbv2", "describe_load_balancers", "LoadBalancers", PageSize=400)
        found = {each["LoadBalancerArn"]: each for each in answer if each.get("Type", "network") == "network"}
        tags = self._common.owned(list(found))
        listeners, attributes = self._listeners.all(tags), self._common.attributes(tags)
        return [self._observed(found[arn], tags[arn], listeners[arn], attributes[arn]) for arn in tags if arn in listeners]

    def find(self, name: str) -> Observed | None:
        """Return a load balancer by its name, read anew."""
        try:
            found = self._api.call("elbv2", "describe_load_balancers", Names=[name])["LoadBalancers"][0]
        except ResourceNotFound:
            return None
        arn = found["LoadBalancerArn"]
        tags = self._common.tags.some([arn], again=[arn]).get(arn, {})
        if not self._common.owner.owns(tags):
            return self._observed(found, tags, {}, {}, owned=False)
        return self._observed(found, tags, self._listeners.read_again(arn, tags), self._common.attributes_of(arn, tags))

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a load balancer and its listeners. It has its DNS name at once, and serves some minutes later."""
        if GENERATED_NAME.fullmatch(resource.name):
            return self._create(resource)
        with self._naming:  # two Services may ask for one name at the same time
            if self.find(resource.name) is not None:
                raise ResourceExists(f"there is a load balancer {resource.name}")  # AWS would return it as if it were made by this call
            return self._create(resource)

    def _create(self, resource: Resource) -> Observed:
        spec = resource.spec
        managed_keys = {"tags": spec["tags"], "attributes": spec["attributes"], "listeners": listener_keys(spec)}
        tags = self._common.owner.tags(resource, managed_keys)
        (made,) = self._api.call(
            "elbv2",
            "create_load_balancer",
            Name=resource.name,
            Type="network",
            Scheme=spec["scheme"],
            IpAddressType=spec["ipType"],
            SecurityGroups=sorted(spec["securityGroups"].values()),
            Tags=pairs(tags),
            **_subnet_parameters(spec),
        )["LoadBalancers"]
        arn = made["LoadBalancerArn"]
        self._common.tags.put(arn, tags)
        with completing(resource.name):
            if spec["privateLinkRules"] != "on":
                self._set_groups(arn, spec)
            self._common.set_attributes(arn, spec["attributes"])
            self._listeners.change(arn, spec["listeners"], {}, self._common.owner.tags(resource, {}))
        return Observed(resource.type, resource.name, resource.stack, spec, _outputs(made))

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Change a load balancer in place; what AWS can't change, such as the addresses of zones that it has, it says itself."""
        arn, wanted = observed.outputs["id"], resource.spec
        if {"subnets", "addresses"} & set(fields):
            self._api.call("elbv2", "set_subnets", LoadBalancerArn=arn, IpAddressType=wanted["ipType"], **_subnet_parameters(wanted))
        elif "ipType" in fields:
            self._api.call("elbv2", "set_ip_address_type", LoadBalancerArn=arn, IpAddressType=wanted["ipType"])
        if {"securityGroups", "privateLinkRules"} & set(fields):
            self._set_groups(arn, wanted)
        if "listeners" in fields:
            self._listeners.change(arn, wanted["listeners"], observed.spec["listeners"], self._common.owner.tags(resource, {}))
        if {"tags", "attributes", "listeners"} & set(fields):
            self._common.change(arn, _with_listeners(wanted), _with_listeners(observed.spec), KINDS)
        return Observed(resource.type, resource.name, resource.stack, {**observed.spec, **wanted}, observed.outputs)

    def _set_groups(self, arn: str, spec: Spec) -> None:
        groups, rules = sorted(spec["securityGroups"].values()), {PRIVATE_LINK: spec["privateLinkRules"]}
        self._api.call("elbv2", "set_security_groups", LoadBalancerArn=arn, SecurityGroups=groups, **rules)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a load balancer with its listeners. Protection against deletion holds where the Service's annotations ask for it."""
        arn, protected = observed.outputs["id"], observed.spec["attributes"].get("deletion_protection.enabled") == "true"
        if not protected:
            self._release_groups(arn, observed.spec["securityGroups"])
        try:
            self._api.call("elbv2", "delete_load_balancer", LoadBalancerArn=arn)
        except CloudError as error:
            if protected or "OperationNotPermitted" not in str(error):
                raise
            self._common.set_attributes(arn, {"deletion_protection.enabled": "false"})
            self._api.call("elbv2", "delete_load_balancer", LoadBalancerArn=arn)

    def _release_groups(self, arn: str, groups: Mapping[str, str]) -> None:
        """Leave only a shared group: a deleted load balancer keeps its groups for minutes, and its Service would wait for its own."""
        if self._nodes_group in groups and len(groups) > 1:
            try:
                self._api.call("elbv2", "set_security_groups", LoadBalancerArn=arn, SecurityGroups=[groups[self._nodes_group]])
            except ResourceNotFound:
                raise
            except CloudError as error:
                log.info("security groups stay until the load balancer is gone", load_balancer=arn, error=str(error))

    def _observed(
        self,
        given: Mapping[str, Any],
        tags: Mapping[str, str],
        listeners: Mapping[str, Any],
        attributes: Mapping[str, str],
        owned: bool = True,
    ) -> Observed:
        zones = given.get("AvailabilityZones") or ()
        spec = {
            "scheme": given.get("Scheme", ""),
            "ipType": given.get("IpAddressType", "ipv4"),
            "subnets": sorted(each["SubnetId"] for each in zones),
            "addresses": _addresses(zones),
            "privateLinkRules": given.get(PRIVATE_LINK) or "on",
            "securityGroups": {self._groups.get(each, each): each for each in given.get("SecurityGroups") or ()},
            "listeners": listeners,
            "attributes": attributes,
            "tags": managed("tags", tags, tags),
        }
        created = given.get("CreatedTime")
        at = created.timestamp() if created is not None else None
        return Observed("load-balancer", given["LoadBalancerName"], self._common.stack(tags), spec, _outputs(given), owned, at)


def listener_keys(spec: Spec) -> dict[str, str]:
    """Return the attributes of listeners that are set, by "PORT KEY"."""
    return {f"{port} {key}": value for port, each in spec["listeners"].items() for key, value in each["attributes"].items()}


def _with_listeners(spec: Spec) -> Spec:
    return {"tags": spec["tags"], "attributes": spec["attributes"], "listeners": listener_keys(spec)}


def _outputs(given: Mapping[str, Any]) -> dict[str, str]:
    state = str((given.get("State") or {}).get("Code", ""))
    return {"id": given["LoadBalancerArn"], "address": given.get("DNSName", ""), "state": state}


def _subnet_parameters(spec: Spec) -> dict[str, Any]:
    addresses = spec.get("addresses")
    if not addresses:
        return {"Subnets": spec["subnets"]}
    named = {subnet: {SUBNET_FIELDS[kind]: each for kind, each in found.items()} for subnet, found in addresses.items()}
    return {"SubnetMappings": [{"SubnetId": subnet, **named.get(subnet, {})} for subnet in spec["subnets"]]}


def _addresses(zones: Sequence[Mapping[str, Any]]) -> dict[str, dict[str, str]]:
    found = {}
    for zone in zones:
        given = zone.get("LoadBalancerAddresses") or ()
        kept = {kind: one[field] for one in given for kind, field in SUBNET_FIELDS.items() if one.get(field)}
        if kept:
            found[zone["SubnetId"]] = kept
    return found
