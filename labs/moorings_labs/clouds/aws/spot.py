"""Spot requests. A persistent one launches another instance when its own is terminated, until it is cancelled.

Sources: the EC2 User Guide, "Spot Instance request states", "Behavior of Spot Instance interruptions" and "Manage your Spot Instances".
Only EC2 starts an instance that it has stopped, and the instances that a request launches later have no tags.
"""

from __future__ import annotations

import secrets
from dataclasses import dataclass
from typing import Any

from moto.core.responses import ActionResult
from moto.ec2.models.instances import Instance

from .account import Account
from .lifecycle import begin
from .rules import Call, patch, refuse, rule

patch(Instance, "spot")(None)
patch(Instance, "instance_lifecycle")(property(lambda instance: instance.lifecycle))
patch(Instance, "spot_instance_request_id")(property(lambda instance: instance.spot and instance.spot.id))


@dataclass
class SpotRequest:
    """resumes_at: when EC2 has capacity again for an instance that it has stopped, by the double's clock."""

    id: str
    instance: Any
    tags: dict[str, str]
    persistent: bool
    cancelled: bool = False
    resumes_at: float | None = None

    @property
    def state(self) -> str:
        """The state as the API reports it."""
        if self.cancelled:
            return "cancelled"
        return {"stopped": "disabled", "terminated": "open" if self.persistent else "closed"}.get(self.instance.state, "active")

    def get_tags(self) -> list[dict[str, str]]:
        """Return the tags as moto's resources do."""
        return [{"key": key, "value": value} for key, value in self.tags.items()]


def is_persistent(call: Call) -> bool:
    """Whether a launch asks for a persistent request. Refuses a behaviour that does not fit the type."""
    options = call.get("InstanceMarketOptions", {}).get("SpotOptions", {})
    persistent = bool(options.get("SpotInstanceType") == "persistent")
    stops = options.get("InstanceInterruptionBehavior", "terminate") != "terminate"
    refuse(persistent != stops, "InvalidParameterCombination", "Persistent requests stop their instances, one-time ones terminate them")
    return persistent


def add_request(double: Account, instance: Any, tags: dict[str, str], *, persistent: bool) -> None:
    """Give a new instance its request."""
    instance.spot = SpotRequest(f"sir-{secrets.token_hex(4)}", instance, tags, persistent)
    double.spot_requests[instance.spot.id] = instance.spot


def interrupt(double: Account, instance: Any, seconds: float) -> None:
    """Take an instance's capacity away for some seconds: it stops if its request is persistent, else it is terminated."""
    if instance.spot and instance.spot.state == "active" and instance.spot.persistent:
        instance.spot.resumes_at = double.now + seconds
        begin(double, instance, "stopping")
    else:
        begin(double, instance, "shutting-down")


def fulfil(double: Account) -> bool:
    """Start or launch instances for the requests that wait for capacity, and return whether there were any."""
    changed = False
    for request in double.spot_requests.values():
        old = request.instance
        if old.availability_zone in double.zones_down:
            continue
        if request.state == "disabled" and request.resumes_at is not None and request.resumes_at <= double.now:
            request.resumes_at = None
            begin(double, old, "pending")
            changed = True
        elif request.state == "open" and double.resource(old.subnet_id):
            request.instance = double.ec2.run_instances(
                old.image_id, 1, old.user_data, [], security_group_ids=old.security_groups, instance_type=old.instance_type,
                is_instance_type_default=True, region_name=double.region, subnet_id=old.subnet_id, instance_market_options="spot",
            ).instances[0]  # fmt: skip
            request.instance.spot = request
            request.instance.launched = True
            request.instance.nics[0].delete_on_termination = True
            changed = True
    return changed


@rule("ec2.DescribeSpotInstanceRequests")
def describe_requests(call: Call) -> ActionResult:
    """Filter by state and tags."""
    listed = []
    for request in call.double.spot_requests.values():
        values = {"state": request.state, **{f"tag:{key}": value for key, value in request.tags.items()}}
        if all(values.get(wanted["Name"]) in wanted["Values"] for wanted in call.get("Filters", [])):
            tags = [{"Key": key, "Value": value} for key, value in request.tags.items()]
            listed.append({"SpotInstanceRequestId": request.id, "State": request.state, "InstanceId": request.instance.id, "Tags": tags})
    return ActionResult({"SpotInstanceRequests": listed})


@rule("ec2.CancelSpotInstanceRequests")
def cancel_requests(call: Call) -> ActionResult:
    """A running instance stays, a stopped one is terminated."""
    names = call.get("SpotInstanceRequestIds", [])
    for name in names:
        request = call.double.spot_requests.get(name)
        refuse(request is None, "InvalidSpotInstanceRequestID.NotFound", f"The spot instance request ID '{name}' does not exist")
        assert request is not None
        request.cancelled = True
        if request.instance.state == "stopped":
            begin(call.double, request.instance, "shutting-down")
    return ActionResult({"CancelledSpotInstanceRequests": [{"SpotInstanceRequestId": name, "State": "cancelled"} for name in names]})
