"""Gives each host the bundle for its platform, as a virtual environment of its own below /opt/moorings/releases."""

import shlex
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from moorings_core.base.terminal.progress import step
from moorings_core.clusters.bundles import building
from moorings_core.clusters.bundles.bundle import REQUIREMENTS, Bundle
from moorings_core.clusters.bundles.downloads import RUN_PIP
from moorings_core.clusters.bundles.platforms import Platform
from moorings_core.ports.cluster import ClusterConfig

from .errors import Refused
from .hosts import Host, program
from .membership import COMMAND, CURRENT, RELEASES
from .packages import uses_system_modules

PIP_OPTIONS = "--no-index --require-hashes --no-deps --ignore-installed --no-compile --no-cache-dir --disable-pip-version-check --quiet"
"""--no-deps: the bundle lists every wheel. --no-compile: Python compiles the few modules that are used when it first imports them"""
INSTALL_UPLOAD = f"""\
rm -rf {RELEASES}/.upload
mkdir -p {RELEASES}/.upload && cd {RELEASES}/.upload
tar -x -m -f -
PIP_CONFIG_FILE=/dev/null $release/bin/python -I -c {shlex.quote(RUN_PIP)} install {PIP_OPTIONS} --find-links . -r {REQUIREMENTS} >&2
cd / && rm -rf {RELEASES}/.upload
"""


class Bundles:
    """The bundles of one command: those that the user has given, or else ones built on demand."""

    def __init__(self, config: ClusterConfig, files: Sequence[Path], directory: Path) -> None:
        """Raises BundleError, Refused."""
        self._config = config
        self._directory = directory
        self._given = [Bundle.load(file, self._new_directory()) for file in files]
        self._chosen: dict[Platform, Bundle] = {}
        for file, bundle in zip(files, self._given, strict=True):
            if missing := building.extras_of(config) - bundle.extras:
                raise Refused(f"{file} lacks the SDK for {', '.join(sorted(missing))}: build it with `moorings cluster bundle -f FILE`")
            if missing := building.packages_of(config) - {wheel.name for wheel in bundle.wheels}:
                raise Refused(f"{file} lacks the package {', '.join(sorted(missing))}: build it with `moorings cluster bundle -f FILE`")

    def of(self, host: Host) -> Bundle:
        """Return the bundle for a host. The first call for a platform may block for minutes. Raises BundleError, Refused."""
        platform = host.facts.platform
        if platform is None:
            raise Refused(f"{host.name} has no Python that moorings supports")
        if platform not in self._chosen:
            self._chosen[platform] = self._choose(platform, host)
        return self._chosen[platform]

    async def stage(self, host: Host) -> str:
        """Install the host's bundle beside what runs there, and return its release. Raises ScriptFailed."""
        bundle = self.of(host)
        if bundle.release not in host.facts.releases:
            upload = self._directory / f"{bundle.release}-{'server' if host.is_server else 'node'}.tar"
            if not upload.exists():
                bundle.write_upload(upload, is_server=host.is_server)
            await host.connection.change(self._install_script(host, bundle.release), upload)
        return bundle.release

    async def add_server_wheels(self, host: Host) -> None:
        """Give the release of a node that becomes a server the clouds' SDKs, which nodes don't get. Raises MooringsError."""
        if not building.extras_of(self._config):
            return
        bundle = self.of(host)
        if wheels := tuple(wheel for wheel in bundle.wheels if wheel.name in bundle.server_only):
            upload = self._new_directory() / "server.tar"
            replace(bundle, wheels=wheels).write_upload(upload, is_server=True)
            await host.connection.change(f"release={RELEASES}/{host.facts.current}\n{INSTALL_UPLOAD}sync -f $release\n", upload)

    def _choose(self, platform: Platform, host: Host) -> Bundle:
        if not self._given:
            with step(f"building the bundle for {platform}"):
                return building.build(
                    platform, building.extras_of(self._config), self._new_directory(), packages=building.packages_of(self._config)
                )
        for bundle in self._given:
            if bundle.runs_on(platform):
                return bundle
        flags = f"--python {platform.python} --architecture {platform.architecture} --glibc 2.{platform.glibc}"
        raise Refused(f"{host.name} has {platform}, which no --bundle is for: add one from `moorings cluster bundle {flags}`")

    def _new_directory(self) -> Path:
        return Path(tempfile.mkdtemp(dir=self._directory))

    def _install_script(self, host: Host, release: str) -> str:
        assert host.facts.platform
        python = shlex.quote(host.facts.pythons[host.facts.platform.python])
        return f"""\
release={RELEASES}/{release}
test ! -e $release/complete || exit 0
rm -rf $release
{python} -I -m venv --without-pip {"--system-site-packages " if uses_system_modules(self._config) else ""}$release
{INSTALL_UPLOAD}{program(release)} --version
sync -f $release && touch $release/complete
"""


def activation_script(release: str) -> str:
    """Return the script that makes a release the host's `moorings` command. A command that the user has put there stays."""
    return f"""\
ln -sfn releases/{release} {CURRENT}.new && mv -T {CURRENT}.new {CURRENT}
test -e {COMMAND} || {{ mkdir -p "$(dirname {COMMAND})" && ln -sfn {CURRENT}/bin/moorings {COMMAND}; }}
"""
