"""Ingress (networking.k8s.io/v1): how it is defaulted, validated and shown.

Sources: upstream's pkg/apis/networking/validation; upstream's pkg/apis/apps and core validation; upstream's pkg/api/service/warnings.go
and the strategies of these kinds.
"""

import datetime
from collections.abc import Sequence

from moorings_core.base.addresses import is_ip
from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.base.scheme.validation import legacy_ips
from moorings_core.base.scheme.validation.formats import named, needed
from moorings_core.base.scheme.validation.formats import port as probes_port
from moorings_core.base.scheme.validation.legacy_ips import address
from moorings_core.base.values import names
from moorings_core.base.values.names import subdomain
from moorings_core.kubernetes.apis.core.replica_counts import STATUS
from moorings_core.kubernetes.apis.core.service import warnings
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, annotations_of, spec_of, status_of

SPEC = Path("spec")
PATH_TYPES = ("Exact", "ImplementationSpecific", "Prefix")
NOT_IN_PATHS = ("//", "/./", "/../", "%2f", "%2F")
NOT_AT_ENDS = ("/..", "/.")
CLASS_ANNOTATION = "kubernetes.io/ingress.class"


def validate(obj: Object) -> list[FieldError]:
    spec, given = spec_of(obj), annotations_of(obj).get(CLASS_ANNOTATION)
    backend, rules, name = spec.get("defaultBackend"), spec.get("rules"), spec.get("ingressClassName")
    found: list[FieldError] = []
    if backend is None and not rules:
        found.append(invalid(SPEC, rules, "either `defaultBackend` or `rules` must be specified"))
    if backend is not None:
        found += _backend(backend, SPEC / "defaultBackend")
    for i, rule in enumerate(rules or ()):
        found += _rule(rule, (SPEC / "rules").at(i))
    for i, tls in enumerate(spec.get("tls") or ()):
        path = (SPEC / "tls").at(i)
        for j, host in enumerate(tls.get("hosts") or ()):
            found += named(host, (path / "hosts").at(j), _host)
        found += named(tls.get("secretName") or None, path / "secretName", names.subdomain)
    found += named(name, SPEC / "ingressClassName", names.subdomain)
    if given is not None and name is not None and given != name:
        found.append(invalid(Path("annotations") / CLASS_ANNOTATION, given, "must match `ingressClassName` when both are specified"))
    return found


def _host(host: str) -> str:
    return names.wildcard(host) if "*" in host else names.subdomain(host)


def _rule(rule: Object, path: Path) -> list[FieldError]:
    host, http = rule.get("host", ""), rule.get("http")
    found = named(host, path / "host", _no_address) + named(host, path / "host", _host) if host else []
    return found + (_routes(http.get("paths") or (), path / "http" / "paths") if http is not None else [])


def _no_address(host: str) -> str:
    return "must be a DNS name, not an IP address" if legacy_ips.is_like(host) else ""


def _routes(routes: Sequence[Object], path: Path) -> list[FieldError]:
    found = [] if routes else [required(path)]
    for i, route in enumerate(routes):
        kind, where = route.get("pathType"), path.at(i)
        if kind is None:
            found.append(required(where / "pathType", "pathType must be specified"))
            continue
        if kind not in PATH_TYPES:
            found.append(not_supported(where / "pathType", kind, PATH_TYPES))
        else:
            found += [invalid(where / "path", route.get("path", ""), text) for text in _path(route.get("path", ""), kind)]
        found += _backend(route.get("backend") or {}, where / "backend")
    return found


def _path(text: str, kind: str) -> list[str]:
    absolute = [] if text.startswith("/") else ["must be an absolute path"]
    if kind == "ImplementationSpecific":
        return absolute if text else []
    wrong = [f"must not contain '{part}'" for part in NOT_IN_PATHS if part in text]
    return absolute + wrong + [f"cannot end with '{part}'" for part in NOT_AT_ENDS if text.endswith(part)]


def _backend(backend: Object, path: Path) -> list[FieldError]:
    service, resource = backend.get("service"), backend.get("resource")
    if service is not None and resource is not None:
        return [invalid(path, "", "cannot set both resource and service backends")]
    if resource is not None:
        return validate_object_reference(resource, path / "resource")
    if service is None:
        return [invalid(path, "", "resource or service backend is required")]
    port, where = service.get("port") or {}, path / "service" / "port"
    found = needed(service.get("name"), path / "service" / "name", names.label)
    if port.get("name") and port.get("number"):
        return [*found, invalid(path, "", "cannot set both port name & port number")]
    for field in ("name", "number"):
        if port.get(field):
            return found + probes_port(port[field], where / field)
    return [*found, required(path, "port name or number is required")]


def validate_object_reference(given: Object, path: Path) -> list[FieldError]:
    """Validate a reference to an object of any kind."""
    found = named(given.get("apiGroup"), path / "apiGroup", names.subdomain)
    return found + [error for field in ("kind", "name") for error in needed(given.get(field), path / field, names.path_segment)]


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    """Validate the load balancer addresses of an Ingress."""
    found: list[FieldError] = []
    for i, given in enumerate((status_of(new).get("loadBalancer") or {}).get("ingress") or ()):
        path, name = (STATUS / "loadBalancer" / "ingress").at(i), given.get("hostname") or ""
        found += address(given["ip"], path / "ip") if given.get("ip") else []
        if name and (complaint := subdomain(name)):
            found.append(invalid(path / "hostname", name, complaint))
        if name and is_ip(name):
            found.append(invalid(path / "hostname", name, "must be a DNS name, not an IP address"))
    return found


INGRESS_CLASS = "kubernetes.io/ingress.class"


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a new Ingress."""
    annotated = INGRESS_CLASS in annotations_of(new)
    if old is not None or not annotated or new["spec"].get("ingressClassName") is not None:
        return []
    return [f"annotation \"{INGRESS_CLASS}\" is deprecated, please use 'spec.ingressClassName' instead"]


def _hosts(ingress: Object, _: datetime.datetime) -> str:
    hosts = list(dict.fromkeys(rule["host"] for rule in ingress["spec"].get("rules") or () if rule.get("host")))
    more = f" + {len(hosts) - 3} more..." if len(hosts) > 3 else ""
    return (",".join(hosts[:3]) + more) or "*"


def _balancer(ingress: Object, _: datetime.datetime) -> str:
    given = (status_of(ingress).get("loadBalancer") or {}).get("ingress") or ()
    return ",".join(filter(None, (i.get("ip") or i.get("hostname", "") for i in given)))


STRATEGY = Strategy(
    initial_status=lambda _: {"loadBalancer": {}},
    validate=validate,
    validate_status_update=validate_status_update,
    warnings=warnings_on_write,
    warnings_on_status_update=warnings.balanced,
    columns=(
        NAME,
        field_column("Class", "spec.ingressClassName"),
        Column("Hosts", _hosts),
        Column("Address", _balancer),
        Column("Ports", lambda o, _: "80, 443" if o["spec"].get("tls") else "80"),
        AGE,
    ),
    has_generation=True,
)
