"""Picks as a claim's status.allocation: devices, configuration, and the nodes that can use them.

Source: resource.k8s.io/v1 AllocationResult; k8s.io/dynamic-resource-allocation/structured, Allocate and createNodeSelector.
"""

import uuid
from collections.abc import Sequence

from moorings_core.ports.objects import Object, spec_of

from .assignment import Pick
from .requests import Alternative


def allocations(claims: Sequence[Object], picks: Sequence[Pick], node: str) -> list[Object]:
    """Return the allocation of each claim, given by its spec.devices. Shares get random identifiers."""
    return [_allocation(claim, [pick for pick in picks if pick.alternative.claim == index], node) for index, claim in enumerate(claims)]


def score(picks: Sequence[Pick]) -> int:
    """Return how early in their lists the chosen alternatives are. Source: computeScore of kube-scheduler's plugin."""
    return sum(alternative.score for alternative in {pick.alternative for pick in picks})


def _allocation(claim: Object, picks: Sequence[Pick], node: str) -> Object:
    chosen = list(dict.fromkeys(pick.alternative for pick in picks))
    devices = _present(results=[_result(pick) for pick in picks], config=_config(claim, chosen))
    return {"devices": devices, **_present(nodeSelector=_node_selector(picks, node))}


def _result(pick: Pick) -> Object:
    alternative, device = pick.alternative, pick.device
    return _present(
        request=alternative.name,
        driver=device.pool.driver,
        pool=device.pool.name,
        device=device.name,
        adminAccess=alternative.admin,
        tolerations=alternative.given.get("tolerations"),
        shareID=device.shareable and str(uuid.uuid4()),
        consumedCapacity=device.shareable and dict(pick.consumed),
        bindingConditions=device.given.get("bindingConditions"),
        bindingFailureConditions=device.given.get("bindingFailureConditions"),
    )


def _config(claim: Object, chosen: Sequence[Alternative]) -> list[Object]:
    """Return that of the classes, then that of the claim, as far as it concerns chosen alternatives."""
    by_class: dict[str, list[Alternative]] = {}
    for alternative in chosen:
        by_class.setdefault(alternative.given["deviceClassName"], []).append(alternative)
    of_classes = [
        {**each, "source": "FromClass", "requests": [user.name for user in users]}
        for users in by_class.values()
        for each in spec_of(users[0].device_class).get("config") or ()
    ]
    of_claim = [{**each, "source": "FromClaim"} for each in claim.get("config") or ()]
    return [scoped for each in (*of_classes, *of_claim) if (scoped := _scoped(each, chosen))]


def _scoped(config: Object, chosen: Sequence[Alternative]) -> Object | None:
    """Return a configuration without its list of requests if it is for all, None if it is for none."""
    names = config.get("requests")
    concerned = [not names or each.request in names or each.name in names for each in chosen]
    if all(concerned):
        return {field: value for field, value in config.items() if field != "requests"}
    return config if any(concerned) else None


def _node_selector(picks: Sequence[Pick], node: str) -> Object | None:
    if any(pick.device.place.get("nodeName") or pick.device.given.get("bindsToNode") for pick in picks):
        return {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}]}
    terms = [term for pick in picks for term in (pick.device.place.get("nodeSelector") or {}).get("nodeSelectorTerms") or ()]
    joined = _present(matchExpressions=_requirements(terms, "matchExpressions"), matchFields=_requirements(terms, "matchFields"))
    return {"nodeSelectorTerms": [joined]} if joined else None


def _requirements(terms: Sequence[Object], field: str) -> list[Object]:
    found: dict[tuple[str, str, frozenset[str]], Object] = {}
    for each in (each for term in terms for each in term.get(field) or ()):
        found.setdefault((each["key"], each["operator"], frozenset(each.get("values") or ())), each)
    return list(found.values())


def _present(**fields: object) -> Object:
    return {name: value for name, value in fields.items() if value}
