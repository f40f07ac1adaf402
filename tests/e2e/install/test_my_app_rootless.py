"""The starter project works for an ordinary user."""

import shutil
import sys

import pytest

from moorings_labs.cluster import run
from tests.e2e.rootless.user import HOME, temporary_user
from tests.support import installed, my_app_images

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(1500)]


def test_the_five_tests_pass_without_root(tmp_path):
    """Root's Podman builds the images, and the user gets them as archives."""
    shop = "docker.io/library/shop:dev"
    with temporary_user() as user, my_app_images.podman(tmp_path / "podman", installed.SYSTEM_PATH) as variables:
        run(["podman", "build", "-t", shop, str(my_app_images.EXAMPLE)], env=variables, timeout=300)
        user.run("moorings", "examples", "my-app")
        for file, name in (("shop.tar", shop), ("db.tar", "docker.io/library/postgres:17")):
            run(["podman", "save", "-o", str(tmp_path / file), name], env=variables)
            shutil.copyfile(tmp_path / file, user.path(f"my-app/{file}"))
        user.run("sed", "-i", "s/images: .*/images: [shop.tar, db.tar]/", "my-app/cluster.yaml")
        installed.uv("pip", "install", "--python", sys.executable, "--target", tmp_path / "site", "psycopg[binary]")
        shutil.copytree(tmp_path / "site", user.path("site"))
        assert "5 passed" in user.run("pytest", "--basetemp=tmp", "--tb=short", "my-app", PYTHONPATH=HOME / "site").stdout
