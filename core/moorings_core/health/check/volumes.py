"""Checks that a volume of a StorageClass keeps data from one pod to the next."""

from moorings_core.base.component_helpers.probe_pods import USER, last_words, probe_spec
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.client.warning_events import last_warning
from moorings_core.ports.client import Client
from moorings_core.ports.findings import Failed, Failure, Skipped
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.simulation import SIMULATED

from .cleanup import remove
from .context import Context

SIZE = "1Gi"
NO_PROVISIONER = "kubernetes.io/no-provisioner"
DATA = 'seq 100000 | sed "s/^/$TOKEN/"'
WRITE = f'{DATA} | dd of="/data/$TOKEN" bs=65536 conv=fsync'
READ = f'{DATA} | cmp - "/data/$TOKEN" && rm "/data/$TOKEN"'


async def classes_with_free_volumes(client: Client) -> set[str]:
    """Return the classes in which a new claim could be bound to somebody's existing volume."""
    return {class_of(volume) async for volume in pages_of(client, PERSISTENT_VOLUMES) if not volume["spec"].get("claimRef")}


async def check_volume(context: Context, storage_class: Object, role: str, *, has_free_volumes: bool) -> str:
    """One pod writes and is deleted; another reads the same bytes."""
    driver = storage_class["provisioner"]
    if driver == NO_PROVISIONER:
        raise Skipped("the class provisions no volumes")
    if has_free_volumes:
        raise Skipped("the class has an unclaimed PersistentVolume, which a claim of this check would use up")
    name = name_of(storage_class)
    spec = {"storageClassName": name, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": SIZE}}}
    claim = await context.workspace.create(PERSISTENT_VOLUME_CLAIMS, role, spec)
    writer = await _run_pod(context, claim, driver, f"{role}-write", WRITE)
    _require_success(writer, "writing", f"the volume is full or read-only, or {driver} ignores fsGroup and user {USER} may not write")
    await remove(context.client, PODS, writer, context.settings.timeout)
    reader = await _run_pod(context, claim, driver, f"{role}-read", READ)
    _require_success(reader, "reading", f"{driver} has lost or changed the data that a pod on {writer['spec']['nodeName']} wrote")
    return f"written on {writer['spec']['nodeName']}, read by a new pod on {reader['spec']['nodeName']}"


async def _run_pod(context: Context, claim: Object, driver: str, role: str, script: str) -> Object:
    """Return a pod whose script has ended. The scheduler places it: only that knows where the class has room."""
    spec = probe_spec(context.settings.image, script, context.workspace.name)
    spec["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": name_of(claim)}})
    spec["containers"][0]["volumeMounts"].append({"name": "data", "mountPath": "/data"})
    pod = await context.prober.create_pod(role, spec | _placement(context.settings.nodes))
    pod = await context.prober.until_phase(pod, "Succeeded")
    if any("terminated" in entry["state"] for entry in pod["status"].get("containerStatuses") or ()):
        return pod
    if (await context.workspace.read(PERSISTENT_VOLUME_CLAIMS, claim))["spec"].get("volumeName"):
        raise Failed.at(await context.prober.start_failure(pod, f"{driver} can't attach or mount the volume there, or no pod starts there"))
    observed = await last_warning(context.client, claim) or await last_warning(context.client, pod) or "the claim stays Pending"
    cause = f"the driver is not running, refuses the class' parameters, or has no room for {SIZE} on a node that takes pods"
    raise Failed.at(Failure(f"claim -> provisioner {driver}", observed, cause))


def _placement(nodes: tuple[str, ...]) -> Object:
    real = [{"key": SIMULATED, "operator": "DoesNotExist"}, {"key": "kubernetes.io/os", "operator": "NotIn", "values": ["windows"]}]
    named: list[Object] = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]} for node in nodes]
    required = {"nodeSelectorTerms": named or [{"matchExpressions": real}]}
    tolerations = [{"operator": "Exists"}] if nodes else []
    return {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}, "tolerations": tolerations}


def _require_success(pod: Object, action: str, cause: str) -> None:
    if pod["status"]["phase"] != "Succeeded":
        raise Failed.at(Failure(f"pod on {pod['spec']['nodeName']} -> {action} the volume", last_words(pod), cause))
