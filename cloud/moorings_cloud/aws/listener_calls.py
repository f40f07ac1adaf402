"""Calls for the listeners of load balancers. A listener is known by its port."""

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_cloud.engine.errors import ResourceExists

from .client import Api
from .elb_attributes import DEFAULTS
from .reads import Remembered
from .tags import MANAGED, Tags, managed, of_pairs, pairs

Spec = Mapping[str, Any]


class Listeners:
    """The listeners of load balancers, as `listeners.Listener.spec` has them."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._known: Remembered[Spec] = Remembered(self._read)
        self._marked: set[str] = set()
        """Load balancers that have listeners with attributes; nothing is asked for those of others"""

    def all(self, balancers: Mapping[str, Tags]) -> dict[str, dict[str, Spec]]:
        """Return the listeners of load balancers by port. Attributes count where the tags say that this cluster has set them."""
        self._marked = {arn for arn, tags in balancers.items() if MANAGED + "listeners" in tags}
        return {arn: _managed(found, balancers[arn]) for arn, found in self._known.all(balancers).items()}

    def read_again(self, balancer: str, tags: Tags) -> dict[str, Spec]:
        """Return those of one load balancer, read anew."""
        if MANAGED + "listeners" in tags:
            self._marked = {*self._marked, balancer}
        return _managed(self._known.some([balancer], again=[balancer]).get(balancer, {}), tags)

    def change(self, balancer: str, wanted: Mapping[str, Spec], before: Mapping[str, Spec], tags: Tags) -> None:
        """Create, change and delete listeners, in this order, so that ports that stay are served all the time. tags: of new ones."""
        self._known.drop(balancer)
        changed = {port: each for port, each in wanted.items() if before.get(port) != each}
        arns = self._arns(balancer) if any(port in before for port in changed) or before.keys() - wanted.keys() else {}
        for port, each in sorted(changed.items(), key=lambda item: item[0] in before):
            if port in arns:
                self._modify(arns[port], each, before.get(port, {}))
                continue
            try:
                self._create(balancer, port, each, tags)
            except ResourceExists:  # by an earlier change that failed half-way
                self._modify(self._arns(balancer)[port], each, {})
        for port in sorted(before.keys() - wanted.keys() & arns.keys()):
            self._api.call("elbv2", "delete_listener", ListenerArn=arns[port])
        self._known.put(balancer, dict(wanted))

    def _create(self, balancer: str, port: str, spec: Spec, tags: Tags) -> None:
        (made,) = self._api.call(
            "elbv2",
            "create_listener",
            LoadBalancerArn=balancer,
            Port=int(port),
            Protocol=spec["protocol"],
            Tags=pairs(tags),
            **_parameters(spec, {}),
        )["Listeners"]
        self._set_more(made["ListenerArn"], spec, {})

    def _modify(self, arn: str, spec: Spec, before: Spec) -> None:
        """Change a listener. before: {} where nothing is known of it."""
        protocol = {"Protocol": spec["protocol"]} if spec["protocol"] != before.get("protocol") else {}
        own = {name: value for name, value in spec.items() if name != "attributes"}
        if any(value != before.get(name) for name, value in own.items()):
            self._api.call("elbv2", "modify_listener", ListenerArn=arn, **protocol, **_parameters(spec, before))
        self._set_more(arn, spec, before)

    def _set_more(self, arn: str, spec: Spec, before: Spec) -> None:
        """Set what has calls of its own: further certificates and attributes."""
        new, old = set(spec["certificates"][1:]), set(before.get("certificates", ())[1:])
        for operation, found in (("add_listener_certificates", new - old), ("remove_listener_certificates", old - new)):
            if found:
                certificates = [{"CertificateArn": each} for each in sorted(found)]
                self._api.call("elbv2", operation, ListenerArn=arn, Certificates=certificates)
        gone = {key: DEFAULTS[key] for key in before.get("attributes", {}) if key not in spec["attributes"] and key in DEFAULTS}
        changed = {**gone, **spec["attributes"]}
        if changed != before.get("attributes", {}):
            self._api.call("elbv2", "modify_listener_attributes", ListenerArn=arn, Attributes=pairs(changed))

    def _arns(self, balancer: str) -> dict[str, str]:
        return {str(each["Port"]): each["ListenerArn"] for each in self._listed(balancer)}

    def _listed(self, balancer: str) -> list[Any]:
        return list(self._api.items("elbv2", "describe_listeners", "Listeners", LoadBalancerArn=balancer, PageSize=400))

    def _read(self, balancers: Sequence[str]) -> Mapping[str, Spec]:
        (balancer,) = balancers
        return {balancer: {str(each["Port"]): self._observed(each, balancer in self._marked) for each in self._listed(balancer)}}

    def _observed(self, given: Mapping[str, Any], marked: bool) -> Spec:
        protocol, arn = given.get("Protocol", ""), given["ListenerArn"]
        certificates: list[str] = []
        if protocol == "TLS":
            certificates = [each["CertificateArn"] for each in given.get("Certificates") or ()]
            all_of_them = self._api.items("elbv2", "describe_listener_certificates", "Certificates", ListenerArn=arn)
            certificates += sorted(each["CertificateArn"] for each in all_of_them if each["CertificateArn"] not in certificates)
        target = next((_target_group(each) for each in given.get("DefaultActions") or ()), "")
        alpn = next((each for each in given.get("AlpnPolicy") or () if each != "None"), "")
        policy = given.get("SslPolicy", "") if protocol == "TLS" else ""
        attributes = self._api.call("elbv2", "describe_listener_attributes", ListenerArn=arn)["Attributes"] if marked else []
        return {
            "protocol": protocol,
            "targetGroup": target,
            "certificates": certificates,
            "policy": policy,
            "alpn": alpn,
            "clients": _clients(given.get("MutualAuthentication") or {}),
            "attributes": of_pairs(attributes),
        }


def _managed(found: Spec, tags: Tags) -> dict[str, Spec]:
    """Leave out the attributes that this cluster has not set."""
    kept: dict[str, Spec] = {}
    for port, each in found.items():
        attributes = managed("listeners", tags, {f"{port} {key}": value for key, value in each["attributes"].items()})
        kept[port] = {**each, "attributes": {key.partition(" ")[2]: value for key, value in attributes.items()}}
    return kept


def _clients(given: Mapping[str, Any]) -> dict[str, Any]:
    if given.get("Mode", "off") == "off":
        return {}
    defaults = {"IgnoreClientCertificateExpiry": False, "AdvertiseTrustStoreCaNames": "off", "ClientCertificateIdentityFilters": []}
    return {**defaults, **{key: value for key, value in given.items() if key != "TrustStoreAssociationStatus"}}


def _parameters(spec: Spec, before: Spec) -> dict[str, Any]:
    tls: dict[str, Any] = {}
    if spec["protocol"] == "TLS":
        tls = {"Certificates": [{"CertificateArn": spec["certificates"][0]}], "SslPolicy": spec["policy"]}
        if spec["alpn"] or before.get("alpn"):
            tls["AlpnPolicy"] = [spec["alpn"] or "None"]
        if spec["clients"] or before.get("clients"):
            tls["MutualAuthentication"] = spec["clients"] or {"Mode": "off"}
    return {"DefaultActions": [{"Type": "forward", "TargetGroupArn": spec["targetGroup"]}], **tls}


def _target_group(action: Mapping[str, Any]) -> str:
    groups = (action.get("ForwardConfig") or {}).get("TargetGroups") or [{}]
    return str(action.get("TargetGroupArn") or groups[0].get("TargetGroupArn", ""))
