"""The provisioner of Compute Engine: the network, the servers' service account and the machines of `moorings cluster`.

Pure: `blueprint` (names and options from the cluster file), `network` and `instance_body`. `provisioner` puts the rest together.
Every resource has "NAME/UID" of the cluster as its owner, in its description. The controllers look for the UID alone, so neither
`moorings cloud sweep` nor `moorings swap cloud` touches these resources.
"""

from moorings_cloud.gce import require_client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.provisioning import Provisioner, ProvisioningContext, TrialRules

from .provisioner import GceProvisioner


def find_cluster(config: ClusterConfig, /) -> str:
    """Return the UID of the cluster with this name in the project, "" if there is none. Raises MooringsError."""
    require_client()
    return GceProvisioner(ProvisioningContext(config, "")).find_uid()


def create(context: ProvisioningContext, /) -> Provisioner:
    """Return the provisioner. Raises MooringsError."""
    require_client()
    return GceProvisioner(context)


def trial_rules(config: ClusterConfig, /) -> TrialRules:
    """Return what a trial takes from a file. Its firewall rules must not open the user's machines, but the user's must cover it."""
    shares_network = bool(config.cloud.parameters.get("network"))
    excluded = ["podRange"] if shares_network else []
    if config.cloud.parameters.get("firewalls", True):
        excluded.append("nodeTags")
    encryption = ("encrypted", "disk-encryption-kms-key")
    return TrialRules(shares_network, tuple(excluded), disk=("endpoint", "fsType", "type"), encryption=encryption)
