"""Builds a bundle from the moorings that runs here. Dependencies keep the versions that are installed here wherever hosts can run them."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from importlib import metadata
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from moorings_core.config.parameters import uses
from moorings_core.ports.cluster import ClusterConfig

from . import downloads, repacking
from .bundle import Bundle
from .platforms import Platform
from .wheels import BundleError, Wheel

SDK_EXTRAS = ("aws", "gce")
"""Only servers call these clouds. libvirt's binding has no wheel: hosts get their distribution's package"""


def extras_of(config: ClusterConfig) -> frozenset[str]:
    """Return the extras of moorings that the servers of a cluster need."""
    backends = {use.backend for use in uses(config)} | ({"aws"} if config.server.backups.scheme == "s3" else set())
    return frozenset(backends.intersection(SDK_EXTRAS))


def build(platform: Platform, extras: Collection[str], directory: Path, additions: Sequence[Path] = ()) -> Bundle:
    """Return a bundle. directory: for the wheel of moorings; additions: wheels of other backends. Raises BundleError, OSError."""
    moorings = repacking.current_wheel(metadata.distribution("moorings"), directory)
    roots = [moorings, *map(Wheel.read, additions)]
    closure = _Closure(platform, roots)
    for root in roots:
        if not root.runs_on(platform):
            raise BundleError(f"{root.path.name} does not run with {platform}")
        closure.add_dependencies(root, "")
    for_nodes = set(closure.wheels)
    for extra in sorted(extras):
        closure.add_dependencies(moorings, extra)
    return Bundle(tuple(closure.wheels.values()), frozenset(closure.wheels.keys() - for_nodes), frozenset(extras))


class _Closure:
    """pip evaluates markers for the Python that runs it, not for the hosts', so the dependencies are followed here."""

    def __init__(self, platform: Platform, roots: Sequence[Wheel]) -> None:
        self._platform = platform
        self._visited: set[tuple[str, str]] = set()
        self.wheels = {wheel.name: wheel for wheel in roots}

    def add_dependencies(self, wheel: Wheel, extra: str) -> None:
        if (wheel.name, extra) in self._visited:
            return
        self._visited.add((wheel.name, extra))
        for requirement in wheel.dependencies(self._platform, extra):
            name = canonicalize_name(requirement.name)
            if name not in self.wheels:
                self.wheels[name] = self._obtain(requirement)
            dependency = self.wheels[name]
            if not requirement.specifier.contains(dependency.version, prereleases=True):
                advice = "install a version here that suits all packages, then repeat this command"
                raise BundleError(f"{wheel.name} needs {name}{requirement.specifier}, but the bundle has {dependency.version}: {advice}")
            for its_extra in ("", *sorted(requirement.extras)):
                self.add_dependencies(dependency, its_extra)

    def _obtain(self, requirement: Requirement) -> Wheel:
        installed = next(iter(metadata.distributions(name=requirement.name)), None)
        if installed is not None and requirement.specifier.contains(installed.version, prereleases=True):
            if self._platform.runs(repacking.tags_of(installed)) and (wheel := repacking.cached_wheel(installed)).runs_on(self._platform):
                return wheel
            with suppress(BundleError):  # this version may have no wheel for the hosts' Python
                return downloads.download(f"{requirement.name}=={installed.version}", self._platform)
        return downloads.download(f"{requirement.name}{requirement.specifier}", self._platform)
