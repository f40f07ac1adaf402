"""Target pools: the older kind of backend, with instances of all zones of a region."""

from __future__ import annotations

from collections.abc import Sequence

from .backends import health
from .call import Call
from .cloud import Cloud
from .documents import Json
from .errors import invalid
from .registry import ACTIONS, PREPARE, default, on


@on(PREPARE, "targetPools")
def prepare_pool(cloud: Cloud, path: str, pool: Json) -> None:
    default(pool, sessionAffinity="NONE")
    if len(pool.get("healthChecks", ())) > 1:
        raise invalid("resource.healthChecks", pool["healthChecks"], "A target pool has at most one health check.")
    check_region(cloud, path, pool.get("instances", ()))


def check_region(cloud: Cloud, path: str, links: Sequence[str]) -> None:
    for link in links:
        if cloud.region(cloud.links.path(link)) != cloud.region(path):
            raise invalid("resource.instances", link, "The instance is in another region than the target pool.")


def edit(cloud: Cloud, call: Call, field: str, named: str, adding: bool) -> Json:
    """Add or remove links of a pool. named: the field of the request's items that has the link."""
    cloud.require(call.path)
    cloud.operations.require_free(call.path)
    links = [cloud.links.expand(item.get(named, "")) for item in call.body.get(field, ())]
    if adding:
        for link in links:
            cloud.require_link(link)
    if field == "instances":
        check_region(cloud, call.path, links)

    def effect() -> None:
        pool = cloud.require(call.path)
        others = [link for link in pool.get(field, ()) if link not in links]
        cloud.put(call.path, pool | {field: others + links if adding else others})

    return cloud.operations.start(call, effect)


@on(ACTIONS, "targetPools.addInstance")
def add_instance(cloud: Cloud, call: Call) -> Json:
    return edit(cloud, call, "instances", "instance", adding=True)


@on(ACTIONS, "targetPools.removeInstance")
def remove_instance(cloud: Cloud, call: Call) -> Json:
    return edit(cloud, call, "instances", "instance", adding=False)


@on(ACTIONS, "targetPools.addHealthCheck")
def add_health_check(cloud: Cloud, call: Call) -> Json:
    return edit(cloud, call, "healthChecks", "healthCheck", adding=True)


@on(ACTIONS, "targetPools.removeHealthCheck")
def remove_health_check(cloud: Cloud, call: Call) -> Json:
    return edit(cloud, call, "healthChecks", "healthCheck", adding=False)


@on(ACTIONS, "targetPools.getHealth")
def pool_health(cloud: Cloud, call: Call) -> Json:
    pool, link = cloud.require(call.path), cloud.links.expand(call.body.get("instance", ""))
    if link not in pool.get("instances", ()):
        raise invalid("resource.instance", link, "The instance is not in the target pool.")
    return {"kind": "compute#targetPoolInstanceHealth", "healthStatus": [health(cloud, cloud.links.path(link))]}
