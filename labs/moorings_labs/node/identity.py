"""A node's machine ID and system UUID, which last as long as its disk, and the ID of its current boot. Source: machine-id(5), random(4)."""

import uuid
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_labs.layout import Layout

DIRECTORY = "machine"
BOOTED = "booted"
BOOT_ID = "/proc/sys/kernel/random/boot_id"
PRODUCT_UUID = "/sys/devices/virtual/dmi/id/product_uuid"


def machine_id(layout: Layout, node: str) -> str:
    """Return a node's machine ID; the first call draws it."""
    file = _uuid_file(layout, node)
    if not file.exists():
        atomic_files.write(file, f"{uuid.uuid4()}\n".encode())
    return file.read_text().strip().replace("-", "")


def kernel_files(layout: Layout, node: str) -> dict[str, Path]:
    """Return the files that replace the kernel's in a node; the first call for a boot draws its ID."""
    file = _boot_file(layout, node)
    if not file.exists():
        file.write_text(f"{uuid.uuid4()}\n")
        file.chmod(0o444)
    return {BOOT_ID: file} | ({PRODUCT_UUID: _uuid_file(layout, node)} if Path(PRODUCT_UUID).exists() else {})


def boot_id(layout: Layout, node: str) -> str:
    """Return the ID of a node's last boot, or the machine's if it has never booted."""
    file = _boot_file(layout, node)
    return (file if file.exists() else Path(BOOT_ID)).read_text().strip()


def is_booting(layout: Layout, node: str) -> bool:
    """Whether a boot has begun whose mounts are not complete."""
    return _boot_file(layout, node).exists() and not (layout.node_run(node) / BOOTED).exists()


def _uuid_file(layout: Layout, node: str) -> Path:
    return layout.node_root(node) / DIRECTORY / "uuid"


def _boot_file(layout: Layout, node: str) -> Path:
    return layout.node_run(node) / "boot_id"
