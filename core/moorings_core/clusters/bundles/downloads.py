"""Downloads a dependency's wheel for another platform with pip, which follows the user's index, proxy and certificate settings."""

import hashlib
import re
import sys
import tempfile
from importlib.util import find_spec
from pathlib import Path

from moorings_core.base import programs

from .platforms import Platform
from .wheels import BundleError, Wheel, cache_directory

TIMEOUT_SECONDS = 900
RUN_PIP = """\
import ensurepip, glob, os, runpy, sys, sysconfig
places = (sysconfig.get_config_var("WHEEL_PKG_DIR"), os.path.join(ensurepip.__path__[0], "_bundled"))
sys.path.insert(0, [wheel for place in places if place for wheel in glob.glob(place + "/pip-*.whl")][0])
runpy.run_module("pip", run_name="__main__", alter_sys=True)
"""
"""Runs the pip that comes with Python, in an environment that has none. Source: Lib/ensurepip/__init__.py"""


class NoSuchVersion(BundleError):
    """The index has answered, and has only other versions for the platform."""


def download(requirement: str, platform: Platform) -> Wheel:
    """Return the wheel for a requirement such as "numpy==2.3.1", without its dependencies. Raises BundleError, OSError."""
    directory = _directory_for(requirement, platform)
    if not any(directory.glob("*.whl")):
        directory.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=directory) as scratch:
            _run_pip(requirement, platform, scratch)
            for file in Path(scratch).glob("*.whl"):
                file.replace(directory / file.name)
    return Wheel.read(max(directory.glob("*.whl")))


def download_if_listed(requirement: str, platform: Platform) -> Wheel | None:
    """Like `download`, but return None if the index has only other versions. The cache keeps that too, so a second run needs no index."""
    marker = _directory_for(requirement, platform) / "no-such-version"
    if marker.exists():
        return None
    try:
        return download(requirement, platform)
    except NoSuchVersion:
        marker.touch()
        return None


def _directory_for(requirement: str, platform: Platform) -> Path:
    return cache_directory() / hashlib.sha256(f"{requirement} {platform!r}".encode()).hexdigest()[:16]


def _run_pip(requirement: str, platform: Platform, directory: str) -> None:
    pip = ["-m", "pip"] if find_spec("pip") else ["-c", RUN_PIP]
    target = ["--implementation=cp", f"--python-version={platform.python}", *(f"--platform={name}" for name in platform.names())]
    options = ["--no-deps", "--only-binary=:all:", "--disable-pip-version-check", "--no-input", "--quiet", "--dest", directory]
    command = [sys.executable, *pip, "download", *options, *target, "--", requirement]
    process = programs.run(command, check=False, timeout=TIMEOUT_SECONDS)
    if process.returncode:
        reason = process.stderr.strip().rpartition("\n")[2]
        advice = "check this machine's access to the package index, or run `moorings cluster bundle` on another one and give --bundle"
        has_others = re.search(r"\(from versions: \d", process.stderr)  # pip says "none" if it has not reached the index
        failure = NoSuchVersion if has_others else BundleError
        raise failure(f"pip can't download {requirement} for {platform} ({reason}): {advice}")
