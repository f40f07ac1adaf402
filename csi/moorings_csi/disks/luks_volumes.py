"""LUKS on disks: the controller notes it in a volume's context, by which nodes know it. The header takes its space from the disk."""

from collections.abc import Mapping

from moorings_core.base.protos import csi_pb2 as csi
from moorings_csi import capabilities, encryption
from moorings_csi.errors import InvalidRequest

LUKS = "luks"
"""In the context of an encrypted volume: its key derivation"""
SEVERAL_WRITERS = (capabilities.Mode.MULTI_NODE_SINGLE_WRITER, capabilities.Mode.MULTI_NODE_MULTI_WRITER)


def switch_of(backend: str) -> str:
    """Return the parameter that turns LUKS on. For `aws`, `encrypted` is EBS's own encryption."""
    return LUKS if backend == "aws" else encryption.ENCRYPTED


def take_parameters(request: csi.CreateVolumeRequest, switch: str) -> Mapping[str, str]:
    """Remove the parameters of LUKS from a request, and return the volume's context. Raises InvalidRequest."""
    derivation = encryption.requested(request.parameters, switch)
    for name in (switch, encryption.KEY_DERIVATION):
        request.parameters.pop(name, "")
    if not derivation:
        return {}
    if any(capability.access_mode.mode in SEVERAL_WRITERS for capability in request.volume_capabilities):
        raise InvalidRequest("an encrypted volume is written by one node at a time: two could format it with different keys")
    if request.secrets:
        encryption.passphrase(request.secrets)
    return {LUKS: derivation}
