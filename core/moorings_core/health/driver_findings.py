"""Calls to storage drivers that fail while an object still waits for them, as when a cloud refuses disks. Pure."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from moorings_core.base.name_lists import some
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import PROVISIONER
from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import Object, annotation_of, condition_of, key_of, resource_version_of, status_of, uid_of

FAILURE = re.compile(r"(\w+): (UNAVAILABLE|INTERNAL|UNKNOWN|DEADLINE_EXCEEDED|PERMISSION_DENIED|UNAUTHENTICATED|RESOURCE_EXHAUSTED): .*")
"""The text of a CsiError. The other codes mean that the request is wrong, which is for the claim's owner to correct"""


class Waiting(NamedTuple):
    """An object that waits for its driver, and the reason of the Events that say why."""

    kind: str
    subject: Object
    reason: str


def waiting_objects(claims: Sequence[Object], volumes: Sequence[Object]) -> dict[str, Waiting]:
    """Return those that are to be created, enlarged or deleted, by UID."""
    waiting = []
    for claim in claims:
        if not claim["spec"].get("volumeName") and annotation_of(claim, PROVISIONER):
            waiting.append(Waiting("pvc", claim, "ProvisioningFailed"))
        elif condition_of(claim, "Resizing"):
            waiting.append(Waiting("pvc", claim, "VolumeResizeFailed"))
    for volume in volumes:
        is_unused = volume.get("status", {}).get("phase") in ("Released", "Failed")
        if is_unused and volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
            waiting.append(Waiting("pv", volume, "VolumeFailedDelete"))
    return {uid_of(entry.subject): entry for entry in waiting}


def failing_calls(waiting: Mapping[str, Waiting], warnings: Sequence[Object], attachments: Sequence[Object]) -> Iterator[Finding]:
    """Yield one finding for each method of CSI that fails."""
    errors: dict[str, dict[str, str]] = defaultdict(dict)
    for name, message in (_last_warnings(waiting, warnings) | _attachment_errors(attachments)).items():
        if failure := FAILURE.search(message):
            errors[failure[1]][name] = failure[0]
    for _, by_object in sorted(errors.items()):
        text = f"the driver fails for {some(by_object)}: {by_object[min(by_object)]}"
        yield Finding.failed("storage", text, "check the storage's free space, or the cloud's permissions and quotas; the call is repeated")


def _last_warnings(waiting: Mapping[str, Waiting], warnings: Sequence[Object]) -> dict[str, str]:
    messages = {}
    for event in sorted(warnings, key=lambda event: int(resource_version_of(event))):
        entry = waiting.get(event["involvedObject"].get("uid", ""))
        if entry and event.get("reason") == entry.reason:
            messages[f"{entry.kind} {key_of(entry.subject)}"] = event.get("message", "")
    return messages


def _attachment_errors(attachments: Sequence[Object]) -> dict[str, str]:
    messages = {}
    for attachment in attachments:
        spec = attachment["spec"]
        status = status_of(attachment)
        if error := status.get("detachError") or status.get("attachError"):
            messages[f"pv {spec['source'].get('persistentVolumeName')} on {spec['nodeName']}"] = error.get("message", "")
    return messages
