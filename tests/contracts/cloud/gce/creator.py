"""What `moorings cluster create` and `delete` do with the provisioner, as a user with the documented role of creators."""

from __future__ import annotations

import uuid

import yaml

from moorings_cloud.gce import provisioning
from moorings_core.config.cluster_file import load_text
from moorings_core.ports.provisioning import ProvisioningContext

REGION, ZONE = "europe-west4", "europe-west4-a"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExampleOnly"
POOLS = [{"name": "main", "roles": ["server", "node"]}, {"name": "cheap", "spot": True, "type": "n4-standard-2"}]


def cluster_file(url, name="shop", cloud=None, parameters=None, pools=POOLS, allow_from=("203.0.113.0/24",), **sections):
    given = {"project": "test-project", "region": REGION, "endpoint": url, "callsPerSecond": 10_000} | (cloud or {})
    machines = {"pools": pools, "allowFrom": list(allow_from), "parameters": parameters or {}}
    document = {"metadata": {"name": name}, "cloud": {"backend": "gce", "parameters": given}, "machines": machines}
    return load_text(yaml.safe_dump(document | sections))


def provisioner_of(config, key=KEY):
    """Return the provisioner of a new process, which has only the file."""
    return provisioning.create(ProvisioningContext(config, provisioning.find_cluster(config) or str(uuid.uuid4()), public_key=key))


def create(config):
    provisioner = provisioner_of(config)
    provisioner.ensure_infrastructure()
    for pool in config.machines.pools:
        provisioner.create_machine(f"{config.name}-{pool.name}-1", pool, ZONE)
    return provisioner


def delete(config, *, delete_disks=False):
    """Return what is left."""
    if not provisioning.find_cluster(config):
        return []
    provisioner = provisioner_of(config, key="")
    for machine in provisioner.machines():
        provisioner.delete_machine(machine)
    provisioner.destroy(delete_disks=delete_disks)
    return [str(resource) for resource in provisioner.resources()]
