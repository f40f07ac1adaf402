"""Starts one container with limits, as a pod's is started. Its files are the machine's own, so it needs no image.

Source: the OCI runtime specification, config.md and config-linux.md; for the mounts and devices, containerd's oci/mounts.go and spec.go.
"""

import json
import os
import re
import shlex
from collections.abc import Sequence
from typing import Any

from moorings_core.base import programs
from moorings_core.kernel import cgroup_tree

SECONDS = 60.0
NO_RIGHTS = re.compile("not permitted|permission denied|read-only", re.IGNORECASE)
SYSTEM_DIRECTORIES = ("/usr", "/bin", "/lib", "/lib64")
RESOURCES = {
    "memory": {"limit": 64 << 20},
    "cpu": {"shares": 2, "quota": 100_000, "period": 1_000_000},  # cgroup v1 refuses more than this machine's own limit
    "devices": [{"allow": False, "access": "rwm"}],
}
MOUNTS = (
    {"destination": "/proc", "type": "proc", "source": "proc"},
    {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"},
    {"destination": "/dev/mqueue", "type": "mqueue", "source": "mqueue"},
    {"destination": "/dev/pts", "type": "devpts", "source": "devpts", "options": ["newinstance", "ptmxmode=0666"]},
)


def problem(runtime: str, *, hidden: Sequence[str] = (), has_cgroups: bool = True) -> str:
    """Return why an OCI runtime can't start it, or "". hidden: files that are to look empty to the runtime. Blocks."""
    script = [
        "mount -n -t tmpfs trial /run",  # the bundle and the runtime's state end with the mount namespace
        *(f"mount -n --bind /dev/null {shlex.quote(path)}" for path in hidden),
        "mkdir /run/rootfs",
        "cat > /run/config.json",
        f"exec {shlex.quote(runtime)} --root /run/state run --bundle /run trial",
    ]
    command = ["unshare", "--mount", "--propagation", "private", "sh", "-ec", "\n".join(script)]
    spec = json.dumps(_spec(has_cgroups=has_cgroups)).encode()
    variables = {"PATH": programs.SEARCH}  # the runtime would wait for the container at a NOTIFY_SOCKET
    try:
        if has_cgroups:
            cgroup_tree.delegate(cgroup_tree.ROOT)
        # In a session of its own, so that Ctrl-C lets the runtime remove its cgroup.
        programs.run(command, input=spec, timeout=SECONDS, env=variables, start_new_session=True)
    except programs.ProgramError as error:
        reason = " ".join(error.reason.split())
        advice = f"; {cgroup_tree.PRIVILEGED}" if NO_RIGHTS.search(reason) else ""
        return f"{os.path.basename(runtime)} can't start a container with limits ({reason}){advice}"
    except (cgroup_tree.CgroupError, OSError) as error:
        return str(error)
    return ""


def _spec(*, has_cgroups: bool) -> dict[str, Any]:
    binds = [
        {"destination": path, "type": "bind", "source": path, "options": ["rbind"]} for path in SYSTEM_DIRECTORIES if os.path.isdir(path)
    ]
    linux: dict[str, Any] = {"namespaces": [{"type": kind} for kind in ("mount", "pid", "ipc", "uts", "network")]}
    if has_cgroups:
        linux |= {"cgroupsPath": f"/trial-of-moorings-{os.urandom(4).hex()}", "resources": RESOURCES}
    return {
        "ociVersion": "1.0.2",
        "root": {"path": "rootfs"},
        "process": {"user": {"uid": 0, "gid": 0}, "args": ["/bin/sh", "-c", ":"], "cwd": "/", "env": ["PATH=/usr/bin:/bin"]},
        "mounts": [*MOUNTS, *binds],
        "linux": linux,
    }
