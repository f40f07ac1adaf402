"""The cells of the matrix. Every cell checks all components; `gaps` has the places without a cell."""

from __future__ import annotations

from dataclasses import dataclass, field

VICTIM = "node-1"
TARGETS = {
    "store": "one member of etcd",
    "server": "the API server, with store, scheduler and controllers in its process",
    "scheduler": "",
    "controllers": "",
    "agent": "the kubelet, with CNI, CSI, proxy and DNS in its process",
    "containerd": "",
    "cni": "its socket, journal and nftables tables",
    "csi": "its socket and pool",
    "proxy": "its nftables tables",
    "dns": "its port",
    "link": "between two nodes",
    "node": "with its pods",
}
FAULTS = ("kill", "freeze", "partition", "loss", "disk-full", "io-error", "slow-disk", "clock", "memory", "truncate")
SPLIT = ("store", "scheduler", "controllers")
"""The targets whose cells run in a lab with a split control plane"""


@dataclass(frozen=True)
class Cell:
    """serves: no request to the victim's pods may fail. keeps: none of its containers may restart.

    reported: the file is beyond repair: the log has to say this, and the file is put back.
    shows: what agent or containerd has to log during the fault, which shows that it has hit.
    """

    target: str
    fault: str
    kind: str
    options: dict[str, str | int | bool] = field(default_factory=dict)
    serves: bool = True
    keeps: bool = True
    reported: str = ""
    shows: str = ""

    @property
    def name(self) -> str:
        return f"{self.target}:{self.fault}"

    @property
    def place(self) -> tuple[str, str]:
        """Its target and fault in the matrix. Tables and sockets are state, too."""
        return self.target, "truncate" if self.kind == "flush" else self.kind

    @property
    def drops_requests(self) -> bool:
        """Whether the fault is in the path of the workloads' own packets."""
        return self.target in ("dns", "link", "node") and self.kind in ("partition", "loss")

    @property
    def node(self) -> str:
        return "server" if self.target == "server" else VICTIM


def _of_program(program: str) -> list[Cell]:
    return [Cell(program, kind, kind, {"program": program}) for kind in ("kill", "freeze", "disk-full", "io-error", "slow-disk")]


def _clocks(program: str) -> list[Cell]:
    return [Cell(program, f"clock{seconds:+d}", "clock", {"seconds": seconds}) for seconds in (90, -90)]


def _of_component(component: str, shows: dict[str, str]) -> list[Cell]:
    return [Cell(component, kind, kind, {"component": component}, shows=text) for kind, text in shows.items()]


DISK_ERRORS = {"disk-full": "No space left on device", "io-error": "Input/output error", "slow-disk": ""}
CELLS = [
    *_of_program("server"),
    *(Cell("server", f"whole-{kind}", kind) for kind in ("kill", *DISK_ERRORS)),
    *_clocks("server"),
    *(Cell("server", kind, kind) for kind in ("partition", "loss", "memory")),
    Cell("server", "truncate", "truncate", {"program": "server", "file": "server/store/moorings.db"}, reported="restore it from a backup"),
    *_of_program("agent"),
    *_clocks("agent"),
    *(Cell("agent", kind, kind, {"peer": "server"}) for kind in ("partition", "loss")),
    Cell("agent", "truncate", "truncate", {"program": "agent", "file": "agent/sandbox-seccomp.json"}),
    *_of_component("cni", {"partition": "network server of this node is not running", **DISK_ERRORS, "flush": "CNI socket was deleted"}),
    Cell("cni", "truncate", "truncate", {"program": "agent", "file": "agent/cni/attachments.journal"}),
    *_of_component("csi", {"partition": "driver gone", **DISK_ERRORS, "flush": "CSI socket was deleted"}),
    Cell("csi", "truncate", "truncate", {"program": "agent", "file": "agent/volumes/*/meta/volumes/*.json"}, reported="restore it"),
    *_of_component("proxy", {"flush": "Service rules were changed by another program, repaired"}),
    *_of_component("dns", {"partition": "", "loss": ""}),
    *_of_program("containerd"),
    Cell("containerd", "truncate", "truncate", {"file": "containerd/io.containerd.metadata.v1.bolt/meta.db"}, serves=False, keeps=False),
    Cell("link", "partition", "partition", {"peer": "node-3"}, serves=False),
    Cell("link", "one-way", "partition", {"peer": "node-3", "one_way": True}, serves=False),
    Cell("link", "loss", "loss", {"peer": "node-3"}, serves=False),
    *(Cell("node", kind, kind, serves=False) for kind in ("freeze", "partition", "loss", "disk-full", "slow-disk")),
    Cell("node", "io-error", "io-error", serves=False, keeps=False),
    Cell("node", "kill", "kill", serves=False, keeps=False),
    Cell("node", "memory", "memory", {"system": True}, serves=False, keeps=False),
    *(Cell(part, kind, kind) for part in SPLIT for kind in ("kill", "freeze", "partition", "loss")),
]
