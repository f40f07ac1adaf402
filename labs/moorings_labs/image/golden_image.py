"""Golden image of a node's disk: containerd's directory with the base images, created once per machine and copied to new nodes.

Importing images is what making nodes costs most (an archive read, unpacked and fsynced on each node); a copy is a matter of 20 ms.
"""

import hashlib
import os
import shutil
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.polling import poll
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.runtime import SHIM_GROUP
from moorings_labs import layout
from moorings_labs.host import doctor, snapshotter
from moorings_labs.host.snapshotter import OVERLAY
from moorings_labs.rootless import mode as rootless

from . import image_archive
from .image_archive import PAUSE

START_SECONDS = 30.0
ABANDONED_SECONDS = 3600.0
STATE = "/run/containerd/c"
"""In the node's own /run/containerd: see root_plan.RUNTIME_STATE"""
CRI_SECTION = '[plugins."io.containerd.grpc.v1.cri"]\n'
CONTAINERD = """version = 2
root = "{root}"
state = "{state}"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs",
  "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.tracing.processor.v1.otlp"{disabled}]
[grpc]
  address = "{run}/containerd.sock"
# On a busy machine the defaults of 2 and 5 s pass, and containerd then takes running containers for dead.
[timeouts]
  "io.containerd.timeout.task.state" = "20s"
  "io.containerd.timeout.shim.load" = "20s"
[ttrpc]
  address = ""
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{pause}"
  restrict_oom_score_adj = {restricted}
  netns_mounts_under_state_dir = true
  disable_tcp_service = true
  stream_server_address = "127.0.0.1"
  enable_selinux = false
  ignore_image_defined_volumes = true
  # Not the default, so that containerd 2 pulls by itself: its transfer service reads no config_path of two directories.
  max_concurrent_downloads = 4
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "{snapshotter}"
    default_runtime_name = "runc"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      pod_annotations = {annotations}
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
        SystemdCgroup = false
        BinaryName = "{program}"
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "{registries}"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "{cni[1]}"
    conf_dir = "{cni[0]}"
    max_conf_num = 1
"""


class GoldenImageError(MooringsError):
    """The base images cannot be prepared; the text ends with containerd's last words."""


def configuration(
    root: Path,
    run: Path,
    agent: Path,
    registries: Path,
    program: str = "runc",
    snapshotter: str = OVERLAY,
    *,
    shared_shim: bool = False,
    last_registries: Path | None = None,
    cni: tuple[str, str] | None = None,
) -> str:
    """Return containerd's configuration for a node: its directory, its sockets' directory, the agent's, and that of its registries.

    What containerd keeps of running containers is in memory, as /run is meant to be: they end with the node, and on some machines /run is
    on a disk, whose file system takes longer for a new file the more were deleted lately.
    registries holds a directory for each registry, with the hosts.toml that says where its images come from; what it does not say, the
    machine's own /etc/containerd/certs.d does, and then last_registries. program: makes the containers. snapshotter: see `snapshotter`.
    shared_shim: let the agent run all pods under one shim. cni: the directories of configurations and of plugins.
    Source: containerd's docs/hosts.md.
    """
    search = ":".join(str(path) for path in (registries, "/etc/containerd/certs.d", last_registries) if path)
    cni = cni or (f"{agent}/cni/conf.d", f"{agent}/cni/bin")
    places = {"root": root, "run": run, "state": STATE, "cni": cni, "registries": search}
    more = {"restricted": _restricted(), "pause": PAUSE, "disabled": "", "annotations": [SHIM_GROUP] if shared_shim else []}
    text = CONTAINERD.format(**places, **more, program=program, snapshotter=snapshotter)
    return text.replace(CRI_SECTION, CRI_SECTION + _rootless_settings())


def _rootless_settings() -> str:
    """Source: Kubernetes' "Running Kubernetes Node Components as a Non-root User"; containerd's docs/cri/config.md."""
    names = ["disable_apparmor", "disable_hugetlb_controller"] if rootless.is_active() else []
    if rootless.lacks_cgroups():
        names.append("disable_cgroup")
    return "".join(f"  {name} = true\n" for name in names)


def _restricted() -> str:
    """Say in TOML whether containers get no oom_score_adj below containerd's own: the kernel lets only CAP_SYS_RESOURCE lower one."""
    return "true" if doctor.capability("CAP_SYS_RESOURCE") else "false"


def directory() -> Path:
    """Return containerd's directory with the base images, making it when this machine has none. Raises GoldenImageError, ImageError."""
    path = layout.root().parent / "golden" / _key()
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        _remove_abandoned(path.parent)
        with tempfile.TemporaryDirectory(dir=path.parent, prefix="making-") as temporary:
            archive = Path(temporary) / "images.tar"
            try:
                image_archive.busybox_archive(archive)
            except OSError as error:
                raise GoldenImageError(f"{path.parent}: the base images cannot be written: {error.strerror or error}") from error
            _build(Path(temporary) / "containerd", Path(temporary), archive)
            try:
                (Path(temporary) / "containerd").rename(path)
            except OSError:
                if not path.exists():  # another `up` may have made it meanwhile
                    raise
    return path


def _remove_abandoned(place: Path) -> None:
    """Remove what an `up` that was killed has left half made."""
    for directory in place.glob("making-*"):
        with suppress(FileNotFoundError):  # another `up` has just finished it
            if time.time() - directory.stat().st_mtime > ABANDONED_SECONDS:
                shutil.rmtree(directory, ignore_errors=True)


def copy(source: Path, target: Path) -> None:
    """Copy containerd's directory to a new node; one that is there is left alone."""
    if target.exists():
        return
    temporary = target.with_suffix(".copying")
    shutil.rmtree(temporary, ignore_errors=True)
    programs.run(["cp", "-a", "--reflink=auto", source, temporary], timeout=60)
    temporary.rename(target)


def _key() -> str:
    """Name what the directory depends on: containerd, busybox, and how images are written."""
    try:
        version = programs.run(["containerd", "--version"], timeout=10).stdout_bytes
    except FileNotFoundError:
        raise GoldenImageError("containerd is missing: `make setup`, or apt-get install containerd") from None
    parts = (version, image_archive.fingerprint(), CONTAINERD.encode(), snapshotter.snapshotter().encode())
    return hashlib.sha256(b"\0".join(parts)).hexdigest()[:12]


def _build(root: Path, work: Path, archive: Path) -> None:
    """Start containerd in a mount namespace of its own, import the archive, stop it."""
    run = Path(tempfile.mkdtemp(prefix="moorings-golden-", dir="/run"))  # TMPDIR may be full, or too long for a socket's path
    variables = {"PATH": os.environ.get("PATH", os.defpath), "TMPDIR": str(run)}
    disabled = ', "io.containerd.grpc.v1.cri"'
    places = {"root": root, "run": run, "state": run / "c", "cni": (work, work), "registries": work}
    more = {"restricted": "true", "pause": PAUSE, "disabled": disabled, "annotations": []}
    text = CONTAINERD.format(**places, **more, program="", snapshotter=snapshotter.snapshotter())
    (work / "containerd.toml").write_text(text)
    log = work / "containerd.log"
    with log.open("wb") as output:
        apart = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--propagation", "private"]  # it must not outlive a killed `up`
        command = [*apart, "containerd", "--config", str(work / "containerd.toml")]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, umask=0o022, env=variables)
    try:
        socket = run / "containerd.sock"
        _await_socket(socket, process, log)
        words = ["images", "import", "--snapshotter", snapshotter.snapshotter(), str(archive)]
        command = ["ctr", "--address", str(socket), "--namespace", "k8s.io", *words]
        done = programs.run(command, timeout=60, check=False, env=variables)
        if done.returncode != 0:
            raise GoldenImageError(f"importing the base images failed: {done.stderr.strip()}")
    finally:
        process.terminate()
        process.wait(timeout=START_SECONDS)
        shutil.rmtree(run, ignore_errors=True)


def _await_socket(socket: Path, process: subprocess.Popen[bytes], log: Path) -> None:
    poll(lambda: socket.exists() or process.poll() is not None, START_SECONDS, 0.01)
    if not socket.exists():
        last = "\n".join(log.read_text(errors="replace").splitlines()[-5:])
        raise GoldenImageError(f"containerd does not start; its last lines:\n{last}")
