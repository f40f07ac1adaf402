"""The Debian of scripts/ceph-host-image.sh in QEMU, with virtio disks. Only its sshd can be reached, and it reaches nothing."""

import errno
import hashlib
import os
import socket
import subprocess

from moorings_core.base import patience
from tests.vm import machine

IMAGE = machine.ROOT / "build/ceph-host-image"
ADDRESS = "10.0.2.15"
"""What QEMU's DHCP server gives its first guest"""
DISK_BYTES = 6 << 30
MEMORY_MIB = 7168
"""What the preflight asks for three disks"""
SECONDS = 600
CHUNK = 1 << 20


class Guest:
    def __init__(self, directory):
        self.directory = directory
        self._process = None
        with socket.create_server(("127.0.0.1", 0)) as placeholder:
            self.port = placeholder.getsockname()[1]
        subprocess.run(["cp", "--sparse=always", IMAGE / "root.img", directory / "root"], check=True, timeout=SECONDS)

    def boot(self, disks):
        """Start it, and wait until systemd has started all units. The kernel names the disks in this order, from vdb on."""
        arguments = [
            "setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", *machine.PROCESSOR, *machine.COUNTED_TIME, "-m", str(MEMORY_MIB),
            "-nodefaults", "-no-reboot", "-display", "none", "-serial", f"file:{self.directory}/console",
            "-kernel", IMAGE / "vmlinuz", "-initrd", IMAGE / "initrd", "-append", f"{machine.KERNEL_PARAMETERS} root=LABEL=root",
            "-nic", f"user,model=virtio-net-pci,restrict=on,ipv6=off,hostfwd=tcp:127.0.0.1:{self.port}-:22",
        ]  # fmt: skip
        for name in ("root", *disks):
            file = self.directory / name
            if not file.exists():
                file.touch()
                os.truncate(file, DISK_BYTES)
            arguments += ["-drive", f"file={file},format=raw,if=none,id={name},cache=unsafe"]
            arguments += ["-device", f"virtio-blk-pci,drive={name},serial={name}"]
        self._process = subprocess.Popen(arguments, stdin=subprocess.DEVNULL)
        deadline = patience.Deadline(SECONDS)
        while self._ssh("true").returncode:  # QEMU accepts the connection, so each attempt lasts until its timeout
            assert self._process.poll() is None, "QEMU has ended"
            assert not deadline.has_passed, (self.directory / "console").read_text(errors="replace")
        self.run("systemctl is-system-running --wait || true")

    def cut_power(self):
        """End it at once. What its kernel has not handed to a disk is lost."""
        if self._process:
            self._process.kill()
            self._process.wait(SECONDS)

    def run(self, script):
        """Return the output of a script, which must succeed."""
        done = self._ssh(script)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def digest(self, disk):
        """Return a checksum of a disk, read from outside. It leaves out the holes, because they are most of it."""
        digest = hashlib.sha256()
        with (self.directory / disk).open("rb", buffering=0) as file:
            offset = 0
            try:
                while True:
                    offset = os.lseek(file.fileno(), offset, os.SEEK_DATA) // CHUNK * CHUNK
                    if (chunk := os.pread(file.fileno(), CHUNK, offset)).strip(b"\0"):
                        digest.update(b"%d:%b" % (offset, chunk))
                    offset += CHUNK
            except OSError as error:
                if error.errno != errno.ENXIO:
                    raise
        return digest.hexdigest()

    def _ssh(self, script):
        options = ["-F", os.devnull, "-oBatchMode=yes", "-oConnectTimeout=10", f"-oUserKnownHostsFile={IMAGE}/known_hosts"]
        command = ["ssh", *options, "-i", IMAGE / "key", "-p", str(self.port), "root@127.0.0.1", "sh -eu"]
        return subprocess.run(command, input=script, capture_output=True, text=True, timeout=SECONDS, check=False)
