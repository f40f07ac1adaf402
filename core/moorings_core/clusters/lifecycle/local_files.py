"""What a cluster has on the user's machine: its kubeconfig and, in a cloud, the SSH key and the machines' host keys."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from moorings_core.base import atomic_files, file_lock, programs

from .errors import Refused

WORK_PREFIX = "moorings-cluster-"


class LocalFiles:
    """The directory has a part of the UID in its name, because clusters in two projects may have the same name."""

    def __init__(self, cluster: str, uid: str) -> None:
        self.directory = _root() / f"{cluster}-{uid[:8]}"
        self.kubeconfig = self.directory / "kubeconfig"
        self.key = self.directory / "id_ed25519"

    def known_hosts(self, machine: str) -> Path:
        """Return the file with the keys by which a machine was last reached."""
        return self.directory / "known_hosts" / machine

    def create_key(self) -> None:
        """Write an SSH key unless there is one. Raises OSError."""
        if not self.key.exists():
            atomic_files.write(self.key, Ed25519PrivateKey.generate().private_bytes(Encoding.PEM, PrivateFormat.OpenSSH, NoEncryption()))

    def remove(self) -> None:
        """Delete all of them. Raises OSError."""
        if self.directory.exists():
            shutil.rmtree(self.directory)


def directories_of(cluster: str) -> list[Path]:
    """Return the directories of all clusters with a name."""
    return sorted(_root().glob(f"{cluster}-{'[0-9a-f]' * 8}"))


def saved_kubeconfigs(cluster: str) -> list[Path]:
    """Return those of all clusters with a name."""
    return [path for directory in directories_of(cluster) for path in directory.glob("kubeconfig")]


def public_key(identity: Path) -> str:
    """Return the line of authorized_keys for a private key, without its comment. Raises Refused."""
    beside = identity if identity.suffix == ".pub" else identity.with_name(f"{identity.name}.pub")
    if beside.exists():
        words = beside.read_text(errors="replace").split()
    else:
        command = ["ssh-keygen", "-y", "-P", "", "-f", str(identity)]
        words = programs.run(command, check=False, timeout=60).stdout.split()
    if len(words) < 2 or not words[1].startswith("AAAA"):
        raise Refused(f"the public key of {identity} can't be read: check machines.ssh.identityFile, or put the public key in {beside}")
    return " ".join(words[:2])


@contextmanager
def work_directory(cluster: str, *, is_exclusive: bool) -> Iterator[Path]:
    """Yield a private temporary directory. is_exclusive: no second command on this machine may change the cluster. Raises Refused.

    The lock file names the directory, so that the next command removes the keys that a killed one has left there.
    """
    with tempfile.TemporaryDirectory(prefix=WORK_PREFIX) as directory, ExitStack() as stack:
        if is_exclusive:
            _root().mkdir(parents=True, exist_ok=True, mode=0o700)
            lock = stack.enter_context((_root() / f".{cluster}.lock").open("a+"))
            if not file_lock.try_exclusive(lock):
                raise Refused(f"another command is changing the cluster {cluster}: wait until it has finished")
            lock.seek(0)
            if (previous := Path(lock.read())).is_absolute() and previous.name.startswith(WORK_PREFIX):
                shutil.rmtree(previous, ignore_errors=True)
            lock.truncate(0)
            lock.write(directory)
            lock.flush()
        yield Path(directory)


def _root() -> Path:
    return Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config") / "moorings" / "clusters"
