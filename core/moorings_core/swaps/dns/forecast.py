"""What a swap of DNS would take away. Only reads."""

from ipaddress import ip_network

from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName, Waiver
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice

from .egress_policies import blocked_pods, policies_by_name
from .entries import entry_names
from .kube_dns import KubeDns

EGRESS_ADVICE = "their NetworkPolicies have to allow egress to the external DNS, as docs/guides/services.md shows"
DOMAIN_ADVICE = "they admit nothing with an external DNS, so replace them by networks"


async def forecast(client: Client, source: Choice, target: Choice) -> Forecast:
    """Return the losses, and refuse an external DNS that is not deployed. Raises ApiError."""
    names = [ObjectName("DNSName", "", name) for name in sorted(entry_names(source) - entry_names(target))]
    losses = [
        Loss(LossKind.DNS, "the DNS entries for", names),
        Loss(LossKind.DNS, "the nodes' DNS for the clients in", _dropped_ranges(source, target, "allowQueriesFrom")),
        Loss(LossKind.FUNCTION, "the DNS metrics for the readers in", _dropped_ranges(source, target, "allowMetricsFrom")),
    ]
    refusals = []
    if target.backend in EXTERNAL_NAMES and source.backend not in EXTERNAL_NAMES:
        try:
            losses += await _policy_losses(client)
        except SwapFailed as error:
            refusals.append(str(error))
    return Forecast([loss for loss in losses if loss.objects], refusals)


async def _policy_losses(client: Client) -> list[Loss]:
    pods = await blocked_pods(client, await KubeDns(client).pod_servers())
    policies = await policies_by_name(client)
    return [
        Loss(LossKind.DNS, "DNS in the pods", pods, EGRESS_ADVICE, Waiver.ALLOW_DNS_LOSS),
        Loss(LossKind.POLICIES, "the domainNames of ClusterNetworkPolicy", policies, DOMAIN_ADVICE, Waiver.ALLOW_DNS_LOSS),
    ]


def _dropped_ranges(source: Choice, target: Choice, setting: str) -> list[ObjectName]:
    """An external DNS does not listen on the nodes."""
    if source.backend in EXTERNAL_NAMES:
        return []
    kept = [] if target.backend in EXTERNAL_NAMES else [ip_network(cidr, strict=False) for cidr in target.settings.get(setting) or ()]
    networks = (ip_network(cidr, strict=False) for cidr in source.settings.get(setting) or ())
    dropped = (network for network in networks if not any(network[0] in other and network[-1] in other for other in kept))
    return [ObjectName("Range", "", str(network)) for network in dropped]
