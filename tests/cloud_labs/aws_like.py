"""A lab on the double of AWS: network load balancers, whose target groups are node ports."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Self

from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.aws.balancers import forwarded
from moorings_labs.layout import FIRST_NODE, Layout

from .fabric import Check, Fabric, Frontend, Permission

FIRST_ADDRESS = "198.19.0."
ANY = ("-1", -1)


class AwsLike:
    """The double with the lab's nodes as its instances: nodes are called by their addresses, as machines of AWS are."""

    name, backend, storage = "aws-like", "aws", "aws"
    environment: Mapping[str, str] = {"AWS_ACCESS_KEY_ID": "AKIAIOSFODNN7EXAMPLE", "AWS_SECRET_ACCESS_KEY": "secret"}

    def __init__(self, layout: Layout, count: int = 2) -> None:
        self.double, self._layout, self._count = AwsDouble(), layout, count
        self.nodes: dict[str, str] = {}
        self._machines: dict[str, str] = {}
        self._addresses: dict[str, str] = {}

    def __enter__(self) -> Self:
        self.double.__enter__()
        for number, name in enumerate(self.double.add_instances([f"node-{each + 1}" for each in range(self._count)]), 1):
            self._machines[name] = address = self._layout.address(FIRST_NODE + number)
            self.nodes[f"ip-{address.replace('.', '-')}"] = address
            port = self.double.ec2.get_instance(name).nics[0]
            port.private_ip_address = port.private_ip_addresses[0]["PrivateIpAddress"] = address
        return self

    def __exit__(self, *_: object) -> None:
        self.double.__exit__(None, None, None)

    @property
    def url(self) -> str:
        """The API on loopback."""
        return self.double.url

    def parameters(self, endpoint: str) -> dict[str, str]:
        """Return `cloud.parameters` for a lab that reaches the API at an endpoint."""
        return {"region": self.double.region, "vpc": self.double.ec2.default_vpc.id, "endpoint": endpoint}

    def address(self, ingress: Mapping[str, str]) -> str:
        """Return the address that clients use, as the name server of AWS does: one for each load balancer."""
        return self._addresses.setdefault(ingress["hostname"], f"{FIRST_ADDRESS}{len(self._addresses) + 1}")

    def left(self) -> list[str]:
        """Return what exists beside the machines and the routes to their pods."""
        return [name for name in self.double.state() if not name.startswith("route ")]

    def disks(self) -> dict[str, int]:
        """Return the bytes of each disk that machines have, by the name of its device."""
        with self.double.lock:
            roots = {
                block.volume_id for each in self._instances() for block in each.block_device_mapping.values() if block.delete_on_termination
            }
            attached = [each for each in self.double.ec2.volumes.values() if each.attachments and each.id not in roots]
            return {f"nvme-Amazon_Elastic_Block_Store_{each.id.replace('-', '')}": int(each.size) << 30 for each in attached}

    def fabric(self) -> Fabric:
        """Return the network as the API describes it."""
        with self.double.lock:
            ready = [each for each in self.double.elb.load_balancers.values() if each.state == "active"]
            frontends = tuple(found for each in ready for found in self._frontends(each))
            permissions = tuple(found for each in ready for found in self._permissions(each))
            return Fabric(frontends, permissions, dict(self._routes()))

    def _instances(self) -> list[Any]:
        return [each for reservation in self.double.ec2.reservations.values() for each in reservation.instances]

    def _routes(self) -> Iterator[tuple[str, str]]:
        for table in self.double.ec2.route_tables.values():
            for each in table.routes:
                machine = each.instance or (each.interface and each.interface.instance)
                if machine and machine.id in self._machines:
                    yield each.destination_cidr_block, self._machines[machine.id]

    def _frontends(self, balancer: Any) -> Iterator[Frontend]:
        address = self.address({"hostname": balancer.dns_name})
        for listener in balancer.listeners.values():
            for group in [self.double.elb.target_groups[arn] for arn in forwarded(listener)]:
                protocol, port = group.protocol.lower(), int(group.port)
                nodes = [each for each in group.targets if each in self._machines and self._lets_in(each, balancer, protocol, port)]
                asked = port if group.health_check_port == "traffic-port" else int(group.health_check_port)
                blocked = not any(self._lets_in(each, balancer, "tcp", asked) for each in group.targets)
                check = Check(asked, (group.health_check_path or "") if group.health_check_protocol == "HTTP" else "", blocked)
                keeps = str(group.attributes.get("preserve_client_ip.enabled", "true")) == "true"
                ports, found = (int(listener.port), int(listener.port)), tuple(sorted(self._machines[each] for each in nodes))
                yield Frontend(address, found, check, protocol, ports, port, keeps)

    def _permissions(self, balancer: Any) -> Iterator[Permission]:
        """Yield what the load balancer's own security groups let in."""
        address = self.address({"hostname": balancer.dns_name})
        for rule in self._rules(balancer.security_groups):
            if rule.ip_range and "CidrIp" in rule.ip_range and rule.ip_protocol in ("tcp", "udp", "-1"):
                protocol, ports = _matched(rule)
                yield Permission((rule.ip_range["CidrIp"],), protocol, ports, (address,))

    def _lets_in(self, instance: str, balancer: Any, protocol: str, port: int) -> bool:
        """Whether a machine's security groups let a load balancer reach a port."""
        groups = [each.id for each in self.double.ec2.get_instance(instance).nics[0].group_set]
        for rule in self._rules(groups):
            allowed, (first, last) = _matched(rule)
            source = (rule.source_group or {}).get("GroupId")
            if source in balancer.security_groups and allowed in ("", protocol) and first <= port <= last:
                return True
        return False

    def _rules(self, groups: list[str]) -> list[Any]:
        return [rule for each in groups for rule in self.double.ec2.get_security_group_from_id(each).ingress_rules]


def _matched(rule: Any) -> tuple[str, tuple[int, int]]:
    """Return protocol and ports of a rule."""
    if rule.ip_protocol == "-1":
        return "", (1, 65535)
    return rule.ip_protocol, (int(rule.from_port), int(rule.to_port))
