"""The content of the dashboard. Pure."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from itertools import islice
from xml.etree.ElementTree import Element

from moorings_core.base.component_helpers import pod_references
from moorings_core.base.name_lists import some
from moorings_core.client import resources
from moorings_core.config import ConfigError, cluster_map
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, key_of, name_of, namespace_of
from moorings_core.swaps.backend_swap import Phase, phase_of, status_of
from moorings_core.swaps.choice import Section

from . import drawing
from .live_flows import FlowSummary
from .markup import Content, legend, row, shorten, table, tag
from .scene import Scene, Tone, display_name, swap_title

MAX_ROWS = 100
MAX_CELL = 300
MAX_SWAPS = 3
PHASES = (Phase.CHECKING, Phase.PREPARING, Phase.SWITCHING, Phase.VERIFYING, Phase.RETIRING, Phase.COMPLETED)
LEGEND = (("● pod ready", Tone.GOOD), ("○ not ready", Tone.BUSY), ("◉ failing, or under a fault", Tone.BAD), ("● completed", Tone.MUTED))
VERDICT_TONES = {"dropped": Tone.BAD, "audit": Tone.BUSY, "allowed": Tone.GOOD}
DROPPING_FAULTS = ("partition", "reject", "reset", "loss", "corrupt", "black-hole", "dns", "link-down")
ALLOWED_SECONDS = 300
"""How long an allowed flow is shown. Those of deleted pods would otherwise fill the table"""
Rows = Iterator[Sequence[Content]]


def render(scene: Scene, now: float, flows: FlowSummary | None = None) -> Element:
    """Return everything but the banner that says whether it is live."""
    faults = _panel("Faults", ("ID", "fault", "hits", "time"), _faults(scene, now), len(scene.faults))
    swaps = [_swap(swap) for swap in scene.running_swaps[::-1][:MAX_SWAPS] or scene.swaps[:1]]
    services = _panel("Services", ("name", "addresses", "ports", "ready"), _services(scene), len(scene.all(resources.SERVICES)))
    volume_rows = list(_volumes(scene))
    volumes = _panel("Volumes", ("claim", "status", "size", "class", "used by"), iter(volume_rows), len(volume_rows))
    pod_rows = ((pod.name, _toned(pod.status, pod.tone), pod.node, pod.address) for pod in scene.pods)
    pods = _panel("Pods", ("name", "status", "node", "address"), pod_rows, len(scene.pods))
    return tag(
        "main",
        tag("header", tag("h1", scene.name), *_summary(scene)),
        tag("div", faults, tag("section", tag("h2", "Swaps"), *swaps or [_note("none")], id="swaps", css="from-api"), css="columns"),
        tag("section", drawing.draw(scene), legend(LEGEND)),
        tag("div", _flows(flows or FlowSummary(), scene, now), css="columns from-api"),
        tag("div", tag("div", services, volumes), pods, css="columns from-api"),
    )


def _summary(scene: Scene) -> Iterator[Element]:
    if not scene.objects:
        return
    nodes = [is_ready(node) and name not in scene.powered_off for name, node in scene.nodes.items()]
    pods = [is_ready(pod) for pod in scene.all(resources.PODS) if pod.get("status", {}).get("phase") != "Succeeded"]
    for noun, readiness in (("nodes", nodes), ("pods", pods)):
        tone = Tone.GOOD if all(readiness) else Tone.BUSY
        yield tag("span", f"{sum(readiness):,}/{len(readiness):,} {noun} ready", css=f"from-api {tone}")
    for config_map in scene.all(resources.CONFIG_MAPS):
        text = config_map.get("data", {}).get(cluster_map.FILE, "")
        with suppress(ConfigError):  # anybody may have edited it
            for port in ("network", "services", "cloud", "gateway", "store"):
                if (backend := Section(port).read(text).backend) != "none":
                    yield tag("span", _toned(f"{port} ", Tone.MUTED), backend, css="from-api")


def _faults(scene: Scene, now: float) -> Rows:
    for fault in scene.faults:
        description = tag("span", shorten(f"{fault.kind} {fault.target} {fault.options} ", MAX_CELL), _toned(fault.problem, Tone.BAD))
        remaining = f", {max(0, fault.expires - now):.0f} s left" if fault.expires else ""
        duration = f"{max(0, now - fault.started):.0f} s{remaining}" if fault.phase == "active" else fault.phase
        yield _toned(fault.id, Tone.BAD), description, f"{fault.unit or 'hits'}: {fault.hits:,}", duration


def _flows(flows: FlowSummary, scene: Scene, now: float) -> Element:
    headings = ("verdict", "side", "protocol", "source", "destination", "reason", "count", "last")
    rows = [*_drops_by_faults(scene), *_conversations(flows, now)]
    panel = _panel("Flows", headings, iter(rows), len(rows))
    if flows.routine:
        panel.append(_note(f"{flows.routine:,} allowed probes and DNS queries are hidden"))
    if flows.left_out:
        panel.insert(1, _note(f"{flows.left_out:,} left out by rate limits"))
    for origin, problem in sorted(flows.problems.items()):
        if problem:
            panel.insert(1, _note(f"no flows from {origin}: {problem}"))
    return panel


def _drops_by_faults(scene: Scene) -> Rows:
    """Nodes report only the verdicts of policies, and call these connections allowed."""
    for fault in scene.faults:
        if fault.kind in DROPPING_FAULTS and fault.hits:
            reason = _toned(f"fault {fault}", Tone.BAD)
            count = f"{fault.unit}: {fault.hits:,}"
            yield _toned("dropped", Tone.BAD), "", "", fault.target, fault.options.peer or "any", reason, count, ""


def _conversations(flows: FlowSummary, now: float) -> Rows:
    for verdict, tone in VERDICT_TONES.items():
        for conversation, activity in sorted(flows.conversations.get(verdict, {}).items()):
            last = datetime.fromisoformat(activity.last).astimezone()
            if verdict != "allowed" or now - last.timestamp() < ALLOWED_SECONDS:
                yield _toned(verdict, tone), *conversation, f"{activity.reports:,}", f"{last:%T}"


def _swap(swap: Object) -> Element:
    status = status_of(swap)
    phase = phase_of(swap)
    tone = Tone.GOOD if phase is Phase.COMPLETED else Tone.INFO if phase in (Phase.PENDING, *PHASES) else Tone.BAD
    progress = f", {status['nodes']} nodes" if status.get("nodes") else ""
    element = tag("div", tag("p", tag("b", swap_title(swap)), " ", _toned(f"{phase}{progress}", tone)))
    if phase in PHASES and not phase.is_final:
        passed = PHASES[: PHASES.index(phase)]
        steps = (tag("li", step.value, css="current" if step is phase else "passed" if step in passed else "") for step in PHASES)
        element.append(tag("ol", *steps, css="phases"))
    if message := status.get("message"):
        element.append(_note(message))
    elif obstacle := status.get("waitingFor"):
        element.append(_note(f"waiting for {obstacle}"))
    return element


def _services(scene: Scene) -> Rows:
    readiness: dict[tuple[str, str], dict[str, bool]] = defaultdict(dict)
    for endpoint_slice in scene.all(resources.ENDPOINT_SLICES):
        metadata = endpoint_slice["metadata"]
        owner = metadata["namespace"], metadata.get("labels", {}).get("kubernetes.io/service-name", "")
        for endpoint in endpoint_slice.get("endpoints") or ():
            identity = endpoint.get("targetRef", {}).get("name") or endpoint["addresses"][0]  # a dual-stack pod is in two slices
            readiness[owner][identity] = endpoint.get("conditions", {}).get("ready") is not False
    for service in sorted(scene.all(resources.SERVICES), key=key_of):
        spec = service["spec"]
        ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
        addresses = ", ".join(spec.get("clusterIPs") or [spec.get("externalName", "")]).replace("None", "headless")
        if spec.get("type") == "LoadBalancer":
            addresses += ", external " + (", ".join(entry.get("ip") or entry.get("hostname", "") for entry in ingress) or "pending")
        ports = ", ".join(f"{port['port']}/{port['protocol']}" for port in spec.get("ports") or ())
        endpoints = readiness[key_of(service)].values()
        tone = Tone.BAD if not any(endpoints) else Tone.GOOD if all(endpoints) else Tone.BUSY
        ready = None if spec.get("type") == "ExternalName" else _toned(f"{sum(endpoints)}/{len(endpoints)}", tone)
        yield display_name(service), addresses, ports, ready


def _volumes(scene: Scene) -> Rows:
    users: dict[tuple[str, str], list[str]] = defaultdict(list)
    for pod in scene.all(resources.PODS):
        for name in pod_references.claims(pod):
            users[namespace_of(pod), name].append(f"{name_of(pod)} on {pod['spec'].get('nodeName') or 'no node'}")
    unclaimed = [volume for volume in scene.all(resources.PERSISTENT_VOLUMES) if volume.get("status", {}).get("phase") != "Bound"]
    for obj in (*sorted(scene.all(resources.PERSISTENT_VOLUME_CLAIMS), key=key_of), *sorted(unclaimed, key=key_of)):
        spec = obj["spec"]
        status = obj.get("status", {})
        phase = status.get("phase", "Pending")
        capacity = status.get("capacity") or spec.get("capacity") or spec.get("resources", {}).get("requests", {})
        tone = {"Bound": Tone.GOOD, "Lost": Tone.BAD, "Failed": Tone.BAD}.get(phase, Tone.BUSY)
        name = display_name(obj) if key_of(obj).namespace else f"none (volume {display_name(obj)})"
        yield name, _toned(phase, tone), str(capacity.get("storage", "")), spec.get("storageClassName"), some(users[key_of(obj)])


def _panel(title: str, headings: Sequence[str], rows: Rows, count: int) -> Element:
    shown = [row(*(shorten(cell, MAX_CELL) if isinstance(cell, str) else cell for cell in cells)) for cells in islice(rows, MAX_ROWS)]
    rest = _note(f"and {count - MAX_ROWS:,} more") if count > MAX_ROWS else None
    return tag("section", tag("h2", title), table(headings, shown) if shown else _note("none"), rest, id=title.lower())


def _toned(text: str, tone: Tone) -> Element:
    return tag("span", shorten(text, MAX_CELL), css=tone)


def _note(text: str) -> Element:
    return tag("p", _toned(text, Tone.MUTED))
