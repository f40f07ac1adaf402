"""A lab whose store, scheduler and controllers are processes of their own, each on a host of its own on the lab's switch.

The store is one member of etcd. Scheduler and controllers are servers with that part and the API in `server.run`; clients use the lab's own
server, which runs the API alone.
"""

from __future__ import annotations

import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Self

import yaml

from moorings_core.kernel.nftables import libnftables
from moorings_core.kubernetes.api.identity_lease import candidate_of, identity_of
from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import MOORINGS
from tests.e2e.lab import places
from tests.support import etcd_process

from .cells import SPLIT, Cell
from .trial import FAULT_SECONDS
from .workloads import REPLICAS

LEASES = {"scheduler": "kube-scheduler", "controllers": "kube-controller-manager"}
CUT = """
add table inet cut
add chain inet cut input {{ type filter hook input priority 0; }}
add chain inet cut output {{ type filter hook output priority 0; }}
add rule inet cut input iif != lo numgen random mod 100 <= {last} drop
add rule inet cut output oif != lo numgen random mod 100 <= {last} drop
"""


class SplitControlPlane:
    """Splits a running lab for the time of a `with` block, after which it has no store."""

    def __init__(self, lab: Cluster) -> None:
        self._lab, self._layout, self._stack = lab, places.layout(lab), ExitStack()
        self._root = self._layout.node_root("server")
        self._hosts: dict[str, places.Place] = {}
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        with self._stack as stack:
            self._hosts = {part: stack.enter_context(places.outside(self._lab)) for part in SPLIT}
            stack.callback(self._kill_all)
            self._split()
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_) -> None:
        self._stack.close()

    def inject(self, cell: Cell, submit_more: Callable[[], None]) -> None:
        """Disturb one part for a while; unless it only loses packets its work must stop, and only the store may stop the API."""
        faults = {"kill": self._killed, "freeze": self._frozen, "partition": self._cut_off, "loss": partial(self._cut_off, percent=20)}
        with faults[cell.kind](cell.target):
            submit_more()
            time.sleep(FAULT_SECONDS)  # the fault's duration
            if cell.kind != "loss":
                self._require_stopped(cell.target)

    def _require_stopped(self, part: str) -> None:
        if part == "store":
            write = self._lab.kubectl(
                "annotate", "--overwrite", "namespace/default", f"probe={time.time()}", "--request-timeout=1s", check=False
            )
            assert write.returncode, "a write was acknowledged without the store"
            return
        pods = self._lab.get("pods", "--all-namespaces", "-l", "app=during")["items"]
        nodes = [pod["spec"].get("nodeName") for pod in pods]
        assert nodes == ([None] * REPLICAS if part == "scheduler" else []), f"without the {part}, the Deployment has pods on {nodes}"

    def _split(self) -> None:
        self._start("store")
        store = ("store", "etcd", "-p", f"endpoints={self._url(2379)}")
        self._lab.wait_for("etcd listens", lambda: self._lab.node("server", "busybox", "wget", "-qO-", f"{self._url(2379)}/health"))
        self._lab.moorings("swap", *store)
        config = yaml.safe_load(self._lab.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"])
        self._layout.cluster_file.write_text(_running(config, "api"))
        self._lab.moorings("fault", "kill", "server", "--program=server")
        for part, lease in LEASES.items():
            others = shutil.ignore_patterns("server.*", "admin.kubeconfig")
            shutil.copytree(self._root / "server/pki", self._root / part / "pki", ignore=others)
            (self._root / part / "cluster.yaml").write_text(_running(config, "api", part))
            self._start(part)
            name = candidate_of(identity_of(self._root / part, str(self._hosts[part].address)))
            self._lab.wait_for(f"the {part} is elected", lambda name=name, lease=lease: self._holder(lease) == name, 90)

    def _holder(self, lease: str) -> str:
        return self._lab.get("lease", lease, "-n", "kube-system")["spec"].get("holderIdentity", "")

    def _url(self, port: int) -> str:
        return f"http://{self._hosts['store'].address}:{port}"

    def _command(self, part: str) -> list[str]:
        data = self._root / part
        if part != "store":
            return [*MOORINGS, "server", f"--config={data}/cluster.yaml", f"--data={data}", f"--advertise={self._hosts[part].address}"]
        urls = [f"--{flag}-client-urls={self._url(2379)}" for flag in ("listen", "advertise")]
        return [etcd_process.program(), f"--data-dir={data}", "--logger=zap", "--log-level=error", *urls]

    def _start(self, part: str) -> None:
        """The kernel kills it if this process dies."""
        command = ["nsenter", f"--net={self._hosts[part].netns}", "setpriv", "--pdeathsig=KILL", *self._command(part)]
        with (self._root / "logs" / f"{part}.log").open("ab") as log:
            self._processes[part] = subprocess.Popen(command, stdout=log, stderr=log)

    def _kill(self, part: str) -> None:
        self._processes[part].kill()
        self._processes[part].wait(30)

    def _kill_all(self) -> None:
        for part in self._processes:
            self._kill(part)

    @contextmanager
    def _killed(self, part: str) -> Iterator[None]:
        self._kill(part)
        yield
        self._start(part)

    @contextmanager
    def _frozen(self, part: str) -> Iterator[None]:
        self._processes[part].send_signal(signal.SIGSTOP)
        yield
        self._processes[part].send_signal(signal.SIGCONT)

    @contextmanager
    def _cut_off(self, part: str, percent: int = 100) -> Iterator[None]:
        libnftables.run_sync(CUT.format(last=percent - 1), netns=self._hosts[part].netns)
        yield
        libnftables.run_sync("delete table inet cut", netns=self._hosts[part].netns)


def _running(config: dict, *parts: str) -> str:
    return yaml.safe_dump(config | {"server": config["server"] | {"run": list(parts)}})
