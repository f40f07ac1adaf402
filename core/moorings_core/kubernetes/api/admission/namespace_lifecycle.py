"""NamespaceLifecycle: refuses new objects in missing or terminating namespaces, and the deletion of the built-in namespaces."""

from moorings_core.client.resources import NAMESPACES
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.objects import Key, status_of

from .attributes import Attributes
from .plugin import ANY, ClusterView, PluginStep

PROTECTED_NAMESPACES = frozenset({"default", "kube-system", "kube-public"})


def require_active(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to create an object in a namespace that does not exist or is terminating. Raises NotFound, Forbidden."""
    name = a.key.namespace
    if not a.resource.namespaced:
        return
    found = cluster.cache.collection("", "namespaces").get(Key("", name))
    if found is None:
        raise status_errors.not_found(NAMESPACES, name)
    if status_of(found.object).get("phase") == "Terminating":
        error = a.forbidden(f"unable to create new content in namespace {name} because it is being terminated")
        message = f"namespace {name} is being terminated"
        cause = {"reason": "NamespaceTerminating", "message": message, "field": "metadata.namespace"}
        error.details = {**error.details, "causes": [cause]}
        raise error


def refuse_deletion(cluster: ClusterView, a: Attributes) -> None:
    """Refuse the deletion of a built-in namespace."""
    if a.key.name in PROTECTED_NAMESPACES:
        raise a.forbidden("this namespace may not be deleted")


MUTATE = (
    PluginStep("NamespaceLifecycle", require_active, ("CREATE",), None, (ANY,)),
    PluginStep("NamespaceLifecycle", refuse_deletion, ("DELETE",), ("", "namespaces")),
)
