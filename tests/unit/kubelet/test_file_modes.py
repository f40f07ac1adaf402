"""Modes and owners of what the agent makes for pods. Right is what upstream's kubelet makes."""

import os
import stat
import subprocess

import pytest

from moorings_core.kubernetes.kubelet.volumes import empty_dirs, fs_group, host_paths
from moorings_core.kubernetes.kubelet.volumes.atomic_writer import File, write
from moorings_core.kubernetes.kubelet.volumes.errors import VolumeError
from moorings_core.kubernetes.kubelet.volumes.image_volumes import ImageVolumes
from moorings_core.kubernetes.kubelet.volumes.projected_volumes import volume_files
from moorings_core.kubernetes.kubelet.volumes.referenced_objects import Snapshot
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager, container_mounts, read_only_volumes
from moorings_core.ports.runtime import MountSpec

from .builders import container, pod
from .test_live_volumes import NoDrivers

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="files are given to other users")


@pytest.fixture(autouse=True)
def masked():
    before = os.umask(0o077)
    yield
    os.umask(before)


def mode_of(path):
    found = path.stat()
    return f"{stat.S_IMODE(found.st_mode):o} {found.st_uid}:{found.st_gid}"


@pytest.mark.parametrize(("group", "made"), [(None, "777 0:0"), (1001, "2777 0:1001")])
def test_sub_path_directories_get_the_mode_of_the_volume(tmp_path, group, made):
    volume = tmp_path / "v"
    empty_dirs.make(volume, group)
    for sub in ("one", "deep/er"):
        container_mounts(container(volumeMounts=[{"name": "v", "mountPath": "/m", "subPath": sub}]), {"v": str(volume)}, {})
    assert {mode_of(volume / sub) for sub in ("", "one", "deep", "deep/er")} == {made}


def test_a_directory_that_is_there_keeps_its_mode(tmp_path):
    empty_dirs.make(tmp_path / "v", None)
    (tmp_path / "v" / "own").mkdir(mode=0o700)
    container_mounts(container(volumeMounts=[{"name": "v", "mountPath": "/m", "subPath": "own"}]), {"v": str(tmp_path / "v")}, {})
    assert mode_of(tmp_path / "v" / "own") == "700 0:0"
    (tmp_path / "v").chmod(0o700)
    empty_dirs.make(tmp_path / "v", None)
    assert mode_of(tmp_path / "v") == "700 0:0", "what a pod has changed stays when its next container starts"


def test_a_volume_that_an_agent_left_half_made_is_made_whole(tmp_path):
    (tmp_path / ".v").mkdir(mode=0o700)
    empty_dirs.make(tmp_path / "v", 1001)
    assert mode_of(tmp_path / "v") == "2777 0:1001"


@pytest.mark.parametrize(
    ("own", "of_node", "size"),
    [({"sizeLimit": "1Mi"}, "8Mi", 1 << 20), ({"sizeLimit": "9Gi"}, "8Mi", 4 << 20), ({}, "8Mi", 4 << 20), ({}, "2Mi", 2 << 20)],
)
def test_a_volume_in_memory_is_no_larger_than_what_its_pod_may_use(own, of_node, size):
    limited = pod(container(resources={"limits": {"memory": "4Mi"}}))
    assert empty_dirs.memory_size(limited, own, {"memory": of_node}) == size


TOKEN = {"name": "v", "projected": {"defaultMode": 0o644, "sources": [{"serviceAccountToken": {"path": "token"}}]}}
ROOT, SAME = container("root", securityContext={"runAsUser": 0}), container("same", securityContext={"runAsUser": 1000})


@pytest.mark.parametrize(
    ("containers", "context", "found"),
    [
        ([container()], {}, "644 0:0"),
        ([container()], {"runAsUser": 1000}, "600 1000:0"),
        ([container(), SAME], {"runAsUser": 1000}, "600 1000:0"),
        ([container(), ROOT], {"runAsUser": 1000}, "644 0:0"),
        ([container(), SAME], {}, "644 0:0"),
        ([container()], {"fsGroup": 10000}, "640 0:10000"),
        ([container(), SAME], {"fsGroup": 10000, "runAsUser": 1000}, "640 1000:10000"),
    ],
)
def test_a_token_is_for_the_user_and_the_group_of_the_pod(tmp_path, containers, context, found):
    """Source: upstream's e2e spec "should set ownership and permission when RunAsUser or FsGroup is present"."""
    asking = pod(*containers, securityContext=context)
    write(tmp_path / "v", volume_files(TOKEN, asking, None, lambda source: "secret", {}), context.get("fsGroup"))
    assert mode_of(tmp_path / "v" / "token") == found
    assert mode_of(tmp_path / "v") == ("2755 0:10000" if "fsGroup" in context else "755 0:0")


def test_files_keep_their_modes_with_a_group_and_directories_pass_it_on(tmp_path):
    write(tmp_path / "v", {"a": File(b"", 0o400), "deep/b": File(b"", 0o755)}, 1001)
    assert [mode_of(tmp_path / "v" / name) for name in ("a", "deep", "deep/b")] == ["440 0:1001", "2755 0:1001", "755 0:1001"]


@pytest.mark.parametrize("there", ["directory", "file", None])
@pytest.mark.parametrize("kind", ["Directory", "DirectoryOrCreate", "File", "FileOrCreate"])
def test_a_host_path_is_of_its_type_or_refused(tmp_path, kind, there):
    path, wanted = tmp_path / "it", kind.removesuffix("OrCreate").lower()
    if there:
        path.mkdir() if there == "directory" else path.touch()
    os.umask(0o022)
    if there == wanted or (there is None and kind.endswith("OrCreate")):
        assert host_paths.prepare({"path": str(path), "type": kind}) == str(path)
        assert path.is_dir() if wanted == "directory" else path.is_file()
        assert there or mode_of(path) == ("755 0:0" if wanted == "directory" else "644 0:0")
    else:
        with pytest.raises(VolumeError, match=f"hostPath type check failed: {path} is not a {wanted}"):
            host_paths.prepare({"path": str(path), "type": kind})


def test_a_file_that_cannot_be_given_to_the_group_keeps_no_pod_from_its_volume(tmp_path):
    (tmp_path / "still").touch()
    (tmp_path / "free").touch()
    if subprocess.run(["chattr", "+i", str(tmp_path / "still")], capture_output=True, check=False).returncode:
        pytest.skip("this file system has no immutable files")
    try:
        fs_group.give(tmp_path, 1001)
    finally:
        subprocess.run(["chattr", "-i", str(tmp_path / "still")], check=True)
    assert [mode_of(tmp_path / name) for name in ("", "free", "still")] == ["2770 0:1001", "660 0:1001", "600 0:0"]


async def test_containers_only_read_what_the_agent_writes_and_can_have_other_volumes_below_it(tmp_path):
    volumes = [
        {"name": "map", "configMap": {"name": "m"}},
        {"name": "scratch", "emptyDir": {}},
        {"name": "data", "persistentVolumeClaim": {"claimName": "c", "readOnly": True}},
    ]
    places = {"map": ["/etc/x"], "scratch": ["/etc/x/data", "/etc/x/data/below"]}
    used = container(volumeMounts=[{"name": name, "mountPath": place} for name, found in places.items() for place in found])
    used["volumeMounts"].append({"name": "map", "mountPath": "/etc/x/other.conf", "subPath": "a"})
    asking = pod(used, volumes=volumes)
    assert read_only_volumes(asking) == {"map", "data"}
    manager = VolumeManager(tmp_path, NoDrivers(), ImageVolumes(None, None, None, None))
    paths = await manager.setup(asking, Snapshot({("ConfigMap", "m"): {"data": {"a": "1"}}}, {}, {}), {})
    message = MountSpec("/dev/null", "/etc/x/deep/message")
    found, _ = container_mounts(used, paths, {}, read_only=read_only_volumes(asking), beside=[message])
    assert [m.read_only for m in found] == [True, False, False, True]
    shown = {entry.name: entry.is_dir() for entry in (tmp_path / paths["map"]).iterdir() if not entry.name.startswith("..")}
    assert shown == {"a": False, "data": True, "other.conf": False, "deep": True}
    assert (tmp_path / paths["map"] / "deep" / "message").is_file()
