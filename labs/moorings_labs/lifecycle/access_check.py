"""Doctor's check that this machine reaches the lab of a cluster file: the one that runs already, or else the one that `up` would create."""

from functools import partial
from ipaddress import IPv4Network
from pathlib import Path

from moorings_core.base import file_lock
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_labs import layout as layouts
from moorings_labs.access import link_trial, reachability
from moorings_labs.host import doctor
from moorings_labs.lab import Lab, read_lab
from moorings_labs.networking import network
from moorings_labs.node import node_processes

from . import preflight


def of(config: ClusterConfig) -> doctor.Check:
    """Return the check. It comes last, because it adds a link to the machine for a moment."""
    return doctor.Check("access", partial(_problem, config), "labs behind this firewall and these routes", needed=True, is_last=True)


def _problem(config: ClusterConfig) -> str:
    if reason := doctor.lacking_rights():
        return reason
    try:
        existing = _existing_state(config)
        if existing and _is_in_use(lab := read_lab(existing.name)):
            reachability.require_route(lab)
            reachability.require_unfiltered(lab)
            return ""
        state = existing or preflight.choose(config.name, config, network.used())
        with file_lock.exclusive(Path("/proc/self/ns/net")):  # two commands would use the same addresses
            return link_trial.problem(state.block, config)
    except MooringsError as error:
        return str(error)
    except OSError as error:
        return f"it can't be checked: {error}"


def _existing_state(config: ClusterConfig) -> layouts.State | None:
    """`up --name` may have given the file's lab another name. Then it has the file's subnet."""
    own_range = [IPv4Network(config.lab.subnet)] if config.lab.subnet else []
    in_range = (state for state in layouts.all_labs() if state.block in own_range)
    return layouts.load(config.name) or next(in_range, None)


def _is_in_use(lab: Lab) -> bool:
    """Whether its server runs, behind a link in this network namespace."""
    return bool(lab.servers and node_processes.pid_of(lab.layout, lab.server)) and network.has_link("", lab.layout.access_link)
