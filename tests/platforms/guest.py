"""A Debian in QEMU on its own kernel and disk. Source: QEMU's docs/system/arm/virt.rst; the kernel's ramfs-rootfs-initramfs.rst."""

import lzma
import shutil
import subprocess
from pathlib import Path

from tests.vm import machine

QEMU = {
    "amd64": ["qemu-system-x86_64", *machine.PROCESSOR],
    "arm64": ["qemu-system-aarch64", "-machine", "virt", "-accel", "tcg", "-cpu", "cortex-a72"],
}
CONSOLES = {"amd64": "ttyS0", "arm64": "ttyAMA0"}
EARLY = ("virtio_pci", "virtio_blk", "crc32c_generic", "ext4")
INIT = """#!/busybox sh
/busybox mount -t devtmpfs dev /dev
for module in {modules}; do /busybox insmod $module; done
/busybox mount -t ext4 -o nobarrier /dev/vda /root
/busybox mount --move /dev /root/dev
exec /busybox switch_root /root {init}
"""


def run(root: Path, architecture: str, busybox: Path, init: str, *, seconds: float, network: bool = False) -> int:
    """Boot a root directory that has a kernel, and return the exit code that it prints after `machine.MARK`.

    network: it has a card behind NAT, for the package indexes.
    """
    (modules,) = (root / "usr/lib/modules").iterdir()
    disk = root.with_name("disk")
    subprocess.run(["mkfs.ext4", "-q", "-d", root, disk, "12G"], check=True, timeout=600)
    parameters = machine.KERNEL_PARAMETERS.replace("ttyS0", CONSOLES[architecture])
    arguments = [
        *QEMU[architecture], *machine.COUNTED_TIME, "-m", "4096", "-nodefaults", "-no-reboot", "-display", "none", "-serial", "stdio",
        "-kernel", root / f"boot/vmlinuz-{modules.name}", "-initrd", _initramfs(root.with_name("tree"), modules, busybox, init),
        "-append", f"{parameters} systemd.show_status=false",
        "-drive", f"file={disk},format=raw,if=none,id=disk,cache=unsafe", "-device", "virtio-blk-pci,drive=disk",
    ]  # fmt: skip
    if network:
        arguments += ["-nic", "user,model=virtio-net-pci,ipv6=off"]
    try:
        return machine.watch(list(map(str, arguments)), seconds)
    finally:
        disk.unlink()


def _initramfs(tree: Path, modules: Path, busybox: Path, init: str) -> Path:
    for name in ("dev", "root"):
        (tree / name).mkdir(parents=True)
    shutil.copy(busybox, tree / "busybox")
    names = []
    for module in machine.with_dependencies(modules, EARLY):
        names.append(module.name.removesuffix(".xz"))
        (tree / names[-1]).write_bytes(lzma.decompress(module.read_bytes()))
    (tree / "init").write_text(INIT.format(modules=" ".join(names), init=init))
    (tree / "init").chmod(0o755)
    return machine.packed(tree, tree.with_name("initramfs"))
