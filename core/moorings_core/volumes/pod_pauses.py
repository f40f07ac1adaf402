"""How a backup has pods paused: the controller asks in an annotation of each pod, and its agent answers in a condition.

The request is a lease. A pod runs again LEASE_SECONDS after the annotation last changed, whichever process has died.
"""

from typing import NamedTuple

from moorings_core.ports.objects import Object, annotation_of, condition_of

PAUSE = "storage.moorings.dev/pause"
CONDITION = "storage.moorings.dev/Paused"
# Reasons of the condition. Only RESUMED proves that the pod did not run between PAUSED and the request to resume
PAUSED = "Paused"
RESUMED = "Resumed"
INTERRUPTED = "Interrupted"

RESUME = "resume"
LEASE_SECONDS = 20.0
RENEW_SECONDS = 5.0


class PauseRequest(NamedTuple):
    """The annotation: the name of a VolumeBackup, a token that identifies one pause, and a changing number or RESUME."""

    backup: str
    token: str
    renewal: str

    def __str__(self) -> str:
        return "/".join(self)


def request_of(pod: Object) -> PauseRequest | None:
    """Return what is asked of a pod."""
    parts = annotation_of(pod, PAUSE).split("/")
    return PauseRequest(*parts) if len(parts) == len(PauseRequest._fields) else None


def answer_of(pod: Object, token: str) -> str:
    """Return the reason with which the agent has answered a request, or ""."""
    condition = condition_of(pod, CONDITION) or {}
    return str(condition.get("reason", "")) if condition.get("message") == token else ""
