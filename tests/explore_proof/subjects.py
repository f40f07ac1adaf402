"""Writes what a case explores into its folder, with or without the fault."""

import json
import os
import shutil
import tempfile
from pathlib import Path

from moorings_labs.cluster import run
from tests.support import installed, my_app_images

from .cases import PLANTED, REVERTED, Edit

HERE = Path(__file__).parent
RESULTS = installed.ROOT / "build/explore-proof"
IMAGES = {"docker.io/library/shop:dev": RESULTS / "shop.tar", "docker.io/library/postgres:17": RESULTS / "db.tar"}
SOURCE_FOLDERS = ("cloud", "cni", "core", "csi", "gateway", "proxy")
SHOP_CONTAINER = "      containers:\n      - name: shop\n"
CODE_VOLUME = "      volumes: [{name: code, configMap: {name: code}}]\n"
CODE_MOUNT = "        volumeMounts: [{name: code, mountPath: /app}]\n"
STARTER_EDITS = (
    Edit("cluster.yaml", "{count: 2}", "{count: 2, disk: 3Gi}"),
    Edit("cluster.yaml", "[shop:dev, docker.io/library/postgres:17]", json.dumps([str(archive) for archive in IMAGES.values()])),
    Edit("cluster.yaml", "[app.yaml]", "[code.json, app.yaml]"),
    Edit("app.yaml", SHOP_CONTAINER, CODE_VOLUME + SHOP_CONTAINER + CODE_MOUNT),
)
"""Nodes get disks, and the code comes from a ConfigMap, so that all cases share their images"""


def build_images() -> None:
    if all(archive.exists() for archive in IMAGES.values()):
        return
    with tempfile.TemporaryDirectory(dir=RESULTS) as scratch, my_app_images.podman(Path(scratch), installed.SYSTEM_PATH) as variables:
        run(["podman", "build", "-t", "docker.io/library/shop:dev", str(my_app_images.EXAMPLE)], env=variables, timeout=600)
        for name, archive in IMAGES.items():
            run(["podman", "save", "-o", f"{scratch}/saved.tar", name], env=variables, timeout=300)
            Path(scratch, "saved.tar").rename(archive)


def write(name: str, folder: Path, *, is_faulty: bool) -> dict[str, str]:
    """Return the variables under which commands run this subject."""
    variables = os.environ | {"MOORINGS_LAB_EGRESS": "closed"}
    if name in PLANTED:
        _write_starter(name, folder, is_faulty)
        return variables
    shutil.copy(HERE / "cluster.yaml", folder)
    if name == "silent-nodes":  # no step outlasts Kubernetes' own grace period for nodes
        Edit("cluster.yaml", "profile: default", "profile: fast").apply(folder)
    return variables | {"PYTHONPATH": _reverted_source(name, folder / "source")} if is_faulty else variables


def _write_starter(name: str, folder: Path, is_faulty: bool) -> None:
    for file in ("cluster.yaml", "app.yaml", "shop.py", "checks.py"):
        shutil.copy(my_app_images.EXAMPLE / file, folder)
    for edit in STARTER_EDITS:
        edit.apply(folder)
    if PLANTED[name].file == "bookkeeper.py":
        _add_bookkeeper(folder)
    if is_faulty:
        PLANTED[name].apply(folder)
    code = {file: (folder / file).read_text() for file in {"shop.py", PLANTED[name].file}}
    (folder / "code.json").write_text(json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "code"}, "data": code}))


def _add_bookkeeper(folder: Path) -> None:
    shutil.copy(HERE / "bookkeeper/bookkeeper.py", folder)
    for file in ("app.yaml", "checks.py"):
        (folder / file).write_text((folder / file).read_text() + (HERE / "bookkeeper" / file).read_text())


def _reverted_source(name: str, source: Path) -> str:
    """Return the copy's import path, which a lab's nodes inherit."""
    for folder in SOURCE_FOLDERS:
        shutil.copytree(installed.ROOT / folder, source / folder, dirs_exist_ok=True)
    REVERTED[name].apply(source)
    return os.pathsep.join(str(source / folder) for folder in SOURCE_FOLDERS)
