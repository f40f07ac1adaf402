"""Which part of a swap's other choice the active gateway has to serve as well. Pure."""

from moorings_core.ports.gateway import Parameters, moves_listeners
from moorings_core.swaps.follower import Assignment


def standby_parameters(assignment: Assignment) -> Parameters | None:
    """Return the parameters of the standby choice if it listens on other nodes or ports."""
    standby = assignment.standby
    if standby is None or standby.backend == "none" or not moves_listeners(assignment.active.parameters, standby.parameters):
        return None
    return standby.parameters
