"""The model behind EndpointSlices and Endpoints: which pods back a Service, on which ports, in which condition. Pure."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from moorings_core.base.addresses import family_of
from moorings_core.base.component_helpers.sidecars import sidecars
from moorings_core.client.resources import SERVICES
from moorings_core.ports.objects import Key, Object, is_deleting, key_of, labels_of, name_of, namespace_of

from . import pods, selected_pods
from .controller_ref import selector_of
from .framework import View, WorkKey
from .framework.ledgers import ChangeLog

HEADLESS = "service.kubernetes.io/headless"


class Port(NamedTuple):
    """A port as pods serve it; 0 stands for none."""

    name: str
    number: int
    protocol: str
    app_protocol: str = ""

    def written(self) -> Object:
        """Return it as in a slice or a subset."""
        port: Object = {"name": self.name, "port": self.number, "protocol": self.protocol}
        return port | ({"appProtocol": self.app_protocol} if self.app_protocol else {})


def is_selecting(service: Object) -> bool:
    """Whether the Service has a selector, so that its endpoints are managed here."""
    return bool(service["spec"].get("selector")) and service["spec"].get("type") != "ExternalName"


def is_headless(service: Object) -> bool:
    """Whether the Service is headless (clusterIP: None)."""
    return bool(service["spec"].get("clusterIP") == "None")


def publishes_unready(service: Object) -> bool:
    """Whether unready pods count as endpoints, too (publishNotReadyAddresses)."""
    return bool(service["spec"].get("publishNotReadyAddresses"))


def by_selecting(service: Object) -> Iterable[str]:
    """Index function "selecting": Services that select pods, under their namespace."""
    return (namespace_of(service),) if is_selecting(service) else ()


def pod_changes(service: Object, view: View) -> ChangeLog:
    """Return the pods that a Service selects; `forget` ends that."""
    return selected_pods.summary(view, SERVICES, key_of(service), selector_of(service), _PodChanges)


def forget(key: WorkKey, view: View) -> None:
    """Stop following the pods of a Service."""
    selected_pods.forget(view, SERVICES, Key(*key))


class _PodChanges(ChangeLog):
    @staticmethod
    def facts(obj: Object) -> object:
        return _facts(obj)


def address_of(pod: Object, wanted: str) -> str:
    """Return the address of a family at which a pod backs Services, "" for none: a finished pod has none."""
    return "" if pods.is_finished(pod) else next((address for address in addresses(pod) if family_of(address) == wanted), "")


def addresses(pod: Object) -> Sequence[str]:
    """Return the pod's addresses."""
    status = pod.get("status", {})
    listed = [entry["ip"] for entry in status.get("podIPs") or () if entry.get("ip")]
    return listed or ([status["podIP"]] if status.get("podIP") else [])


def ports_of(service: Object, pod: Object) -> tuple[Port, ...]:
    """Return the ports at which this pod serves; one whose name the pod does not have is left out."""
    found = []
    for port in service["spec"].get("ports") or ():
        protocol = port.get("protocol") or "TCP"
        number = _target(port.get("targetPort") or port["port"], protocol, pod)
        if number:
            found.append(Port(port.get("name") or "", number, protocol, port.get("appProtocol") or ""))
    return tuple(found)


def reference(pod: Object) -> Object:
    """Return the targetRef of an endpoint."""
    metadata = pod["metadata"]
    return {"kind": "Pod", "namespace": metadata["namespace"], "name": metadata["name"], "uid": metadata["uid"]}


def hostname(service: Object, pod: Object) -> str:
    """Return the name under which DNS knows this pod within the Service, or ""."""
    spec = pod["spec"]
    named = spec.get("hostname") and spec.get("subdomain") == name_of(service)
    return str(spec["hostname"]) if named else ""


def services_of(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """The mapping of a Watch on pods: the Services that the change matters to."""
    namespace = namespace_of(new or old or {})
    if not view.count(SERVICES, "selecting", namespace):
        return ()
    backing = [pod for pod in (old, new) if pod is not None and addresses(pod)]
    if len(backing) == 2 and _facts(backing[0]) == _facts(backing[1]):
        return ()
    labels = [labels_of(pod) for pod in backing]
    distinct = labels[:1] if labels[:1] == labels[1:] else labels
    return [key for each in distinct for key in selected_pods.selecting(view, SERVICES, "selecting", selector_of, namespace, each)]


def _facts(pod: Object) -> tuple[object, ...]:
    metadata, spec = pod["metadata"], pod["spec"]
    where = (spec.get("nodeName"), spec.get("hostname"), spec.get("subdomain"), addresses(pod))
    state = (pods.is_ready(pod), is_deleting(pod), pods.is_finished(pod))
    return (metadata.get("uid"), metadata.get("labels"), where, state)


def _target(target: int | str, protocol: str, pod: Object) -> int:
    if isinstance(target, int) or target.isdigit():
        return int(target)
    spec = pod["spec"]
    for container in (*spec["containers"], *sidecars(spec)):
        for port in container.get("ports") or ():
            if port.get("name") == target and (port.get("protocol") or "TCP") == protocol:
                return int(port["containerPort"])
    return 0
