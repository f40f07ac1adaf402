"""Runs shell scripts as root on hosts, with OpenSSH's client and the user's configuration of it.

Scripts travel on standard input, so the tokens and keys in them show on no command line. Source: ssh(1), ssh_config(5).
"""

from __future__ import annotations

import asyncio
import base64
import itertools
import os
import signal
import socket
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SshConfig

from .errors import Refused

CONNECT_SECONDS = 60
SCRIPT_SECONDS = 1800.0
HANDSHAKES = 8
"""sshd begins to drop connections at ten unauthenticated ones, and a jump host sees those of all hosts. Source: sshd_config(5)"""
OPTIONS = (
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "ForwardAgent=no",
    "ForwardX11=no",
    "RemoteCommand=none",
    "RequestTTY=no",
    "ControlPersist=no",
    "ConnectTimeout=20",
    "ServerAliveInterval=15",
    "ServerAliveCountMax=4",
)
LOCK = "/run/moorings-cluster.lock"
"""A script outlives a client that is killed, and must not overlap with the one of the next run"""
MARK = "moorings-output"
"""What a login prints comes before this line"""
CONNECTION_LOST = "the SSH connection was lost"
AS_ROOT = """sh -c 'test "$(id -u)" = 0 || set -- sudo -n "$@"; exec "$@"' sh"""
READ_SCRIPT = """sh -c 'IFS= read -r script && eval "$(printf %s "$script" | base64 -d)"'"""
"""`read` fails on a line that is cut off, and leaves the rest of the input to the script. Both commands parse in csh and fish, too"""
PREAMBLE = f'set -eu; umask 022; cd /; export LC_ALL=C.UTF-8 PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"; echo; echo {MARK}\n'
ADVICE = {
    "IDENTIFICATION HAS CHANGED": "its host key has changed. If you reinstalled it, remove the old key (ssh-keygen -R) and log in once",
    "Host key verification failed": "its host key is not known. Log in once with ssh and compare the fingerprint, or add it to known_hosts",
    "Permission denied": "it accepts none of your keys. Check machines.ssh.user and identityFile; a key with a passphrase needs ssh-add",
}
JUMP_FAILED = "UNKNOWN port 65535"
"""What ssh calls its peer when it speaks through ProxyJump or ProxyCommand"""
SHOWN_LINES = 15


class Unreachable(MooringsError):
    """SSH can't log in to a host."""


class KeyRefused(Unreachable):
    """A host has proved its identity, and accepts none of the user's keys."""


class ScriptFailed(MooringsError):
    """A script has ended with an error, or lost its connection; the text is the end of its output."""


class SshClient:
    """The connections of one command. directory: private, with a path short enough for sockets."""

    def __init__(self, config: SshConfig, directory: Path) -> None:
        self.program = programs.find("ssh") or ""
        if not self.program:
            raise Refused("ssh is not installed on this machine: apt-get install openssh-client")
        self.options = [*(f"-o{option}" for option in OPTIONS), *_options_of(config)]
        self.directory = directory
        self.handshakes = asyncio.Semaphore(HANDSHAKES)
        self._sockets = (directory / f"ssh-{number}" for number in itertools.count())
        self._connections: list[Connection] = []

    async def connect(self, address: str, options: Sequence[str] = ()) -> Connection:
        """Log in. options: go before those of the cluster file, and so take precedence. Raises Unreachable."""
        connection = Connection([self.program, *options, *self.options], address, next(self._sockets))
        self._connections.append(connection)
        async with self.handshakes:
            await connection.open()
        return connection

    async def close(self) -> None:
        """End all connections."""
        await asyncio.gather(*(connection.close() for connection in self._connections))


class Connection:
    """One login, shared by all scripts for a host."""

    def __init__(self, command: Sequence[str], address: str, control_socket: Path) -> None:
        self.address = address
        self._command = [*command, "-S", str(control_socket)]
        self._log = control_socket.with_suffix(".log")
        self._master: Process | None = None

    @property
    def is_open(self) -> bool:
        """Whether the login lasts."""
        return self._master is not None and self._master.returncode is None

    async def open(self) -> None:
        """Start the master. It runs `cat` on our pipe, so it ends with this process, however that ends. Raises Unreachable."""
        command = self._words("-oControlMaster=yes", "-oClearAllForwardings=yes", remote=f"echo {MARK}; cat")
        with self._log.open("wb") as log:
            self._master = await programs.start_async(command, stdin=PIPE, stdout=PIPE, stderr=log, start_new_session=True)
        assert self._master.stdout
        with suppress(TimeoutError):
            async with asyncio.timeout(CONNECT_SECONDS):
                async for line in self._master.stdout:
                    if line.rstrip().endswith(MARK.encode()):
                        return
        await self.close()
        output = self._log.read_text(errors="replace").strip()
        advice = next((text for symptom, text in ADVICE.items() if symptom in output), "")
        reason = " ".join(output.splitlines()[-2:]) or f"no answer in {CONNECT_SECONDS} s"
        if JUMP_FAILED in output:
            raise Unreachable(f"the jump host or proxy does not lead to it; try `ssh {self.address}` (ssh: {output.splitlines()[0]})")
        error = KeyRefused if "Permission denied" in output else Unreachable
        raise error(f"{advice} (ssh: {reason})" if advice else f"SSH can't log in: {reason}")

    async def read(self, script: str) -> str:
        """Run a script that changes nothing, and return its output. Raises ScriptFailed."""
        return await self._run(f"{AS_ROOT} {READ_SCRIPT}", script, None, CONNECT_SECONDS * 5)

    async def change(self, script: str, upload: Path | None = None, seconds: float = SCRIPT_SECONDS) -> str:
        """Run a script when no other one runs on the host, and return its output. upload: its standard input. Raises ScriptFailed."""
        return await self._run(f"{AS_ROOT} flock -o {LOCK} {READ_SCRIPT}", script, upload, seconds)

    async def host_name(self) -> str:
        """Return the name or address that the user's configuration connects to."""
        settings = await self._control("-G")
        return next((line.split()[1] for line in settings.splitlines() if line.startswith("hostname ")), self.address)

    async def forward(self, remote_port: int) -> int:
        """Return a port of this machine's loopback that leads to one of the host's until the connection ends. Raises ScriptFailed."""
        with socket.create_server(("127.0.0.1", 0)) as placeholder:
            port: int = placeholder.getsockname()[1]
        await self._control("-F", os.devnull, "-O", "forward", "-L", f"127.0.0.1:{port}:127.0.0.1:{remote_port}")
        return port

    async def close(self) -> None:
        """End the master."""
        if self._master is not None:
            await _end(self._master)

    def _words(self, *options: str, remote: str = "") -> list[str]:
        return [*self._command, *options, "--", self.address, *([remote] if remote else [])]

    async def _control(self, *options: str) -> str:
        process = await programs.start_async(self._words(*options), stdin=DEVNULL, stdout=PIPE, stderr=PIPE)
        output, errors = await process.communicate()
        if process.returncode:
            raise ScriptFailed(f"ssh {' '.join(options)} failed: {errors.decode(errors='replace').strip()}")
        return output.decode(errors="replace")

    async def _run(self, remote: str, script: str, upload: Path | None, seconds: float) -> str:
        command = self._words("-oControlMaster=no", "-oClearAllForwardings=yes", remote=remote)
        process = await programs.start_async(command, stdin=PIPE, stdout=PIPE, stderr=PIPE, start_new_session=True)
        assert process.stdin
        assert process.stdout
        assert process.stderr
        try:
            async with asyncio.timeout(seconds):
                _, output, errors = await asyncio.gather(_send(process.stdin, script, upload), process.stdout.read(), process.stderr.read())
                code = await process.wait()
        except TimeoutError:
            raise ScriptFailed(f"the step has not finished after {seconds:g} s") from None
        finally:
            await _end(process)
        _, mark, text = output.decode(errors="replace").partition(f"\n{MARK}\n")
        if code or not mark:
            raise ScriptFailed(_failure(code, errors.decode(errors="replace").strip(), has_begun=bool(mark)))
        return text


def _options_of(config: SshConfig) -> list[str]:
    options = []
    if config.config_file:
        options += ["-F", config.config_file]
    if config.user:
        options += ["-l", config.user]
    if config.port:
        options += ["-p", str(config.port)]
    if config.identity_file:
        options += [path_option("IdentityFile", config.identity_file), "-oIdentitiesOnly=yes"]
    if config.known_hosts_file:
        options.append(path_option("UserKnownHostsFile", config.known_hosts_file))
    return options


def path_option(name: str, path: Path | str) -> str:
    """Return an option with a path, in which ssh would otherwise split at spaces and expand %."""
    escaped = str(path).replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%")
    return f'-o{name}="{escaped}"'


async def _send(stream: asyncio.StreamWriter, script: str, upload: Path | None) -> None:
    with suppress(ConnectionError):  # the script has ended, and its exit code says how
        stream.write(base64.b64encode((PREAMBLE + script).encode()) + b"\n")
        with (upload or Path(os.devnull)).open("rb") as file:
            while chunk := file.read(1 << 18):
                stream.write(chunk)
                await stream.drain()
    stream.close()


async def _end(process: Process) -> None:
    """The process group includes the ssh to a jump host."""
    if process.returncode is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    if process.stdin:
        process.stdin.close()
    await process.wait()


def _failure(code: int, errors: str, *, has_begun: bool) -> str:
    text = "\n".join(errors.splitlines()[-SHOWN_LINES:])
    if not has_begun and ("sudo" in errors or "password" in errors):
        return f"the user needs sudo without a password (NOPASSWD in sudoers), or set machines.ssh.user: root ({text})"
    if code == 255:
        return f"{CONNECTION_LOST}{f': {text}' if text else ''}"
    return text or f"the step failed with exit code {code}"
