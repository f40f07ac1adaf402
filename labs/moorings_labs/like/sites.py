"""Sites beside a lab's cloud: their nodes are no instances, and reach the cloud at its external addresses."""

from dataclasses import dataclass

from moorings_core.ports.topology import MAIN_SWITCH
from moorings_labs.lab import Lab


@dataclass(frozen=True, slots=True)
class Internet:
    """border: the address of the router to the sites. ranges: the addresses that the sites have there."""

    border: str = ""
    ranges: tuple[str, ...] = ()


NO_SITES = Internet()


def internet_of(lab: Lab) -> Internet:
    """Return how a cloud sees the lab's sites. The /24s after the first are those of their switches and WAN links."""
    topology = lab.config.lab.topology
    if not topology.routers:
        return NO_SITES
    ranges = tuple(f"{lab.layout.address(0, index)}/24" for index in range(1, len(topology.switches) + 1))
    return Internet(lab.topology.address(topology.routers[0].name), ranges)


def is_in_cloud(lab: Lab, node: str) -> bool:
    """Whether a machine is on the cloud's network."""
    return lab.plan(node).node.switches[0] == MAIN_SWITCH
