"""These functions build valid Kubernetes objects for tests, as in `pod("web-1", node="n1", ready=True, hostNetwork=True)`.

Named arguments cover what tests often vary. Other keywords become fields of the spec, and `metadata` adds fields to the metadata, as in
`metadata={"annotations": {...}}`.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.objects import Object

Labels = Mapping[str, str]
"""Label values by key."""
IMAGE = "registry.example/app:1"
"""The default image, a placeholder that can't be pulled."""


def pod(
    name: str = "pod",
    namespace: str = "default",
    *,
    labels: Labels | None = None,
    node: str = "",
    image: str = IMAGE,
    requests: Mapping[str, str] | None = None,
    container: Object | None = None,
    phase: str = "",
    ready: bool | None = None,
    ip: str = "",
    owner: Object | None = None,
    metadata: Object | None = None,
    **spec: Any,
) -> Object:
    """Return a Pod with one container named "main", unless the spec's `containers` are given.

    Args:
        name: Its name.
        namespace: Its namespace.
        labels: Its labels.
        node: The node that it is bound to.
        image: The image of the container "main".
        requests: The container's resource requests, such as `{"cpu": "100m"}`.
        container: Additional fields of the container.
        phase: The phase in its status. The default is "Running" if `ready` is given.
        ready: The status of the conditions Ready and ContainersReady, or None to omit them.
        ip: The address in its status.
        owner: Its controller, as the API has returned it.
        metadata: Additional fields of its metadata.
        **spec: Fields of its spec, which replace those that the function sets.
    """
    main: Object = {"name": "main", "image": image} | ({"resources": {"requests": dict(requests)}} if requests else {})
    main |= container or {}
    owners = {"ownerReferences": [owner_reference(owner)]} if owner is not None else {}
    placed = {"nodeName": node} if node else {}
    made = _object("v1", "Pod", name, namespace, labels, owners | (metadata or {})) | {"spec": {"containers": [main]} | placed | spec}
    status: Object = {}
    if phase or ready is not None:
        status["phase"] = phase or "Running"
    if ready is not None:
        status["conditions"] = [{"type": kind, "status": str(ready)} for kind in ("Ready", "ContainersReady")]
    if ip:
        status |= {"podIP": ip, "podIPs": [{"ip": ip}]}
    return made | ({"status": status} if status else {})


def node(
    name: str = "node",
    *,
    labels: Labels | None = None,
    cpu: str = "4",
    memory: str = "8Gi",
    pods: str = "110",
    ready: bool = True,
    ip: str = "192.0.2.1",
    metadata: Object | None = None,
    **spec: Any,
) -> Object:
    """Return a Node with its status. All of its capacity is allocatable.

    Args:
        name: Its name.
        labels: Labels in addition to `kubernetes.io/hostname` and `kubernetes.io/os`.
        cpu: Its CPU capacity, as a quantity.
        memory: Its memory capacity, as a quantity.
        pods: The number of pods that it can hold.
        ready: The status of its condition Ready.
        ip: Its InternalIP.
        metadata: Additional fields of its metadata.
        **spec: The fields of its spec.
    """
    resources = {"cpu": cpu, "memory": memory, "pods": pods}
    addresses = [{"type": "InternalIP", "address": ip}, {"type": "Hostname", "address": name}]
    condition = {"type": "Ready", "status": str(ready), "reason": "KubeletReady" if ready else "KubeletNotReady"}
    status = {"capacity": resources, "allocatable": dict(resources), "addresses": addresses, "conditions": [condition]}
    own = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}
    return _object("v1", "Node", name, "", own | dict(labels or {}), metadata) | {"spec": spec, "status": status}


def service(
    name: str = "service",
    namespace: str = "default",
    *,
    labels: Labels | None = None,
    selector: Labels | None = None,
    ports: Sequence[int | Object] = (80,),
    metadata: Object | None = None,
    **spec: Any,
) -> Object:
    """Return a Service.

    Args:
        name: Its name.
        namespace: Its namespace.
        labels: Its labels.
        selector: The labels of its pods, `{"app": name}` by default.
        ports: TCP port numbers, or complete entries of `spec.ports`.
        metadata: Additional fields of its metadata.
        **spec: Fields of its spec, which replace those that the function sets.
    """
    chosen = {"selector": {"app": name} if selector is None else dict(selector), "ports": _ports(ports)}
    return _object("v1", "Service", name, namespace, labels, metadata) | {"spec": chosen | spec}


def endpoint_slice(
    service: str = "service",
    addresses: Sequence[str] = ("192.0.2.10",),
    namespace: str = "default",
    *,
    name: str = "",
    ports: Sequence[int | Object] = (80,),
    ready: bool = True,
    node: str = "",
    labels: Labels | None = None,
    metadata: Object | None = None,
) -> Object:
    """Return an EndpointSlice for the named Service.

    Args:
        service: The Service's name.
        addresses: The address of each endpoint, all in one IP family.
        namespace: The namespace of the Service and the slice.
        name: The slice's name, "SERVICE-1" by default.
        ports: TCP port numbers, or complete entries.
        ready: Whether the endpoints are ready and serving.
        node: The node that all endpoints are on.
        labels: Labels in addition to `kubernetes.io/service-name`.
        metadata: Additional fields of its metadata.
    """
    placed = {"nodeName": node} if node else {}
    conditions = {"ready": ready, "serving": ready, "terminating": False}
    own = {"kubernetes.io/service-name": service} | dict(labels or {})
    return _object("discovery.k8s.io/v1", "EndpointSlice", name or f"{service}-1", namespace, own, metadata) | {
        "addressType": "IPv6" if any(":" in address for address in addresses) else "IPv4",
        "endpoints": [{"addresses": [address], "conditions": dict(conditions), **placed} for address in addresses],
        "ports": _ports(ports),
    }


def claim(
    name: str = "claim",
    namespace: str = "default",
    *,
    size: str = "1Gi",
    storage_class: str | None = None,
    volume: str = "",
    labels: Labels | None = None,
    metadata: Object | None = None,
    **spec: Any,
) -> Object:
    """Return a PersistentVolumeClaim.

    Args:
        name: Its name.
        namespace: Its namespace.
        size: The storage that it requests, as a quantity.
        storage_class: The name of its class, or None for the default class.
        volume: The name of the volume that it is bound to.
        labels: Its labels.
        metadata: Additional fields of its metadata.
        **spec: Fields of its spec, which replace those that the function sets.
    """
    own: Object = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
    own |= {} if storage_class is None else {"storageClassName": storage_class}
    own |= {"volumeName": volume} if volume else {}
    return _object("v1", "PersistentVolumeClaim", name, namespace, labels, metadata) | {"spec": own | spec}


def volume(
    name: str = "volume",
    *,
    size: str = "1Gi",
    driver: str = "csi.example.com",
    storage_class: str = "",
    claim: Object | None = None,
    labels: Labels | None = None,
    metadata: Object | None = None,
    **spec: Any,
) -> Object:
    """Return a PersistentVolume of a CSI driver, with its name as the volume handle.

    Args:
        name: Its name.
        size: Its capacity, as a quantity.
        driver: The CSI driver's name.
        storage_class: The name of its class, or "" for none.
        claim: The PersistentVolumeClaim that it is reserved for.
        labels: Its labels.
        metadata: Additional fields of its metadata.
        **spec: Fields of its spec, which replace those that the function sets.
    """
    own: Object = {"capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"]} | (
        {"storageClassName": storage_class} if storage_class else {}
    )
    own["csi"] = {"driver": driver, "volumeHandle": name}
    if claim is not None:
        given = claim["metadata"]
        own["claimRef"] = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "name": given["name"], "namespace": given["namespace"]}
        own["claimRef"] |= {"uid": given["uid"]} if "uid" in given else {}
    return _object("v1", "PersistentVolume", name, "", labels, metadata) | {"spec": own | spec}


def deployment(
    name: str = "deployment",
    namespace: str = "default",
    *,
    replicas: int = 1,
    image: str = IMAGE,
    labels: Labels | None = None,
    metadata: Object | None = None,
    **spec: Any,
) -> Object:
    """Return a Deployment whose pods have one container named "main".

    Args:
        name: Its name.
        namespace: Its namespace.
        replicas: The desired number of pods.
        image: The image of the container "main".
        labels: Its labels, which are also its selector and its pods' labels. The default is `{"app": name}`.
        metadata: Additional fields of its metadata.
        **spec: Fields of its spec, which replace those that the function sets.
    """
    own = {"app": name} if labels is None else dict(labels)
    template = {"metadata": {"labels": dict(own)}, "spec": {"containers": [{"name": "main", "image": image}]}}
    wanted = {"replicas": replicas, "selector": {"matchLabels": dict(own)}, "template": template}
    return _object("apps/v1", "Deployment", name, namespace, own, metadata) | {"spec": wanted | spec}


def config_map(
    name: str = "config",
    namespace: str = "default",
    *,
    data: Mapping[str, str] | None = None,
    labels: Labels | None = None,
    metadata: Object | None = None,
) -> Object:
    """Return a ConfigMap.

    Args:
        name: Its name.
        namespace: Its namespace.
        data: Its values by key.
        labels: Its labels.
        metadata: Additional fields of its metadata.
    """
    return _object("v1", "ConfigMap", name, namespace, labels, metadata) | {"data": dict(data or {})}


def owner_reference(owner: Object, *, controller: bool = True) -> Object:
    """Return an entry for a dependent's `metadata.ownerReferences`.

    Args:
        owner: The owner as the API has returned it, with its UID.
        controller: The value of both `controller` and `blockOwnerDeletion`.
    """
    metadata = owner["metadata"]
    about = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": metadata["name"], "uid": metadata["uid"]}
    return about | {"controller": controller, "blockOwnerDeletion": controller}


def _object(api_version: str, kind: str, name: str, namespace: str, labels: Labels | None, metadata: Object | None) -> Object:
    own: Object = {"name": name} | ({"namespace": namespace} if namespace else {}) | ({"labels": dict(labels)} if labels else {})
    return {"apiVersion": api_version, "kind": kind, "metadata": own | (metadata or {})}


def _ports(ports: Sequence[int | Object]) -> list[Object]:
    """Return port entries; of several, those given as numbers get a name, which the API then requires."""
    named = len(ports) > 1
    numbered = (
        {"port": port, "protocol": "TCP"} | ({"name": f"port-{port}"} if named else {}) if isinstance(port, int) else port for port in ports
    )
    return list(numbered)
