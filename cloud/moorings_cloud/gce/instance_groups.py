"""Unmanaged instance groups: the machines of one zone that load balancers send packets to.

In the engine a group is named "ZONE/NAME": names are unique within a zone only.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, OutcomeUnknown, ResourceExists, ResourceNotFound
from moorings_cloud.engine.members import MemberChange
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType

from .api import Api, Request
from .instances import filters_for
from .paths import Json, Mark, created, last, mark_of, path_of, url_of
from .resources import OURS

SERVICE = "instance_groups"
NAMES_A_FILTER = 50


class InstanceGroups(ResourceType):
    """Groups in all zones of the region. Spec: {"instances": [NAME, ...]}, sorted."""

    mutable = frozenset({"instances"})

    def __init__(self, api: Api, cluster: str, project: str, region: str) -> None:
        self._api, self._cluster, self._project, self._region = api, cluster, project, region
        self._last_list: Sequence[Observed] = ()

    def list(self) -> Sequence[Observed]:
        """Return the groups of this cluster; each costs a call for its instances. Those of an unreachable zone stay as they were."""
        found, unreachable = self._api.reachable(SERVICE, filter=OURS)
        hidden = [group for group in self._last_list if group.name.partition("/")[0] in unreachable]
        ours = [
            each for each in found if mark_of(each).cluster == self._cluster and last(each.get("zone", "")).startswith(f"{self._region}-")
        ]
        self._last_list = [*hidden, *(group for group in map(self._observed, ours) if group is not None)]
        return self._last_list

    def find(self, name: str) -> Observed | None:
        """Return a group."""
        found = self._api.get(SERVICE, **self._named(name))
        return None if found is None else self._observed(found)

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a group with its instances."""
        zone, _, name = resource.name.partition("/")
        request, instances = Request(token), list(resource.spec["instances"])
        body = {"name": name, "description": Mark(self._cluster, resource.stack).description}
        self._api.write(SERVICE, "insert", request, zone=zone, instance_group_resource=body)
        try:
            self._change("add_instances", resource.name, instances, request)
        except CloudError as error:  # the group is there, so that it has to be looked for
            raise OutcomeUnknown(str(error)) from error
        return self._made(resource)

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Add and remove instances, all of them at once."""
        request, wanted, known = Request(token), set(resource.spec["instances"]), set(observed.spec["instances"])
        if known - wanted:  # a machine that was deleted has left its groups: to name it would be an error
            known = self._instances(resource.name)
        try:
            self._match(resource.name, wanted, known, request)
        except (ResourceNotFound, ResourceExists, InvalidConfiguration):  # one machine that is gone would keep all others out
            wanted &= self._machines(resource.name)
            self._match(resource.name, wanted, self._instances(resource.name), request)
        return replace(self._made(resource), spec={"instances": sorted(wanted)})

    def change_members(self, name: str, outputs: Mapping[str, str], change: MemberChange, token: str) -> None:
        """Add and remove some instances. A machine that was deleted has left its groups: to name it would be an error."""
        request = Request(token)
        self._change("add_instances", name, change.added, request)
        self._change("remove_instances", name, self._existing(name, change.removed), request)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a group; its instances stay."""
        self._api.write(SERVICE, "delete", Request(token), **self._named(observed.name))

    def _match(self, name: str, wanted: set[str], known: set[str], request: Request) -> None:
        self._change("add_instances", name, sorted(wanted - known), request)
        self._change("remove_instances", name, sorted(known - wanted), request)

    def _change(self, method: str, name: str, instances: Sequence[str], request: Request) -> None:
        if not instances:
            return
        zone = name.partition("/")[0]
        urls = [{"instance": url_of(f"projects/{self._project}/zones/{zone}/instances/{each}")} for each in instances]
        body = {f"instance_groups_{method}_request_resource": {"instances": urls}}
        self._api.write(SERVICE, method, request, **self._named(name), **body)

    def _instances(self, name: str) -> set[str]:
        every = {"instance_groups_list_instances_request_resource": {"instanceState": "ALL"}}
        found = self._api.list_all(SERVICE, "list_instances", **self._named(name), **every)
        return {last(each["instance"]) for each in found}

    def _existing(self, name: str, instances: Sequence[str]) -> Sequence[str]:
        """Source: ListInstancesRequest.filter of google-cloud-compute."""
        chunks = (instances[start : start + NAMES_A_FILTER] for start in range(0, len(instances), NAMES_A_FILTER))
        return sorted(each for chunk in chunks for text in filters_for(chunk, ()) for each in self._machines(name, filter=text) & {*chunk})

    def _machines(self, name: str, **query: str) -> set[str]:
        return {each["name"] for each in self._api.list_all("instances", zone=name.partition("/")[0], **query)}

    def _named(self, name: str) -> dict[str, str]:
        zone, _, group = name.partition("/")
        return {"zone": zone, "instance_group": group}

    def _made(self, resource: Resource) -> Observed:
        zone, _, name = resource.name.partition("/")
        outputs = {"id": f"projects/{self._project}/zones/{zone}/instanceGroups/{name}"}
        return Observed(resource.type, resource.name, resource.stack, dict(resource.spec), outputs)

    def _observed(self, found: Json) -> Observed | None:
        """Return None for a group that was deleted before its instances were read."""
        mark, name = mark_of(found), f"{last(found['zone'])}/{found['name']}"
        owned = mark.cluster == self._cluster
        try:
            spec = {"instances": sorted(self._instances(name)) if owned else []}
        except ResourceNotFound:
            return None
        return Observed("instance-group", name, mark.stack, spec, {"id": path_of(found["selfLink"])}, owned, created(found))
