"""The provisioner of AWS: the VPC, the servers' role and the instances of `moorings cluster`. boto3 is imported once it is used.

Pure: `blueprint` (options from the cluster file), `ownership` (tags) and `stacks` (the desired resources). `network_types`, `groups` and
`identity` are their types for the engine. `launch`, `machines`, `addresses` and `spot_requests` make instances, `leftovers` removes what
the running cluster made, `account` and `account_limits` ask before anything is billed, and `provisioner` puts them together.
"""

from moorings_cloud.aws import require_boto3
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.provisioning import Provisioner, ProvisioningContext, TrialRules


def find_cluster(config: ClusterConfig) -> str:
    """Return the UID that the resources with this cluster's name carry, "" if there are none. Raises CloudError."""
    require_boto3()
    from .discovery import cluster_uid

    return cluster_uid(config)


def create(context: ProvisioningContext) -> Provisioner:
    """Return the provisioner. Raises InvalidConfiguration."""
    require_boto3()
    from .provisioner import AwsProvisioner

    return AwsProvisioner(context)


def trial_rules(config: ClusterConfig, /) -> TrialRules:
    """Return what a trial takes from a file. Only a role of the user's has the rights to a KMS key."""
    key = ("kmsKeyId",) if config.machines.parameters.get("instanceProfile") else ()
    shares_network = bool(config.cloud.parameters.get("vpc"))
    return TrialRules(shares_network, ("clusterName",), disk=("endpoint", "fsType"), encryption=("encrypted", "luks", *key))
