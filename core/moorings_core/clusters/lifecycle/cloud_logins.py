"""Logs in to a cloud's machines. Their host keys come from the cloud's API, which also gives them the user's key if they lack it."""

import asyncio
import time
from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SshConfig
from moorings_core.ports.provisioning import (
    DEFAULT_USER,
    HostKeysUnavailable,
    Machine,
    Provisioner,
)

from .local_files import LocalFiles, public_key
from .ssh import Connection, KeyRefused, ScriptFailed, SshClient, Unreachable, path_option

POLL_SECONDS = 2.0
CHANGE_SECONDS = 30.0
"""For a new firewall rule or key to take effect"""
AWAIT_CLOUD_INIT = "if command -v cloud-init; then cloud-init status --wait || true; fi\n"
"""It may still be creating users and changing apt's sources when sshd first answers"""
KEY_ADVICE = "Copy the key from the machine that created the cluster, or name your copy in machines.ssh.identityFile"
FIREWALL_ADVICE = "Check that machines.allowFrom has your address, and the machine's console"
NOT_PUBLISHED = (
    "the cloud has not published its SSH host keys. Check the machine's console. "
    "If it has run for long, a reboot publishes them again. "
    "If it has booted and has never been part of the cluster, delete it in the cloud and repeat this command"
)


class NoHostKeys(Unreachable):
    """A machine's identity can't be verified, so no login was tried."""


class HostKeys:
    """Reads a machine's SSH host keys from its cloud, no more often than that allows."""

    def __init__(self) -> None:
        self._keys: Sequence[str] = ()
        self._next_read = time.monotonic()
        self.problem = NOT_PUBLISHED
        """Why `read` has returned none"""

    async def read(self, provisioner: Provisioner, machine: Machine) -> Sequence[str]:
        """Return the latest keys that were seen. Raises MooringsError."""
        if time.monotonic() < self._next_read:
            return self._keys
        try:
            self._keys = await in_thread(partial(provisioner.host_keys, machine)) or self._keys
            self.problem = NOT_PUBLISHED
        except HostKeysUnavailable as error:
            self.problem = f"its SSH host keys can't be read from the cloud ({error}): repeat this command later"
        self._next_read = time.monotonic() + provisioner.host_key_seconds
        return self._keys


class CloudLogins:
    """One connection to each machine."""

    def __init__(self, ssh: SshConfig, files: LocalFiles, *, dry_run: bool) -> None:
        self._files = files
        self._dry_run = dry_run
        self._identity = Path(ssh.identity_file or files.key)
        self._connections: dict[str, Connection] = {}
        self._host_keys: dict[str, HostKeys] = {}
        self._deadlines: dict[str, float] = {}
        self._created: set[str] = set()
        self._may_keep_keys = True
        self.user = ssh.user or DEFAULT_USER
        self.keyless: set[str] = set()
        """The machines that a dry run would have had to give the key"""

    def public_key(self) -> str:
        """Return the user's public key. A new one is created unless the file names one. Raises Refused, OSError."""
        if self._identity == self._files.key:
            self._files.create_key()
        return public_key(self._identity)

    def expect_change(self, names: Iterable[str]) -> None:
        """Have logins to these machines repeated for a while."""
        self._deadlines |= dict.fromkeys(names, time.monotonic() + CHANGE_SECONDS)

    def forget(self, name: str, *, is_gone: bool) -> None:
        """Drop the connection to a machine. is_gone: also its host keys; the next one of that name is created with the user's key."""
        self._connections.pop(name, None)
        if is_gone:
            self._host_keys.pop(name, None)
            self._files.known_hosts(name).unlink(missing_ok=True)
            self._created.add(name)

    async def connect(self, ssh: SshClient, provisioner: Provisioner, machine: Machine, seconds: float) -> Connection:
        """Log in to a machine that has some seconds to boot. Raises MooringsError."""
        name = machine.name
        boot_deadline = time.monotonic() + seconds
        has_key = name in self._created
        has_warned = False
        while name not in self._connections or not self._connections[name].is_open:
            try:
                self._connections[name] = await self._login(ssh, provisioner, machine, is_booting=bool(seconds))
                break
            except KeyRefused as error:
                problem = "" if has_key else await self._authorize(provisioner, machine)
                has_key = not problem
                failure = f"{problem or error}. {KEY_ADVICE}"
            except NoHostKeys as error:
                failure = str(error)
            except (Unreachable, ScriptFailed) as error:
                failure = f"{error}. {FIREWALL_ADVICE}"
                if seconds and not has_warned and "timed out" in str(error):
                    say(f"warning: {name} has published its host keys, but SSH times out; still trying. {FIREWALL_ADVICE}")
                    has_warned = True
            if name in self.keyless or time.monotonic() >= max(boot_deadline, self._deadlines.get(name, 0)):
                raise Unreachable(failure)
            await asyncio.sleep(POLL_SECONDS)
        return self._connections[name]

    async def _authorize(self, provisioner: Provisioner, machine: Machine) -> str:
        """Return why the machine has not been given the key, "" if it has."""
        if self._dry_run and (provisioner.keeps_keys or not self._identity.exists()):
            self.keyless.add(machine.name)
            return "it lacks your SSH key, which a dry run does not add"
        try:
            await in_thread(partial(provisioner.authorize_key, machine, self.public_key()))
        except MooringsError as error:
            return f"it does not accept the SSH key {self._identity}, which can't be added: {error}"
        if provisioner.keeps_keys:
            say(f"added your SSH key to {machine.name}")
        self.expect_change([machine.name])
        return ""

    async def _login(self, ssh: SshClient, provisioner: Provisioner, machine: Machine, *, is_booting: bool) -> Connection:
        """A console's output does not keep the keys for ever, so those of the last login stand in."""
        remembered = self._files.known_hosts(machine.name)
        host_keys = self._host_keys.setdefault(machine.name, HostKeys())
        keys = await host_keys.read(provisioner, machine)
        if not keys and not remembered.exists():
            raise NoHostKeys(host_keys.problem)
        lines = "".join(f"{machine.name} {key}\n" for key in keys).encode() or remembered.read_bytes()
        known_hosts = ssh.directory / f"{machine.name}.keys"
        known_hosts.write_bytes(lines)
        options = ["-l", self.user, path_option("IdentityFile", self._identity), "-oIdentitiesOnly=yes", "-oCheckHostIP=no"]
        options += [path_option("UserKnownHostsFile", known_hosts), "-oGlobalKnownHostsFile=/dev/null", f"-oHostKeyAlias={machine.name}"]
        connection = await ssh.connect(machine.external_address or machine.internal_address, options)
        if is_booting or not remembered.exists():
            await connection.read(AWAIT_CLOUD_INIT)
        atomic_files.write(remembered, lines)
        await self._keep_in_cloud(provisioner, machine, [line.partition(" ")[2] for line in lines.decode().splitlines()])
        return connection

    async def _keep_in_cloud(self, provisioner: Provisioner, machine: Machine, keys: Sequence[str]) -> None:
        if self._dry_run or not self._may_keep_keys:
            return
        try:
            await in_thread(partial(provisioner.keep_host_keys, machine, keys))
        except MooringsError as error:
            if self._may_keep_keys:
                say(f"warning: SSH host keys can't be saved in the cloud, so other workstations may not find them later: {error}")
            self._may_keep_keys = False
