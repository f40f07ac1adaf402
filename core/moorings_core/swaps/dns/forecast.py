"""What a swap of DNS would take away. Only reads."""

from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName, Waiver
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice

from .egress_policies import blocked_pods, policies_by_name
from .kube_dns import KubeDns

ENTRIES = ("hosts", "stubDomains", "rewrites")
EGRESS_ADVICE = "their NetworkPolicies have to allow egress to the external DNS, as docs/guides/services.md shows"
DOMAIN_ADVICE = "they admit nothing with an external DNS, so replace them by networks"


async def forecast(client: Client, source: Choice, target: Choice) -> Forecast:
    """Return the losses, and refuse an external DNS that is not deployed. Raises ApiError."""
    names = [ObjectName("DNSName", "", name) for name in sorted(_names(source) - _names(target))]
    losses = [Loss(LossKind.DNS, "the DNS entries for", names)]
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


def _names(choice: Choice) -> set[str]:
    if choice.backend in EXTERNAL_NAMES:
        return set()
    return {name for setting in ENTRIES for name in choice.settings.get(setting) or ()}
