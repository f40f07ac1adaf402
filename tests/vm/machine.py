"""Boots the machine and runs one command in it.

The kernel and its modules are those of Debian's package, unpacked by `scripts/setup.sh vm` into build/vm/kernel. The root file system
is this machine's own, read-only through virtiofs, with a layer of memory over it: nothing has to be packed, and nothing comes back
but the console's output and the exit code.
"""

from __future__ import annotations

import compileall
import contextlib
import functools
import os
import shlex
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.support.static_busybox import static_busybox

ROOT = Path(__file__).parents[2]
KERNEL = ROOT / "build" / "vm" / "kernel"
VIRTIOFSD = Path("/usr/lib/qemu/virtiofsd")
EARLY = ("virtio_pci", "virtiofs", "overlay")
"""Modules without which there is no root file system."""
MARK = "machine ends with "
WORD = "moorings.machine"
"""Stands on the kernel's command line in the machine, and nowhere else."""
KERNEL_PARAMETERS = "console=ttyS0 quiet panic=-1 mitigations=off random.trust_cpu=on no_timer_check norandmaps"
SOCKET_SECONDS = 20.0
PROCESSOR = ("-accel", "tcg,thread=single", "-cpu", "Westmere,+rdrand", "-smp", "1")
"""Emulating AVX or a second CPU costs more than it gains. With `norandmaps`, QEMU also reuses its translation of a program's code."""
COUNTED_TIME = ("-icount", "shift=0")
"""One instruction takes a nanosecond on the machine's clocks, however slow the host is (QEMU's docs/devel/tcg-icount.rst)."""
INIT = """#!/bin/busybox sh
export PATH=/bin
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
for module in $(cat /modules); do insmod "$module" || echo "no module $module"; done
ln -s /proc/self/fd /dev/fd
ln -s fd/0 /dev/stdin
mount -t virtiofs -o ro host /low
mount -t tmpfs memory /up
mkdir -p /up/files /up/work
mount -t overlay -o lowerdir=/low,upperdir=/up/files,workdir=/up/work root /root
for place in proc sys dev; do mount --bind "/$place" "/root/$place"; done
mount -t tmpfs run /root/run
mkdir /repository
mount --bind "/rootREPOSITORY" /repository
mount -t tmpfs tmp /root/tmp
mkdir -p "/rootREPOSITORY"
mount --bind /repository "/rootREPOSITORY"
mkdir -p /root/run/netns /root/lib/modules
ln -sfn "KERNEL/lib/modules/VERSION" /root/lib/modules/VERSION
ip link set lo up
ln -sfn /bin/busybox /root/sbin/modprobe
cd /root
mount --move . /
exec chroot . /bin/sh /command
"""
"""runc changes a container's root by pivot_root, which no directory of the first root allows: the last lines leave it for good."""


class MachineError(Exception):
    """The machine could not be booted, or did not come to its end; the text has the last lines of its console."""


def is_inside() -> bool:
    """Whether this is the machine: nothing that is written here stays."""
    return WORD in Path("/proc/cmdline").read_text().split()


def version() -> str:
    """Return the version of the kernel that set-up has brought. Raises MachineError."""
    found = sorted((KERNEL / "lib" / "modules").glob("*")) if KERNEL.is_dir() else []
    if not found:
        raise MachineError(f"no kernel in {KERNEL}: scripts/setup.sh vm brings it")
    return found[-1].name


def run(
    command: Sequence[str],
    *,
    seconds: float,
    memory: int = 1024,
    network: bool = False,
    counted_time: bool = False,
    kernel_parameters: Sequence[str] = (),
) -> int:
    """Run a command in the machine, as root in this repository, its output on stdout; return its exit code. Raises MachineError.

    network: it has a card behind NAT, and reaches what the caller reaches. Call it from a closed network namespace.
    counted_time: its clocks follow the instructions that it runs. Use it for programs whose timeouts can't be raised.
    """
    _compile_modules()
    options = ["-nic", "user,model=virtio-net-pci"] if network else []
    options += COUNTED_TIME if counted_time else ()
    with tempfile.TemporaryDirectory(prefix="machine") as scratch, _file_server(Path(scratch)) as socket:
        initramfs = _initramfs(Path(scratch), command)
        return _boot(initramfs, socket, memory, seconds, options, kernel_parameters)


def _compile_modules() -> None:
    """Write the bytecode that uv's installs lack. The machine writes none, so each of its processes would compile all that it imports."""
    for package in (*ROOT.glob("*/moorings_*"), ROOT / "tests", sysconfig.get_path("purelib")):
        compileall.compile_dir(package, quiet=2)


@contextlib.contextmanager
def _file_server(scratch: Path) -> Iterator[Path]:
    socket = scratch / "files.sock"
    arguments = [f"--socket-path={socket}", "-o", "source=/", "-o", "cache=always", "-o", "sandbox=chroot"]
    with (scratch / "files.log").open("wb") as log:
        server = subprocess.Popen([str(VIRTIOFSD), *arguments], stdout=log, stderr=log)
    try:
        end = time.monotonic() + SOCKET_SECONDS
        while not socket.exists():
            if server.poll() is not None or time.monotonic() > end:
                raise MachineError(f"no file server: {(scratch / 'files.log').read_text()}")
            time.sleep(0.02)
        yield socket
    finally:
        server.terminate()
        server.wait(timeout=20)


def _boot(initramfs: Path, socket: Path, memory: int, seconds: float, options: Sequence[str], kernel_parameters: Sequence[str]) -> int:
    kernel = next((KERNEL / "boot").glob("vmlinuz-*"))
    arguments = [
        "qemu-system-x86_64", *PROCESSOR, "-m", str(memory), "-nodefaults", "-no-reboot",
        "-display", "none", "-serial", "stdio", "-kernel", str(kernel), "-initrd", str(initramfs),
        "-append", " ".join([KERNEL_PARAMETERS, *kernel_parameters, WORD]),
        "-object", f"memory-backend-memfd,id=memory,size={memory}M,share=on", "-numa", "node,memdev=memory",
        "-chardev", f"socket,id=files,path={socket}", "-device", "vhost-user-fs-pci,chardev=files,tag=host",
    ]  # fmt: skip
    return watch([*arguments, *options], seconds)


def watch(arguments: Sequence[str], seconds: float) -> int:
    """Run QEMU, print its console, and return the exit code that follows MARK there. Raises MachineError."""
    lines: list[str] = []
    machine = subprocess.Popen(
        arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, text=True, errors="replace"
    )
    watchdog = subprocess.Popen([sys.executable, "-c", f"import time, os, signal; time.sleep({seconds}); os.kill({machine.pid}, 9)"])
    try:
        assert machine.stdout
        for line in machine.stdout:
            lines.append(line.rstrip())
            if lines[-1].startswith(MARK):
                return int(lines[-1].removeprefix(MARK))
            print(lines[-1], flush=True)
    finally:
        for process in (watchdog, machine):
            process.kill()
            process.wait(timeout=30)
        machine.stdout.close()
    raise MachineError("the machine did not end:\n" + "\n".join(lines[-30:]))


def _initramfs(scratch: Path, command: Sequence[str]) -> Path:
    tree = scratch / "tree"
    for name in ("bin", "proc", "sys", "dev", "low", "up", "root"):
        (tree / name).mkdir(parents=True)
    (tree / "bin" / "busybox").write_bytes(static_busybox().read_bytes())
    (tree / "bin" / "busybox").chmod(0o755)
    modules = with_dependencies(KERNEL / "lib" / "modules" / version(), EARLY)
    for module in modules:
        (tree / module.name).write_bytes(module.read_bytes())
    (tree / "modules").write_text(" ".join(f"/{m.name}" for m in modules))
    words = {"KERNEL": str(KERNEL), "VERSION": version(), "/command": _script(command), "REPOSITORY": str(ROOT)}
    text = functools.reduce(lambda done, word: done.replace(word, words[word]), words, INIT)
    (tree / "init").write_text(text)
    (tree / "init").chmod(0o755)
    return packed(tree, scratch / "initramfs")


def packed(tree: Path, target: Path) -> Path:
    """Write a directory as an initramfs."""
    names = "\n".join(str(p.relative_to(tree)) for p in sorted(tree.rglob("*")))
    with target.open("wb") as out:
        subprocess.run(
            ["busybox", "cpio", "-o", "-H", "newc"], cwd=tree, input=names.encode(), stdout=out, stderr=subprocess.DEVNULL, check=True
        )
    return target


def _script(command: Sequence[str]) -> str:
    """Return shell words that run the command in the repository, print its exit code and end the machine."""
    environment = f"PATH={os.environ['PATH']}:/usr/sbin:/sbin HOME=/root PYTHONDONTWRITEBYTECODE=1 TEST_MACHINE=1"
    run = f"cd {ROOT} && env -i {environment} MOORINGS_LAB_EGRESS=closed {shlex.join(command)}"
    return "-c " + shlex.quote(f'{run}; echo "{MARK}$?"; /bin/busybox poweroff -f')


def with_dependencies(folder: Path, names: Sequence[str]) -> list[Path]:
    """Return a kernel's module files in the order in which they can be loaded."""
    table = {}
    for line in (folder / "modules.dep").read_text().splitlines():
        path, _, needed = line.partition(":")
        table[Path(path).name.split(".ko")[0].replace("-", "_")] = [path, *needed.split()]
    found: dict[str, Path] = {}

    def load(name: str) -> None:
        path, *needed = table[name]
        for other in needed:
            load(Path(other).name.split(".ko")[0].replace("-", "_"))
        found.setdefault(path, folder / path)

    for name in names:
        if name in table:  # else it is built in
            load(name)
    return list(found.values())
