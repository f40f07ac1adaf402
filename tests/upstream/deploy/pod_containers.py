"""Runs the first container of one of the chart's pods with runc, with the pod's arguments, mounts and namespaces, and no kubelet."""

from __future__ import annotations

import json
import subprocess
import tarfile
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tests.vm import machine

PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
VARIABLES = {"$(NODE_NAME)": "vm", "$(HOST_IP)": "127.0.0.1"}
PROPAGATION = {"Bidirectional": "rshared", "HostToContainer": "rslave", None: "rprivate"}
MODULES = "/lib/modules"
FILE_RIGHTS = ("CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "MKNOD", "SETGID", "SETUID")
SYSTEM_RIGHTS = ("IPC_LOCK", "KILL", "NET_ADMIN", "NET_BIND_SERVICE", "SYS_ADMIN", "SYS_MODULE", "SYS_NICE", "SYS_RESOURCE")
CAPABILITIES = [f"CAP_{name}" for name in (*FILE_RIGHTS, *SYSTEM_RIGHTS)]
"""Of those that a privileged container has"""
EMPTY_DIRECTORIES = Path("/tmp/empty")


def unpack(archive: Path, root: Path) -> None:
    """Extract the layers of an image, and the node's modules to `node` in it: the machine's own lack the indexes that kmod reads."""
    root.mkdir()
    with tarfile.open(archive) as image:
        for layer in json.load(image.extractfile("manifest.json"))[0]["Layers"]:
            subprocess.run(["tar", "-x", "-C", root], input=image.extractfile(layer).read(), check=True)
    (root / "node/lib").mkdir(parents=True)
    subprocess.run(["cp", "--archive", "--link", machine.KERNEL / "lib/modules", root / "node/lib"], check=True)
    subprocess.run(["chroot", root, "depmod", "--basedir", "/node", machine.version()], check=True)


@contextmanager
def running(root: Path, pod: dict, command: Sequence[str] = ()) -> Iterator[subprocess.Popen]:
    """Run the container, or another command in its place. Afterwards all of its processes are killed, as when its pod is deleted."""
    bundle = Path(tempfile.mkdtemp())
    (bundle / "config.json").write_text(json.dumps(_configuration(root, pod, command)))
    process = subprocess.Popen(["runc", "run", "--bundle", bundle, bundle.name], stdin=subprocess.DEVNULL)
    try:
        yield process
    finally:
        subprocess.run(["runc", "kill", bundle.name, "KILL"], capture_output=True, check=False)
        process.wait(120)


def _configuration(root: Path, pod: dict, command: Sequence[str]) -> dict:
    container = pod["containers"][0]
    assert pod["hostNetwork"]
    assert container["securityContext"]["privileged"]
    arguments = container["args"]
    for variable, value in VARIABLES.items():
        arguments = [argument.replace(variable, value) for argument in arguments]
    mounts = [{"destination": "/proc", "type": "proc", "source": "proc"}, {"destination": "/sys", "type": "sysfs", "source": "sysfs"}]
    mounts += [] if "/dev" in (mount["mountPath"] for mount in container["volumeMounts"]) else [{"destination": "/dev", "type": "tmpfs"}]
    volumes = {volume["name"]: volume for volume in pod["volumes"]}
    mounts += [_bind(root, mount, volumes[mount["name"]]) for mount in container["volumeMounts"]]
    return {
        "ociVersion": "1.0.2",
        "root": {"path": str(root)},
        "process": {
            "args": list(command) or ["moorings", *arguments],
            "cwd": "/",
            "env": [PATH],
            "capabilities": dict.fromkeys(("bounding", "effective", "permitted"), CAPABILITIES),
        },
        "mounts": mounts,
        "linux": {
            "namespaces": [{"type": kind} for kind in ("mount", "pid", *(() if pod.get("hostIPC") else ("ipc",)))],
            "rootfsPropagation": "rshared",
            "resources": {"devices": [{"allow": True, "access": "rwm"}]},
        },
    }


def _bind(root: Path, mount: dict, volume: dict) -> dict:
    path = volume["hostPath"]["path"] if "hostPath" in volume else str(EMPTY_DIRECTORIES / volume["name"])
    source = root / f"node{path}" if path == MODULES else Path(path)
    source.mkdir(parents=True, exist_ok=True)
    options = ["rbind", PROPAGATION[mount.get("mountPropagation")], "ro" if mount.get("readOnly") else "rw"]
    return {"destination": mount["mountPath"], "type": "bind", "source": str(source), "options": options}
