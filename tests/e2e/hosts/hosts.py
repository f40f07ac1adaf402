"""Hosts for servers and agents that are started by hand: namespaces stand for them."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from moorings_core.base import file_lock, patience
from moorings_labs.cluster import CommandFailed, run
from moorings_labs.host import cgroups
from moorings_labs.image import golden_image

MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
SERVER, NODE, OUTSIDE = "198.18.7.1", "198.18.7.2", "198.18.7.254"
START = (
    "mount --make-rshared / && mount --mkdir -t tmpfs none /run/containerd && mount -t tmpfs none /var/log && "
    "{{ containerd --config {toml} & while true; do {agent}; done; }}"
)
CLUSTER = "storage: []\nkubelet: {evictionHard: {memory.available: 100Mi}, imageGCHighThresholdPercent: 100}"
"""How full this machine's disk is must not matter, and the paths of tests are too long for the sockets of CSI drivers"""
READY = '{.items[*].metadata.name} {.items[*].status.conditions[?(@.type=="Ready")].status}'
POD = """
apiVersion: v1
kind: Pod
metadata: {name: one}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sh, -c, "echo ready; sleep 3600"]
    readinessProbe: {exec: {command: ["true"]}, periodSeconds: 1}
"""


def ip(*commands: str) -> None:
    for words in commands:
        run(["ip", *words.split()])


class Hosts:
    """Hosts on one switch; without addresses `server` and `node`. The first has the server that kubectl asks."""

    def __init__(self, directory: Path, addresses: dict[str, str] | None = None) -> None:
        self.directory, self.group = directory, f"h{os.getpid()}"
        self.addresses = addresses or {"server": SERVER, "node": NODE}
        self.names = {host: f"{self.group}-{host}" for host in (*self.addresses, "switch")}
        self.sockets = Path("/run/moorings") / self.group
        (directory / "cluster.yaml").write_text(CLUSTER)
        self.server_flags = ["--config", str(directory / "cluster.yaml"), "--data", str(directory / "data"), "--advertise", SERVER]
        self._processes: list[subprocess.Popen[bytes]] = []
        self._node: subprocess.Popen[bytes] | None = None
        self._connection = contextlib.ExitStack()
        switch = self.names["switch"]
        ip(f"netns add {switch}", f"-n {switch} link add sw up type bridge")
        for host, address in self.addresses.items():
            name = self.names[host]
            ip(f"netns add {name}", f"-n {switch} link add {host} up master sw type veth peer name eth0 netns {name}")
            ip(f"-n {name} address add {address}/24 dev eth0", f"-n {name} link set eth0 up", f"-n {name} link set lo up")
        ip(f"-n {self.names['node']} route add default via {SERVER}")

    def connect_this_machine(self) -> None:
        """Give the test's own process a link to the switch. All switches have the same addresses, so parallel tests take turns."""
        self._connection.enter_context(file_lock.exclusive(Path(__file__)))
        ip(f"link add {self.group} type veth peer name outside netns {self.names['switch']}")
        ip(
            f"-n {self.names['switch']} link set outside up master sw",
            f"address add {OUTSIDE}/24 dev {self.group}",
            f"link set {self.group} up",
        )

    def on(self, host: str, *command: str) -> list[str]:
        """Return the command as it is run on a host."""
        return ["nsenter", f"--net=/run/netns/{self.names[host]}", *command]

    def start(self, host: str, *command: str) -> subprocess.Popen[bytes]:
        """Start a program in a cgroup of its own; it runs until the test ends."""
        entering = cgroups.joined(cgroups.make(self.group, host), self.on(host, *command))
        with (self.directory / f"{host}.log").open("ab") as log:
            process = subprocess.Popen(entering, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self._processes.append(process)
        self._node = process if host == "node" else self._node
        return process

    def restart_server(self, *command: str) -> None:
        """Kill the program that was started first, and start another in its place."""
        os.killpg(self._processes[0].pid, signal.SIGKILL)
        self._processes[0].wait(timeout=30)
        self.start("server", *command)
        self._processes[0] = self._processes.pop()

    def kubectl(self, *words: str, stdin: str = "") -> str:
        """Run kubectl on the server's host."""
        command = [str(Path(sys.executable).with_name("kubectl")), "--kubeconfig", str(self.directory / "data/pki/admin.kubeconfig")]
        return run(self.on(next(iter(self.addresses)), *command, *words), stdin=stdin).stdout

    def kubectl_until(self, wanted: str, *words: str) -> None:
        """Run kubectl until its output is what is wanted."""
        deadline = patience.Deadline(60)
        polling = patience.Polling(0.1)
        seen = ""
        while seen != wanted:
            with contextlib.suppress(CommandFailed):
                seen = self.kubectl(*words)
            logs = "\n".join(p.read_text()[-2000:] for p in self.directory.glob("*.log"))
            assert not deadline.has_passed, f"{words}: {seen!r}, not {wanted!r}\n{logs}"
            time.sleep(polling.next_pause())

    def agent(self) -> int:
        """Return the id of the agent's process, 0 while there is none."""
        below = [self._node.pid]
        for pid in below:
            with contextlib.suppress(OSError):
                if b"\0agent\0" in Path(f"/proc/{pid}/cmdline").read_bytes():
                    return pid
                below += map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
        return 0

    def close(self) -> None:
        """End everything and take the wire away."""
        for process in self._processes:
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)
            process.wait(timeout=30)
        run(["ip", "link", "delete", self.group], check=False)
        self._connection.close()
        for host, name in self.names.items():
            run(["ip", "netns", "delete", name])
            cgroups.remove(self.group, host)
        shutil.rmtree(self.sockets, ignore_errors=True)


def start_node(hosts: Hosts, credentials: Path, *verb: str) -> None:
    """Start containerd and the agent as one host has them: one mount namespace, one process tree."""
    root, sockets = hosts.directory / "node", hosts.sockets
    root.mkdir()
    golden_image.copy(golden_image.directory(), root / "containerd")
    sockets.mkdir(parents=True)
    toml = hosts.directory / "containerd.toml"
    configuration = golden_image.configuration(root / "containerd", sockets, root / "agent", root / "registries")
    assert str(root / "agent" / "cni") in configuration
    toml.write_text(configuration.replace(str(root / "agent" / "cni"), str(root / "where-containerd-looks")))
    options = ["--credentials", credentials, "--node-name", "node-1", *(("--",) if verb else ("--node-ip", NODE))]
    options += ["--root", root / "agent", "--run", sockets, "--cgroup", f"/{hosts.group}/node"]
    agent = " ".join(map(str, [*MOORINGS, *(verb or ("agent",)), *options, "--containerd-socket", sockets / "containerd.sock"]))
    shell = START.format(toml=toml, agent=agent)
    flags = ["--mount", "--pid", "--fork", "--mount-proc", "--kill-child=SIGKILL", "--propagation", "private"]
    hosts.start("node", "unshare", *flags, "sh", "-c", shell)
