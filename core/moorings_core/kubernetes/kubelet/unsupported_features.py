"""Rejects pods with settings that this node can't honour: running them with weaker ones would be unsafe. Pure but for AppArmor.

Source: the kubelet's admission, pkg/kubelet/lifecycle/predicate.go and handlers.go; pkg/security/apparmor; kubelet_pods.go
(resolveRecursiveReadOnly).
"""

from pathlib import Path

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, labels_of
from moorings_core.ports.runtime import Features

from .containers import containers_of

APPARMOR = Path("/sys/module/apparmor/parameters/enabled")
OS_LABEL = "kubernetes.io/os"
OS = "linux"


class NotSupported(MooringsError):
    """A container asks for what its runtime can't do; the text goes into its wait reason."""


def has_apparmor() -> bool:
    """Whether the kernel confines processes by AppArmor."""
    return APPARMOR.exists() and APPARMOR.read_text().startswith("Y")


def unsupported(pod: Object, features: Features, *, apparmor: bool) -> tuple[str, str] | None:
    """Return (reason, message) of why the node can't run a pod as it asks to be run, or None."""
    spec = pod["spec"]
    if labels_of(pod).get(OS_LABEL, OS) != OS:
        text = f"Failed to admit pod as the `{OS_LABEL}` label doesn't match node label"
        return "PodOSSelectorNodeLabelDoesNotMatch", text
    if (spec.get("os") or {}).get("name", OS) != OS:
        return "PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"
    if (spec.get("securityContext") or {}).get("supplementalGroupsPolicy") == "Strict" and not features.strict_groups:
        return "SupplementalGroupsPolicyNotSupported", "SupplementalGroupsPolicy=Strict is not supported in this node"
    if not apparmor and any(_is_confined(context) for context in _contexts(pod)):
        return "AppArmor", "Cannot enforce AppArmor: AppArmor is not enabled on the host"
    return None


def is_recursive(mount: Object, *, supported: bool) -> bool:
    """Return whether what is mounted below a mount is read-only, too. Raises NotSupported."""
    mode = mount.get("recursiveReadOnly") or "Disabled"
    if mode == "Enabled" and not supported:
        words = f'volume "{mount["name"]}" requested recursive read-only mode, but it is not supported by the runtime'
        raise NotSupported(f"failed to resolve recursive read-only mode: {words}")
    return mode != "Disabled" and supported


def _contexts(pod: Object) -> list[Object]:
    return [pod["spec"].get("securityContext") or {}, *(c.get("securityContext") or {} for c in containers_of(pod))]


def _is_confined(context: Object) -> bool:
    return bool((context.get("appArmorProfile") or {}).get("type", "Unconfined") != "Unconfined")
