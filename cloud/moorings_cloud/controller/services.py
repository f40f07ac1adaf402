"""What the controllers read from Services. Pure."""

from collections.abc import Collection

from moorings_cloud.engine.provider import Provider
from moorings_core.ports.objects import Key, Object, finalizers_of, is_deleting

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
"""Keeps a Service until its load balancer is gone. Source: k8s.io/cloud-provider/service/helpers"""


def classes_of(provider: Provider) -> frozenset[str]:
    """Return every loadBalancerClass that is a provider's: its own, and those of other controllers of that cloud."""
    return frozenset((provider.load_balancer_class, *provider.other_classes))


def stack_of(service: Object) -> str:
    """Return the name of the stack of a Service: "namespace/name"."""
    metadata = service["metadata"]
    return f"{metadata['namespace']}/{metadata['name']}"


def key_of_stack(stack: str) -> Key:
    """Return the key of the Service that a stack is for."""
    namespace, _, name = stack.partition("/")
    return Key(namespace, name)


def wants_load_balancer(service: Object, classes: Collection[str]) -> bool:
    """Whether a Service is to have a load balancer of this provider; one that is being deleted is not."""
    spec = service["spec"]
    return spec.get("type") == "LoadBalancer" and is_ours(service, classes) and not is_deleting(service)


def has_finalizer(service: Object) -> bool:
    """Whether a Service waits for the end of its load balancer."""
    return FINALIZER in finalizers_of(service)


def needs_cleanup(service: Object, classes: Collection[str]) -> bool:
    """Whether a Service waits for the end of a load balancer of this provider. One with another's class is left to that."""
    return has_finalizer(service) and is_ours(service, classes) and not wants_load_balancer(service, classes)


def is_ours(service: Object, classes: Collection[str]) -> bool:
    """Whether a Service leaves its load balancer to this provider, should it want one."""
    return service["spec"].get("loadBalancerClass") in (None, "", *classes)


def is_changed(old: Object, new: Object) -> bool:
    """Whether a load balancer may have to change with its Service. Source: needsUpdate of upstream's service controller."""
    before, after = old["metadata"], new["metadata"]
    return (
        old["spec"] != new["spec"]
        or any(before.get(field) != after.get(field) for field in ("uid", "deletionTimestamp"))
        or (before.get("annotations") or {}) != (after.get("annotations") or {})
        or (has_finalizer(old) and not has_finalizer(new))  # the other way it was the controller
    )


def with_mode(ingress: list[Object]) -> list[Object]:
    """Return entries as the API stores them: addresses have a mode, VIP unless another one is given (KEP-1860)."""
    return [{"ipMode": "VIP", **entry} if entry.get("ip") else entry for entry in ingress]
