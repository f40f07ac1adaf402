"""Checks of the cluster file, of admission and of the server's files."""

from __future__ import annotations

import orjson

from moorings_core.base.limits import MAX_BODY_BYTES
from moorings_core.client import server_identity
from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES, NODES, PODS
from moorings_core.config.parameters import declaration
from moorings_core.kubernetes.api.identity_lease import address_of, list_live_leases, status_of
from moorings_core.ports import network
from moorings_core.ports.findings import Failed, Skipped
from moorings_core.ports.objects import Object

from .check import Target, require_none

ENFORCE = "pod-security.kubernetes.io/enforce"
DRY_RUN = {"dryRun": "All"}
OWN_FILE = "correct the cluster file on each server: moorings install server --config FILE"


async def encryption(target: Target) -> str:
    """Secrets are encrypted at rest."""
    resources = target.config.server.encryption.resources
    if "secrets" not in resources:
        raise Failed("Secrets are stored unencrypted; add secrets to server.encryption.resources")
    servers = [address for address, status in await _servers(target) if "secrets" not in status.get("encrypted", resources)]
    require_none(servers, "servers store Secrets unencrypted", OWN_FILE)
    return f"encrypted by the cluster file: {', '.join(resources)}"


async def audit_log(target: Target) -> str:
    """Requests are recorded."""
    if not target.config.server.audit.enabled:
        raise Failed("nothing is recorded; set server.audit.enabled")
    require_none(
        [address for address, status in await _servers(target) if status.get("audit") is False], "servers record nothing", OWN_FILE
    )
    return "enabled by the cluster file"


async def _servers(target: Target) -> list[tuple[str, Object]]:
    """Return address and status of each server: it follows its own cluster file, which may differ from the ConfigMap."""
    return [(address_of(lease), status_of(lease)) for lease in await list_live_leases(target.client)]


async def pod_security(target: Target) -> str:
    """Only the exempt namespaces admit privileged pods."""
    levels = target.config.server.pod_security
    if levels.enforce == "privileged":
        raise Failed("namespaces without a label admit any pod; set server.podSecurity.enforce to baseline")
    labelled = [each["metadata"] async for each in target.objects(NAMESPACES)]
    names = {each["name"] for each in labelled if (each.get("labels") or {}).get(ENFORCE) == "privileged"}
    require_none(names - set(levels.exempt_namespaces), "namespaces admit any pod", f"remove their label {ENFORCE}")
    guarded = [
        metadata for metadata in labelled if metadata["name"] not in levels.exempt_namespaces and "deletionTimestamp" not in metadata
    ]
    unlabelled = [metadata for metadata in guarded if ENFORCE not in (metadata.get("labels") or {})]
    for metadata in (unlabelled or guarded)[:1]:
        await _require_privileged_refused(target, metadata["name"])
    return f"{levels.enforce} is enforced; exempt: {', '.join(levels.exempt_namespaces) or 'none'}"


async def _require_privileged_refused(target: Target, namespace: str) -> None:
    container = {"name": "x", "image": "x", "securityContext": {"privileged": True}}
    pod = {"metadata": {"generateName": "moorings-cis-"}, "spec": {"containers": [container]}}
    answer = await target.client.raw("POST", PODS.path(namespace), DRY_RUN, body=orjson.dumps(pod))
    if answer.status == 201:
        raise Failed(f"a privileged pod passes a dry run in the namespace {namespace}; {OWN_FILE}")
    if b"violates PodSecurity" not in answer.body:
        raise Skipped(f"a privileged pod in {namespace} was refused for another reason: {answer.body.decode(errors='replace')[:300]}")


async def seccomp(target: Target) -> str:
    """Containers without a profile get the runtime's."""
    if not target.config.kubelet.seccomp_default:
        raise Failed("containers without a profile are unconfined, as upstream; set kubelet.seccompDefault")
    return "RuntimeDefault is the default by the cluster file"


async def network_policies(target: Target) -> str:
    """The network backend enforces NetworkPolicies on every node."""
    backend = target.config.network.backend
    _require_filtering(backend)
    nodes = [each["metadata"] async for each in target.objects(NODES)]
    failing = [each["name"] for each in nodes if (each.get("annotations") or {}).get(network.ERROR)]
    require_none(failing, "the pod network reports an error", "see `moorings cluster status`")
    return f"enforced by {backend}"


async def cloud_metadata(target: Target) -> str:
    """Pods are refused at the cloud's metadata service."""
    _require_filtering(target.config.network.backend)
    if target.config.network.parameters.get("cloudMetadata"):
        raise Failed("pods reach the machine's credentials; leave out network.parameters.cloudMetadata")
    return "closed to pods by the cluster file; ports of nodes are open to them, as upstream"


def _require_filtering(backend: str) -> None:
    declared = declaration("network", backend)
    if declared is None or not declared.filters_pods:
        raise Skipped(f"the network backend {backend} does not declare that it filters pods' traffic")


async def request_limits(target: Target) -> str:
    """Requests pass flow control, and one beyond the size limit is refused."""
    if "x-kubernetes-pf-flowschema-uid" not in (await target.client.raw("GET", PODS.path("default"), {"limit": "1"})).headers:
        raise Failed("requests match no FlowSchema; restart the server, which creates the built-in ones")
    body = orjson.dumps({"metadata": {"name": "moorings-cis"}, "data": {"large": "x" * MAX_BODY_BYTES}})
    answer = await target.client.raw("POST", CONFIG_MAPS.path("default"), DRY_RUN, body=body)
    if answer.status != 413:
        raise Failed(f"a body of {len(body)} bytes is answered with {answer.status}; this is a bug of the server")
    return f"flow control is on, and bodies have at most {MAX_BODY_BYTES >> 20} MiB"


async def file_modes(target: Target) -> str:
    """Only their owner reads the server's keys, kubeconfigs and audit logs."""
    patterns = ("pki/**/*.key", "pki/*.kubeconfig", "pki/encryption.json", "pki/ca-rotation.json", "pki/tokens.csv", "audit/*")
    files = [file for pattern in patterns for file in target.data.glob(pattern)]
    if not files:
        raise Skipped(f"{target.data} has no server's files that this user can list: run this on a server, or give --data")
    if mismatch := server_identity.mismatch(target.data, target.client):
        raise Skipped(mismatch)
    require_none([str(file) for file in files if file.stat().st_mode & 0o077], "open to others", "chmod 600 them")
    return f"{len(files)} files with keys and logs are open to their owner alone"
