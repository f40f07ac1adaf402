"""Service (v1): how it is defaulted, validated and shown."""

import datetime

from moorings_core.base.scheme.printer_column import AGE, NAME, NONE, Column, field_column, labels
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.service import warnings
from moorings_core.kubernetes.apis.core.service.validation import (
    is_reachable_from_outside,
    validate,
    validate_status_update,
    validate_update,
)
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, status_of


def set_defaults(obj: Object) -> None:
    """Set a Service's defaults. Those of IP families depend on the cluster: see `allocated_fields`."""
    spec = obj.setdefault("spec", {})
    spec.setdefault("sessionAffinity", "None")
    spec.setdefault("type", "ClusterIP")
    if spec["sessionAffinity"] == "None":
        spec.pop("sessionAffinityConfig", None)
    if spec["sessionAffinity"] == "ClientIP":
        config = spec.get("sessionAffinityConfig") or {}
        if (config.get("clientIP") or {}).get("timeoutSeconds") is None:
            spec["sessionAffinityConfig"] = {"clientIP": {"timeoutSeconds": 10800}}
    for port in spec.get("ports") or ():
        port.setdefault("protocol", "TCP")
        if port.get("targetPort") in (None, 0, ""):
            port["targetPort"] = port.get("port", 0)
    kind = spec["type"]
    if kind != "ExternalName":
        spec.setdefault("internalTrafficPolicy", "Cluster")
    if is_reachable_from_outside(spec):
        spec.setdefault("externalTrafficPolicy", "Cluster")
    if kind == "LoadBalancer":
        spec.setdefault("allocateLoadBalancerNodePorts", True)
        for ingress in (status_of(obj).get("loadBalancer") or {}).get("ingress") or ():
            if ingress.get("ip"):
                ingress.setdefault("ipMode", "VIP")


def _external(service: Object, _: datetime.datetime) -> str:
    spec = service["spec"]
    if spec.get("type") == "ExternalName":
        return str(spec.get("externalName", NONE))
    ingress = [i.get("ip") or i.get("hostname", "") for i in service.get("status", {}).get("loadBalancer", {}).get("ingress", ())]
    listed = [*(ingress if spec.get("type") == "LoadBalancer" else ()), *(spec.get("externalIPs") or ())]
    if not listed and spec.get("type") == "LoadBalancer":
        return "<pending>"
    return ",".join(listed) or NONE


def _service_ports(service: Object, _: datetime.datetime) -> str:
    ports = service["spec"].get("ports", ())
    listed = [f"{p['port']}{':' + str(p['nodePort']) if p.get('nodePort') else ''}/{p.get('protocol', 'TCP')}" for p in ports]
    return ",".join(listed) or NONE


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=lambda _: {"loadBalancer": {}},
    validate_name=names.label,
    validate=validate,
    validate_update=validate_update,
    validate_status_update=validate_status_update,
    warnings=warnings.warnings_on_write,
    warnings_on_status_update=warnings.balanced,
    columns=(
        NAME,
        field_column("Type", "spec.type"),
        field_column("Cluster-IP", "spec.clusterIP"),
        Column("External-IP", _external),
        Column("Port(s)", _service_ports),
        AGE,
        Column("Selector", lambda o, _: labels(o["spec"].get("selector")), priority=1),
    ),
    returns_deleted=True,
    allows_create_on_update=True,
)
