"""Admission control: the built-in plugins, admission policies, webhooks and quotas that mutate or refuse a write.

A write passes the built-in plugins, one module each, in upstream's order; then come the policies and webhooks that clients have
configured, and the quota last. What concerns no webhook or quota never waits: `Admission.may_wait` says so beforehand.

Plugins that judge a write by who makes it (NodeRestriction, certificates) are guards instead: `write_guards` chooses those of a request.

Start at `chain`, which has the order, and `plugin`, the interface. The larger parts are packages: `node_restriction`, `pod_security`,
`policies` and `webhooks`. Through `extensions`, moorings' features add their own kinds and rules.
"""

from .attributes import Attributes
from .chain import Admission, run_sync

__all__ = ["Admission", "Attributes", "run_sync"]
