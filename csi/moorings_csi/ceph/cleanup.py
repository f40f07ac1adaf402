"""What `moorings uninstall` removes of `ceph` and `cephfs` once the volumes are unmounted. The data stays in Ceph."""

from functools import partial
from pathlib import Path

from moorings_core.kernel import device_mapper, mounts
from moorings_core.ports.cleanup import CleanupContext, Removal

from .mappings import Mappings
from .volumes import Id


def removals(context: CleanupContext) -> list[Removal]:
    """Return the unmapping of each image, and the unmounts that a killed controller has left."""
    state = context.root / "ceph"
    steps = []
    for directory in sorted(state.glob("*")):
        for node, image in Mappings.listed(directory):
            steps.append(Removal(f"unmap the image {image}", partial(_unmap, Mappings(directory, node, "auto"), image)))
    work = [path for mount in mounts.mount_table() if (path := Path(mount.path)).is_relative_to(state) and path.parent.name == "work"]
    return [*steps, *(Removal(f"unmount {path}", partial(mounts.unmount, path, detach=True)) for path in work)]


def _unmap(mappings: Mappings, image: Id) -> None:
    mapping = mappings.find(image)
    if mapping is not None and (device := mapping.device()):
        device_mapper.remove_holders(str(device))
    mappings.unmap(None, image)
