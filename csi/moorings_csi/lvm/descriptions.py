"""Tags that describe a logical volume, from which its record is rebuilt when the journal was lost with the boot disk. Calls block.

    moorings.claim.FIELD=VALUE                    the record of its claim
    moorings.layout=FORMAT:ENCRYPTION:CREATED     what the journal alone would know

Source: lvm(8) for the characters of tags; lvchange(8).
"""

from collections.abc import Mapping

from moorings_core.base.component_helpers.claim_records import BLOCK
from moorings_csi import direct_io, luks, mkfs
from moorings_csi.disks.disk_filesystem import recognize
from moorings_csi.records import VolumeRecord, is_data_name

from . import logical_volumes, thin_pools
from .volume_group import LogicalVolume, VolumeGroup

CLAIM = "moorings.claim."
LAYOUT = "moorings.layout="
UUID_SUFFIX = 37
UNKNOWN_SIZE = 1
"""Of a file system: it is smaller than any volume, so the next mount grows it"""


def describe(group: VolumeGroup, record: VolumeRecord, claim: Mapping[str, str]) -> None:
    """Replace the tags of a volume, in one command."""
    wanted = {f"{CLAIM}{name}={value}" for name, value in claim.items()}
    wanted.add(f"{LAYOUT}{BLOCK if record.block else record.fs_type}:{record.encryption}:{int(record.created)}")
    with group.locked():
        volume = logical_volumes.find(group, record)
        present = {tag for tag in volume.tags if tag.startswith((CLAIM, LAYOUT))}
        changes = [f"--deltag={tag}" for tag in present - wanted] + [f"--addtag={tag}" for tag in wanted - present]
        if changes:
            group.run("lvchange", *changes, group.path(volume.name))


def claim_of(volume: LogicalVolume) -> dict[str, str]:
    """Return the record of a volume's claim."""
    pairs = (tag.removeprefix(CLAIM).partition("=") for tag in volume.tags if tag.startswith(CLAIM))
    return {name: value for name, _, value in pairs}


def volume_id(volume: LogicalVolume) -> str | None:
    """Return the id of one of the driver's volumes; None for snapshots, temporary and foreign ones."""
    data = _tag(volume, "moorings.data=")
    if not is_data_name(data) or "/" in data or thin_pools.SNAPSHOT_TAG in volume.tags:
        return None
    return data[:-UUID_SUFFIX]


def rebuilt_record(group: VolumeGroup, group_name: str, volume: LogicalVolume) -> VolumeRecord:
    """Return the record of a volume. Unless the volume is blank it counts as formatted, so that nothing overwrites it."""
    head = bytes(direct_io.read(group.activate(volume.name), 0, mkfs.BLANK_CHECK))
    layout = _tag(volume, LAYOUT) or _guessed_layout(head)
    content, encryption, created = layout.split(":")[:3]
    data = _tag(volume, "moorings.data=")
    return VolumeRecord(
        id=data[:-UUID_SUFFIX],
        name=_tag(volume, "moorings.name="),
        size=volume.size,
        fs_type="" if content == BLOCK else content,
        thin=bool(volume.pool),
        digest="",
        data=data,
        state="ready",
        block=content == BLOCK,
        born=UNKNOWN_SIZE if any(head) else 0,
        encryption=encryption,
        location=f"{group_name}/{volume.pool}" if volume.pool else group_name,
        created=int(created),
    )


def _guessed_layout(head: bytes) -> str:
    """Volumes of earlier releases have no layout. What is not recognized is offered as a raw device, which is never formatted."""
    if head.startswith(luks.MAGIC):
        return "ext4:argon2id:0"
    return f"{recognize(head) or BLOCK}::0"


def _tag(volume: LogicalVolume, prefix: str) -> str:
    return next((tag.removeprefix(prefix) for tag in volume.tags if tag.startswith(prefix)), "")
