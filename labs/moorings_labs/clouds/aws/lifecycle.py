"""The states of an instance, each change of which takes its time. Source: the EC2 User Guide, "Amazon EC2 instance state changes"."""

from __future__ import annotations

from functools import partial
from typing import Any

from moto.ec2.models.instances import Instance

from .account import Account
from .rules import patch

CODES = {"pending": 0, "shutting-down": 32, "stopping": 64}
ENDS = {"pending": "running", "shutting-down": "terminated", "stopping": "stopped"}

patch(Instance, "console")("")
patch(Instance, "launched")(False)  # by the API, not by a test's set-up


def begin(double: Account, instance: Any, state: str) -> dict[str, object]:
    """Put an instance into a passing state, unless it is in that one or past it. Return the change as the API reports it."""
    before = {"Name": instance.state, "Code": instance.state_code}
    if instance.state not in (state, ENDS[state], "terminated"):
        instance.instance_state.name = state
        instance.instance_state.code = CODES[state]
        double.later(double.settle, partial(_finish, instance, state))
    return {"InstanceId": instance.id, "PreviousState": before, "CurrentState": {"Name": instance.state, "Code": instance.state_code}}


def _finish(instance: Any, state: str) -> None:
    """An Elastic IP address stays until the instance is terminated. Any other public address, and the console, last for one boot."""
    if instance.state != state:
        return
    ec2 = instance.ec2_backend
    elastic = [address for address in ec2.addresses if address.eni is instance.nics[0]]
    if state == "pending":
        instance.console = ""
    {"pending": instance.start, "stopping": instance.stop, "shutting-down": instance.terminate}[state]()
    for address in elastic:
        if state == "shutting-down":
            ec2.disassociate_address(address=address.public_ip)
        else:
            instance.nics[0].public_ip = address.public_ip
