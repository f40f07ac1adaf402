"""The provisioner of libvirt: the network and the virtual machines of `moorings cluster`.

`blueprint` (pure) reads the cluster file, `marker` ties the cluster's name to its UID, `network` is the cluster's own network, and
`provisioner` makes machines with `libvirt.machines`. libvirt has unique names and consistent reads, so the engine's plans are not needed.
"""

from contextlib import closing

from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.provisioning import Provisioner, ProvisioningContext

from . import marker
from .blueprint import Blueprint
from .provisioner import LibvirtProvisioner


def find_cluster(config: ClusterConfig) -> str:
    """Return the UID of the cluster with this name, "" without one. Raises CloudError."""
    blueprint = Blueprint(config)
    with closing(blueprint.hypervisors()) as hypervisors:
        return marker.find_uid(hypervisors, blueprint.storage_pool, config.name)


def create(context: ProvisioningContext) -> Provisioner:
    """Return the provisioner; it connects later."""
    return LibvirtProvisioner(context)
