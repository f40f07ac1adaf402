"""Restart policy: which containers run again after they exit. Source: upstream's pkg/api/v1/pod ContainerShouldRestart."""

from moorings_core.ports.objects import Object

ALL = "RestartAllContainers"


def should_restart(container: Object, policy: str, code: int) -> bool:
    """Whether a container that ended with this exit code runs again; policy is the pod's."""
    if action(container, code):
        return True
    match container.get("restartPolicy") or policy:
        case "OnFailure":
            return code != 0
        case "Never":
            return False
    return True


def action(container: Object, code: int) -> str:
    """Return the action of a container's first restart rule for an exit code, "" without one."""
    rules = container.get("restartPolicyRules") or () if container.get("restartPolicy") else ()
    return next((str(rule["action"]) for rule in rules if _matches(rule, code)), "")


def restarts_all(spec: Object) -> bool:
    """Whether a container of a pod can restart all others, whatever their own policies."""
    containers = [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]
    return any(rule.get("action") == ALL for container in containers for rule in container.get("restartPolicyRules") or ())


def _matches(rule: Object, code: int) -> bool:
    codes = rule.get("exitCodes") or {}
    listed = code in (codes.get("values") or ())
    return (codes.get("operator"), listed) in (("In", True), ("NotIn", False))
