"""Debian's packages that set-up has unpacked into build/, installed in the machine. Its files are lost when it ends."""

from __future__ import annotations

import functools
import subprocess
from pathlib import Path

from . import machine


def run(*command: str | Path, **options) -> str:
    """Return a program's output; it must succeed."""
    result = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=300, check=False, **options)
    assert result.returncode == 0, f"{command}: {result.stderr or result.stdout}"
    return result.stdout


def install(tree: str) -> None:
    """Copy a folder of build/ over the root file system, once, without its services."""
    assert machine.is_inside(), "this would change the real machine"
    source, mark = machine.ROOT / "build" / tree, Path(f"/run/installed-{tree}")
    assert source.exists(), f"scripts/setup.sh vm brings {source}"
    if not mark.exists():
        directories = [
            name for name in ("bin", "sbin", "lib", "usr", "etc") if (source / name).is_dir() and not (source / name).is_symlink()
        ]
        extract = "tar -x -C / --keep-directory-symlink --skip-old-files"
        excluded = [f"--exclude={name}" for name in ("usr/share", "lib/systemd/system", "lib/systemd/system-generators")]
        run("sh", "-c", f'tar -c -C "$0" "$@" | {extract}', source, *excluded, *directories)
        mark.touch()


@functools.cache
def install_lvm() -> None:
    """Install LVM and cryptsetup, with udev running as on a host: it opens new devices at moments of its own."""
    install("lvm")
    # Parsing the comments of Debian's file, and setting up asynchronous I/O, take half of each command's time under emulation.
    Path("/etc/lvm/lvm.conf").write_text("global { use_aio = 0 }\n")
    run("dmesg", "--console-level", "1")  # the kernel complains of each request that a loop device on tmpfs has to emulate
    run("modprobe", "loop")
    run("modprobe", "dm_mod")
    if not Path("/run/udev/control").exists():
        subprocess.run(
            ["/lib/systemd/systemd-udevd", "--daemon", "--resolve-names=never"], stderr=subprocess.DEVNULL, timeout=60, check=True
        )
        run("udevadm", "control", "--ping")
