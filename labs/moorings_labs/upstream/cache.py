"""The machine's cache of upstream's programs. A release's directory appears only when it is complete and verified."""

import os
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import file_lock, programs
from moorings_core.base.descriptors import opened
from moorings_core.kernel import cgroup_tree
from moorings_core.ports.cluster import LabKubernetes
from moorings_labs.image import image_architecture

from . import conda_forge, release_downloads
from .release import FIRST_WITHOUT_CGROUP_V1, KUBERNETES, OLDEST, NoRelease, Release, matches, numbers

SOURCE = "MOORINGS_LAB_KUBERNETES_SOURCE"
CACHE = "MOORINGS_LAB_KUBERNETES_CACHE"
PRINTED_VERSION = re.compile(r"Kubernetes v(\d+\.\d+\.\d+)")
CACHED_VERSION = re.compile(r"\d+\.\d+\.\d+")
CREDENTIALS = re.compile(r"\w+://[^/]*@")
HINTS = {"etcd": "apt-get install etcd-server", "coredns": "put it on the PATH, from github.com/coredns/coredns/releases"}


def root() -> Path:
    """Return the directory with one directory for each version."""
    return Path(os.environ.get(CACHE) or "/var/cache/moorings/kubernetes").absolute() / image_architecture.native()


def require_runnable(version: str) -> None:
    """Raise NoRelease for a version that labs can't run, or not on this machine's cgroups."""
    _require_recent(version)
    if numbers(version) >= FIRST_WITHOUT_CGROUP_V1 and not (cgroup_tree.ROOT / "cgroup.controllers").exists():
        advice = "boot with systemd.unified_cgroup_hierarchy=1, or choose an earlier version"
        raise NoRelease(f"the kubelet of Kubernetes {version} needs cgroup v2, and this machine has v1: {advice}")


def require_obtainable(wanted: LabKubernetes) -> None:
    """Raise the NoRelease of `provide`, as far as it can be known without a download."""
    source = source_of(wanted)
    if source.startswith("/"):
        provide(wanted)
        return
    _require_remote(source)
    if wanted.core_dns and source != conda_forge.SOURCE:
        _other("coredns", root(), source)


def _require_recent(version: str) -> None:
    if numbers(version) < OLDEST:
        raise NoRelease(f"labs run Kubernetes from {'.'.join(map(str, OLDEST))} on, not {version}")


def _require_remote(source: str) -> None:
    if CREDENTIALS.match(source):
        raise NoRelease("the source's URL has a user name, and labs can't log in to a mirror: download the programs into a directory")
    if source != conda_forge.SOURCE and not source.startswith(("https://", "http://")):
        raise NoRelease(
            f"the source {source[:200]!r} is neither an http(s) URL, {conda_forge.SOURCE}, nor the absolute path of a directory"
        )


def provide(wanted: LabKubernetes) -> Release:
    """Return the programs that a lab needs, after fetching those that are missing. Blocks. Raises NoRelease, OSError."""
    source = source_of(wanted)
    version, directory = find(wanted.upstream, source)
    names = [name for name in KUBERNETES if name != "kube-proxy" or wanted.kube_proxy]
    if missing := [name for name in names if not os.access(directory / name, os.X_OK)]:
        raise NoRelease(f"{directory} lacks the executable {', '.join(missing)}")
    others = {name: _other(name, directory, source) for name in ("etcd", *(["coredns"] if wanted.core_dns else []))}
    return Release(version, {name: str(directory / name) for name in names} | others)


def source_of(wanted: LabKubernetes) -> str:
    """Return the source of the cluster file, else that of the environment, else the project's."""
    return wanted.source or os.environ.get(SOURCE) or release_downloads.DEFAULT


def needs_installed_etcd(wanted: LabKubernetes) -> bool:
    """Whether a lab's etcd can come only from the machine's packages."""
    source = source_of(wanted)
    return not wanted.upstream or not (source == conda_forge.SOURCE or Path(source, "etcd").exists() or (root() / "etcd").exists())


def find(wanted: str, source: str) -> tuple[str, Path]:
    """Return the whole version and the directory of a release. The user's own directory is used in place. Raises NoRelease, OSError."""
    _require_recent(wanted)
    if source.startswith("/"):
        return _version_in(Path(source), wanted), Path(source)
    _require_remote(source)
    version = _cached(wanted) or _fetch(wanted, source.rstrip("/"))
    return version, root() / version


def _cached(wanted: str) -> str:
    directories = [path for path in root().glob("*") if CACHED_VERSION.fullmatch(path.name)]
    names = [path.name for path in directories if all(os.access(path / program, os.X_OK) for program in KUBERNETES)]
    return max((name for name in names if matches(name, wanted)), key=numbers, default="")


def _fetch(wanted: str, source: str) -> str:
    with _scratch() as scratch:
        if version := _cached(wanted):  # by the process that had the lock
            return version
        draft = scratch / "release"
        draft.mkdir()
        if source == conda_forge.SOURCE:
            installed = conda_forge.install(f"kubernetes-server={wanted}", scratch / "environment")
            for name in KUBERNETES:
                shutil.copyfile(installed / name, draft / name)
        else:
            wanted = release_downloads.newest(source, wanted)
            for name in KUBERNETES:
                release_downloads.download(source, wanted, image_architecture.native(), draft / name)
        for path in (draft, *draft.iterdir()):
            _complete(path)
        version = _version_in(draft, wanted)
        shutil.rmtree(root() / version, ignore_errors=True)  # one that has lost a program
        draft.rename(root() / version)
        return version


def _other(name: str, directory: Path, source: str) -> str:
    """Return a program that is no part of Kubernetes' releases: the one beside them, the machine's, or conda-forge's."""
    cached = root() / name
    if found := shutil.which(name, path=directory) or programs.find(name) or shutil.which(cached):
        return os.path.abspath(found)
    if source != conda_forge.SOURCE:
        raise NoRelease(f"upstream's Kubernetes needs {name}, which is not installed: {HINTS[name]}")
    with _scratch() as scratch:
        shutil.copyfile(conda_forge.install(name, scratch / "environment") / name, scratch / name)
        _complete(scratch / name)
        (scratch / name).rename(cached)
    return str(cached)


def _complete(path: Path) -> None:
    path.chmod(0o755)
    with opened(path) as descriptor:
        os.fsync(descriptor)


@contextmanager
def _scratch() -> Iterator[Path]:
    """Give an empty directory beside the releases to one process at a time. What a killed one has left is removed."""
    root().mkdir(parents=True, exist_ok=True)
    scratch = root() / ".fetching"
    with file_lock.exclusive(root() / ".lock", create=True):
        shutil.rmtree(scratch, ignore_errors=True)
        scratch.mkdir()
        try:
            yield scratch
        finally:
            shutil.rmtree(scratch, ignore_errors=True)


def _version_in(directory: Path, wanted: str) -> str:
    program = directory / "kube-apiserver"
    try:
        printed = programs.run([program, "--version"], timeout=programs.GENEROUS_SECONDS).stdout
    except OSError as error:
        raise NoRelease(f"{program} does not run on this machine: {error.strerror or error}") from None
    found = PRINTED_VERSION.search(printed)
    if found is None or not matches(found[1], wanted):
        raise NoRelease(f"{program} is {printed.strip()[:80]!r}, not of Kubernetes {wanted}")
    return found[1]
