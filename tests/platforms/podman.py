"""Debian's Podman from build/podman, for containers without a network. It changes no firewall, and its mounts end with it."""

import platform
import shlex

from tests.support.my_app_images import PODMAN

CONFIGURATION = f"""[containers]
default_ulimits = []
[engine]
conmon_path = ["{PODMAN}/usr/bin/conmon"]
events_logger = "none"
cgroup_manager = "cgroupfs"
lock_type = "file"
runtime = "runc"
"""
PARENT = "moorings-platform"


def script(options, inner, *, storage="--storage-driver=vfs --root=/run/storage"):
    """Return a script that runs another one in a container."""
    libraries = ":".join(f"{PODMAN}/{folder}/{platform.machine()}-linux-gnu" for folder in ("lib", "usr/lib"))
    steps = f"""
mount -t tmpfs podman /run
printf %s {shlex.quote(CONFIGURATION)} > /run/containers.conf
trap 'find /sys/fs/cgroup -depth -type d -path "*/{PARENT}*" -exec rmdir {{}} + || true' EXIT
LD_LIBRARY_PATH={libraries} CONTAINERS_CONF=/run/containers.conf {PODMAN}/usr/bin/podman {storage} \\
  run --rm --network=none --ulimit=host --cgroup-parent=/{PARENT} {options} sh -c {shlex.quote(inner)}
"""
    return f"unshare --mount sh -ec {shlex.quote(steps)}"
