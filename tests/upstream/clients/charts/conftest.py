"""Charts as their projects publish them, on the session's lab. Only images are made here: they can't be pulled everywhere."""

import json
from pathlib import Path

import pytest

from moorings_labs.cluster import run
from moorings_labs.image import image_archive
from moorings_labs.image.image_archive import Image


@pytest.fixture(scope="module")
def load(lab, tmp_path_factory):
    """Return a function that gives an image to all nodes."""

    def give(image: Image) -> None:
        archive = tmp_path_factory.mktemp("image") / "image.tar"
        image_archive.write_archive(archive, image)
        lab.moorings("image", "load", str(archive))
        archive.unlink()

    return give


@pytest.fixture(scope="module")
def install(lab, program, tmp_path_factory):
    """Return a function that installs a chart by Helm, as its documentation says, and waits for it; uninstalled after the module."""
    home = tmp_path_factory.mktemp("helm")
    environment = {f"HELM_{kind}_HOME": str(home / kind.lower()) for kind in ("CACHE", "CONFIG", "DATA")}
    made = []

    def helm(*words: str) -> None:
        run([str(program("helm")), "--kubeconfig", str(lab.kubeconfig), *words], timeout=150, env=environment)

    def add(name: str, chart: Path, namespace: str, values: dict | None = None) -> None:
        file = home / f"{name}.json"
        file.write_text(json.dumps(values or {}))
        made.append((name, namespace))
        helm("install", name, str(chart), "-n", namespace, "--create-namespace", "-f", str(file), "--wait", "--timeout", "120s")

    yield add
    for name, namespace in reversed(made):
        helm("uninstall", name, "-n", namespace, "--wait", "--timeout", "60s", "--ignore-not-found")
