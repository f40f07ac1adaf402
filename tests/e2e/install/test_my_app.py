"""The tutorial about the starter project runs as written, from the installed wheel."""

import subprocess

import pytest

from tests.support import installed, my_app_images
from tests.support.tutorial_pages import FOLDER, matches, outputs_of, script_of, steps_of

SECONDS = 1200
pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(SECONDS + 600)]


def test_the_five_tests_pass_and_one_finds_a_planted_bug(tmp_path):
    programs = installed.install_wheel(tmp_path, packages=("-r", my_app_images.EXAMPLE / "requirements-test.txt"))
    home = tmp_path / "home"
    home.mkdir()
    steps = steps_of((FOLDER / "test-your-app.md").read_text())
    with my_app_images.podman(tmp_path / "podman", f"{programs}:{installed.SYSTEM_PATH}") as variables:
        environment = installed.user_environment(home) | variables
        done = subprocess.run(["bash", "-c", script_of(steps)], cwd=home, env=environment, capture_output=True, text=True, timeout=SECONDS)
    assert done.returncode == 0, done.stdout
    for step, output in zip(steps, outputs_of(done.stdout), strict=True):
        assert matches(step.output, output), f"$ {step.command}\n{output}"
