"""Reads the double of Compute Engine as a `CloudState`.

Sources in Google Cloud's documentation: "VPC firewall rules" (priorities; a source tag or account stands for primary addresses only),
"Health checks overview" (probe ranges; a passthrough balancer's probes go to the forwarding rule's address), "Add SSH keys to VMs",
"Use startup scripts on Linux VMs".
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from moorings_labs.clouds.gce import GceDouble
from moorings_labs.clouds.gce.documents import Json
from moorings_labs.clouds.gce.groups import members
from moorings_labs.platform_record import Nic, machine_name

from .cloud_state import ALL_PORTS, CloudState, Disk, Frontend, Guest, Instance, Probe, Rule

PROBE_SOURCE = "35.191.0.1"
"""In Google's range for probes. The lab's router has this address, so the answers end there"""
PROTOCOLS = {"all": "", "l3_default": "", "ipip": "4"}
GIB = 1 << 30


def read(double: GceDouble) -> CloudState:
    """Return what the API describes."""
    with double.cloud.transaction():
        return _Reader(double).state()


class _Reader:
    def __init__(self, double: GceDouble) -> None:
        self._double = double
        self._instances = {instance["selfLink"]: instance for instance in double.list("instances")}
        self._firewalls = sorted(double.list("firewalls"), key=lambda rule: (rule["priority"], not rule.get("denied")))
        self._disks = {disk["selfLink"]: disk for disk in double.list("disks")}
        self._frontends = tuple(frontend for rule in double.list("forwardingRules") for frontend in self._frontends_of(rule))

    def state(self) -> CloudState:
        routes = {
            route["destRange"]: _address(self._instances[route["nextHopInstance"]])
            for route in sorted(self._double.list("routes"), key=lambda route: -route.get("priority", 1000))
            if route.get("nextHopInstance") in self._instances and ":" not in route["destRange"]
        }
        disks = {
            disk["id"]: Disk(
                int(disk.get("sizeGb") or disk["diskSizeGb"]) * GIB, disk.get("sourceSnapshotId") or disk.get("sourceDiskId", "")
            )
            for disk in (*self._disks.values(), *self._double.list("snapshots"))
        }
        subnets = tuple(subnetwork["ipCidrRange"] for subnetwork in self._double.list("subnetworks"))
        return CloudState(tuple(map(self._instance, self._instances.values())), self._frontends, routes, disks, subnets)

    def _get(self, link: str) -> Json:
        return self._double.cloud.store.get(self._double.cloud.links.path(link)) or {}

    def _instance(self, instance: Json) -> Instance:
        port = instance["networkInterfaces"][0]
        subnetwork = self._get(port["subnetwork"])
        gateway = f"{subnetwork['gatewayAddress']}/{subnetwork['ipCidrRange'].partition('/')[2]}"
        data_disks = [disk for disk in instance["disks"] if not disk["boot"] and disk["source"] in self._disks]
        return Instance(
            name=machine_name(instance["name"]),
            id=instance["id"],
            nic=Nic(f"{port['networkIP']}/32", gateway, self._get(port["network"]).get("mtu", 0)),
            zone=instance["zone"].rpartition("/")[2],
            network=port["network"],
            boot=instance["lastStartTimestamp"] if instance["status"] == "RUNNING" else "",
            external=next((config["natIP"] for config in port.get("accessConfigs", ()) if "natIP" in config), ""),
            forwards=instance["canIpForward"],
            aliases=tuple(alias["ipCidrRange"] for alias in port.get("aliasIpRanges", ())),
            ingress=tuple(self._rules(instance, "INGRESS")),
            egress=(*self._rules(instance, "EGRESS"), Rule()),
            devices={f"google-{disk['deviceName']}": self._disks[disk["source"]]["id"] for disk in data_disks},
            guest=self._guest(instance),
        )

    def _guest(self, instance: Json) -> Guest:
        metadata = {item["key"]: item["value"] for item in instance["metadata"].get("items", ())}
        keys: dict[str, list[str]] = {}
        for line in metadata.get("ssh-keys", "").splitlines():
            user, _, key = line.partition(":")
            keys.setdefault(user, []).append(key)
        address = _address(instance)
        forwarded = {frontend.address for frontend in self._frontends if any(probe.machine == address for probe in frontend.backends)}
        return Guest(instance["name"], keys, metadata.get("startup-script", ""), tuple(sorted(forwarded)))

    def _rules(self, instance: Json, direction: str) -> Iterator[Rule]:
        network = instance["networkInterfaces"][0]["network"]
        neighbours = [other for other in self._instances.values() if other["networkInterfaces"][0]["network"] == network]
        for firewall in self._firewalls:
            targets = [*firewall.get("targetTags", ()), *firewall.get("targetServiceAccounts", ())]
            is_for_it = firewall["network"] == network and (not targets or _has_any(instance, targets))
            destinations = _ipv4(firewall.get("destinationRanges", ()))
            is_ipv6 = bool(firewall.get("destinationRanges")) and not destinations
            if firewall["disabled"] or firewall["direction"] != direction or not is_for_it or is_ipv6:
                continue
            sources = [*firewall.get("sourceTags", ()), *firewall.get("sourceServiceAccounts", ())]
            peers = (*_ipv4(firewall.get("sourceRanges", ())), *(_address(other) for other in neighbours if _has_any(other, sources)))
            rule = Rule(peers, destinations=destinations) if direction == "INGRESS" else Rule(destinations=destinations)
            for entry in firewall.get("allowed") or firewall["denied"]:
                for ports in map(_span, entry.get("ports") or [""]):
                    yield replace(rule, protocol=_protocol(entry["IPProtocol"]), ports=ports, allows=not firewall.get("denied"))

    def _frontends_of(self, rule: Json) -> Iterator[Frontend]:
        service = self._get(rule.get("backendService", ""))
        address = rule["IPAddress"]
        if not service.get("healthChecks") or ":" in address:
            return
        check = self._get(service["healthChecks"][0])
        settings = check.get("httpHealthCheck") or check.get("tcpHealthCheck") or {}
        path = settings.get("requestPath", "/") if "httpHealthCheck" in check else ""
        cloud = self._double.cloud
        paths = [path for backend in service.get("backends", ()) for path in members(cloud, cloud.links.path(backend["group"]))]
        instances = [self._instances.get(cloud.links.url(path), {}) for path in paths]
        machines = sorted(_address(instance) for instance in instances if instance.get("status") == "RUNNING")
        probes = tuple(Probe(machine, PROBE_SOURCE, address, settings.get("port", 80), path) for machine in machines)
        is_internal = rule.get("loadBalancingScheme") == "INTERNAL"
        for ports in map(_span, rule.get("ports") or [rule.get("portRange", "")]):
            yield Frontend(address, probes, _protocol(rule["IPProtocol"]), ports, is_internal=is_internal)


def _address(instance: Json) -> str:
    return str(instance["networkInterfaces"][0]["networkIP"])


def _has_any(instance: Json, tags_and_accounts: Sequence[str]) -> bool:
    own = {*instance["tags"].get("items", ()), *(account["email"] for account in instance.get("serviceAccounts", ()))}
    return not own.isdisjoint(tags_and_accounts)


def _ipv4(ranges: Sequence[str]) -> tuple[str, ...]:
    return tuple(cidr for cidr in ranges if ":" not in cidr)


def _protocol(name: str) -> str:
    return PROTOCOLS.get(name.lower(), name.lower())


def _span(text: str) -> tuple[int, int]:
    first, _, last = text.partition("-")
    return (int(first), int(last or first)) if text else ALL_PORTS
