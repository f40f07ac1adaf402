"""The example tests of earlier releases pass unchanged with today's code. They come from git's history, which a shallow clone lacks."""

import subprocess

import pytest

from tests.interface.releases import RELEASES
from tests.support import installed, my_app_images
from tests.support.example_tests import SECONDS, assert_tests_pass

COMMITS = {release.version: release.commit for release in RELEASES}
FIRST_EXAMPLES = (
    "database-power-cut",
    "every-backend",
    "load-balancer-failover",
    "mtu-black-hole",
    "operator-partition",
    "own-cni",
    "slow-wan",
    "two-racks",
)
EXAMPLES = {"0.1.0": (), "0.2.0": (), "0.3.0": FIRST_EXAMPLES, "0.4.0": (*FIRST_EXAMPLES, "my-app")}
"""The examples with tests. They are listed here so that collecting the tests needs no history."""
CASES = [(version, name) for version, names in EXAMPLES.items() for name in names]

pytestmark = [pytest.mark.long, pytest.mark.timeout(2 * SECONDS)]


def unpacked_examples(version, directory):
    archive = subprocess.check_output(["git", "archive", COMMITS[version], "labs/examples"], cwd=installed.ROOT)
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    return directory / "labs/examples"


@pytest.mark.parametrize("version", COMMITS)
def test_no_example_of_the_release_is_left_out(version, tmp_path):
    examples = unpacked_examples(version, tmp_path)
    assert {file.parent.name for file in examples.rglob("test_*.py")} == set(EXAMPLES[version])


@pytest.mark.lab
@pytest.mark.parametrize(("version", "name"), [case for case in CASES if case[1] != "my-app"])
def test_the_example_passes(version, name, tmp_path):
    assert_tests_pass(unpacked_examples(version, tmp_path) / name, tmp_path / "report.xml")


@pytest.mark.lab
@pytest.mark.parametrize("version", [version for version, name in CASES if name == "my-app"])
def test_the_starter_project_passes(version, tmp_path):
    """It needs its own packages and images, and so the package index."""
    example = unpacked_examples(version, tmp_path) / "my-app"
    programs = installed.install_wheel(tmp_path, packages=("-r", example / "requirements-test.txt"))
    home = tmp_path / "home"
    home.mkdir()
    with my_app_images.podman(tmp_path / "podman", f"{programs}:{installed.SYSTEM_PATH}", example) as variables:
        environment = installed.user_environment(home) | variables
        subprocess.run(["podman", "build", "-t", "shop:dev", "-f", "Containerfile", "."], cwd=example, env=environment, check=True)
        assert_tests_pass(example, tmp_path / "report.xml", python=programs / "python", environment=environment)
