"""Defaults of ResourceClaims. Source: upstream's pkg/apis/resource/v1/defaults.go."""

from moorings_core.ports.objects import Object, spec_of


def set_defaults(obj: Object) -> None:
    set_claim_spec_defaults(spec_of(obj))


def set_claim_spec_defaults(spec: Object) -> None:
    for request in (spec.get("devices") or {}).get("requests") or ():
        asked = [request["exactly"]] if request.get("exactly") is not None else []
        for each in (*asked, *(request.get("firstAvailable") or ())):
            each["allocationMode"] = each.get("allocationMode") or "ExactCount"
            if each["allocationMode"] == "ExactCount":
                each["count"] = each.get("count") or 1
            for toleration in each.get("tolerations") or ():
                toleration["operator"] = toleration.get("operator") or "Equal"
