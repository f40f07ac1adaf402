"""Checks that a NetworkPolicy is enforced."""

from collections.abc import Awaitable
from dataclasses import replace

from moorings_core.client.resources import NETWORK_POLICIES
from moorings_core.ports.findings import Failed, Skipped

from .context import Context
from .probes import Probe, direct_hop
from .waiting import attempts


async def check_policy(context: Context, starting: Awaitable[Probe]) -> str:
    """Two probes reach a pod; with a policy for one of them, only that one does."""
    prober = context.prober
    workspace = context.workspace
    guarded = await starting
    allowed = direct_hop(context.probes[0], guarded)
    denied = direct_hop(context.probes[1], guarded)
    if await prober.broken([allowed, denied]):
        raise Skipped(f"a pod on {guarded.node} is unreachable even without a policy")
    rule = {"from": [{"podSelector": {"matchLabels": workspace.labels(allowed.source.role)}}]}
    await workspace.create(NETWORK_POLICIES, "policy", {"podSelector": {"matchLabels": workspace.labels(guarded.role)}, "ingress": [rule]})
    # Two requests, so that a single slow answer does not count as a refusal.
    denied = replace(denied, command=f"{denied.command} || {denied.command}")
    async for _ in attempts(context.settings.settle):
        broken = await prober.broken([allowed, denied], 0)
        if broken.keys() == {denied}:
            return f"one pod admitted and one refused on {guarded.node}"
    if allowed in broken:
        cause = "the pod's source address is translated on the way, or the node's rules are stale"
        raise Failed.at(allowed.failure(f"refused although a policy allows it: {broken[allowed]}", cause))
    if not context.promises.policies:
        raise Skipped(f"a NetworkPolicy had no effect in {context.settings.settle:g} s: this network does not seem to enforce them")
    cause = f"another policy in the namespace allows it, or {guarded.node} can't enforce policies: see `moorings cluster status`"
    raise Failed.at(denied.failure("answered although the policy does not allow it", cause))
