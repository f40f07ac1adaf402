"""Target groups with their targets: instances, at a node port."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, ResourceNotFound
from moorings_cloud.engine.members import MemberChange
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType

from .client import Api
from .elb_attributes import Balancing
from .errors import completing
from .reads import Remembered
from .tags import Owner, managed, pairs

CHUNK = 100
"""Targets in one call, as upstream's provider has it"""


class TargetGroups(ResourceType):
    """Target groups by their names, which are unique in a region."""

    mutable = frozenset({"health", "attributes", "targets", "tags"})

    def __init__(self, api: Api, owner: Owner) -> None:
        self._api, self._common = api, Balancing(api, owner, "target_group")
        self._targets: Remembered[set[str]] = Remembered(self._read_targets)

    def list(self) -> Sequence[Observed]:
        """Return this cluster's groups. The targets of each are read once, later those of one a minute."""
        found = {each["TargetGroupArn"]: each for each in self._api.items("elbv2", "describe_target_groups", "TargetGroups", PageSize=400)}
        tags = self._common.owned(list(found))
        targets, attributes = self._targets.all(tags), self._common.attributes(tags)
        return [self._observed(found[arn], tags[arn], targets[arn], attributes[arn]) for arn in tags if arn in targets]

    def find(self, name: str) -> Observed | None:
        """Return a group by its name, read anew."""
        try:
            (found,) = self._api.call("elbv2", "describe_target_groups", Names=[name])["TargetGroups"]
        except ResourceNotFound:
            return None
        arn = found["TargetGroupArn"]
        tags = self._common.tags.some([arn], again=[arn]).get(arn, {})
        if not self._common.owner.owns(tags):
            return self._observed(found, tags, [], {}, owned=False)
        targets = self._targets.some([arn], again=[arn])
        return self._observed(found, tags, targets.get(arn, []), self._common.attributes_of(arn, tags))

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a group, then register its targets."""
        spec = resource.spec
        kinds = {kind: spec[kind] for kind in ("tags", "attributes")}
        tags = self._common.owner.tags(resource, kinds)
        (made,) = self._api.call(
            "elbv2",
            "create_target_group",
            Name=resource.name,
            Protocol=spec["protocol"],
            Port=spec["port"],
            VpcId=spec["vpc"],
            TargetType="instance",
            IpAddressType=spec["ipType"],
            Tags=pairs(tags),
            **_health_parameters(spec["health"]),
        )["TargetGroups"]
        arn = made["TargetGroupArn"]
        self._common.tags.put(arn, tags)
        with completing(resource.name):
            self._common.set_attributes(arn, spec["attributes"])
            self._register(arn, spec["targets"], ())
        return Observed(resource.type, resource.name, resource.stack, spec, {"id": arn})

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Change a group. Health checks change in place: targets stay healthy until the new check says otherwise."""
        arn, wanted = observed.outputs["id"], resource.spec
        if "health" in fields:
            self._api.call("elbv2", "modify_target_group", TargetGroupArn=arn, **_health_parameters(wanted["health"]))
        if "tags" in fields or "attributes" in fields:
            self._common.change(arn, wanted, observed.spec)
        if "targets" in fields:
            self._register(arn, wanted["targets"], observed.spec["targets"])
        return Observed(resource.type, resource.name, resource.stack, {**observed.spec, **wanted}, observed.outputs)

    def change_members(self, name: str, outputs: Mapping[str, str], change: MemberChange, token: str) -> None:
        """Register and deregister some targets."""
        arn = outputs["id"]
        try:
            self._change(arn, change.added, change.removed)
        except CloudError:
            self._targets.drop(arn)
            raise
        self._targets.edit(arn, lambda known: known.update(change.added))
        self._targets.edit(arn, lambda known: known.difference_update(change.removed))

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a group. Raises ResourceInUse while a listener refers to it."""
        self._api.call("elbv2", "delete_target_group", TargetGroupArn=observed.outputs["id"])

    def _register(self, arn: str, wanted: Sequence[str], before: Sequence[str]) -> None:
        self._targets.drop(arn)
        self._change(arn, set(wanted) - set(before), set(before) - set(wanted))
        self._targets.put(arn, set(wanted))

    def _change(self, arn: str, added: Iterable[str], removed: Iterable[str]) -> None:
        """Add targets, then remove others. Machines that don't run can't be added: they are named once the rest is done."""
        refused = [each for chunk in _chunks(added) for each in self._add(arn, chunk)]
        for chunk in _chunks(removed):
            self._remove(arn, chunk)
        if refused:
            raise CloudError(f"instances that are not running can't receive traffic: {', '.join(refused)}")

    def _add(self, arn: str, targets: Sequence[str]) -> Sequence[str]:
        """Register targets and return those that AWS refuses: one of them fails the call for all."""
        try:
            self._api.call("elbv2", "register_targets", TargetGroupArn=arn, Targets=[{"Id": each} for each in targets])
            return ()
        except InvalidConfiguration as error:
            refused = sorted(set(re.findall(r"i-[0-9a-f]+", str(error))) & set(targets))
            if not refused:
                raise
        rest = [each for each in targets if each not in refused]
        return [*refused, *(self._add(arn, rest) if rest else ())]

    def _remove(self, arn: str, targets: Sequence[str]) -> None:
        """Deregister targets. Those of machines that are gone may have left by themselves."""
        try:
            self._api.call("elbv2", "deregister_targets", TargetGroupArn=arn, Targets=[{"Id": each} for each in targets])
        except InvalidConfiguration:
            there = self._read_targets([arn])[arn]
            left = [each for each in targets if each in there]
            if left:
                self._api.call("elbv2", "deregister_targets", TargetGroupArn=arn, Targets=[{"Id": each} for each in left])

    def _read_targets(self, arns: Sequence[str]) -> Mapping[str, set[str]]:
        answer = self._api.call("elbv2", "describe_target_health", TargetGroupArn=arns[0])["TargetHealthDescriptions"]
        leaving = {"Target.DeregistrationInProgress", "Target.NotRegistered"}
        kept = [each["Target"]["Id"] for each in answer if each["TargetHealth"].get("Reason") not in leaving]
        return {arns[0]: set(kept)}

    def _observed(
        self, given: Mapping[str, Any], tags: Mapping[str, str], targets: Iterable[str], attributes: Mapping[str, str], owned: bool = True
    ) -> Observed:
        spec = {
            "protocol": given.get("Protocol", ""),
            "port": given.get("Port", 0),
            "vpc": given.get("VpcId", ""),
            "ipType": given.get("IpAddressType", "ipv4"),
            "health": _health_of(given),
            "attributes": attributes,
            "targets": sorted(targets),
            "tags": managed("tags", tags, tags),
        }
        outputs = {"id": given["TargetGroupArn"]}
        return Observed("target-group", given["TargetGroupName"], self._common.stack(tags), spec, outputs, owned)


def _health_parameters(health: Mapping[str, Any]) -> dict[str, Any]:
    http = {"HealthCheckPath": health["path"], "Matcher": {"HttpCode": health["codes"]}} if health["protocol"] != "TCP" else {}
    return {
        "HealthCheckProtocol": health["protocol"],
        "HealthCheckPort": health["port"],
        "HealthCheckIntervalSeconds": health["interval"],
        "HealthCheckTimeoutSeconds": health["timeout"],
        "HealthyThresholdCount": health["healthy"],
        "UnhealthyThresholdCount": health["unhealthy"],
        **http,
    }


def _health_of(given: Mapping[str, Any]) -> dict[str, Any]:
    tcp = given.get("HealthCheckProtocol") == "TCP"
    return {
        "protocol": given.get("HealthCheckProtocol", ""),
        "port": given.get("HealthCheckPort", ""),
        "path": "" if tcp else given.get("HealthCheckPath", ""),
        "codes": "" if tcp else (given.get("Matcher") or {}).get("HttpCode", ""),
        "interval": given.get("HealthCheckIntervalSeconds", 0),
        "timeout": given.get("HealthCheckTimeoutSeconds", 0),
        "healthy": given.get("HealthyThresholdCount", 0),
        "unhealthy": given.get("UnhealthyThresholdCount", 0),
    }


def _chunks(targets: Iterable[str]) -> list[list[str]]:
    found = sorted(targets)
    return [found[start : start + CHUNK] for start in range(0, len(found), CHUNK)]
