"""What target groups and load balancers have in common: tags and attributes."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal

from moorings_cloud.engine.model import Spec

from .client import Api
from .reads import Remembered
from .tags import MANAGED, STACK, Owner, Tags, changes, managed, of_pairs, pairs

Kind = Literal["load_balancer", "target_group", "listener"]
DEFAULTS = {
    "deletion_protection.enabled": "false",
    "load_balancing.cross_zone.enabled": "false",
    "access_logs.s3.enabled": "false",
    "access_logs.s3.bucket": "",
    "access_logs.s3.prefix": "",
    "dns_record.client_routing_policy": "any_availability_zone",
    "zonal_shift.config.enabled": "false",
    "tcp.idle_timeout.seconds": "350",
    "deregistration_delay.timeout_seconds": "300",
    "deregistration_delay.connection_termination.enabled": "false",
    "stickiness.enabled": "false",
    "stickiness.type": "source_ip",
    "preserve_client_ip.enabled": "true",
    "proxy_protocol_v2.enabled": "false",
}
"""What attributes become when users no longer set them. Source: API reference of Elastic Load Balancing; others stay as they are"""


class Balancing:
    """Tags and attributes of Elastic Load Balancing, for one kind of resource."""

    def __init__(self, api: Api, owner: Owner, kind: Kind) -> None:
        self._api, self.owner, self._kind = api, owner, kind
        self._arn = {"load_balancer": "LoadBalancerArn", "target_group": "TargetGroupArn", "listener": "ListenerArn"}[kind]
        self.tags: Remembered[Tags] = Remembered(self._read_tags, batch=20)
        self._attributes: Remembered[Tags] = Remembered(self._read_attributes)

    def owned(self, arns: Sequence[str]) -> dict[str, Tags]:
        """Return the tags of those that are this cluster's."""
        return {arn: tags for arn, tags in self.tags.all(arns).items() if self.owner.owns(tags)}

    def attributes(self, tags: Mapping[str, Tags]) -> dict[str, dict[str, str]]:
        """Return the attributes that this cluster has set. Nothing is asked for the rest."""
        found = self._attributes.all([arn for arn, each in tags.items() if MANAGED + "attributes" in each])
        return {arn: managed("attributes", each, found.get(arn, {})) for arn, each in tags.items()}

    def set_attributes(self, arn: str, wanted: Mapping[str, str], before: Mapping[str, str] | None = None) -> None:
        """Set attributes. before: what was set, and goes back to AWS' default."""
        gone = {key: DEFAULTS[key] for key in (before or {}) if key not in wanted and key in DEFAULTS}
        if wanted or gone:
            changed = pairs({**gone, **wanted})
            self._api.call("elbv2", f"modify_{self._kind}_attributes", **{self._arn: arn, "Attributes": changed})
        self._attributes.drop(arn)

    def attributes_of(self, arn: str, tags: Tags) -> dict[str, str]:
        """Return those of one resource, read anew."""
        if MANAGED + "attributes" not in tags:
            return {}
        return managed("attributes", tags, self._attributes.some([arn], again=[arn]).get(arn, {}))

    def change(self, arn: str, wanted: Spec, before: Spec, kinds: Sequence[str] = ("tags", "attributes")) -> None:
        """Bring attributes and tags up to date, and last what says which of them are this cluster's."""
        if wanted["attributes"] != before["attributes"]:
            self.set_attributes(arn, wanted["attributes"], before["attributes"])
        gone, changed = changes(*({kind: spec[kind] for kind in kinds} for spec in (before, wanted)))
        self.tags.drop(arn)
        if gone:
            self._api.call("elbv2", "remove_tags", ResourceArns=[arn], TagKeys=gone)
        if changed:
            self._api.call("elbv2", "add_tags", ResourceArns=[arn], Tags=pairs(changed))
        self.tags.drop(arn)

    def stack(self, tags: Tags) -> str:
        """Return the stack that a resource was made for."""
        return tags.get(STACK, "")

    def _read_tags(self, arns: Sequence[str]) -> Mapping[str, Tags]:
        found = self._api.call("elbv2", "describe_tags", ResourceArns=list(arns))["TagDescriptions"]
        return {each["ResourceArn"]: of_pairs(each.get("Tags")) for each in found}

    def _read_attributes(self, arns: Sequence[str]) -> Mapping[str, Tags]:
        answer: Mapping[str, Any] = self._api.call("elbv2", f"describe_{self._kind}_attributes", **{self._arn: arns[0]})
        return {arns[0]: of_pairs(answer["Attributes"])}
