"""CSI volume capabilities: validation, and which of them the driver supports."""

from collections.abc import Iterable, Mapping, Sequence

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.suggestions import nearest

from .errors import InvalidRequest
from .loop_files import LIMITS, READ_AHEAD
from .pool import COMPRESSION, COMPRESSIONS, Features

Mode = csi.VolumeCapability.AccessMode
SINGLE_NODE = {
    Mode.SINGLE_NODE_WRITER,
    Mode.SINGLE_NODE_READER_ONLY,
    Mode.SINGLE_NODE_SINGLE_WRITER,
    Mode.SINGLE_NODE_MULTI_WRITER,
}
PREFIX = "csi.storage.k8s.io/"
MAX_READ_AHEAD = 1 << 20


def check(capabilities: Iterable[csi.VolumeCapability]) -> None:
    """Raise InvalidRequest unless there is at least one capability and each says how it is accessed."""
    given = list(capabilities)
    if not given:
        raise InvalidRequest("volume_capabilities are missing")
    for capability in given:
        if capability.WhichOneof("access_type") is None:
            raise InvalidRequest("a volume capability has neither block nor mount")
        if capability.access_mode.mode == Mode.UNKNOWN:
            raise InvalidRequest("a volume capability has no access mode")


def unsupported(capabilities: Iterable[csi.VolumeCapability], features: Features) -> str:
    """Return why a capability cannot be served here, or ""."""
    for capability in capabilities:
        if capability.access_mode.mode not in SINGLE_NODE and not features.shared_access:
            return f"access mode {Mode.Mode.Name(capability.access_mode.mode)} needs several nodes; a volume exists on one"
        if capability.HasField("block") and not features.block:
            return "this pool has directories, not block devices"
        fs_type = capability.mount.fs_type
        if fs_type and fs_type not in features.fs_types:
            return f"file system {fs_type!r} can't be created here; available: {', '.join(features.fs_types) or 'none'}"
    return ""


def confirmation(
    request: csi.ValidateVolumeCapabilitiesRequest, mutable_parameters: Mapping[str, str] | None = None
) -> csi.ValidateVolumeCapabilitiesResponse:
    """Return the response that confirms a request's context, capabilities and parameters, and the given mutable parameters."""
    confirmed = csi.ValidateVolumeCapabilitiesResponse.Confirmed(
        volume_context=request.volume_context,
        volume_capabilities=request.volume_capabilities,
        parameters=request.parameters,
        mutable_parameters=mutable_parameters,
    )
    return csi.ValidateVolumeCapabilitiesResponse(confirmed=confirmed)


def fs_type(capabilities: Iterable[csi.VolumeCapability]) -> str:
    """Return the file system that the capabilities ask for, or ""."""
    return next((c.mount.fs_type for c in capabilities if c.mount.fs_type), "")


def is_block(capabilities: Iterable[csi.VolumeCapability]) -> bool:
    """Whether a raw device is asked for. Raises InvalidRequest where a device and a mount are."""
    kinds = {c.HasField("block") for c in capabilities}
    if len(kinds) > 1:
        raise InvalidRequest("a volume is either a block device or a file system, not both")
    return kinds == {True}


def check_mutable(parameters: Mapping[str, str], features: Features) -> None:
    """Raise InvalidRequest for a parameter that cannot be changed in use, or a value that it cannot have."""
    for name, value in parameters.items():
        if name not in features.mutable:
            raise InvalidRequest(f"mutable parameter {name!r} is unknown; {hint(name, features.mutable)}")
        if name == READ_AHEAD and not (value.isdigit() and int(value) <= MAX_READ_AHEAD):
            raise InvalidRequest(f"{name} is {value!r}, not a number of KiB up to {MAX_READ_AHEAD}")
        if name in LIMITS and not (value.isdigit() and int(value) > 0):
            raise InvalidRequest(f"{name} is {value!r}, not a number above 0")
        if name == COMPRESSION and value not in COMPRESSIONS:
            raise InvalidRequest(f"{name} is {value!r}; known: {', '.join(COMPRESSIONS)}")


def class_parameters(given: Mapping[str, str], others: Sequence[str] = ()) -> tuple[str, bool | None]:
    """Return (fsType, thin) of a class' parameters. Raises InvalidRequest for any beyond `others`."""
    fs_type, thin = "", None
    for name, value in given.items():
        if name.lower() == "fstype":  # as external-provisioner reads it
            fs_type = value
        elif name == "thin" and value.lower() in ("true", "false"):
            thin = value.lower() == "true"
        elif name == "thin":
            raise InvalidRequest(f"parameter thin is {value!r}; expected true or false")
        elif name not in others and not name.startswith(PREFIX):
            raise InvalidRequest(f"parameter {name!r} of the StorageClass is unknown; {hint(name, ('fsType', 'thin', *others))}")
    return fs_type, thin


def hint(name: str, known: Sequence[str]) -> str:
    """Return which name was meant, or those that there are."""
    meant = nearest(name, known)
    return f"did you mean {meant}?" if meant else f"known here: {', '.join(known) or 'none'}"
