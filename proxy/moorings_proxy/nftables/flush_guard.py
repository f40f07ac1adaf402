"""Holds back pods' new connections from `nft flush ruleset` until the proxy's table is complete again. Blocking.

Untranslated, a connection to a NodePort or load balancer would be served by another node: past the tunnel, and under a node's address.
The proxy's table sets the priority of the first packets that it leaves alone, and a table with the flag `owner` drops those without it.
A flush skips such a table, and it ends with its socket. Source: Linux 5.12, nf_tables_api.c, nft_flush and nft_rcv_nl_event.
"""

from collections.abc import Sequence

from moorings_core.base.log import get_logger
from moorings_core.kernel.nftables import Commands, NftablesError
from moorings_core.kernel.rtnetlink.monitor import IS_POD_LINK

from .chains import COMPLETE
from .ruleset import Ruleset

log = get_logger(__name__)
SEEN = "fffd:0"
"""Queueing disciplines treat it like 0"""
TABLE = "$FAMILY ${TABLE}_guard"
RAISE = f"""
flush chain $FAMILY $TABLE {COMPLETE}
add rule $FAMILY $TABLE {COMPLETE} meta priority set {SEEN}
add table {TABLE} {{ flags owner; }}
add chain {TABLE} prerouting {{ type nat hook prerouting priority dstnat + 20; }}
flush chain {TABLE} prerouting
add rule {TABLE} prerouting iif {IS_POD_LINK} meta priority != {SEEN} $FAMILY daddr != {{ $PODS }} ct state new drop
"""
"""Without a rule that reads conntrack, the flush would turn it off, and NAT chains with it"""


class FlushGuard:
    """That of one family. It exists only while `exposed`, the number of Services with a NodePort or an external address, is not 0."""

    def __init__(self, layout: Ruleset, commands: Commands) -> None:
        self._layout = layout
        self._commands = commands
        self.exposed = 0
        self._exists = False
        self._is_current = False

    def outdate(self) -> None:
        """Take in that the proxy's table was written again."""
        self._is_current = False

    def update(self, pod_cidrs: Sequence[str]) -> bool:
        """Call it when the table is complete; return whether the chain COMPLETE may have changed. Raises NftablesError."""
        if not (self.exposed and any(map(self._layout.mine, pod_cidrs))):
            self.remove()
            return False
        if self._is_current:
            return False
        try:
            self._commands.run(self._layout.filled(RAISE, PODS=self._layout.ranges(pod_cidrs)))
            self._exists = True
        except NftablesError as error:
            if self._exists:
                raise
            log.warning("Services are not protected from `nft flush ruleset`", error=str(error).partition("\n")[0])
        self._is_current = True
        return True

    def remove(self) -> None:
        """Delete the guard, which must not outlast the proxy's table. Raises NftablesError."""
        if self._exists:
            self._commands.run(self._layout.filled(f"delete table {TABLE}"))
        self._exists = self._is_current = False
