"""`moorings image load` takes images by name from real installations of docker, podman and containerd, with their own directories."""

import json
import os
import platform
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from moorings_core.base import patience
from moorings_labs.cluster import run
from moorings_labs.image import golden_image, host_images, image_archive

BUILD = Path(__file__).parents[3] / "build"
LIBRARIES = (f"usr/lib/{platform.machine()}-linux-gnu", f"lib/{platform.machine()}-linux-gnu")


@pytest.fixture
def only(tmp_path, monkeypatch):
    """A PATH that has the programs of the test and of labs, and no other runtime."""
    programs = tmp_path / "bin"
    programs.mkdir()
    for directory in os.environ["PATH"].split(os.pathsep)[::-1]:
        for file in Path(directory).glob("*") if Path(directory).is_dir() else ():
            if file.name not in ("docker", "podman", "ctr"):
                (programs / file.name).unlink(missing_ok=True)
                (programs / file.name).symlink_to(file)
    monkeypatch.setenv("PATH", str(programs))
    return programs


@pytest.fixture
def archive(tmp_path):
    """An image archive and the image's name."""
    name = f"loaded-{os.getpid()}:dev"
    image_archive.busybox_archive(tmp_path / "image.tar", (name,))
    return tmp_path / "image.tar", name


def program(path: Path) -> Path:
    if not path.exists():
        pytest.fail(f"no {path}: scripts/setup.sh tests brings it")
    return path


def until(condition, process):
    deadline = patience.Deadline(30)
    while not condition():
        assert process.poll() is None
        assert not deadline.has_passed
        time.sleep(0.05)


@pytest.fixture
def docker(only, tmp_path, monkeypatch):
    """A docker daemon without networks, which DOCKER_HOST names."""
    tree, place = program(BUILD / "docker/usr/sbin/dockerd").parents[2], Path(f"/run/md{os.getpid()}")
    place.mkdir()
    socket = place / "docker.sock"
    options = ["--data-root", str(tmp_path / "docker"), "--exec-root", str(place / "exec"), "--pidfile", str(place / "pid")]
    options += ["--host", f"unix://{socket}", "--bridge", "none", "--iptables=false", "--ip6tables=false", "--storage-driver", "vfs"]
    with (tmp_path / "docker.log").open("wb") as log:
        # PID 1 of a namespace: containerd, which it starts, ends with it. Its network is its own: it switches forwarding on
        command = [
            "unshare",
            "--mount",
            "--net",
            "--pid",
            "--fork",
            "--kill-child=SIGKILL",
            "--mount-proc",
            str(tree / "usr/sbin/dockerd"),
            *options,
        ]
        process = subprocess.Popen(command, stdout=log, stderr=log)
    (only / "docker").symlink_to(tree / "usr/bin/docker")
    monkeypatch.setenv("DOCKER_HOST", f"unix://{socket}")
    monkeypatch.setenv("LD_LIBRARY_PATH", ":".join(str(tree / part) for part in LIBRARIES))
    until(lambda: subprocess.run(["docker", "version"], capture_output=True).returncode == 0, process)
    yield "docker"
    process.kill()
    process.wait(30)
    shutil.rmtree(place)


@pytest.fixture
def podman(only, tmp_path):
    """Podman with storage of its own."""
    tree, place = program(BUILD / "podman/usr/bin/podman").parents[2], Path(f"/run/mp{os.getpid()}l")
    (tmp_path / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{place}"\ngraphroot = "{tmp_path / "graph"}"\n')
    (tmp_path / "containers.conf").write_text(f'[engine]\nconmon_path = ["{tree}/usr/bin/conmon"]\nevents_logger = "none"\n')
    policy = tmp_path / ".config" / "containers" / "policy.json"
    policy.parent.mkdir(parents=True)
    policy.write_text('{"default": [{"type": "insecureAcceptAnything"}]}')
    libraries = ":".join(str(tree / part) for part in LIBRARIES)
    (only / "podman").write_text(
        f"#!/bin/sh\nexport LD_LIBRARY_PATH={libraries} HOME={tmp_path}\n"
        f"export CONTAINERS_STORAGE_CONF={tmp_path}/storage.conf CONTAINERS_CONF={tmp_path}/containers.conf\n"
        f'exec {tree}/usr/bin/podman --root {tmp_path}/graph --runroot {place} --tmpdir {place}/tmp "$@"\n'
    )
    (only / "podman").chmod(0o755)
    yield "podman"
    shutil.rmtree(place, ignore_errors=True)


@pytest.fixture
def containerd(only, tmp_path, monkeypatch):
    """A containerd, which CONTAINERD_ADDRESS names."""
    place = Path(f"/run/mc{os.getpid()}")
    place.mkdir()
    text = golden_image.configuration(tmp_path / "containerd", place, tmp_path, tmp_path).replace(golden_image.STATE, str(place / "state"))
    without_pods = text.replace("disabled_plugins = [", 'disabled_plugins = ["io.containerd.grpc.v1.cri", ')
    (tmp_path / "config.toml").write_text(without_pods)
    with (tmp_path / "containerd.log").open("wb") as log:
        process = subprocess.Popen(["containerd", "--config", str(tmp_path / "config.toml")], stdout=log, stderr=log)
    (only / "ctr").symlink_to("/usr/bin/ctr")
    monkeypatch.setenv("CONTAINERD_ADDRESS", str(place / "containerd.sock"))
    until((place / "containerd.sock").exists, process)
    yield "ctr"
    process.terminate()
    process.wait(30)
    shutil.rmtree(place)


@pytest.mark.parametrize("runtime", ["podman", "containerd"])
def test_an_image_is_found_by_its_name(runtime, request, archive, tmp_path):
    found, (file, name) = request.getfixturevalue(runtime), archive
    run([found, *(["images", "import", str(file)] if found == "ctr" else ["load", "--input", str(file)])])
    host_images.save(name, tmp_path / "saved.tar")
    assert image_archive.is_archive(tmp_path / "saved.tar")
    with pytest.raises(host_images.NoSuchImage, match="neither a file nor an image of this machine"):
        host_images.save("other:dev", tmp_path / "other.tar")


@pytest.mark.lab
@pytest.mark.timeout(240)
def test_nodes_run_images_loaded_by_name(docker, only, archive, lab, namespace):
    file, name = archive
    run([docker, "load", "--input", str(file)])
    (only / "ctr").symlink_to("/usr/bin/ctr")
    rows = json.loads(lab.moorings("image", "load", name, "-o", "json").stdout)["nodes"]
    assert {row["state"] for row in rows} == {"loaded"}
    lab.kubectl("run", "own", "-n", namespace, f"--image={name}", "--image-pull-policy=Never", "--", "sleep", "1000")
    lab.wait_ready("own", namespace=namespace)


@pytest.mark.parametrize(
    ("name", "full"),
    [
        ("web", "docker.io/library/web:latest"),
        ("web:1", "docker.io/library/web:1"),
        ("me/web", "docker.io/me/web:latest"),
        ("localhost/web", "localhost/web:latest"),
        ("registry.example:5000/a/web", "registry.example:5000/a/web:latest"),
        ("example.org/web@sha256:ab", "example.org/web@sha256:ab"),
    ],
)
def test_short_names_are_what_docker_makes_of_them(name, full):
    assert host_images.canonical(name) == full


@pytest.mark.parametrize("name", ["--all", "", "a b", "$(id)"])
def test_invalid_image_names_are_not_passed_to_programs(name, only, tmp_path):
    (only / "docker").write_text(f"#!/bin/sh\ntouch {tmp_path}/called\n")
    (only / "docker").chmod(0o755)
    with pytest.raises(host_images.NoSuchImage):
        host_images.save(name, tmp_path / "image.tar")
    assert not (tmp_path / "called").exists()
