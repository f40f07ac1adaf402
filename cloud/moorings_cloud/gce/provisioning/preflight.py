"""Checks of the cluster file against the project, before anything is created. They only read."""

from collections.abc import Sequence
from ipaddress import IPv4Network

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.gce.api import Api
from moorings_cloud.gce.facts import read_facts
from moorings_cloud.gce.paths import Json, last, mark_of, path_of

from .blueprint import Blueprint, check_range
from .instance_body import DEFAULT_TYPE


def region_zones(api: Api, region: str) -> list[str]:
    """Return the zones of a region, sorted. Raises InvalidConfiguration."""
    document = api.get("regions", region=region)
    if document is None:
        raise InvalidConfiguration(f"cloud.parameters.region: there is no region {region}; `gcloud compute regions list` shows them")
    return sorted(map(last, document["zones"]))


def check_pools(api: Api, blueprint: Blueprint, zones: Sequence[str]) -> None:
    """Raise InvalidConfiguration for zones that don't exist or lack a pool's machine type. zones: those of the region."""
    for pool in blueprint.config.machines.pools:
        where = f"machines.pools: {pool.name}"
        machine_type = pool.type or DEFAULT_TYPE
        if unknown := sorted(set(pool.zones) - set(zones)):
            raise InvalidConfiguration(f"{where}: there is no zone {unknown[0]}; the region has {', '.join(zones)}")
        offered = (api.get("machine_types", zone=zone, machine_type=machine_type) for zone in pool.zones or zones)
        if not (all if pool.zones else any)(offered):
            advice = f"`gcloud compute machine-types list --filter name={machine_type}` shows where it is"
            raise InvalidConfiguration(f"{where}: machine type {machine_type} is missing in {', '.join(pool.zones or zones)}; {advice}")


def existing_subnetwork(api: Api, blueprint: Blueprint) -> Json:
    """Return the subnetwork for machines in the user's network. Raises InvalidConfiguration."""
    settings = blueprint.settings
    subnetworks = api.list_all("subnetworks", project=settings.network_project, region=settings.region)
    facts = read_facts((), subnetworks, settings.network)
    if not facts.subnetworks:
        raise InvalidConfiguration(
            f"cloud.parameters.network: {settings.network} does not exist or has no subnetwork in {settings.region}; "
            "without this parameter a network is created"
        )
    path = facts.subnetwork(settings.subnetwork).path
    return next(subnetwork for subnetwork in subnetworks if path_of(subnetwork["selfLink"]) == path)


def check_subnetwork(blueprint: Blueprint, subnetwork: Json) -> None:
    """Raise InvalidConfiguration if the cluster's ranges don't fit an existing subnetwork."""
    check_range(blueprint, subnetwork["ipCidrRange"], "choose another range")
    if name := blueprint.settings.pod_range:
        ranges = [IPv4Network(entry["ipCidrRange"]) for entry in subnetwork.get("secondaryIpRanges", ()) if entry["rangeName"] == name]
        if not ranges or not all(IPv4Network(cidr).subnet_of(ranges[0]) for cidr in blueprint.pod_ranges):
            raise InvalidConfiguration(
                f"cloud.parameters.podRange: subnetwork {subnetwork['name']} needs a secondary range {name} "
                f"that contains {', '.join(blueprint.pod_ranges)}"
            )


def check_region(blueprint: Blueprint, instances: Sequence[Json]) -> None:
    """Raise InvalidConfiguration if a cluster of this name runs in another region: the file may be meant for a second cluster."""
    name = blueprint.config.name
    for instance in instances:
        region = last(instance["zone"]).rpartition("-")[0]
        if mark_of(instance).cluster.startswith(f"{name}/") and region != blueprint.settings.region:
            raise InvalidConfiguration(
                f"the project has a cluster {name} in {region}, and its region can't be changed: "
                "restore cloud.parameters.region, or give a second cluster another name"
            )


def check_machines(blueprint: Blueprint, instances: Sequence[Json], subnetwork: str) -> None:
    """Raise InvalidConfiguration if the file has changed what existing machines were created with."""
    for instance in instances:
        present = path_of(instance["networkInterfaces"][0]["subnetwork"])
        if present != subnetwork:
            raise InvalidConfiguration(f"the network can't be changed: {instance['name']} is in {present}; restore it in the file")
        for account in instance.get("serviceAccounts", ()):
            if account["email"] != blueprint.account_email:
                raise InvalidConfiguration(
                    f"machines.parameters.serviceAccount can't be changed: {instance['name']} runs as {account['email']}; restore it"
                )
