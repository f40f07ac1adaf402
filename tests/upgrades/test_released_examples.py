"""The example tests of the last release pass unchanged with today's code. They come from git's history, which a shallow clone lacks."""

import subprocess

import pytest

from tests.interface.releases import LAST
from tests.support import installed, my_app_images
from tests.support.example_tests import SECONDS, assert_tests_pass

EXAMPLES = (
    "database-power-cut",
    "every-backend",
    "load-balancer-failover",
    "mtu-black-hole",
    "operator-partition",
    "own-cni",
    "slow-wan",
    "two-racks",
)
"""The examples with tests, apart from the starter project. They are listed here so that collecting the tests needs no history."""

pytestmark = [pytest.mark.long, pytest.mark.timeout(2 * SECONDS)]


def unpacked_examples(directory):
    archive = subprocess.check_output(["git", "archive", LAST.commit, "labs/examples"], cwd=installed.ROOT)
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    return directory / "labs/examples"


def test_no_example_of_the_release_is_left_out(tmp_path):
    examples = unpacked_examples(tmp_path)
    assert {file.parent.name for file in examples.rglob("test_*.py")} == {*EXAMPLES, "my-app"}


@pytest.mark.lab
@pytest.mark.parametrize("name", EXAMPLES)
def test_the_example_passes(name, tmp_path):
    assert_tests_pass(unpacked_examples(tmp_path) / name, tmp_path / "report.xml")


@pytest.mark.lab
def test_the_starter_project_passes(tmp_path):
    """It needs its own packages and images, and so the package index."""
    example = unpacked_examples(tmp_path) / "my-app"
    programs = installed.install_wheel(tmp_path, packages=("-r", example / "requirements-test.txt"))
    home = tmp_path / "home"
    home.mkdir()
    with my_app_images.podman(tmp_path / "podman", f"{programs}:{installed.SYSTEM_PATH}", example) as variables:
        environment = installed.user_environment(home) | variables
        subprocess.run(["podman", "build", "-t", "shop:dev", "-f", "Containerfile", "."], cwd=example, env=environment, check=True)
        assert_tests_pass(example, tmp_path / "report.xml", python=programs / "python", environment=environment)
