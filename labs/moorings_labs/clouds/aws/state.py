"""What exists in the double, told so that two runs can be compared: by name, without ids and times."""

from __future__ import annotations

from typing import Any

from .account import Account
from .balancers import forwarded


def describe(double: Account) -> dict[str, Any]:
    """Return everything but instances, their root volumes, and what a new account has."""
    ec2, elb = double.ec2, double.elb
    names = _names(double)

    def tags(resource: Any) -> dict[str, str]:
        return {each["key"]: each["value"] for each in resource.get_tags()}

    def elb_tags(arn: str) -> dict[str, str]:
        return dict(elb.tagging_service.get_tag_dict_for_resource(arn))

    found = _Found()
    for each in elb.load_balancers.values():
        zones = sorted(subnet.availability_zone for subnet in each.subnets)
        listeners = {f"{one.protocol} {one.port}": [names.get(arn, "gone") for arn in forwarded(one)] for one in each.listeners.values()}
        groups = sorted(names.get(one, "gone") for one in each.security_groups)
        facts = {"scheme": each.scheme, "zones": zones, "groups": groups, "listeners": listeners, "attributes": dict(each.attrs)}
        found[f"load balancer {each.name}"] = {**facts, "tags": elb_tags(each.arn)}
    for each in elb.target_groups.values():
        targets = sorted((names.get(one["Id"], one["Id"]), int(one["Port"])) for one in each.targets.values())
        check = (each.health_check_protocol, str(each.health_check_port), each.health_check_path)
        facts = {"protocol": each.protocol, "port": each.port, "check": check, "targets": targets, "attributes": dict(each.attributes)}
        found[f"target group {each.name}"] = {**facts, "tags": elb_tags(each.arn)}
    for each in [one for groups in ec2.groups.values() for one in groups.values() if not one.is_default or one.ingress_rules]:
        rules = [_rule(one, names) for one in each.ingress_rules]
        found[f"security group {each.name}"] = {"rules": sorted(rules), "tags": tags(each)}
    roots = {block.volume_id for one in _instances(double) for block in one.block_device_mapping.values() if block.delete_on_termination}
    for each in [one for one in ec2.volumes.values() if one.id not in roots]:
        holders = sorted(names[one.instance.id] for one in each.attachments)
        facts = {"size": each.size, "type": each.volume_type, "zone": each.availability_zone, "attached": holders}
        found[f"volume {names[each.id]}"] = {**facts, "tags": tags(each)}
    for each in ec2.snapshots.values():
        found[f"snapshot {names[each.id]}"] = {"tags": tags(each)}
    for each in [one for one in ec2.enis.values() if one.ipv4_prefixes or one.ipv6_prefixes]:
        found[f"prefixes {names.get(each.instance.id)}"] = sorted(
            next(iter(one.values())) for one in (*each.ipv4_prefixes, *each.ipv6_prefixes)
        )
    for table in ec2.route_tables.values():
        for each in [one for one in table.routes if not one.local and (one.instance or one.interface)]:
            target = each.instance or each.interface.instance
            found[f"route {each.destination_cidr_block}"] = names.get(target.id) if target else None
    return dict(found)


class _Found(dict[str, Any]):
    """A second thing of one name is told beside the first."""

    def __setitem__(self, name: str, facts: Any) -> None:
        while name in self:
            name += " again"
        super().__setitem__(name, facts)


def _names(double: Account) -> dict[str, str]:
    """Return names that are the same in each run for ids: the resource's own, else its tags."""
    ec2, elb = double.ec2, double.elb
    found = {each.arn: each.name for each in elb.target_groups.values()}
    found |= {one.id: one.name for groups in ec2.groups.values() for one in groups.values()}
    for each in (*ec2.volumes.values(), *ec2.snapshots.values(), *_instances(double)):
        tags = {tag["key"]: tag["value"] for tag in each.get_tags()}
        found[each.id] = tags.get("CSIVolumeName") or tags.get("Name") or str(sorted(tags.items()))
    return found


def _instances(double: Account) -> list[Any]:
    return [each for reservation in double.ec2.reservations.values() for each in reservation.instances]


def _rule(rule: Any, names: dict[str, str]) -> str:
    ranges = [next(iter(each.values())) for each in ([rule.ip_range] if rule.ip_range else [])]
    group = names.get((rule.source_group or {}).get("GroupId", ""), "")
    return f"{rule.ip_protocol} {rule.from_port}-{rule.to_port} {''.join(ranges)}{group}"
