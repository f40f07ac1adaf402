"""nf_tables: constant rules as text through libnftables, everything that changes often as raw nfnetlink batches.

`connection` commits a `batch` and dumps the ruleset, in the format of `wire`. `monitor` reports foreign changes, `element_diff` compares
two states, `libnftables` binds the library, and `modules` names what a kernel lacks. No table, chain or rule of any component belongs
here: callers bring them.
Data: text or packed keys in, transactions out; dumps and notifications back.
"""

from .batch import Batch, ChainSpec, SetSpec
from .connection import Connection, connect
from .libnftables import Commands, NftablesError, run, run_sync
from .monitor import Change, Monitor
from .wire import BatchError, ElementError, goto, verdict

__all__ = [
    "Batch", "BatchError", "ChainSpec", "Change", "Commands", "Connection", "ElementError", "Monitor", "NftablesError", "SetSpec",
    "connect", "goto", "run", "run_sync", "verdict",
]  # fmt: skip
