"""Who may reach a load balancer on AWS, and how one that admits too many clients is closed. Pure."""

from collections.abc import Collection, Sequence

from moorings_cloud.engine.access import covers, is_restrictive, refuse_foreign_internal, source_ranges
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Observed, Reference, Resource
from moorings_cloud.engine.provider import ClusterView
from moorings_core.ports.objects import Object

from .annotations import AWS, PREFIX, Annotations
from .rules import merge_sources, parse
from .shared_access import EVERYONE, EVERYONE_IPV6, shared_group

LBC_CLASS = "service.k8s.aws/nlb"


def is_internal(service: Object, notes: Annotations) -> bool:
    """Whether only the VPC reaches it, which is the default of aws-load-balancer-controller's Services. Raises InvalidConfiguration."""
    if scheme := notes.choice(AWS + "scheme", ("internal", "internet-facing")):
        return scheme == "internal"
    if flag := notes.text(AWS + "internal"):
        return flag.lower() != "false"  # "0.0.0.0/0" is what manifests for the oldest versions have
    if notes.text(AWS + "type") in ("external", "nlb-ip") or service["spec"].get("loadBalancerClass") == LBC_CLASS:
        return True
    refuse_foreign_internal(service, f"set {PREFIX}{AWS}scheme to internal or internet-facing")
    return False


def client_sources(service: Object, notes: Annotations) -> list[str]:
    """Return the ranges and prefix lists of clients; an empty list admits everyone. Raises InvalidConfiguration."""
    ranges = source_ranges(service)
    lists = notes.words(AWS + "security-group-prefix-lists")
    if notes.words(AWS + "security-groups") and (lists or is_restrictive(ranges)):
        raise InvalidConfiguration(
            f"source ranges and prefix lists can't be applied to the groups of {PREFIX}{AWS}security-groups: remove one or the other"
        )
    return merge_sources([*ranges, *lists])


def closed_balancers(service: Object, observed: Sequence[Observed], view: ClusterView) -> list[Resource]:
    """Return the load balancers that are too open, with only the shared group that admits nobody. Names and addresses stay."""
    nodes = shared_group(view, "nodes")
    spec = {"securityGroups": {nodes: Reference("security-group", nodes)}, "privateLinkRules": "on"}
    return [
        Resource(balancer.type, balancer.name, balancer.stack, spec)
        for balancer in observed
        if balancer.type == "load-balancer" and _is_too_open(service, balancer, _admitted(balancer, observed, view))
    ]


def _admitted(balancer: Observed, observed: Sequence[Observed], view: ClusterView) -> set[str] | None:
    """Return the sources that this cluster's groups admit to a load balancer, None if only the user's groups decide."""
    groups = balancer.spec["securityGroups"]
    if shared_group(view, "clients") in groups:
        return {EVERYONE, EVERYONE_IPV6} if balancer.spec["ipType"] == "dualstack" else {EVERYONE}
    own = [group for group in observed if group.type == "security-group" and group.name in groups]
    return {parse(rule).source for group in own for rule in group.spec["rules"]} if own else None


def _is_too_open(service: Object, balancer: Observed, admitted: Collection[str] | None) -> bool:
    notes = Annotations(service)
    try:
        allowed = client_sources(service, notes)
        if is_internal(service, notes) and balancer.spec["scheme"] != "internal":
            return True
    except InvalidConfiguration:
        return True
    if notes.words(AWS + "security-groups"):
        return admitted is not None
    if not allowed or admitted is None:
        return bool(allowed)
    extra = set(admitted).difference(allowed)
    return any("/" not in source for source in extra) or not covers([source for source in allowed if "/" in source], extra)
