"""The cells of the matrix. Components of one process fail together, and every cell checks all components."""

from __future__ import annotations

from dataclasses import dataclass, field

VICTIM = "node-1"
TARGETS = {
    "server": "store, API server, scheduler, controllers",
    "store": "one member of etcd",
    "scheduler": "",
    "controllers": "",
    "agent": "kubelet, CNI, CSI, proxy, DNS",
    "containerd": "",
    "link": "between two nodes",
    "node": "with its pods",
}
SPLIT = ("store", "scheduler", "controllers")
"""The targets whose cells run in a lab with a split control plane"""


@dataclass(frozen=True)
class Cell:
    """serves: no request to the victim's pods may fail. keeps: none of its containers may restart.

    reported: the file is beyond repair: the log has to say this, and the file is put back.
    """

    target: str
    fault: str
    kind: str
    options: dict[str, str | int | bool] = field(default_factory=dict)
    serves: bool = True
    keeps: bool = True
    reported: str = ""

    @property
    def name(self) -> str:
        return f"{self.target}:{self.fault}"

    @property
    def node(self) -> str:
        return "server" if self.target == "server" else VICTIM


def _of_program(program: str) -> list[Cell]:
    return [Cell(program, kind, kind, {"program": program}) for kind in ("kill", "freeze", "disk-full", "io-error", "slow-disk")]


def _clocks(program: str) -> list[Cell]:
    return [Cell(program, f"clock{seconds:+d}", "clock", {"seconds": seconds}) for seconds in (90, -90)]


CELLS = [
    *_of_program("server"),
    *_clocks("server"),
    *(Cell("server", kind, kind) for kind in ("partition", "loss", "memory")),
    Cell("server", "truncate", "truncate", {"program": "server", "file": "server/store/moorings.db"}, reported="restore it from a backup"),
    *_of_program("agent"),
    *_clocks("agent"),
    *(Cell("agent", kind, kind, {"peer": "server"}) for kind in ("partition", "loss")),
    Cell("agent", "truncate", "truncate", {"program": "agent", "file": "agent/cni/attachments.journal"}),
    Cell("agent", "truncate-csi", "truncate", {"program": "agent", "file": "agent/volumes/*/meta/volumes/*.json"}, reported="restore it"),
    *_of_program("containerd"),
    Cell("containerd", "truncate", "truncate", {"file": "containerd/io.containerd.metadata.v1.bolt/meta.db"}, serves=False, keeps=False),
    Cell("link", "partition", "partition", {"peer": "node-3"}, serves=False),
    Cell("link", "one-way", "partition", {"peer": "node-3", "one_way": True}, serves=False),
    Cell("link", "loss", "loss", {"peer": "node-3"}, serves=False),
    *(Cell("node", kind, kind, serves=False) for kind in ("freeze", "partition", "loss", "disk-full", "io-error", "slow-disk")),
    *(Cell("node", kind, kind, serves=False, keeps=False) for kind in ("kill", "memory")),
    *(Cell(part, kind, kind) for part in SPLIT for kind in ("kill", "freeze", "partition")),
]
