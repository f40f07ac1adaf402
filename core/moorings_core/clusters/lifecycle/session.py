"""What one command has open: SSH connections, the cloud, the API, and a temporary directory."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field
from functools import cached_property, partial
from pathlib import Path

from moorings_core.base.terminal.finding_output import Layout
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.client.http import HttpClient
from moorings_core.kernel import open_file_limit
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.ports.machines import HostConfig

from .api_access import ApiAccess
from .cloud_machines import CloudMachines
from .cluster_text import ClusterFile
from .errors import PreflightFailed
from .host_facts import read_facts
from .hosts import Host, Target
from .local_files import LocalFiles, work_directory
from .preflight import cluster_uid, preflight
from .releases import Bundles
from .ssh import SshClient

WARNINGS = Layout(("{verdict}: {text}",))


@dataclass(frozen=True, slots=True)
class Options:
    """timeout: seconds for a machine to boot, a process to become ready, or a node to drain."""

    timeout: float = 600
    dry_run: bool = False
    bundles: Sequence[Path] = ()
    check: bool = True
    check_image: str = ""
    waivers: frozenset[Waiver] = frozenset()
    server_flags: Sequence[str] = ()
    is_trial: bool = False
    """Whether the caller checks and deletes the cluster itself"""


@dataclass(slots=True)
class Survey:
    """The hosts that were reached, and why the others were not."""

    hosts: list[Host] = field(default_factory=list)
    unreachable: list[tuple[Target, str]] = field(default_factory=list)


class Session:
    """cloud: None for listed hosts. uid: "" while the cluster is not known to exist."""

    def __init__(self, file: ClusterFile, options: Options, directory: Path, stack: AsyncExitStack, cloud: CloudMachines | None) -> None:
        self.file = file
        self.config = file.config
        self.options = options
        self.directory = directory
        self.cloud = cloud
        self.uid = cloud.uid if cloud else ""
        self._stack = stack
        self._ssh: SshClient | None = None
        self._warnings: set[str] = set()

    @property
    def files(self) -> LocalFiles:
        """The cluster's files on this machine."""
        return LocalFiles(self.config.name, self.uid)

    @cached_property
    def bundles(self) -> Bundles:
        """The releases that this command installs. Raises BundleError, Refused."""
        return Bundles(self.config, self.options.bundles, self.directory)

    def listed_targets(self) -> list[Target]:
        """Return the file's hosts."""
        return list(map(_target, self.config.machines.hosts))

    async def survey(self, targets: Sequence[Target], *, is_patient: bool = False) -> Survey:
        """Reach and read hosts, all at once. is_patient: wait for a cloud's machines to boot, even if this command has not started them."""
        survey = Survey()
        if not targets:
            return survey
        if self._ssh is None:
            self._ssh = SshClient(self.file.ssh, self.directory)
            self._stack.push_async_callback(self._ssh.close)
        say(f"inspecting {targets[0].title if len(targets) == 1 else f'{len(targets)} hosts'}")
        results = await asyncio.gather(*(self._inspect(self._ssh, target, is_patient=is_patient) for target in targets))
        for target, result in zip(targets, results, strict=True):
            if isinstance(result, Host):
                survey.hosts.append(result)
            else:
                survey.unreachable.append((target, result))
        self.uid = self.uid or cluster_uid(self.config, survey.hosts)
        return survey

    async def inspect_again(self, target: Target) -> Host | str:
        """Log in anew to a host of an earlier survey, and return it, or why that has failed."""
        assert self._ssh is not None
        return await self._inspect(self._ssh, target, is_patient=False)

    def require_fit(self, hosts: Sequence[Host], unreachable: Sequence[tuple[Target, str]]) -> None:
        """Run the preflight, and print its warnings. Raises Refused with all errors."""
        findings = preflight(self.config, hosts, self.uid)
        for warning in WARNINGS.lines([finding for finding in findings if not finding.is_error]):
            self.warn(warning)
        errors = [f"{target.title}: {reason}" for target, reason in unreachable]
        errors += [finding.text for finding in findings if finding.is_error]
        if errors:
            raise PreflightFailed(errors)

    def warn(self, warning: str) -> None:
        """Print a line, unless this command has printed it before."""
        if warning not in self._warnings:
            self._warnings.add(warning)
            say(warning)

    async def open_api(self, server: Host, seconds: float | None = None) -> tuple[ApiAccess, HttpClient]:
        """Return the way to the API, and a client that lasts as long as the session. Raises MooringsError."""
        access = await ApiAccess.open(self.config, server, self.uid, self.directory, seconds or self.options.timeout)
        client = HttpClient.from_kubeconfig(access.kubeconfig)
        self._stack.push_async_callback(client.close)
        return access, client

    async def _inspect(self, ssh: SshClient, target: Target, *, is_patient: bool) -> Host | str:
        try:
            if self.cloud:
                connection = await self.cloud.connect(ssh, target, self.options.timeout, is_patient=is_patient)
            else:
                connection = await ssh.connect(target.address)
            return Host(target, connection, await read_facts(connection))
        except MooringsError as error:
            return str(error)


@asynccontextmanager
async def open_session(file: ClusterFile, options: Options, uid: str = "", *, is_exclusive: bool = True) -> AsyncIterator[Session]:
    """uid: the one that the cluster must have, or gets if it is new. is_exclusive: the command changes machines. Raises MooringsError."""
    open_file_limit.raise_limit()
    async with AsyncExitStack() as stack:
        directory = stack.enter_context(work_directory(file.config.name, is_exclusive=is_exclusive and not options.dry_run))
        cloud = await in_thread(partial(CloudMachines, file, uid, dry_run=options.dry_run)) if file.config.machines.pools else None
        session = Session(file, options, directory, stack, cloud)
        session.uid = session.uid or uid
        yield session


def _target(host: HostConfig) -> Target:
    return Target(host.address, host.name, host.roles, host.node_ip, host.labels, host.taints, ceph_disks=host.ceph_disks)
