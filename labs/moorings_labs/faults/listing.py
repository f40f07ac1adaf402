"""What users are told about faults."""

import time
from dataclasses import asdict
from datetime import UTC, datetime

from moorings_core.base.terminal.output import Row
from moorings_core.ports.cluster import Timing
from moorings_labs.lab import Lab
from moorings_labs.links.shaper import Shaper

from . import injection, kinds, power, records
from .records import FaultRecord

COLUMNS = ("id", "kind", "target", "options", "hits", "lasted", "state")
WIDE_COLUMNS = (*COLUMNS, "owner", "affected")


def faults_of(lab: Lab, *, with_ended: bool = False) -> list[FaultRecord]:
    """Return faults with their hits until now."""
    return [injection.current(lab, fault) for fault in (records.history(lab) if with_ended else records.active(lab))]


def row(fault: FaultRecord) -> Row:
    """Return a fault's line of a table."""
    state: str = fault.reason if fault.phase == "ended" else fault.phase
    if fault.phase == "active" and fault.expires:
        state = f"active, {max(fault.expires - time.time(), 0):.0f}s left"
    return {
        "name": fault.id,
        "id": fault.id,
        "kind": fault.kind,
        "target": fault.target,
        "options": str(fault.options) or "-",
        "hits": f"{fault.hits} {fault.unit}",
        "lasted": f"{(fault.ended or time.time()) - fault.started:.0f}s",
        "state": state.partition("\n")[0],
        "owner": fault.owner.partition(" ")[0] or "-",
        "affected": ",".join([pod.name for pod in fault.pods] or fault.links or fault.nodes),
    }


def document(fault: FaultRecord) -> dict[str, object]:
    """Return a fault for JSON and YAML."""
    times = {"started": fault.started, "expires": fault.expires, "ended": fault.ended}
    return {
        **{name: getattr(fault, name) for name in ("id", "kind", "target", "hits", "unit", "phase", "reason", "problem")},
        "applicationHits": min(fault.application_hits, fault.hits),
        "options": {name: value for name, value in asdict(fault.options).items() if value},
        "devices": list(fault.devices),
        "links": list(fault.links),
        "pods": [pod.name for pod in fault.pods],
        "owner": int(fault.owner.partition(" ")[0]) if fault.owner else None,
        **{name: datetime.fromtimestamp(value, UTC).isoformat() if value else None for name, value in times.items()},
    }


def problems(lab: Lab) -> list[str]:
    """Return why faults or links are not as they should be."""
    return [*(f"{fault}: {fault.problem}" for fault in records.active(lab) if fault.problem), *Shaper(lab.layout.run).problems()]


def doubt(fault: FaultRecord) -> str:
    """Return why an ended network fault may not have tested the application, or an empty text."""
    if not kinds.of(fault).is_network:
        return ""
    if missed := [pod.name for pod in (*fault.pods, *fault.peer_pods) if not pod.netns]:
        return f"fault {fault} did not affect {', '.join(missed[:5])}: for pods with hostNetwork, name their node and a port"
    if fault.unit == "links" or (fault.hits and fault.application_hits):
        return ""
    others = f", only {fault.hits} of probes or of the cluster itself" if fault.hits else ""
    advice = "Check its target, peer and port. `kubectl port-forward` and a pod's loopback bypass faults: use `lab.inside`"
    return f"fault {fault} hit none of the application's packets{others}. {advice}"


def caveat(lab: Lab, fault: FaultRecord) -> str:
    """Return what may surprise the user of a new fault, or ""."""
    if fault.kind == "clock" and not fault.pods:
        return "pods and containerd keep the machine's clock; name pods as the target to shift theirs"
    timing = lab.distribution.settings().timing
    patience = timing.node_grace + timing.eviction_toleration
    usual = Timing().node_grace + Timing().eviction_toleration
    if patience < usual and any(power.keeps_from_server(lab, fault, node) for node, _ in lab.state.nodes):
        return f"this lab deletes the pods of a node that is silent for {patience:g}s; with `lab.profile: default` that takes {usual:g}s"
    return ""
