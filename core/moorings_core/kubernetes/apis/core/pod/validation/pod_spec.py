"""Validation of a PodSpec. Source: upstream's ValidatePodSpec and what it calls, in its order."""

import re
from collections.abc import Mapping, Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.validation import legacy_ips
from moorings_core.base.scheme.validation import selectors_tolerations as validation_scheduling
from moorings_core.base.scheme.validation.metadata import check_labels
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.pod.validation import (
    containers,
    environment,
    resource_requirements,
    scheduling,
    security_contexts,
    windows,
)
from moorings_core.kubernetes.apis.core.pod.validation import volumes as validation_volumes
from moorings_core.ports.objects import Object

RESTART_POLICIES = ("Always", "OnFailure", "Never")
DNS_POLICIES = ("ClusterFirstWithHostNet", "ClusterFirst", "Default", "None")
SYSTEMS = ("linux", "windows")
PREEMPTION = ("PreemptLowerPriority", "Never")
POINTERS = ("hostnameOverride", "runtimeClassName")
"""Names that may be absent, and not empty"""
MAX_INT32 = 2147483647
MAX_NAMESERVERS = 3
MAX_SEARCH_PATHS = 32
MAX_SEARCH_LENGTH = 2048
UNDERSCORED_WORDS = (
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with "
    "an alphanumeric character (e.g. 'example.com', regex used for validation is "
    r"'_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*')"
)
_UNDERSCORED = re.compile(r"_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*")


def pod_spec(spec: Object, path: Path, restart_policies: Sequence[str] = RESTART_POLICIES, *, name: str = "") -> list[FieldError]:
    """Validate a PodSpec, in upstream's order; name: its pod's, "" in a template."""
    volumes, found = validation_volumes.volumes(spec.get("volumes") or (), path / "volumes", name)
    found += resource_claims(spec.get("resourceClaims") or (), path / "resourceClaims")
    found += _containers(spec, path, volumes)
    found += resource_requirements.pod_level_resources(spec, path / "resources")
    found += host_ports(spec, path)
    if spec.get("restartPolicy") not in restart_policies:
        known = RESTART_POLICIES if spec.get("restartPolicy") else restart_policies
        found.append(not_supported(path / "restartPolicy", spec.get("restartPolicy", ""), known))
    if spec.get("dnsPolicy") not in DNS_POLICIES:
        found.append(not_supported(path / "dnsPolicy", spec.get("dnsPolicy", ""), DNS_POLICIES))
    found += check_labels(spec.get("nodeSelector") or {}, path / "nodeSelector")
    found += security_contexts.of_pod(spec, path / "securityContext")
    if spec.get("shareProcessNamespace") and spec.get("hostPID"):
        text = "ShareProcessNamespace and HostPID cannot both be enabled"
        found.append(invalid(path / "shareProcessNamespace", True, text))
    found += scheduling.affinity(spec.get("affinity") or {}, path / "affinity")
    found += dns(spec, path)
    found += scheduling.gates(spec, path)
    found += scheduling.spread(spec.get("topologySpreadConstraints") or (), path / "topologySpreadConstraints")
    found += windows.host_processes(spec, _each(spec, path), path)
    found += host_users(spec, _each(spec, path), path)
    found += _host_name(spec, path)
    found += _account(spec, path)
    deadline = spec.get("activeDeadlineSeconds")
    if deadline is not None and not 1 <= deadline <= MAX_INT32:
        found.append(invalid(path / "activeDeadlineSeconds", deadline, f"must be between 1 and {MAX_INT32}, inclusive"))
    found += _own_names(spec, path)
    found += validation_scheduling.tolerations(spec.get("tolerations") or (), path / "tolerations")
    found += _remaining_fields(spec, path)
    if spec.get("overhead"):
        found += resource_requirements.resources({"limits": spec["overhead"]}, path / "overhead")
    found += _system(spec, path) or windows.of_system(spec, _each(spec, path), path)
    return found + environment.file_volumes(_each(spec, path), spec.get("volumes") or ())


def _each(spec: Object, path: Path) -> list[tuple[Object, Path]]:
    """Return every container with its path: init containers, containers, then ephemeral ones."""
    fields = ("initContainers", "containers", "ephemeralContainers")
    return [(container, (path / field).at(i)) for field in fields for i, container in enumerate(spec.get(field) or ())]


def _containers(spec: Object, path: Path, volumes: Mapping[str, Object]) -> list[FieldError]:
    """Validate containers, then init containers, then ephemeral ones."""
    found = [] if spec.get("containers") else [required(path / "containers")]
    place = containers.PodContext.of(spec, volumes)
    for field in ("containers", "initContainers", "ephemeralContainers"):
        for i, container in enumerate(spec.get(field) or ()):
            found += containers.check(container, field, (path / field).at(i), place)
    return found


def _host_name(spec: Object, path: Path) -> list[FieldError]:
    """Validate the name that overrides all others."""
    name, where = spec.get("hostnameOverride"), path / "hostnameOverride"
    if name is None:
        return []
    found = [forbidden(where, "may not be specified when setHostnameAsFQDN is true")] if spec.get("setHostnameAsFQDN") else []
    if spec.get("hostNetwork"):
        found.append(forbidden(where, "may not be specified when hostNetwork is true"))
    return found + _named(spec, path, "hostnameOverride", subdomain=True)


def _account(spec: Object, path: Path) -> list[FieldError]:
    """Validate the account, which goes by two names."""
    found = _named(spec, path, "serviceAccountName", subdomain=True)
    name, old = spec.get("serviceAccountName", ""), spec.get("serviceAccount", "")
    if old and old != name:
        found.append(invalid(path / "deprecatedServiceAccount", old, f'must be the same as serviceAccountName: "{name}"'))
    return found + _named(spec, path, "nodeName", subdomain=True)


def _own_names(spec: Object, path: Path) -> list[FieldError]:
    """Validate the names that a pod has on the network."""
    return _named(spec, path, "hostname", subdomain=False) + _named(spec, path, "subdomain", subdomain=False)


def _remaining_fields(spec: Object, path: Path) -> list[FieldError]:
    """Validate aliases, classes, preemption and the operating system."""
    found: list[FieldError] = []
    for i, alias in enumerate(spec.get("hostAliases") or ()):
        where = (path / "hostAliases").at(i)
        found += legacy_ips.address(alias.get("ip", ""), where / "ip")
        for j, name in enumerate(alias.get("hostnames") or ()):
            if complaint := names.subdomain(name):
                found.append(invalid((where / "hostnames").at(j), name, complaint))
    found += _named(spec, path, "priorityClassName", subdomain=True)
    found += _named(spec, path, "runtimeClassName", subdomain=True)
    policy = spec.get("preemptionPolicy")
    if policy not in (None, *PREEMPTION):
        where = path / "preemptionPolicy"
        found.append(not_supported(where, policy, PREEMPTION) if policy else required(where))
    return found


def _system(spec: Object, path: Path) -> list[FieldError]:
    """Validate the operating system that a pod is for."""
    if spec.get("os") is None:
        return []
    name = spec["os"].get("name", "")
    if not name:
        return [required(path / "os" / "name")]
    return [] if name in SYSTEMS else [not_supported(path / "os", name, SYSTEMS)]


def _named(spec: Object, path: Path, field: str, *, subdomain: bool) -> list[FieldError]:
    name = spec.get(field)
    if name is None or (not name and field not in POINTERS):
        return []
    complaint = names.subdomain(name) if subdomain else names.label(name)
    return [invalid(path / field, name, complaint)] if complaint else []


def dns(spec: Object, path: Path) -> list[FieldError]:
    """Validate a pod's own DNS settings.

    Source: upstream's validatePodDNSConfig.
    """
    config, where = spec.get("dnsConfig"), path / "dnsConfig"
    if spec.get("dnsPolicy") == "None":
        if config is None:
            return [required(where, "must provide `dnsConfig` when `dnsPolicy` is None")]
        if not config.get("nameservers"):
            return [required(where / "nameservers", "must provide at least one DNS nameserver when `dnsPolicy` is None")]
    if config is None:
        return []
    servers, searches = config.get("nameservers") or [], config.get("searches") or []
    found: list[FieldError] = []
    if len(servers) > MAX_NAMESERVERS:
        found.append(invalid(where / "nameservers", servers, f"must not have more than {MAX_NAMESERVERS} nameservers"))
    found += [error for i, server in enumerate(servers) for error in legacy_ips.address(server, (where / "nameservers").at(i))]
    if len(searches) > MAX_SEARCH_PATHS:
        found.append(invalid(where / "searches", searches, f"must not have more than {MAX_SEARCH_PATHS} search paths"))
    if len(" ".join(searches)) > MAX_SEARCH_LENGTH:
        text = f"must not have more than {MAX_SEARCH_LENGTH} characters (including spaces) in the search list"
        found.append(invalid(where / "searches", searches, text))
    for i, search in enumerate(searches):
        short = search.removesuffix(".")
        if search != "." and not _UNDERSCORED.fullmatch(short):
            found.append(invalid((where / "searches").at(i), short, UNDERSCORED_WORDS))
    for i, option in enumerate(config.get("options") or ()):
        if not option.get("name"):
            found.append(required((where / "options").at(i), "must not be empty"))
    return found


def host_ports(spec: Object, path: Path) -> list[FieldError]:
    """Return which ports of a pod on its node's network are not the node's. Source: upstream's validatePodHostNetworkDeps."""
    if not spec.get("hostNetwork"):
        return []
    return [
        invalid(
            ((path / "containers").at(i) / "ports").at(j) / "hostPort",
            port["hostPort"],
            "must match `containerPort` when `hostNetwork` is true",
        )
        for i, container in enumerate(spec.get("containers") or ())
        for j, port in enumerate(container.get("ports") or ())
        if port.get("hostPort") and port["hostPort"] != port.get("containerPort")
    ]


def host_users(spec: Object, containers: Sequence[tuple[Object, Path]], path: Path) -> list[FieldError]:
    """Return which namespaces of its node a pod may not have that has users of its own. Source: upstream's validateHostUsers."""
    if spec.get("hostUsers") is not False:
        return []
    text = "when `hostUsers` is false"
    fields = (("hostNetwork", "hostNetwork"), ("hostPID", "HostPID"), ("hostIPC", "HostIPC"))
    found = [forbidden(path / shown, text) for field, shown in fields if spec.get(field)]
    return found + [forbidden(where / "volumeDevices", text) for container, where in containers if container.get("volumeDevices")]


def resource_claims(claims: Sequence[Object], path: Path) -> list[FieldError]:
    """Validate the claims of devices that a pod names.

    Source: upstream's validatePodResourceClaims.
    """
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, claim in enumerate(claims):
        name, where = claim.get("name", ""), path.at(i)
        if not name:
            found.append(required(where / "name"))
        elif name in seen:
            found.append(duplicate(where / "name", name))
        elif complaint := names.label(name):
            found.append(invalid(where / "name", name, complaint))
        seen.add(name)
        given = [f for f in ("resourceClaimName", "resourceClaimTemplateName") if claim.get(f) is not None]
        shown = {"Name": name, "ResourceClaimName": claim.get("resourceClaimName"), "ResourceClaimTemplateName": None}
        shown["ResourceClaimTemplateName"] = claim.get("resourceClaimTemplateName")
        if len(given) > 1:
            found.append(invalid(where, shown, "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified"))
        if not given:
            found.append(invalid(where, shown, "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`"))
        found += [invalid(where / f, claim[f], complaint) for f in given if (complaint := names.subdomain(claim[f]))]
    return found
