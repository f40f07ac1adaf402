"""The double of AWS as a lab's `Cloud`."""

from collections.abc import Callable, Mapping, Sequence
from ipaddress import IPv4Network

from moorings_cloud.aws.permissions import policy
from moorings_labs.clouds.aws import ADMINISTRATOR_KEY, CREATOR_KEY, SECRET, AwsDouble
from moorings_labs.clouds.aws.account import LIMITS
from moorings_labs.node.platform_commands import HOME

from . import aws_state
from .cloud_state import EVERYONE, CloudFaults, CloudState, Instance, Probe

SPOT_PAUSE_SECONDS = 120
"""Until EC2 has capacity for an interrupted Spot Instance again"""
REFUSALS = {"zones_down": "zone", "limits": "quota"}


class Aws:
    """parameters: see `cluster_file.parameters`."""

    def __init__(self, parameters: Mapping[str, str], listen: tuple[str, int]) -> None:
        self._cluster_name = parameters.get("clusterName", "")
        self._pod_ranges = [{"CidrIp": parameters["podCIDR"]}] if "podCIDR" in parameters else []
        self.double = AwsDouble(parameters["region"], listen=listen)
        self.double.lock.acquire()  # the double listens from the start, but must not answer before it has its state
        self.double.__enter__()
        self.zones: Sequence[str] = sorted(self.double.ec2.get_default_subnets())
        self.quotas: Sequence[str] = sorted(LIMITS)

    def serve(self, on_change: Callable[[], object]) -> None:
        """Start to answer. Call it in the thread that created this object."""
        self.double.on_change = on_change
        self.double.lock.release()

    def dump(self) -> bytes:
        """Return the state."""
        return self.double.dump()

    def restore(self, content: bytes) -> None:
        """Replace the state."""
        self.double.restore(content)

    def set_up(self, subnet: str) -> Mapping[str, str]:
        """In an empty account the user has the documented policy, and EBS encrypts by default."""
        if subnet:
            self._create_vpc(subnet)
        else:
            self.double.ec2.enable_ebs_encryption_by_default()
        keys = {"default": ADMINISTRATOR_KEY if subnet else CREATOR_KEY, "owner": ADMINISTRATOR_KEY}
        settings = f"aws_secret_access_key = {SECRET}\nregion = {self.double.region}"
        profiles = "".join(f"[{name}]\naws_access_key_id = {key}\n{settings}\n" for name, key in keys.items())
        return {f"{HOME}/.aws/credentials": profiles}

    def _create_vpc(self, cidr: str) -> None:
        """The lab's nodes have neighbouring addresses whatever their zone, so each zone's subnet has the whole range."""
        ec2 = self.double.ec2
        vpc = ec2.create_vpc(cidr)
        gateway = ec2.create_internet_gateway()
        ec2.attach_internet_gateway(gateway.id, vpc.id)
        ec2.create_route(ec2.describe_route_tables(filters={"vpc-id": [vpc.id]})[0].id, EVERYONE, gateway_id=gateway.id)
        tags = {f"kubernetes.io/cluster/{self._cluster_name}": "shared", "kubernetes.io/role/elb": "1"}
        parts = IPv4Network(cidr).subnets(new_prefix=28)
        for subnet in [ec2.create_subnet(vpc.id, str(part), availability_zone=zone) for zone, part in zip(self.zones, parts, strict=False)]:
            subnet.cidr_block = cidr
            subnet.cidr = IPv4Network(cidr)
            subnet.add_tags(tags)
        group = ec2.get_default_security_group(vpc.id)
        ec2.authorize_security_group_ingress(
            group.id, "-1", None, None, self._pod_ranges, source_groups=[{"GroupId": group.id}], vpc_id=vpc.id
        )

    def add_node(self, name: str, address: str, zone: str, *, is_server: bool) -> None:
        """Only servers have a role."""
        with self.double.lock:
            subnets = [subnet for subnet in self.double.ec2.describe_subnets() if not subnet.default_for_az]
            subnet = next(subnet for subnet in subnets if subnet.availability_zone == zone)
            self.double.add_instance(name, subnet.id, address=address, policy=policy("server") if is_server else "")

    def remove(self, instance: Instance) -> None:
        """Terminate an instance."""
        with self.double.lock:
            self.double.ec2.terminate_instances([instance.id])
            self.double.on_change()

    def preempt(self, instance: Instance) -> None:
        """An instance with a persistent Spot request stops for a while; any other is terminated."""
        self.double.preempt(instance.id, SPOT_PAUSE_SECONDS)

    def publish_host_key(self, instance: Instance, key: str) -> None:
        """Write it to the console."""
        self.double.publish_host_keys(instance.id, [key])

    def report_health(self, healthy: Mapping[Probe, bool]) -> None:
        """Let DescribeTargetHealth show the results."""
        state = self.state()
        ids = {instance.nic.ip: instance.id for instance in state.instances}
        passing = {
            (ids.get(probe.machine), frontend.port) for frontend in state.frontends for probe in frontend.backends if healthy.get(probe)
        }
        self.double.healthy = lambda instance, port: (instance, port) in passing

    def set_faults(self, faults: CloudFaults) -> None:
        """Replace the faults, and make the changes that are due."""
        with self.double.lock:
            self.double.zones_down = set(faults.zones_down)
            self.double.limits = {**LIMITS, **faults.quotas}
            self.double.denied = set(faults.denied)
            self.double.throttled = faults.throttled
            self.double.pass_time(0)

    def refusals(self) -> Mapping[str, int]:
        """Return the counters."""
        return {REFUSALS.get(name, name): count for name, count in list(self.double.refusals.items())}

    def state(self) -> CloudState:
        """Return what exists now."""
        return aws_state.read(self.double)

    def resources(self) -> list[str]:
        """Return names such as "security group web"."""
        return sorted(self.double.state())
