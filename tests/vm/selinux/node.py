"""A node with containerd under SELinux, on which the tests act as the kubelet.

containerd and the policy choose all labels of containers. In place of the chart's image, containers get this machine's /usr, Python
and the working tree. Source of what a kubelet does: upstream's pkg/kubelet/kubelet_pods.go (makeMounts), and CRI's api.proto.
"""

from __future__ import annotations

import subprocess
import sys
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.protos import cri_pb2 as cri
from moorings_core.kubernetes.cri.messages import container_config, sandbox_config
from moorings_core.kubernetes.cri.remote_runtime import CriRuntime
from moorings_core.kubernetes.kubelet.container_spec import container_spec, sandbox_spec
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import MountSpec, SandboxSpec
from moorings_labs.image.image_archive import DEMO, Image, write_archive
from moorings_testing import until
from tests.vm import machine
from tests.vm.packages import run

from . import policy

NAME, ADDRESS = "vm", "192.0.2.10"
SOCKET = Path("/run/containerd/containerd.sock")
KUBELET = Path("/var/lib/kubelet")
CNI_FOLDERS = ("/opt/cni", "/etc/cni")
SECONDS = 180
FIELDS = {"spec.nodeName": NAME, "status.hostIP": ADDRESS, "metadata.namespace": "kube-system", "metadata.name": "pod"}
MOORINGS, SIDECAR = "moorings.dev/moorings:1", "moorings.dev/sidecar:1"
ENTRY_POINTS = {
    DEMO: (),
    MOORINGS: ("/bin/busybox", "env", str(Path(sys.executable).with_name("moorings"))),
    SIDECAR: ("/bin/busybox", "env", sys.executable, str(Path(__file__).with_name("sidecar.py"))),
}
PROGRAMS = Path("/tmp/programs")
RELABEL = b"\x20\x01"
"""CRI's Mount.selinux_relabel (field 4) set to true. moorings' own kubelet doesn't send it, so its messages lack the field."""
CONFIGURATION = f"""version = 2
[plugins."io.containerd.grpc.v1.cri"]
  enable_selinux = true
  sandbox_image = "{DEMO}"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/opt/cni/bin"
    conf_dir = "/etc/cni/net.d"
"""
SET_UP = f"""
truncate -s 2G /tmp/disk; mkfs.ext4 -q /tmp/disk; mount -o loop /tmp/disk /var/lib
dmesg --console-level 1
mount -t tmpfs logs /var/log
mount -t bpf bpf /sys/fs/bpf
for place in opt etc; do mkdir /var/lib/$place-cni; mount --bind /var/lib/$place-cni /$place/cni; done
mkdir -p /var/lib/containerd /var/log/pods /run/containerd {KUBELET}/pods {KUBELET}/plugins_registry
ip link add eth0 type dummy; ip address add {ADDRESS}/24 dev eth0; ip link set eth0 up; ip route add default dev eth0
"""
"""The root file system can't store labels. The machine has no network card: eth0 leads nowhere."""


@contextmanager
def containerd() -> Iterator[None]:
    """Enforce the policy, prepare the node's file systems, and run containerd."""
    run("mkdir", "-p", *CNI_FOLDERS)  # the policy would forbid that on the root file system
    policy.enforce()
    run("sh", "-ec", SET_UP)
    _share_programs()
    run("mount", "--make-rshared", "/")
    policy.label("/var/lib", "/var/log", "/run", *CNI_FOLDERS)
    Path("/tmp/containerd.toml").write_text(CONFIGURATION)
    process = subprocess.Popen(["runcon", policy.RUNTIME, "containerd", "--config=/tmp/containerd.toml", "--log-level=error"])
    try:
        _import_images()
        policy.label("/var/lib/containerd")  # the policy has a type for images' layers, but no rule that gives it to new ones
        yield
    finally:
        process.terminate()
        process.wait(SECONDS)


def _share_programs() -> None:
    """Make views of /usr, Python and the working tree with the type that an image's files have in a container."""
    (PROGRAMS / "empty").mkdir(parents=True)
    for name, source in (("usr", "/usr"), ("python", sys.base_prefix), ("tree", machine.ROOT)):
        (PROGRAMS / name).mkdir()
        options = f"lowerdir={source}:{PROGRAMS}/empty,context=system_u:object_r:container_file_t:s0"
        run("mount", "-t", "overlay", "-o", options, name, PROGRAMS / name)


def _program_mounts() -> list[MountSpec]:
    sources = {"/usr": "usr", "/lib": "usr/lib", "/lib64": "usr/lib64", "/sbin": "usr/sbin"}
    sources |= {sys.base_prefix: "python", str(machine.ROOT): "tree"}
    return [MountSpec(str(PROGRAMS / source), target, read_only=True) for target, source in sources.items()]


def _import_images() -> None:
    archive = Path("/tmp/image.tar")
    files = {name: Path("/", name) for name in ("etc/ld.so.cache", "etc/protocols")}
    for name, entry_point in ENTRY_POINTS.items():
        image = Image((name,), (), entry_point, files) if entry_point else Image((name,))
        write_archive(archive, image)
        run("ctr", f"--connect-timeout={SECONDS}s", "--namespace=k8s.io", "images", "import", archive)


@dataclass
class Container:
    runtime: CriRuntime
    id: str
    log_file: Path

    @property
    def log(self) -> str:
        return self.log_file.read_text()

    async def has_exited(self) -> bool:
        return (await self.runtime.inspect(self.id)).state == "exited"

    async def stop(self) -> None:
        await self.runtime.stop_container(self.id, 0)

    async def exit_code(self) -> int:
        await until(self.has_exited, "the container's end", timeout=SECONDS)
        return (await self.runtime.inspect(self.id)).exit_code

    async def selinux_type(self) -> str:
        """Return the type that the kernel has given its first process."""
        tasks = run("ctr", "--namespace=k8s.io", "tasks", "list").splitlines()
        [pid] = [line.split()[1] for line in tasks if line.startswith(self.id)]
        return policy.type_of(Path(f"/proc/{pid}/attr/current").read_text())


@dataclass
class Pod:
    """secrets: the files of each Secret, by its name."""

    runtime: CriRuntime
    manifest: Object
    sandbox: str
    spec: SandboxSpec
    secrets: Mapping[str, Mapping[str, bytes]]

    @property
    def containers(self) -> Sequence[Object]:
        return self.manifest["spec"]["containers"]

    def directory(self, name: str) -> Path:
        """Return a volume's directory on the node."""
        [volume] = [volume for volume in self.manifest["spec"]["volumes"] if volume["name"] == name]
        path = Path(volume["hostPath"]["path"]) if "hostPath" in volume else KUBELET / "pods" / self.spec.uid / name
        if not path.exists():
            path.mkdir(parents=True)
            if "emptyDir" in volume:
                path.chmod(0o777)
            for file, content in self.secrets.get(volume.get("secret", {}).get("secretName"), {}).items():
                (path / file).write_bytes(content)
        return path

    async def start(self, container: Object) -> Container:
        """Create and start a container, with its security context, arguments and mounts."""
        name = container["image"]
        image = await self.runtime.image(name if name == DEMO else SIDECAR if "sig-storage" in name else MOORINGS)
        assert image
        variables = {each["name"]: each.get("value") or FIELDS[each["valueFrom"]["fieldRef"]["fieldPath"]] for each in container["env"]}
        own = container["volumeMounts"]
        # The chart's image has Debian's link from /var/run to /run.
        linked = [each | {"mountPath": f"/var{each['mountPath']}"} for each in own if each["mountPath"].startswith("/run/")]
        mounts = [*(() if name == DEMO else _program_mounts()), *map(self._mount, [*own, *linked])]
        spec = container_spec(self.manifest, container, 0, image, variables, mounts)
        config = container_config(spec)
        for mount in config.mounts:
            if Path(mount.host_path).is_relative_to(KUBELET / "pods"):  # the kubelet relabels no hostPath
                mount.MergeFromString(RELABEL)
        log_file = Path(self.spec.log_directory, spec.log_path)
        log_file.parent.mkdir(parents=True)
        request = cri.CreateContainerRequest(pod_sandbox_id=self.sandbox, config=config, sandbox_config=sandbox_config(self.spec))
        created = await self.runtime._call("CreateContainer", request, cri.CreateContainerResponse)
        await self.runtime.start_container(created.container_id)
        return Container(self.runtime, created.container_id, log_file)

    def _mount(self, mount: Object) -> MountSpec:
        source = str(self.directory(mount["name"]))
        return MountSpec(source, mount["mountPath"], mount.get("readOnly", False), mount.get("mountPropagation", ""))


class Node:
    """Runs pods until it is closed."""

    def __init__(self) -> None:
        self.runtime = CriRuntime(SOCKET)
        self.pods: list[Pod] = []

    async def sandbox(self, manifest: Object, secrets: Mapping[str, Mapping[str, bytes]] | None = None) -> Pod:
        """Start a pod without its containers."""
        uid = manifest["metadata"].setdefault("uid", str(uuid.uuid4()))
        spec = sandbox_spec(manifest, 0, ((), (), ()), f"/var/log/pods/{uid}", "")
        self.pods.append(Pod(self.runtime, manifest, await self.runtime.run_sandbox(spec), spec, secrets or {}))
        return self.pods[-1]

    async def close(self) -> None:
        """Remove the pods, and print their logs, which pytest shows if the test has failed."""
        for pod in reversed(self.pods):
            for file in Path(pod.spec.log_directory).glob("*/*.log"):
                print(f"{pod.spec.name}/{file.parent.name}:\n{file.read_text()[-2500:]}")
            await self.runtime.stop_sandbox(pod.sandbox)
            await self.runtime.remove_sandbox(pod.sandbox)
        await self.runtime.close()
