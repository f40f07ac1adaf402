"""The smallest real Ceph: one monitor, one BlueStore OSD on a sparse file and one MDS, with cephx and without a manager.

Source: Ceph's "Manual Deployment" and configuration reference.
"""

import shutil
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import atomic_files, programs
from moorings_core.clusters.lifecycle.ceph import recipes
from moorings_core.ports.errors import MooringsError

PORT = 3300
CAPACITY = 64 << 30
COMMAND_SECONDS = 180
PACKAGES = {"ceph": "ceph-common", "rbd": "ceph-common", "ceph-mon": "ceph-mon", "ceph-osd": "ceph-osd", "ceph-mds": "ceph-mds"}
ADVICE = "`scripts/setup.sh ceph` unpacks Ceph without starting a service"
CAPS = {
    "mon.": recipes.CAPS["mon"],
    "client.admin": recipes.CAPS["admin"],
    "osd.0": recipes.CAPS["osd"],
    "mds.a": recipes.CAPS["mds"],
}
CONFIGURATION = """\
[global]
fsid = {fsid}
mon host = [v2:{address}:{port}]
public addr = {address}
keyring = {directory}/keyring
run dir = {directory}
admin socket =
log to file = false
crash dir = {directory}/crash
ms bind msgr1 = false
ms async op threads = 1
auth allow insecure global id reclaim = false
osd pool default size = 1
osd pool default min size = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
mon warn on pool no redundancy = false
[mon]
public addr = v2:{address}:{port}
mon data = {directory}/mon
mon data avail crit = 0
mon data avail warn = 0
mon cluster log to file = false
mon osd min down reporters = 1
paxos propose interval = 0.05
paxos min wait = 0.01
[osd]
osd data = {directory}/osd
osd uuid = {fsid}
osd objectstore = bluestore
bluestore block size = {capacity}
bluestore cache autotune = false
bluestore cache size = 67108864
bluestore prefer deferred size hdd = 0
bluestore fsck on mkfs = false
osd op num shards = 1
osd op num threads per shard = 2
osd op queue = wpq
osd class update on start = false
osd numa auto affinity = false
[mds]
mds data = {directory}/mds
mds cache memory limit = 67108864
{mds_settings}
"""


class LabCephError(MooringsError):
    """A lab's Ceph can't be made; the text has Ceph's words."""


@dataclass(frozen=True, slots=True)
class Daemons:
    """A Ceph with its files in a directory. prefix: the words that run a command where its address is."""

    directory: Path
    address: str
    port: int = PORT
    prefix: Sequence[str] = ()

    @property
    def configuration(self) -> Path:
        """Its ceph.conf, which is written last."""
        return self.directory / "ceph.conf"

    @property
    def monitor(self) -> str:
        """The monitor, as the parameter `monitors` has it."""
        return f"{self.address}:{self.port}"

    def commands(self) -> dict[str, list[str]]:
        """Return the command of each daemon, which stays in the foreground and logs to stderr."""
        names = {"ceph-mon": "a", "ceph-osd": "0", "ceph-mds": "a"}
        return {daemon: [_program(daemon), "-d", "-c", str(self.configuration), "-i", name] for daemon, name in names.items()}

    def make(self) -> None:
        """Make the daemons' files unless they are there; what an interrupted call has left is replaced. Raises LabCephError."""
        if self.configuration.exists():
            return
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir(parents=True, mode=0o700)
        for name in ("mon", "osd", "mds"):
            (self.directory / name).mkdir()
        keyring = self.directory / "keyring"
        atomic_files.write(keyring, "".join(recipes.keyring_entry(name, caps) for name, caps in CAPS.items()).encode())
        draft = self.directory / "draft.conf"
        text = CONFIGURATION.format(
            fsid=uuid.uuid4(),
            address=self.address,
            port=self.port,
            directory=self.directory,
            capacity=CAPACITY,
            mds_settings=recipes.MDS_SETTINGS,
        )
        atomic_files.write(draft, text.encode())
        _run([_program("ceph-mon"), "-c", str(draft), "-i", "a", "--mkfs", "--keyring", str(keyring)])
        _run([_program("ceph-osd"), "-c", str(draft), "-i", "0", "--mkfs", "--no-mon-config"])
        draft.rename(self.configuration)

    def administer(self, program: str, *arguments: str) -> str:
        """Run a client as client.admin and return its output. Raises LabCephError."""
        return _run([*self.prefix, _program(program), "-c", str(self.configuration), *arguments])


def missing() -> str:
    """Return which of Ceph's programs this machine lacks, "" if none."""
    names = [name for name in PACKAGES if not programs.find(name)]
    return f"{', '.join(names)}: not installed; {ADVICE}" if names else ""


def _program(name: str) -> str:
    return programs.find(name) or name


def _run(command: Sequence[str]) -> str:
    try:
        return programs.run(command, timeout=COMMAND_SECONDS).stdout
    except OSError as error:
        raise LabCephError(f"the lab's Ceph: {error}") from error
