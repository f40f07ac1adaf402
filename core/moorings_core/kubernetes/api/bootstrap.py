"""Bootstrap objects that every cluster has: namespaces, priority classes, the service `kubernetes`, the cluster file, storage classes."""

from collections.abc import Mapping, Sequence
from datetime import date

from moorings_core.base.component_helpers.class_secrets import with_secrets
from moorings_core.base.component_helpers.fencing import FENCES
from moorings_core.client.lookup import get_or_create
from moorings_core.client.resources import CONFIG_MAPS, CSI_DRIVERS, SECRETS, SERVICE_CIDRS, STORAGE_CLASSES
from moorings_core.config import ConfigError, cluster_map, load_text
from moorings_core.config.backends import UnknownBackend
from moorings_core.config.parameters import declaration
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.range_record import recorded_ranges, service_cidr_objects
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, StorageConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.network import CLAIMS
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.storage import IN_SERVER

from .apiextensions import group_snapshot_crds, snapshot_crds
from .config_passwords import secret_of
from .flowcontrol import bootstrap_config as flows

NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
PRIORITIES = {"system-node-critical": 2_000_001_000, "system-cluster-critical": 2_000_000_000}
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
_CORE = ("", "v1")


def objects(config: ClusterConfig, text: str, address: str, port: int) -> list[tuple[Resource, Object]]:
    """Return the first objects, in the order in which they can be created."""
    from .admission import extensions  # commands import this module for `storage_objects`, and need no API server

    made = [(Resource(*_CORE, "namespaces", "Namespace", False), _object("v1", "Namespace", n)) for n in NAMESPACES]
    for name, value in PRIORITIES.items():
        resource = Resource("scheduling.k8s.io", "v1", "priorityclasses", "PriorityClass", False)
        made.append((resource, _object("scheduling.k8s.io/v1", "PriorityClass", name) | {"value": value}))
    shown, passwords = extract_passwords(text)
    if passwords:
        made.append((SECRETS, secret_of(passwords)))
    cluster_file = _object("v1", "ConfigMap", cluster_map.NAME, cluster_map.NAMESPACE) | {"data": {cluster_map.FILE: shown}}
    made.append((Resource(*_CORE, "configmaps", "ConfigMap", True), cluster_file))
    if not config.network.allocate_node_cidrs:  # nodes may update it, but not create it
        made.append((Resource(*_CORE, "configmaps", "ConfigMap", True), _object("v1", "ConfigMap", CLAIMS, "kube-system")))
    made += [(SERVICE_CIDRS, ranges) for ranges in service_cidr_objects(config.services.cidrs)]
    made += _kubernetes_service(config, address, port)
    made += flows.objects()
    for storage in config.storage:
        made += storage_objects(storage)
    made += snapshot_crds.objects()
    made += group_snapshot_crds.objects()
    for extension in extensions.registered():
        for definitions in extension.definitions:
            made += definitions()
    return made


def storage_objects(storage: StorageConfig) -> list[tuple[Resource, Object]]:
    """Return the StorageClass of an entry of `storage`, and the CSIDriver of its backend."""
    parameters = dict(storage.parameters)
    driver = str(parameters.get("driver") or f"{storage.backend}.csi.moorings.dev")
    declared = declaration("storage", storage.backend)
    of_class = ("fsType", "thin") if declared is None else [each.name for each in declared.parameters if each.in_class]
    csi_driver = _csi_driver(driver, parameters, dict(declared.csi_driver) if declared else {})
    if declared and declared.controller_in_server and ("driver" not in parameters or declared.takes_driver_name):
        csi_driver["metadata"]["annotations"] = dict(IN_SERVER)
    storage_class = _storage_class(storage.name, driver, storage.default, parameters, of_class)
    if declared and declared.fences:
        csi_driver["metadata"].setdefault("annotations", {})[FENCES] = "true"
    return [
        (STORAGE_CLASSES, with_secrets(storage_class, parameters, declared.parameters if declared else ())),
        (CSI_DRIVERS, csi_driver),
    ]


async def with_stored_storage(client: Client, wanted: list[tuple[Resource, Object]]) -> list[tuple[Resource, Object]]:
    """Take classes and drivers from the stored cluster file, if there is one: a server's own file knows nothing of swaps."""
    try:
        stored = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
        storage = load_text(stored["data"][cluster_map.FILE]).storage
    except (NotFound, KeyError, ConfigError, UnknownBackend):
        return wanted
    others = [(resource, obj) for resource, obj in wanted if resource not in (STORAGE_CLASSES, CSI_DRIVERS)]
    return others + [pair for entry in storage for pair in storage_objects(entry)]


async def with_recorded_ranges(client: Client, wanted: list[tuple[Resource, Object]]) -> list[tuple[Resource, Object]]:
    """Take the ServiceCIDRs from the record of the ranges, if there is one."""
    try:
        record = recorded_ranges(await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE))
    except NotFound:
        return wanted
    if record is None:
        return wanted
    others = [(resource, obj) for resource, obj in wanted if resource != SERVICE_CIDRS]
    return [*((SERVICE_CIDRS, ranges) for ranges in service_cidr_objects(record.services)), *others]


def token_tracking(day: date) -> tuple[Resource, Object]:
    """Return the ConfigMap with the date since which uses of legacy tokens are tracked; upstream's controllers read it."""
    made = _object("v1", "ConfigMap", "kube-apiserver-legacy-service-account-token-tracking", "kube-system")
    return Resource(*_CORE, "configmaps", "ConfigMap", True), made | {"data": {"since": day.isoformat()}}


async def create_missing(client: Client, wanted: list[tuple[Resource, Object]]) -> None:
    """Create the objects that do not exist; existing ones stay as they are, changed or not."""
    for resource, obj in wanted:
        await get_or_create(client, resource, obj)


def _kubernetes_service(config: ClusterConfig, address: str, port: int) -> list[tuple[Resource, Object]]:
    first = config.services.api_address
    ports = [{"name": "https", "port": 443, "protocol": "TCP", "targetPort": port}]
    labels = {"component": "apiserver", "provider": "kubernetes"}
    service = _object("v1", "Service", "kubernetes", "default", labels)
    service["spec"] = {"clusterIP": first, "ports": ports, "type": "ClusterIP", "sessionAffinity": "None"}
    slice_ = _object("discovery.k8s.io/v1", "EndpointSlice", "kubernetes", "default", {"kubernetes.io/service-name": "kubernetes"})
    slice_ |= {
        "addressType": "IPv6" if ":" in address else "IPv4",
        "endpoints": [{"addresses": [address], "conditions": {"ready": True}}],
        "ports": [{"name": "https", "port": port, "protocol": "TCP"}],
    }
    endpoints = _object("v1", "Endpoints", "kubernetes", "default", {"endpointslice.kubernetes.io/skip-mirror": "true"})
    endpoints["subsets"] = [{"addresses": [{"ip": address}], "ports": [{"name": "https", "port": port, "protocol": "TCP"}]}]
    return [
        (Resource(*_CORE, "services", "Service", True), service),
        (Resource("discovery.k8s.io", "v1", "endpointslices", "EndpointSlice", True), slice_),
        (Resource(*_CORE, "endpoints", "Endpoints", True), endpoints),
    ]


def _storage_class(name: str, driver: str, default: bool, parameters: Object, of_class: Sequence[str]) -> Object:
    made = _object("storage.k8s.io/v1", "StorageClass", name)
    if default:
        made["metadata"]["annotations"] = {DEFAULT_CLASS: "true"}
    given = {k: _text(v) for k, v in (parameters.get("class") or parameters).items() if "class" in parameters or k in of_class}
    return made | {
        "provisioner": driver,
        "parameters": given,
        "allowVolumeExpansion": bool(parameters.get("allowVolumeExpansion", True)),
        "reclaimPolicy": str(parameters.get("reclaimPolicy", "Delete")),
        "volumeBindingMode": str(parameters.get("volumeBindingMode", "WaitForFirstConsumer")),
    }


def _text(value: object) -> str:
    """Return a value of the cluster file as a StorageClass has it: true, and a mapping as "a=b,c=d"."""
    if isinstance(value, Mapping):
        return ",".join(f"{name}={_text(each)}" for name, each in value.items())
    return str(value).lower() if isinstance(value, bool) else str(value)


def _csi_driver(driver: str, parameters: Object, declared: Object) -> Object:
    """Return a CSIDriver: its volumes are on one node each and need no attaching, unless `attach` or the backend's declaration says so."""
    made = _object("storage.k8s.io/v1", "CSIDriver", driver)
    own = "driver" not in parameters
    return made | {
        "spec": {
            "attachRequired": bool(parameters.get("attach", not own)),
            "podInfoOnMount": True,
            "storageCapacity": bool(parameters.get("storageCapacity", own)),
            "volumeLifecycleModes": ["Persistent", "Ephemeral"] if own else ["Persistent"],
            "fsGroupPolicy": "File",
        }
        | declared
    }


def _object(version: str, kind: str, name: str, namespace: str = "", labels: Object | None = None) -> Object:
    metadata: Object = {"name": name}
    if namespace:
        metadata["namespace"] = namespace
    return {"apiVersion": version, "kind": kind, "metadata": metadata | ({"labels": labels} if labels else {})}
