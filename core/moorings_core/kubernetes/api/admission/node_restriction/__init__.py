"""NodeRestriction: an agent may write only its own Node, the pods on it, and what its CSI drivers and its network need.

`plugin` checks each write of a node; `volumes`, `snapshots` and `network` have the rules for what upstream's kubelet does not write.
"""

from .plugin import NodeRestriction

__all__ = ["NodeRestriction"]
