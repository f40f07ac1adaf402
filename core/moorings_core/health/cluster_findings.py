"""What needs attention in a cluster, each with the command for it. Pure."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime

from moorings_core.base.monitoring.health_topics import Topic, topic_of
from moorings_core.base.pki.trust_bundle import RETIRE, TRUST, TrustBundle
from moorings_core.base.pki.validity import WARNING
from moorings_core.client.problem_reports import node_problems
from moorings_core.config import cloud_choice, cluster_map, value_checks
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.api.identity_lease import address_of, is_live, live_servers, status_of
from moorings_core.ports import objects
from moorings_core.ports.cloud import PENDING_REASON, ready_condition
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import Object, annotations_of, condition_of, key_of, name_of

AGENT_LOG = "journalctl -u moorings-agent, on {}"
SERVER_LOG = "journalctl -u moorings-server, on {}"
PRESSURES = ("MemoryPressure", "DiskPressure", "PIDPressure")
ERRORS = {component: f"moorings.dev/{component}-error" for component in ("network", "proxy", "storage")}


def old_releases(leases: Sequence[Object], found: Sequence[Object]) -> Iterator[Finding]:
    """Yield the servers and agents that run a release with which this one does not work."""
    if names := version_skew.old_processes(leases, found):
        yield Finding.failed("releases", version_skew.complaint(names), version_skew.ADVICE, topic=Topic.NODES)


def servers(leases: Sequence[Object], now: datetime, expected: int = 0) -> Iterator[Finding]:
    """Yield the servers by their Leases. One that was stopped in order has none, and is missed only by the expected number."""
    live = live_servers(leases, now.timestamp())
    yield Finding("servers", f"{len(live)} running: {', '.join(live)}")
    if len(set(map(address_of, leases))) < expected:
        yield Finding.failed("servers", f"the cluster file has {expected} servers, but not all of them run", "moorings apply -f FILE")
    for lease in leases:
        address = address_of(lease)
        if is_live(lease, now.timestamp()):
            for component, message in status_of(lease).get("problems", {}).items():
                yield _of_component("servers", component, f"{address}: {component}: {message}", SERVER_LOG.format(address))
        if address and address not in live:
            forget = f"if it is permanently gone: kubectl -n kube-system delete lease {name_of(lease)}"
            yield Finding.failed(
                "servers", f"{address} is silent since {lease['spec']['renewTime'][:19]}Z", f"{SERVER_LOG.format(address)}; {forget}"
            )


def store(backend: str, readiness: str, server: str) -> Iterator[Finding]:
    """Yield the store, and the checks that fail in the text of /readyz?verbose."""
    yield Finding("store", backend)
    for line in readiness.splitlines():
        if line.startswith("[-]"):
            yield Finding.failed("store", f"{server} is not ready: {line[3:]}", SERVER_LOG.format(server))


def nodes(found: Sequence[Object]) -> Iterator[Finding]:
    """Yield how many nodes are Ready, and what is wrong with each."""
    states = [{c["type"]: c for c in objects.status_of(node).get("conditions") or ()} for node in found]
    ready = sum(state.get("Ready", {}).get("status") == "True" for state in states)
    summary = f"{ready} of {len(found)} Ready"
    yield Finding("nodes", summary) if found else Finding.failed("nodes", summary, "moorings token create")
    for node, state in zip(found, states, strict=True):
        name, annotations = name_of(node), annotations_of(node)
        if state.get("Ready", {}).get("status") != "True":
            advice = f"{AGENT_LOG.format(name)}; if its certificate has expired: moorings token create --node {name}"
            yield Finding.failed("nodes", f"{name} is not Ready: {state.get('Ready', {}).get('message', 'no status')}", advice)
        for kind in (kind for kind in PRESSURES if state.get(kind, {}).get("status") == "True"):
            yield Finding.failed("nodes", f"{name} has {kind}", f"kubectl describe node {name}")
        problems = node_problems(node)
        reported = {problem.partition(":")[0] for problem in problems}
        for component, key in ERRORS.items():
            if component not in reported and (error := annotations.get(key)):
                yield _of_component("nodes", component, f"{name}: {error}", AGENT_LOG.format(name))
        for problem in problems:
            component = problem.partition(":")[0]
            yield _of_component("nodes", component, f"{name}: {problem}", AGENT_LOG.format(name))
        if node["spec"].get("unschedulable"):
            yield Finding.failed("nodes", f"{name} is cordoned", f"kubectl uncordon {name}", topic=Topic.CORDONS)


def certificates(ends: Mapping[str, float], server: str, now: datetime) -> Iterator[Finding]:
    """Yield the next end of the asked server's certificates. ends: timestamps by file."""
    if ends:
        file = min(ends, key=lambda name: ends[name])
        end = datetime.fromtimestamp(ends[file], UTC)
        advice = "moorings ca rotate" if file == "ca.crt" else SERVER_LOG.format(server)
        text = f"the next to expire is {file}, on {end:%Y-%m-%d}"
        yield Finding.failed("certificates", text, advice) if end - now < WARNING else Finding("certificates", text)


def ca_rotation(config_map: Object) -> Iterator[Finding]:
    """Yield a CA rotation that is not finished."""
    found = TrustBundle.of(config_map)
    if found is not None and found.phase != RETIRE:
        verb = "rotate" if found.phase == TRUST else "finish"
        yield Finding.failed(
            "certificates", f"a CA rotation is in the phase {found.phase}: the old keys are still trusted", f"moorings ca {verb}"
        )


def cluster_file(text: str) -> Iterator[Finding]:
    """Yield the values in the stored cluster file that do not mean what they say."""
    for error in value_checks.stored_errors(text, cluster_map.FILE):
        yield Finding.failed("cluster file", f"{error.path}: {error.expected}", "correct it in your file, then: moorings apply -f FILE")


def unreadable_cluster_file(error: Exception) -> Finding:
    """Return the finding for a stored file that someone has edited by hand."""
    advice = f"correct it: kubectl -n {cluster_map.NAMESPACE} edit configmap {cluster_map.NAME}"
    return Finding.failed("cluster file", f"the stored file can't be read: {error}", advice)


def api_services(services: Sequence[Object]) -> Iterator[Finding]:
    """Yield the aggregated APIs that don't answer, such as that of a metrics-server which is gone."""
    for service in services:
        available = condition_of(service, "Available")
        if available and available["status"] == "False":
            name = name_of(service)
            text = f"the APIService {name} is unavailable: {available.get('message')}"
            yield Finding.failed("servers", text, f"repair its pods, or: kubectl delete apiservice {name}", topic=Topic.COMPONENTS)


def in_lab(finding: Finding) -> Finding:
    """Return a finding whose advice fits a lab, which has no journal."""
    advice = re.sub(AGENT_LOG.format("([^ ;]+)"), r"moorings logs \1", finding.advice)
    advice = re.sub(SERVER_LOG.format("[^ ;]+"), "moorings logs server", advice)
    return replace(finding, advice=advice)


def cloud(backend: str, config_map: Object, server: str) -> Iterator[Finding]:
    """Yield why the configured cloud is not in use. The error of a swap that was reverted needs no attention."""
    error = annotations_of(config_map).get(cloud_choice.ERROR, "")
    if error.startswith(f"{backend}: "):
        yield Finding.failed("cloud", error, SERVER_LOG.format(server))


def load_balancers(backend: str, services: Sequence[Object]) -> Iterator[Finding]:
    """Yield the Services for which the cloud's last call has failed."""
    for service in services:
        ready = condition_of(service, ready_condition(backend))
        if ready and ready["status"] == "False" and ready.get("reason") != PENDING_REASON:
            key = key_of(service)
            text = f"the load balancer of {key} is not up to date: {ready.get('message')}"
            yield Finding.failed("cloud", text, f"kubectl -n {key.namespace} describe service {key.name}")


def backups(config: BackupsConfig, newest: float | None, server: str, now: datetime, *, required: bool = True) -> Iterator[Finding]:
    """Yield the age of the newest backup. newest: its timestamp; 0 before the first backup, None if backups are not configured."""
    if newest is None:
        advice = "set server.backups.to in the cluster file, then: moorings apply -f FILE"
        text = "the store is not backed up"
        yield Finding.failed("backups", text, advice, topic=Topic.NO_BACKUPS) if required else Finding("backups", text)
    elif not newest:
        yield Finding.failed(
            "backups", "no backup has been created yet", "kubectl -n kube-system get events --field-selector reason=BackupFailed"
        )
    else:
        age = now.timestamp() - newest
        text = f"the newest is {age / 60:.0f} minutes old"
        is_late = age > 2 * config.every + 60
        yield Finding.failed("backups", text, SERVER_LOG.format(server)) if is_late else Finding("backups", text)


def _of_component(area: str, component: str, text: str, advice: str) -> Finding:
    if component == "certificates":
        return Finding.failed("certificates", text, advice)
    if component == Topic.FULL_VOLUMES:
        return Finding.failed("volumes", text, "delete files, or raise the claim's spec.resources.requests.storage", topic=component)
    return Finding.failed(area, text, advice, topic=topic_of(component))
