"""Writes the rules of a node with pods and a policy, to show that a kernel takes them. See `Declaration.trial`."""

from moorings_core.kernel import nftables

from . import nat_rules
from .cleartext_guard import Guard
from .network_policy import static_rules

PODS = "10.244.0.0/16"
OWN = "10.244.0.0/24"


def rules() -> None:
    """Raises NftablesError."""
    zones = nat_rules.Zones(own=(OWN,), inside=(PODS,))
    nftables.run_sync(nat_rules.text(nat_rules.contents(zones)) + nat_rules.SERVICE_MARKS + static_rules.text(report=False))


def encrypted_rules() -> None:
    """As `rules`, with those that keep cleartext on the node."""
    rules()
    nftables.run_sync(Guard(own=(OWN,), exclusive=(PODS,)).rules(nat_rules.TABLE))
