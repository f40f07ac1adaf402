"""What `moorings cluster create` and `delete` do with the provisioner, as a user with the documented role of creators."""

from __future__ import annotations

import asyncio
import uuid

import yaml
from tests.unit.cloud.gce_objects import INTERNAL, node, service, view

from moorings_cloud.engine.intents import NoIntents
from moorings_cloud.engine.stacks import Stacks
from moorings_cloud.gce import create_provider, provisioning
from moorings_cloud.gce import disks as gce_disks
from moorings_core.config.cluster_file import load_text
from moorings_core.ports.disks import DiskRequest
from moorings_core.ports.provisioning import ProvisioningContext
from moorings_labs.clouds.gce import CREATOR, Caller

REGION, ZONE = "europe-west4", "europe-west4-a"
SERVER, NODE = "shop-main-1", "shop-cheap-1"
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


def instance(double, name):
    return double.get(f"zones/{ZONE}/instances/{name}")


def run_cluster(double, config, provisioner):
    """Do what the server does, as its own service account: two load balancers, routes, a disk on itself, and a snapshot."""
    uid = provisioning.find_cluster(config)
    (account,) = instance(double, SERVER)["serviceAccounts"]
    parameters = {**provisioner.settings().cloud, **config.cloud.parameters}
    double.caller = Caller(f"serviceAccount:{account['email']}", tuple(account["scopes"]))
    provider = create_provider(parameters, cluster=uid)
    stacks = Stacks(provider, NoIntents())
    cluster = view(node(SERVER, cidr="10.64.0.0/24"), node(NODE, cidr="10.64.1.0/24"), facts=provider.read_facts(), cluster=uid)
    services = [service(), service(name="inner", uid="inner", annotations=INTERNAL)]

    async def apply():
        await stacks.start()
        assert not stacks.inventory.stacks, "`sweep` and `swap cloud` would delete the infrastructure"
        await stacks.apply("cluster", provider.shared(services, cluster))
        await stacks.apply("routes", provider.routes(cluster.nodes, cluster))
        for wanted in services:
            await stacks.apply(f"default/{wanted['metadata']['name']}", provider.load_balancer(wanted, cluster))

    asyncio.run(apply())
    stacks.close()
    disks = gce_disks.create(parameters | {"cluster": uid})
    assert disks.list("", 0).items == [], "boot disks are no volumes"
    disk = disks.create(DiskRequest("data", 20 << 30, [ZONE]))
    disks.attach(disk.id, f"projects/{double.project}/zones/{ZONE}/instances/{SERVER}", read_only=False)
    disks.snapshot(disk.id, "nightly", {})
    double.caller = CREATOR
