"""An unprivileged user on a private view of this machine: own accounts, home, /dev/net/tun and processes, and no network."""

import os
import shutil
import signal
import stat
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.base import patience
from moorings_core.base.polling import poll
from moorings_core.kernel import mounts

REPOSITORY = Path(__file__).resolve().parents[3]
UID = 54321
HOME = Path("/srv/tester")
LABS = HOME / ".local/share/moorings/labs"
PROGRAMS = [Path(sys.executable).parent, REPOSITORY / "build/bin"]


@dataclass
class User:
    first_process: int
    prefix: list[str] = field(default_factory=list)
    """Runs as root before each command"""

    def path(self, path):
        """Return where root finds one of the user's paths."""
        return Path(f"/proc/{self.first_process}/root{HOME / path}")

    def write(self, path, text):
        self.path(path).write_text(text)
        os.chown(self.path(path), UID, UID)

    def administer(self, script):
        """Change the user's view of the machine, as root."""
        subprocess.run([*self._entry, "sh", "-ec", script], check=True)

    @property
    def _entry(self):
        return ["nsenter", f"--target={self.first_process}", "--mount", "--net", "--pid"]

    def command(self, *words, **variables):
        path = os.pathsep.join([*map(str, PROGRAMS), "/usr/local/bin:/usr/bin:/bin"])
        variables = {"HOME": HOME, "PATH": path, "MOORINGS_LAB_EGRESS": "closed"} | variables
        demote = ["setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups"]
        environment = ["env", "-i", f"--chdir={HOME}", *(f"{name}={value}" for name, value in variables.items())]
        return [*self._entry, *self.prefix, *demote, *environment, *map(str, words)]

    def run(self, *words, stdin="", code=0, **variables):
        done = patience.run(self.command(*words, **variables), 1200, stdin)
        assert code in (None, done.returncode), f"{words}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    @contextmanager
    def started(self, *words):
        """Yield the output of a command that runs during the block."""
        with subprocess.Popen(self.command(*words), stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
            try:
                yield process.stdout
            finally:
                os.killpg(process.pid, signal.SIGKILL)

    def processes(self):
        """Return the command lines of all processes that the user has started, by PID."""
        lines = (line.split(maxsplit=1) for line in self.run("ps", "-eww", "-o", "pid=,args=").stdout.splitlines())
        return {pid: command for pid, command in lines if pid != "1" and not command.startswith("ps ")}


@contextmanager
def temporary_user():
    with tempfile.TemporaryDirectory(prefix="rootless-") as scratch:
        apart = ["unshare", "--mount", "--propagation=slave", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
        with subprocess.Popen([*apart, sys.executable, "-P", __file__, scratch], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            assert process.stdout.readline() == b"ready\n"
            yield User(int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()))


def wait_until(condition):
    assert poll(condition, patience.Deadline(60), 0.1)


def _private_names(directory, names):
    return [name for name in names if not os.lstat(f"{directory}/{name}").st_mode & stat.S_IROTH]


def _create_account(scratch):
    etc = shutil.copytree("/etc", scratch / "etc", symlinks=True, ignore=_private_names)
    files = {
        "passwd": f"root:x:0:0::/root:/bin/sh\ntester:x:{UID}:{UID}::{HOME}:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n",
        "subuid": "tester:700000:65536\n",
        "subgid": "tester:800000:65536\n",
        "resolv.conf": "nameserver 127.0.0.1\n",
    }
    for name, text in files.items():
        (etc / name).unlink(missing_ok=True)
        (etc / name).write_text(text)
    mounts.bind(etc, "/etc")
    (scratch / "home").mkdir(mode=0o700)
    os.chown(scratch / "home", UID, UID)
    _replace(HOME.parent, os.listdir(HOME.parent))
    HOME.mkdir()
    mounts.bind(scratch / "home", HOME)
    mounts.remount_bind(HOME, ["nosuid", "nodev"])  # as is common, and a user namespace can't lift them


def _replace(directory, names):
    """Cover a directory with one that everybody can enter, and that has some of its entries."""
    original = os.open(directory, os.O_PATH)
    mounts.mount("tmpfs", directory, "tmpfs", ["mode=0755"])
    for name in names:
        source = Path(f"/proc/self/fd/{original}", name)
        if source.is_symlink():
            (directory / name).symlink_to(source.readlink())
            continue
        (Path.mkdir if source.is_dir() else Path.touch)(directory / name)
        mounts.bind(source, directory / name, recursive=True)


def _show_installation():
    """The checkout or Python may be in a folder that only root can enter."""
    paths = [*REPOSITORY.iterdir(), *PROGRAMS, Path(sys.base_prefix), Path(sys._base_executable)]
    needed = {part for path in paths if path.exists() for form in (path, path.resolve()) for part in (form, *form.parents)}
    for directory in sorted({path.parent for path in needed}):
        if not directory.stat().st_mode & stat.S_IXOTH:
            _replace(directory, [path.name for path in needed if path.parent == directory])


def _be_first_process(scratch):
    os.umask(0o022)
    _create_account(scratch)
    _show_installation()
    if os.path.exists("/dev/net/tun"):
        _replace(Path("/dev/net"), [])
        os.mknod("/dev/net/tun", stat.S_IFCHR, os.makedev(10, 200))
        os.chmod("/dev/net/tun", 0o666)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # reaps orphans
    print("ready", flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    _be_first_process(Path(sys.argv[1]))
