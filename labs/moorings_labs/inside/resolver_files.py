"""A source's resolv.conf and hosts file. On a device, a Service has the address that `instruments.names` gives it."""

from collections.abc import Iterator

from moorings_core.client.resources import SERVICES
from moorings_core.ports.objects import Object, name_of, namespace_of
from moorings_labs import endpoints
from moorings_labs.access import api_objects
from moorings_labs.endpoints import Endpoint
from moorings_labs.lab import Lab, LabError


def resolv_conf(source: Endpoint) -> str:
    """Return the text of resolv.conf(5). Raises LabError, OSError."""
    if source.resolv_conf is None:
        raise LabError(f"{source} has no resolv.conf yet: wait until it is Ready")
    return source.resolv_conf.read_text()


def hosts(lab: Lab, source: Endpoint, namespace: str) -> str:
    """Return the text of hosts(5). A device has no cluster DNS, so it gets the Services that exist now. Raises LabError, OSError."""
    lines = [source.hosts_file.read_text() if source.hosts_file and source.kind == "pod" else "127.0.0.1 localhost\n::1 localhost"]
    if source.kind != "pod":
        lines += [f"{address} {device.name}" for device in endpoints.devices(lab) for address in device.addresses]
        lines += _services(lab, source, namespace) if lab.servers else ()
    return "\n".join(lines) + "\n"


def _services(lab: Lab, source: Endpoint, namespace: str) -> Iterator[str]:
    has_proxy = any(node.name == source.name and "node" in node.roles for node in lab.config.lab.nodes)
    for service in api_objects.list_of(lab, SERVICES):
        own_namespace = namespace_of(service)
        stem = f"{name_of(service)}.{own_namespace}"
        names = [f"{stem}.svc.{lab.config.services.dns.domain}", f"{stem}.svc", stem]
        if own_namespace == namespace:
            names.append(name_of(service))
        for address in _addresses(service, has_proxy):
            yield " ".join([address, *names])


def _addresses(service: Object, has_proxy: bool) -> list[str]:
    if has_proxy:
        return [address for address in service["spec"].get("clusterIPs", ()) if address != "None"]
    ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
    return [entry["ip"] for entry in ingress if "ip" in entry]
