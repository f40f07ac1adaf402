"""CertificateSigningRequest (certificates.k8s.io/v1): what each subresource may change, and how it is shown.

Source: upstream's strategies of certificates.k8s.io.
"""

import datetime

from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, Column, field_column, human_duration
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, status_of

SUBRESOURCES = ("status", "approval")
DECIDED = ("Approved", "Denied")


def prepare_update(new: Object, old: Object, subresource: str, asked: Object | None) -> None:
    """Put into `new` what an update may change of the request: nothing of spec; asked is the status that the client gave."""
    new["spec"] = old["spec"]
    before, given = status_of(old), asked or {}
    if subresource not in SUBRESOURCES:
        new["status"] = before
        return
    conditions = [_timed(condition, before) for condition in given.get("conditions") or ()]
    if subresource == "approval":
        new["status"] = {**before, "conditions": conditions} if conditions or "conditions" in before else before
        return
    kept = [_kept(condition, before) for condition in conditions]
    new["status"] = {**given, "conditions": kept} if kept else {k: v for k, v in given.items() if k != "conditions"}


def _kept(condition: Object, before: Object) -> Object:
    """Return a condition, an approval or denial as it was before: a write of the status may not change it."""
    if condition.get("type") not in DECIDED:
        return condition
    return next((old for old in before.get("conditions") or () if old["type"] == condition["type"]), condition)


def _timed(condition: Object, before: Object) -> Object:
    now = timestamps.now()
    same = (old for old in before.get("conditions") or () if (old["type"], old["status"]) == (condition["type"], condition.get("status")))
    last = next((old["lastTransitionTime"] for old in same if old.get("lastTransitionTime")), now)
    return {
        **condition,
        "lastUpdateTime": condition.get("lastUpdateTime") or now,
        "lastTransitionTime": condition.get("lastTransitionTime") or last,
    }


def _condition(request: Object, _: datetime.datetime) -> str:
    types = [c["type"] for c in status_of(request).get("conditions") or ()]
    decided = "Denied" if "Denied" in types else "Approved" if "Approved" in types else "Pending"
    issued = ",Issued" if status_of(request).get("certificate") else ""
    return decided + (",Failed" if "Failed" in types else "") + issued


STRATEGY = Strategy(
    replace_update=prepare_update,
    tracks_only_metadata=True,
    columns=(
        NAME,
        AGE,
        field_column("SignerName", "spec.signerName"),
        field_column("Requestor", "spec.username"),
        Column(
            "RequestedDuration", lambda o, _: human_duration(o["spec"]["expirationSeconds"]) if o["spec"].get("expirationSeconds") else NONE
        ),
        Column("Condition", _condition),
    ),
)
