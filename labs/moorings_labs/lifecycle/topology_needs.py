"""What a topology needs of this machine and of the pod network, checked before anything is created."""

from collections.abc import Iterator

from moorings_core.config.errors import ConfigError
from moorings_core.config.yaml_reader import Cursor
from moorings_core.network.bird.daemon import check_installed
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import kubectl_program
from moorings_labs.networking import network
from moorings_labs.topology import peering

from . import lab_needs


def errors(config: ClusterConfig, root: Cursor) -> Iterator[ConfigError]:
    """Yield what prevents a lab. root: the document of the configuration."""
    if "lab" not in root.fields():
        return
    lab = root.at("lab")
    yield from _programs(config, lab)
    yield from _bridges(lab)
    yield from _shaping(config, lab)
    switches = set(peering.node_switches(config.lab))
    if len(switches) > 1 and config.network.backend == "underlay":
        yield root.at("network.backend").fail("underlay needs all nodes on one switch: choose vxlan, or routed with BGP routers")
    is_routed = len(switches) > 1 and config.network.backend == "routed" and not config.network.parameters.get("bgp")
    if is_routed and (without := switches - peering.bgp_switches(config.lab)):
        yield root.at("network.backend").fail(
            f"routed needs a BGP router on each switch with nodes, and {min(without)} has none: choose vxlan"
        )


def _programs(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    try:
        if config.lab.topology.has_bgp:
            check_installed("a router with BGP")
    except MooringsError as error:
        yield lab.at("racks" if "racks" in lab.fields() else "routers").fail(f"{error}; `routing: static` does not")
    try:
        if config.lab.manifests:
            kubectl_program.require()
    except MooringsError as error:
        yield lab.at("manifests").fail(str(error))


def _bridges(lab: Cursor) -> Iterator[ConfigError]:
    for switch in lab.at("switches").items() if "switches" in lab.fields() else ():
        bridges = network.machine_bridges()
        if (bridge := switch.fields().get("bridge")) and bridge.value() not in bridges:
            yield bridge.fail(f"this machine has no bridge {bridge.value()!r}; it has {', '.join(sorted(bridges)) or 'none'}")


def _shaping(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    if reason := lab_needs.shaping_refusal(config):
        yield next((value for value in lab.leaves() if value.path.endswith((".rate", ".delay", ".loss"))), lab).fail(reason)
