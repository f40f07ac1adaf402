"""The systems, and their projects with an image. Programs come from conda-forge or Debian."""

import shutil
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from moorings_labs.cluster import run
from moorings_labs.temporary import MOORINGS
from tests.support.installed import ROOT

HERE = Path(__file__).parent
RESULTS = ROOT / "build/explore-real"
PROGRAMS = RESULTS / "programs"
CLIENTS = RESULTS / "clients"
INSTALL_SECONDS = 900


@dataclass(frozen=True)
class Subject:
    """promise: the one that the published failure breaks. sources: for `moorings image build`; {} is the package's environment."""

    name: str
    project: Path
    promise: str
    package: str
    sources: tuple[str, ...]
    client: str
    has_safe_setting: bool = True


SUBJECTS = {
    subject.name: subject
    for subject in (
        Subject(
            "redis",
            ROOT / "labs/examples/redis-sentinel",
            "every acknowledged write is there",
            "redis-server",
            ("{}/bin/redis-server",),
            "redis",
            has_safe_setting=False,
        ),
        Subject("etcd", HERE / "etcd", "no read is stale", "etcd", ("{}/bin/etcd",), "httpx"),
        Subject(
            "postgres",
            HERE / "postgres",
            "every acknowledged commit is there",
            "",
            ("/usr/lib/postgresql", "/usr/share/postgresql", "/usr/share/zoneinfo/Etc"),
            "psycopg[binary]",
        ),
        Subject("mongodb", HERE / "mongodb", "every acknowledged insert is there", "mongodb", ("{}/bin/mongod",), "pymongo"),
        Subject(
            "beanstalkd",
            HERE / "beanstalkd",
            "every acknowledged job is delivered",
            "beanstalkd.deb",
            ("{}/usr/bin/beanstalkd",),
            "greenstalk",
            has_safe_setting=False,  # with SAFE=1 it has -f 0, and still loses jobs after a clock's jump or a failed sync
        ),
    )
}


def prepare(subject: Subject) -> Path:
    """Return a copy of the subject's project with its image."""
    folder = RESULTS / subject.name
    shutil.copytree(subject.project, folder, dirs_exist_ok=True)
    archive = folder / f"{subject.name}.tar"
    if archive.exists():
        return folder
    environment = PROGRAMS / subject.name
    if subject.package and not environment.exists():
        _install(subject.package, environment)
    uv = shutil.which("uv") or str(ROOT / "build/uv/bin/uv")
    run([uv, "pip", "install", "-q", "--python", sys.executable, "--target", str(CLIENTS), subject.client], timeout=INSTALL_SECONDS)
    sources = [source.format(environment) for source in subject.sources]
    run([*MOORINGS, "image", "build", f"{subject.name}:lab", *sources, "--to", str(archive)], timeout=INSTALL_SECONDS)
    return folder


def _install(package: str, environment: Path) -> None:
    if not package.endswith(".deb"):
        run(["micromamba", "create", "-qy", "-p", str(environment), "-c", "conda-forge", package], timeout=INSTALL_SECONDS)
        return
    environment.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:  # installing it would start a service
        script = 'cd "$1"; apt-get download "$2"; dpkg -x ./*.deb "$3"'
        run(["sh", "-ec", script, "sh", scratch, package.removesuffix(".deb"), str(environment)], timeout=INSTALL_SECONDS)
