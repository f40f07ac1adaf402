"""The image for labs under Debian's Podman, on this machine's version of cgroups."""

import json
import os
import subprocess
import sys

import pytest
import yaml

from moorings_labs.image import image_archive
from tests.support import my_app_images
from tests.support.installed import ROOT, uv

from . import podman, scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1800)]
IMAGE = "localhost/moorings-labs:test"
STORAGE = f"--storage-driver=overlay --root={ROOT}/build/image/storage --runroot={ROOT}/build/image/run"
DOWN_AT_EXIT = "trap 'moorings down demo' EXIT"  # the loop devices of volumes would outlive the container
COPY = "set -eux\nexport MOORINGS_LAB_EGRESS=closed\nmoorings examples my-app /root\ncd /root/my-app\n"


@pytest.fixture(scope="module", autouse=True)
def _image():
    subprocess.run([ROOT / "scripts/image.sh"], env=os.environ | {"TARGET": "labs", "IMAGE": IMAGE}, check=True, timeout=1500)


def run(options, script):
    subprocess.run(["sh", "-c", podman.script(f"{options} {IMAGE}", script, storage=STORAGE)], check=True, timeout=900)


def test_the_demo_and_the_check_pass():
    run(
        "--privileged",
        f"{DOWN_AT_EXIT}; set -ex; export MOORINGS_LAB_EGRESS=closed; moorings demo; moorings check demo",
    )


@pytest.mark.parametrize("options", ["", "--cap-add SYS_ADMIN --cap-add NET_ADMIN"])
def test_the_missing_flag_is_named(options):
    run(options, scripts.refused("--privileged"))


def test_the_starter_passes_in_its_dev_container_and_its_gitlab_job(tmp_path):
    """The registry and the package index are replaced by files."""
    container = json.loads((my_app_images.EXAMPLE / ".devcontainer/devcontainer.json").read_text())
    job = yaml.safe_load((my_app_images.EXAMPLE / ".gitlab-ci.yml").read_text())["test"]["script"]
    for name, image in my_app_images.stand_ins(tmp_path).items():
        image_archive.write_archive(tmp_path / f"{name}.tar", image)
    uv("pip", "install", "--python", sys.executable, "--target", tmp_path / "pip", "pip")
    download = [
        "download",
        "-q",
        "--python-version=3.11",
        "--only-binary=:all:",
        "--dest",
        tmp_path / "wheels",
        "-r",
        "requirements-test.txt",
    ]
    variables = os.environ | {"PYTHONPATH": str(tmp_path / "pip")}
    subprocess.run([sys.executable, "-m", "pip", *download], cwd=my_app_images.EXAMPLE, env=variables, check=True, timeout=600)
    steps = ["podman load -qi /given/postgres.tar" if step.startswith("podman pull") else step for step in job]
    assert container["privileged"]
    options = f"--privileged --volume {tmp_path}:/given:ro --env PIP_NO_INDEX=1 --env PIP_FIND_LINKS=/given/wheels"
    run(options, "\n".join([COPY, container["postCreateCommand"], "podman load -qi /given/python.tar", *steps]))


def test_bare_hosts_start_in_a_container_with_a_cpu_limit():
    file = "{storage: [], machines: {hosts: [{name: host-1, address: 192.0.2.11, roles: [server, node]}]}}"
    steps = [
        f"echo '{file}' > /root/m.yaml",
        "moorings up demo --like metal -f /root/m.yaml",
        "moorings exec demo/client -- moorings --version",
    ]
    run("--privileged --cpus 0.9", "; ".join([DOWN_AT_EXIT, "set -ex", "export MOORINGS_LAB_EGRESS=closed", *steps]))


@pytest.mark.parametrize("option", ["--memory=150m", "--pids-limit=50"])
def test_a_small_container_is_refused(option):
    run(f"--privileged {option}", scripts.refused(option.partition("=")[0]))
