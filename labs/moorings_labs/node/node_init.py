"""PID 1 of a lab node: private mounts, then the node's programs, restarted when they die; orphans reaped.

Runs as `python3 -I -S node_init.py CONFIG` in fresh namespaces and imports only what costs little memory: it runs as long as the node.
"""

from __future__ import annotations

import _socket
import ctypes
import fcntl
import json
import os
import signal
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:  # typing itself would cost every node half a megabyte
    from typing import Any

if TYPE_CHECKING or __package__:
    from . import clean_start
    from .root_filesystem import MS_BIND, MS_RDONLY, MS_REC, MS_REMOUNT, RootFilesystem, mount
else:
    sys.path.append(os.path.dirname(__file__))
    import clean_start
    from root_filesystem import MS_BIND, MS_RDONLY, MS_REC, MS_REMOUNT, RootFilesystem, mount

RESTART_FIRST = 0.1
RESTART_MOST = 5.0
STABLE_SECONDS = 10.0
MS_PRIVATE = 1 << 18
MS_SHARED = 1 << 20
CLONE_NEWCGROUP = 1 << 25
STOP_SECONDS = 10.0
COVER_SECONDS = 1.0
FIRST_HELD = 100
BACKLOG = 64
# Receive buffer for datagrams that arrive while their program restarts: Linux's default is full after some 270. Source: socket(7)
SO_RCVBUFFORCE = 33
WAITING_BYTES = 4 << 20


def prepare(config: dict[str, Any]) -> RootFilesystem | None:
    """Make the node's own view: nothing leaks to the machine, and mounts inside can be shared with pods."""
    ctypes.CDLL(None).sethostname(config["hostname"].encode(), len(config["hostname"]))
    mount("", "/", "", MS_REC | MS_PRIVATE)
    is_bare = "cgroup_roots" in config
    if is_bare:
        enter_cgroups(config["cgroup_roots"])
    os.environ["MOORINGS_LAB_NODE"] = config["hostname"]
    root = RootFilesystem(config["root"]) if "root" in config else None
    if root:
        root.enter()
        root.refresh()
    if root and not is_bare:
        os.environ["MOORINGS_MACHINE_NAMESPACE"] = f"/proc/1/fd/{root.machine_namespace}"
        os.environ["MOORINGS_MACHINE_MOUNTER"] = "moorings_labs.node.machine_paths"
    if not root:
        mount("proc", "/proc", "proc", 0)
    mount("", "/", "", MS_REC | MS_SHARED)
    for path in config["tmpfs"]:
        os.makedirs(path, exist_ok=True)
        mount("tmpfs", path, "tmpfs", 0, "mode=0755")
    try:
        mount("bpf", "/sys/fs/bpf", "bpf", 0)  # what the node keeps there ends with it
    except OSError:
        pass  # a kernel without it has no users of it
    for source, target in config["binds"]:
        os.makedirs(target, exist_ok=True)
        mount(source, target, "", MS_BIND)
        mount("", target, "", MS_PRIVATE)  # else each mount below would be there twice
        mount("", target, "", MS_SHARED)
    for source, target in config["fixed"]:
        open(target, "w").close()
        mount(source, target, "", MS_BIND)
        mount("", target, "", MS_BIND | MS_REMOUNT | MS_RDONLY)
    for path in config["hidden"]:
        mount("/dev/null", path, "", MS_BIND)
    clean_start.reset_links()
    for path, value in config["sysctls"].items():
        with open(path, "w") as file:
            file.write(value)
    if "booted" in config:
        open(config["booted"], "w").close()
    return root


def enter_cgroups(roots: list[str]) -> None:
    """Make some groups the roots of a new cgroup namespace, and move below them: on v2 a group with children has no processes."""

    def join(group: str) -> None:
        for root in roots:
            with open(f"{root}/{group}/cgroup.procs", "w") as file:
                file.write("0")

    join(".")
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWCGROUP) != 0:
        raise OSError(ctypes.get_errno(), "no cgroup namespace")
    join("system")


def cover(files: list[list[str]]) -> None:
    """Mount the lab's files over the machine's, unless they are there.

    Such a mount ends when the machine replaces its file, as NetworkManager does with resolv.conf. Source: mount_namespaces(7).
    """
    for source, target in files:
        try:
            if not os.path.samefile(source, target):
                mount(source, target, "", MS_BIND)
        except FileNotFoundError:
            pass  # the machine has no such file at the moment


def listen(kind: str, address: str, port: int, *, buffer_option: int = SO_RCVBUFFORCE) -> int:
    """Return a descriptor, above those that programs are given, of a socket ("udp" or "tcp") at a place."""
    family = _socket.AF_INET6 if ":" in address else _socket.AF_INET
    sock = _socket.socket(family, _socket.SOCK_DGRAM if kind == "udp" else _socket.SOCK_STREAM)
    sock.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, kind == "tcp")
    sock.bind((address, port))
    if kind == "tcp":
        sock.listen(BACKLOG)
    else:
        sock.setsockopt(_socket.SOL_SOCKET, buffer_option, WAITING_BYTES)
    held = fcntl.fcntl(sock.fileno(), fcntl.F_DUPFD_CLOEXEC, FIRST_HELD)
    sock.close()
    return held


class Child:
    """One program of the node.

    It gets sockets as systemd would give them (sd_listen_fds(3)). They stay open here: clients wait while the program restarts.
    """

    def __init__(self, spec: dict[str, Any]) -> None:
        self.name, self.command, self.log = spec["name"], spec["command"], spec["log"]
        self.nice = spec.get("nice", 0)
        self.environment = dict(os.environ, **spec.get("environment", {}))
        self.environment_file = spec.get("environment_file", "")
        self.lab_environment_file = spec.get("lab_environment_file", "")
        sockets = spec.get("sockets", [])
        self.held = [listen(*place, buffer_option=spec.get("buffer_option", SO_RCVBUFFORCE)) for _, *place in sockets]
        if self.held:
            self.environment |= {"LISTEN_FDS": str(len(sockets)), "LISTEN_FDNAMES": ":".join(name for name, *_ in sockets)}
            self.command = ["sh", "-c", 'export LISTEN_PID=$$; exec "$@"', "sh", *self.command]
        self.pid, self.started, self.delay, self.due = 0, 0.0, RESTART_FIRST, 0.0

    def start(self) -> None:
        """Start the program with its output going to its log."""
        log = os.open(self.log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        parent = os.getpid()
        try:
            self.pid = self.spawn([log, log, *self.held])
        finally:
            if os.getpid() == parent:  # a forked agent exits through here, and has other descriptors
                os.close(log)
        os.setpriority(os.PRIO_PROCESS, self.pid, self.nice)  # its threads, which come later, take after it
        self.started = time.monotonic()

    def spawn(self, descriptors: list[int]) -> int:
        """Start the program with these as its descriptors 1, 2 and so on, and return its id."""
        actions = [(os.POSIX_SPAWN_DUP2, descriptor, number) for number, descriptor in enumerate(descriptors, 1)]
        defaults = clean_start.IGNORED_BY_PYTHON
        return os.posix_spawnp(self.command[0], self.command, self.variables(), file_actions=actions, setsigmask=(), setsigdef=defaults)

    def variables(self) -> dict[str, str]:
        """Return the environment of the next start. In the files, null removes a variable."""
        variables = dict(self.environment)
        for path in (self.lab_environment_file, self.environment_file):
            try:
                with open(path) as file:
                    variables |= json.load(file)
            except FileNotFoundError:
                continue
        return {name: value for name, value in variables.items() if value is not None}

    def ended(self, status: int) -> None:
        """Say how it ended and plan the next start."""
        lived = time.monotonic() - self.started
        code = os.waitstatus_to_exitcode(status)
        how = f"killed by {signal.Signals(-code).name}" if code < 0 else f"exit code {code}"
        sys.stderr.write(f"{time.strftime('%Y-%m-%d %H:%M:%S')} {self.name} ended after {lived:.1f} s: {how}\n")
        self.delay = RESTART_FIRST if lived > STABLE_SECONDS else min(self.delay * 2, RESTART_MOST)
        self.pid, self.due = 0, time.monotonic() + self.delay


class WaitingAgent(Child):
    """An agent that `node_zygote` has forked before this program was executed. It waits for its descriptors and variables."""

    def spawn(self, descriptors: list[int]) -> int:
        """Let it run, or execute the next one, and return its id."""
        if len(sys.argv) < 4:
            return super().spawn(descriptors)
        channel = _socket.socket(fileno=int(sys.argv.pop()))
        pid = int(sys.argv.pop())
        rights = b"".join(descriptor.to_bytes(4, sys.byteorder) for descriptor in descriptors)
        try:
            channel.sendmsg([b"\0"], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, rights)])
            channel.sendall(json.dumps(self.variables()).encode())
        finally:
            channel.close()
        return pid


def main() -> None:
    """Run the node of the command line: CONFIG, and for a `WaitingAgent` its id and the descriptor of a socket to it."""
    with open(sys.argv[1]) as file:
        config = json.load(file)
    if sys.argv[3:]:
        os.set_inheritable(int(sys.argv[3]), False)
    run(config, {"agent": WaitingAgent})


def run(config: dict[str, Any], kinds: dict[str, type[Child]]) -> None:
    """Prepare the node and keep its programs running until SIGTERM. kinds: by name, the programs that start in another way."""
    signals = {signal.SIGTERM, signal.SIGINT, signal.SIGCHLD}
    signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    clean_start.reset_process()
    root = prepare(config)
    children = [kinds.get(spec["name"], Child)(spec) for spec in config["children"]]
    stopping = False
    refreshed = 0.0
    while not stopping:
        cover(config.get("covers", []))
        now = time.monotonic()
        if root and (now >= refreshed + COVER_SECONDS or not all(child.pid for child in children)):
            root.refresh()
            refreshed = now
        for child in children:
            if not child.pid and child.due <= now:
                try:
                    child.start()
                except OSError as error:  # a failing disk must not end PID 1
                    sys.stderr.write(f"{child.name} can't be started: {error}\n")
                    child.due = now + RESTART_MOST
        waits = [child.due - now for child in children if not child.pid]
        received = signal.sigtimedwait(signals, max(min([*waits, COVER_SECONDS]), 0.01))
        reap(children)
        stopping = received is not None and received.si_signo in (signal.SIGTERM, signal.SIGINT)
    for child in children:
        if child.pid:
            os.kill(child.pid, signal.SIGTERM)
    end = time.monotonic() + STOP_SECONDS
    while any(child.pid for child in children) and time.monotonic() < end:
        signal.sigtimedwait({signal.SIGCHLD}, 0.2)
        reap(children)


def reap(children: list[Child]) -> None:
    """Take the exit codes of whatever has ended."""
    while True:
        try:
            pid, status = os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            return
        if pid == 0:
            return
        for child in children:
            if child.pid == pid:
                child.ended(status)


if __name__ == "__main__":
    main()
