"""What the namespaces of claims must offer to their moves: quota, and the Secrets of the new class."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.class_secrets import missing_secret_advice
from moorings_core.base.component_helpers.quota_evaluators import evaluator_of, in_scopes
from moorings_core.base.component_helpers.resource_lists import ZERO, ResourceList, parse_resources
from moorings_core.base.component_helpers.volume_marks import MOVE
from moorings_core.base.name_lists import some
from moorings_core.client.lookup import find
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS, SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Key, Object, key_of, name_of, status_of
from moorings_core.volumes.controllers.mover_objects import mover_pod
from moorings_core.volumes.controllers.moves.preflight import least_size
from moorings_core.volumes.planning.cluster_view import listed

from .drift import BoundClaim

CALLS_OF_MOVE = (csi_secrets.PROVISIONER, "controller-publish", "node-stage", "node-publish")
MISSING_SECRET = "the new volumes need a Secret that is missing"
MAX_SINGLE_READS = 10
"""More Secrets than this are looked up in one list"""
Requests = Collection[tuple[str, str | None]]
"""The sizes and VolumeAttributesClasses of new volumes"""


async def quota_refusals(
    client: Client, moving: Sequence[BoundClaim], class_name: str, sizes: Mapping[Key, str] | None = None
) -> list[str]:
    """Return the quotas that have no room for one move's claim and pod. sizes: of the claims that grow. Raises ApiError."""
    by_namespace = defaultdict(set)
    for claim, volume in moving:
        size = (sizes or {}).get(key_of(claim)) or least_size(claim, volume)
        by_namespace[key_of(claim).namespace].add((size, claim["spec"].get("volumeAttributesClassName")))
    # A running move or backup gives its share of a quota back.
    busy = {key_of(claim).namespace for claim in await listed(client, PERSISTENT_VOLUME_CLAIMS, labels=MOVE)}
    refusals = []
    for quota in await listed(client, RESOURCE_QUOTAS):
        namespace = key_of(quota).namespace
        if namespace in busy or namespace not in by_namespace:
            continue
        if shortages := _shortages(quota, by_namespace[namespace], class_name):
            refusals.append(
                f"ResourceQuota {key_of(quota)} has no room for the extra claim and pod of a move: raise {', '.join(shortages)}"
            )
    return refusals


def _shortages(quota: Object, requests: Requests, class_name: str) -> list[str]:
    used = parse_resources(status_of(quota).get("used"))
    usages = list(_usages(quota, requests, class_name))
    shortages = []
    for name, limit in sorted(parse_resources(quota["spec"].get("hard")).items()):
        if amounts := [usage[name] for usage in usages if name in usage]:
            needed = max(amounts).plus(used.get(name, ZERO))
            if needed.value > limit.value:
                shortages.append(f"{name} to {needed}")
    return shortages


def _usages(quota: Object, requests: Requests, class_name: str) -> Iterator[ResourceList]:
    objects = [(PODS, mover_pod({}, "", ()))]
    for size, attributes in requests:
        spec = {"storageClassName": class_name, "volumeAttributesClassName": attributes, "resources": {"requests": {"storage": size}}}
        objects.append((PERSISTENT_VOLUME_CLAIMS, {"metadata": {}, "spec": spec}))
    for resource, obj in objects:
        kind = (resource.group, resource.plural)
        if in_scopes(kind, quota["spec"], obj):
            yield evaluator_of(kind).usage(obj)


async def secret_refusals(client: Client, moving: Sequence[BoundClaim], storage_class: Object) -> list[str]:
    """Return the Secrets without which the new volumes can't be created or mounted. Raises ApiError."""
    try:
        needed = set(_secrets(storage_class, {key_of(bound.claim).namespace for bound in moving}))
    except ValueError as error:
        return [f"a move can't use class {name_of(storage_class)}: {error}; name the Secret directly or with ${{pvc.namespace}}"]
    if len(needed) > MAX_SINGLE_READS:
        missing = needed - set(map(key_of, await listed(client, SECRETS)))
    else:
        missing = {key for key in needed if await find(client, SECRETS, key.name, key.namespace) is None}
    if not missing:
        return []
    advice = missing_secret_advice(min(missing), storage_class) or "create it first"
    return [f"{MISSING_SECRET}: {some([str(key) for key in missing])}; {advice}"]


def _secrets(storage_class: Object, namespaces: Collection[str]) -> Iterator[Key]:
    """A Secret that is named after the new volume or its claim can't exist yet; the driver or an operator may create it."""
    parameters = storage_class.get("parameters") or {}
    for call in CALLS_OF_MOVE:
        templates = " ".join(value for name, value in parameters.items() if name.startswith(f"{csi_secrets.PREFIX}{call}-secret-"))
        if "${pv.name}" in templates or "${pvc.name}" in templates:
            continue
        for namespace in namespaces:
            if secret := csi_secrets.reference(call, parameters, {"pvc.namespace": namespace}):
                yield secret
