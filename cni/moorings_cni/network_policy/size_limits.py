"""How large NetworkPolicies may be. All namespaces share a node's agent and nftables table, so none may exhaust them. Pure."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator

from moorings_core.ports.network import NetworkError

from .model import IpBlock, Policy

MAX_PAIRS = 50_000
"""Pairs of a peer and a port, plus `except` ranges, in the policies of one namespace"""
MAX_BLOCKS_WITH_EXCEPT = 200
"""Distinct ones in one namespace. Only these can overlap without bound, which takes quadratic time to resolve"""
MAX_ELEMENTS = 500_000
"""Set elements for all pods of a node"""
RANGE_COST = 10
"""An element with a port range counts as so many: the kernel is much slower to insert it"""


class TooLarge(NetworkError):
    """The policies of this node's pods exceed MAX_ELEMENTS."""

    def __init__(self) -> None:
        super().__init__(f"the policies of the node's pods need more than {MAX_ELEMENTS} nftables elements")


class ClusterTooLarge(TooLarge):
    """The ClusterNetworkPolicies of this node's pods exceed MAX_ELEMENTS, which they have to themselves."""


def within_limits(policies: Iterable[Policy]) -> Iterator[Policy]:
    """Yield all policies; the largest of a namespace that exceeds a limit are closed."""
    pairs = Counter[str]()
    blocks = defaultdict[str, set[IpBlock]](set)
    for policy in sorted(policies, key=lambda policy: (policy.size, policy.key)):
        namespace = policy.key.namespace
        peers = (peer for rule in (*policy.ingress, *policy.egress) for peer in rule.peers)
        new_blocks = {peer for peer in peers if isinstance(peer, IpBlock) and peer.excepted} - blocks[namespace]
        size = policy.size + sum(len(block.excepted) for block in new_blocks)
        if pairs[namespace] + size > MAX_PAIRS:
            yield policy.closed(f"its namespace's policies have more than {MAX_PAIRS} pairs of a peer and a port")
        elif len(blocks[namespace]) + len(new_blocks) > MAX_BLOCKS_WITH_EXCEPT:
            yield policy.closed(f"its namespace's policies have more than {MAX_BLOCKS_WITH_EXCEPT} ipBlocks with `except`")
        else:
            pairs[namespace] += size
            blocks[namespace] |= new_blocks
            yield policy
