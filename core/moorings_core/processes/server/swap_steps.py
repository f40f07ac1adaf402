"""The steps of each port, for the swap controller."""

from moorings_core.swaps.dns.steps import DnsSteps
from moorings_core.swaps.gateway.steps import GatewaySteps
from moorings_core.swaps.network.dispatch import AnyNetworkSteps
from moorings_core.swaps.ranges.steps import RangeSteps
from moorings_core.swaps.services.steps import ServicesSteps
from moorings_core.swaps.steps import Steps
from moorings_core.swaps.storage.steps import StorageSteps


def port_steps() -> dict[str, Steps]:
    """Return the steps by port."""
    return {
        "network": AnyNetworkSteps(),
        "services": ServicesSteps(),
        "dns": DnsSteps(),
        "storage": StorageSteps(),
        "gateway": GatewaySteps(),
        "ranges": RangeSteps(),
    }
