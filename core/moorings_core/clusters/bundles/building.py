"""Builds a bundle from the moorings that runs here. Dependencies keep the versions that are installed here wherever hosts can run them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from importlib import metadata
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from moorings_core.base.extras import LAB_PACKAGES
from moorings_core.config.backends import installed as installed_backends
from moorings_core.config.needs import backends_of, needs_of
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.needs import Need

from . import downloads, repacking
from .bundle import Bundle
from .platforms import Platform
from .wheels import BundleError, Wheel


def extras_of(config: ClusterConfig) -> frozenset[str]:
    """Return the extras that the servers of a cluster need."""
    return bundled_extras(needs_of(config))


def bundled_extras(needs: Iterable[Need]) -> frozenset[str]:
    """Return the extras that hosts do not get from their distribution."""
    return frozenset(need.extra for need in needs if need.extra and not need.packages)


def packages_of(config: ClusterConfig) -> frozenset[str]:
    """Return the installed packages beside moorings that have a cluster's backends."""
    entries = (installed_backends(use.port).get(use.backend) for use in backends_of(config))
    chosen = {(entry.group, entry.name, entry.value) for entry in entries if entry}
    names = {
        canonicalize_name(package.name)
        for package in metadata.distributions()
        if any((entry.group, entry.name, entry.value) in chosen for entry in package.entry_points)
    }
    return frozenset(name for name in names if name != "moorings")


def build(
    platform: Platform, extras: Collection[str], directory: Path, additions: Sequence[Path] = (), packages: Collection[str] = ()
) -> Bundle:
    """Return a bundle. Raises BundleError, OSError.

    directory: for the wheels that it makes. additions: wheels of other backends. packages: installed ones, unless they are among those.
    """
    added = list(map(Wheel.read, additions))
    names = ["moorings", *sorted(set(packages) - {wheel.name for wheel in added})]
    roots = [*(repacking.current_wheel(metadata.distribution(name), directory) for name in names), *added]
    closure = _Closure(platform, roots)
    for root in roots:
        if not root.runs_on(platform):
            raise BundleError(f"{root.path.name} does not run with {platform}")
        closure.add_dependencies(root, "")
    for_nodes = set(closure.wheels)
    for extra in sorted(extras):
        for root in roots:
            closure.add_dependencies(root, extra)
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
            if wheel.name == "moorings" and name in LAB_PACKAGES.values():
                continue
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
            if same_version := downloads.download_if_listed(f"{requirement.name}=={installed.version}", self._platform):
                return same_version
        return downloads.download(f"{requirement.name}{requirement.specifier}", self._platform)
