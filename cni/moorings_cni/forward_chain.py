"""Rules in iptables' FORWARD chain, for hosts where another program, such as Docker, has set its policy to drop.

An accept in a table of our own cannot overrule that policy. The rules use only matches that iptables-nft can read back, or it would
refuse to work on the table. That is why flows of Services are recognized by a mark, which `nat_rules` sets around this chain.
"""

from collections.abc import Sequence

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.kernel import nftables

from .nat_rules import FORWARD_MARK

log = get_logger(__name__)
FAMILIES = {"ip": 2, "ip6": 10}
OWNER = "moorings: "
"""The start of our rules' comments"""


def ensure(connection: nftables.Connection, own: Sequence[str]) -> bool:
    """Accept packets of this node's pod ranges and of Services; return whether a chain drops. A failure is reported, not raised."""
    drops = False
    for family, number in FAMILIES.items():
        cidrs = [cidr for cidr in own if (":" in cidr) == (family == "ip6")]
        try:
            if cidrs and "FORWARD" in connection.chains(number, "filter") and _has_policy_drop(family):
                drops = True
                _ensure_family(connection, family, cidrs)
            problems.clear("network", ("forward", family))
        except nftables.NftablesError as error:
            log.warning("the FORWARD chain may drop pod packets", family=family, error=str(error).replace("\n", " "))
            problems.report("network", f"the chain {family} filter FORWARD may drop pod packets: {error}", ("forward", family))
    return drops


def _has_policy_drop(family: str) -> bool:
    return "policy drop" in nftables.run_sync(f"list chain {family} filter FORWARD")


def deletions(connection: nftables.Connection, family: str) -> dict[str, str]:
    """Return nft command that deletes it -> purpose, for each of our rules."""
    comments = connection.comments(FAMILIES[family], "filter", "FORWARD")
    ours = {handle: comment.removeprefix(OWNER) for handle, comment in comments.items() if comment.startswith(OWNER)}
    return {f"delete rule {family} filter FORWARD handle {handle}": purpose for handle, purpose in ours.items()}


def _ensure_family(connection: nftables.Connection, family: str, cidrs: Sequence[str]) -> None:
    chain = f"{family} filter FORWARD"
    wanted = {f"{side} {cidr}": f"insert rule {chain} {family} {side} {cidr}" for cidr in cidrs for side in ("saddr", "daddr")}
    # Appended, so that it overrules the policy but none of the administrator's rules.
    wanted["services"] = f"add rule {chain} meta mark & {FORWARD_MARK} == {FORWARD_MARK}"
    present = deletions(connection, family)
    commands = [f'{rule} accept comment "{OWNER}{purpose}"' for purpose, rule in wanted.items() if purpose not in present.values()]
    commands += [command for command, purpose in present.items() if purpose not in wanted]
    if commands:
        nftables.run_sync("\n".join(commands))
        log.info("forwarding of pod packets allowed", chain=chain)
