"""Stamps in the conntrack mark, by which a forwarded connection is judged once for each state of the policies' table.

A connection that the rules admit gets the current stamp, and its packets then skip them. Two things keep that safe:

- The transaction that changes the table also empties the two chains of the stamp, and a second one brings the next stamp. In a single
  one, a packet could get the new stamp by old elements: interval sets are published after the rules. A packet that is under way keeps the
  rules that it began with, so it gets the old stamp. Source: Linux nf_tables_api.c, nf_tables_commit; nf_tables_core.c, nft_do_chain.
- No stamp is used twice until all have been erased from conntrack. A new process can't know which were used, so it starts with none.

Without a stamp, every packet is judged. So is every packet of a connection that another program has marked, whose mark stays as it is.
Conntrack's labels would be free of other users, but rules can only set their bits (Linux nft_ct.c, nft_ct_set_eval).
"""

from contextlib import closing
from functools import cache

from moorings_cni import egress_rules
from moorings_core.kernel.conntrack_marks import MarkingConntrack
from moorings_core.kernel.nftables import Batch, ChainSpec, expressions, wire

from .static_rules import INET, JUDGED_PRIORITY, PASS_STAMPED, STAMP, TABLE

SIGNATURE = 0x90000000
SIGNATURE_MASK = 0xD0000000
NUMBER_SHIFT = 16
NUMBER_BITS = 12
NUMBER_MASK = ((1 << NUMBER_BITS) - 1) << NUMBER_SHIFT
"""Firewalls copy the mark to packets, so it avoids the low bits, which kube-proxy and the pod network read there"""
NOT_EGRESS = 0xFFFFFFFF & ~egress_rules.MARK
CHAINS = (ChainSpec(INET, TABLE, PASS_STAMPED), ChainSpec(INET, TABLE, STAMP))


@cache
def every() -> frozenset[int]:
    """Return all stamps. Each has the same number of bits, so a program that only sets or only clears bits can't turn one into another."""
    numbers = (number for number in range(1 << NUMBER_BITS) if number.bit_count() == NUMBER_BITS // 2)
    return frozenset(SIGNATURE | number << NUMBER_SHIFT for number in numbers)


def withdraw(batch: Batch) -> None:
    """Let a transaction end the current stamp."""
    for chain in CHAINS:
        batch.flush_chain(chain)


def issue(stamp: int) -> Batch:
    """Return the transaction that makes a stamp the current one."""
    passing, stamping = CHAINS
    accept = expressions.immediate(wire.verdict(wire.NF_ACCEPT))
    write = expressions.set_connection_mark(keep=egress_rules.MARK, add=stamp)
    batch = Batch()
    withdraw(batch)
    batch.add_rule(passing, [*expressions.connection_mark_is(stamp, NOT_EGRESS), *expressions.set_priority(JUDGED_PRIORITY), accept])
    batch.add_rule(stamping, [*expressions.connection_mark_is(0, NOT_EGRESS), *write, accept])
    batch.add_rule(stamping, [*expressions.connection_mark_is(SIGNATURE, NOT_EGRESS & ~NUMBER_MASK), *write])
    return batch


def erase() -> None:
    """Remove all stamps from the connections of the caller's network namespace. Blocks, for seconds on a busy node. Raises OSError."""
    with closing(MarkingConntrack()) as conntrack:
        conntrack.clear_marks(every(), SIGNATURE_MASK | NUMBER_MASK)
