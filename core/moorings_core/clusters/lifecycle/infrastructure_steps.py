"""The steps of a plan for a cloud's network, firewall, identity and machines. Pure."""

from collections.abc import Sequence
from ipaddress import ip_network

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.config.diff import Change
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.machines import SERVER
from moorings_core.ports.provisioning import CloudResource

from .pools import Launch

METHODS = {"create": Method.CREATE, "update": Method.LIVE, "delete": Method.DELETE}
LOCKOUT_ADVICE = "if that locks you out, correct the file and apply it again"


def resource_step(resource: CloudResource) -> PlanStep:
    """Return the step for a resource of a provisioner's plan."""
    return PlanStep(f"{resource.kind} {resource.name}", resource.detail, METHODS[resource.action])


def launch_step(launch: Launch) -> PlanStep:
    """Return the step that creates or starts a machine."""
    pool = launch.pool
    present_type = (launch.existing and launch.existing.type) or pool.type
    details = ", ".join(filter(None, (present_type, launch.zones[0], "spot" if pool.spot else "")))
    verb = "start " if launch.existing else ""
    change = f"{verb}{' and '.join(pool.roles)} ({details})"
    if SERVER in pool.roles and pool.type and present_type != pool.type:  # nodes are replaced, in a step of their own
        change += f", resized to {pool.type} if possible"
    return PlanStep(f"machine {launch.name}", change, Method.CREATE)


def access_steps(stored: Sequence[str], wanted: Sequence[str]) -> list[PlanStep]:
    """Return the step for `machines.allowFrom`, if it changes."""
    if set(stored) == set(wanted):
        return []
    change = Change("machines.allowFrom", stored, wanted)
    closed = [ObjectName("CIDR", "", cidr) for cidr in stored if not any(_contains(other, cidr) for other in wanted)]
    subject = "access to SSH and the API from all or part of"
    losses = [Loss(LossKind.ROUTE, subject, closed, LOCKOUT_ADVICE)] if closed else []
    return [PlanStep(change.path, change.values, Method.LIVE, losses=losses)]


def _contains(outer: str, inner: str) -> bool:
    whole = ip_network(outer, strict=False)
    part = ip_network(inner, strict=False)
    return part[0] in whole and part[-1] in whole
