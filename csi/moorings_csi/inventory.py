"""The messages of the Inventory service, which `component_helpers.claim_records` describes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.claim_records import CREATED, MAX_FIELDS, NAME, VALUE
from moorings_core.base.protos import csi_pb2 as csi

from .errors import InvalidRequest
from .messages import require


def claim_of(request: csi.ControllerModifyVolumeRequest) -> dict[str, str]:
    """Return the record in a call of RecordClaim. Raises InvalidRequest."""
    require(request, "volume_id", "mutable_parameters")
    claim = dict(sorted(request.mutable_parameters.items()))
    if not _is_valid(claim):
        raise InvalidRequest(
            f"a claim's record has at most {MAX_FIELDS} fields, with names like {NAME.pattern} and values like {VALUE.pattern}"
        )
    return claim


def entry(volume: csi.Volume, claim: Mapping[str, str], created: float, attached: Sequence[str] = ()) -> csi.ListVolumesResponse.Entry:
    """Return a volume as ScanVolumes lists it. `created` is in seconds since the epoch, 0 if unknown."""
    listed = csi.ListVolumesResponse.Entry(volume=volume, status=csi.ListVolumesResponse.VolumeStatus(published_node_ids=attached))
    if _is_valid(claim):
        listed.volume.volume_context.update(claim)
    listed.volume.volume_context[CREATED] = str(int(created)) if created else ""
    return listed


def _is_valid(claim: Mapping[str, object]) -> bool:
    return len(claim) <= MAX_FIELDS and all(
        NAME.fullmatch(name) and isinstance(value, str) and VALUE.fullmatch(value) for name, value in claim.items()
    )
