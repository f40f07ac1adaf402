"""The double of Compute Engine as a lab's `Cloud`."""

import json
from collections.abc import Callable, Mapping, Sequence

from moorings_cloud.gce.paths import usual_zones
from moorings_cloud.gce.permissions import permissions
from moorings_labs.clouds.gce import GceDouble
from moorings_labs.clouds.gce.catalog import is_given
from moorings_labs.clouds.gce.double import REGIONS
from moorings_labs.clouds.gce.identity import CLOUD_PLATFORM
from moorings_labs.clouds.gce.quotas import QUOTAS
from moorings_labs.node.platform_commands import HOME

from . import gce_state
from .cloud_state import CloudFaults, CloudState, Instance, Probe

ACCOUNT = "lab-server"
DEFAULT_CREDENTIALS = f"{HOME}/.config/gcloud/application_default_credentials.json"
OWNER_CREDENTIALS = f"{HOME}/.config/gcloud/owner.json"


class Gce:
    """parameters: see `cluster_file.parameters`. sites: the ranges from which the API's port and tunnel_port are open."""

    def __init__(
        self,
        parameters: Mapping[str, str],
        listen: tuple[str, int],
        *,
        is_empty: bool = False,
        sites: Sequence[str] = (),
        port: int = 6443,
        tunnel_port: int = 51820,
    ) -> None:
        self._sites = list(sites)
        self._port = port
        self._tunnel_port = tunnel_port
        self._region = parameters["region"]
        self._network = parameters.get("network", "")
        self._pod_cidr = parameters.get("podCIDR", "")
        self._pod_ranges = [{"rangeName": parameters["podRange"], "ipCidrRange": parameters["podCIDR"]}] if "podRange" in parameters else []
        usual = REGIONS.get(self._region) or usual_zones(self._region)
        self.zones: Sequence[str] = sorted({*usual, *parameters.get("zones", "").split()})
        self.quotas: Sequence[str] = sorted(QUOTAS)
        self.double = GceDouble(parameters["project"], {self._region: self.zones}, caller=None, fresh=is_empty, listen=listen)
        self.double.cloud.images = tuple(parameters.get("images", "").split())

    def serve(self, on_change: Callable[[], object]) -> None:
        """Start to answer."""
        self.double.on_change = on_change
        self.double.cloud.operations.answers_pending = True
        self.double.__enter__()

    def dump(self) -> bytes:
        """Return the state."""
        return self.double.dump()

    def restore(self, content: bytes) -> None:
        """Replace the state."""
        self.double.restore(content)

    def set_up(self, subnet: str) -> Mapping[str, str]:
        """In an empty project the user has the documented role and no API is enabled. A network has the rules of Google's `default`."""
        owner = self.double.add_user(["*"], "owner")
        user = owner if subnet else self.double.add_user(permissions("creator"))
        if subnet:
            network = f"global/networks/{self._network}"
            self.double.add("global/networks", name=self._network, autoCreateSubnetworks=False)
            self.double.add(
                f"regions/{self._region}/subnetworks",
                name=self._network,
                network=network,
                ipCidrRange=subnet,
                secondaryIpRanges=self._pod_ranges,
            )
            internal = {"name": f"{self._network}-allow-internal", "sourceRanges": [subnet], "allowed": [{"IPProtocol": "all"}]}
            self.double.add("global/firewalls", network=network, priority=65534, **internal)
            if self._pod_cidr:  # only to the machines: the rule between pods is the server's
                pods = {"name": f"{self._network}-allow-pods", "sourceRanges": [self._pod_cidr], "destinationRanges": [subnet]}
                self.double.add("global/firewalls", network=network, priority=65534, allowed=[{"IPProtocol": "all"}], **pods)
            if self._sites:
                allowed = [{"IPProtocol": "tcp", "ports": [str(self._port)]}, {"IPProtocol": "udp", "ports": [str(self._tunnel_port)]}]
                name = f"{self._network}-allow-sites"
                self.double.add("global/firewalls", name=name, network=network, sourceRanges=self._sites, allowed=allowed)
            self.double.add_service_account(ACCOUNT, permissions("server"))
        return {DEFAULT_CREDENTIALS: json.dumps(user), OWNER_CREDENTIALS: json.dumps(owner)}

    def add_node(self, name: str, address: str, zone: str, *, is_server: bool) -> None:
        """Only servers have a service account."""
        port = {"subnetwork": f"regions/{self._region}/subnetworks/{self._network}", "networkIP": address, "accessConfigs": [{}]}
        account = {"email": f"{ACCOUNT}@{self.double.project}.iam.gserviceaccount.com", "scopes": [CLOUD_PLATFORM]}
        self.double.add_instance(name, zone, networkInterfaces=[port], canIpForward=True, serviceAccounts=[account] if is_server else [])

    def remove(self, instance: Instance) -> None:
        """Delete an instance."""
        self.double.remove(f"zones/{instance.zone}/instances/{instance.guest.hostname}")

    def preempt(self, instance: Instance) -> None:
        """Stop or delete it, as its scheduling says."""
        self.double.preempt(instance.guest.hostname)

    def publish_host_key(self, instance: Instance, key: str) -> None:
        """Write it to the guest attributes."""
        self.double.publish_host_keys(instance.guest.hostname, [key])

    def report_health(self, healthy: Mapping[Probe, bool]) -> None:
        """The double knows one result for each instance: it is healthy if any check passes."""
        passing = {probe.machine for probe, is_healthy in healthy.items() if is_healthy}
        self.double.cloud.unhealthy = {instance.guest.hostname for instance in self.state().instances if instance.nic.ip not in passing}

    def set_faults(self, faults: CloudFaults) -> None:
        """Replace the faults."""
        with self.double.cloud.transaction():
            self.double.faults.zones_down = set(faults.zones_down)
            self.double.faults.denied = set(faults.denied)
            self.double.faults.throttled = faults.throttled
            self.double.cloud.quotas.limits = dict(faults.quotas)
            self.double.calls.clear()  # nobody reads them here, and they would grow without end

    def refusals(self) -> Mapping[str, int]:
        """Return the counters."""
        return dict(self.double.faults.refusals)

    def state(self) -> CloudState:
        """Return what exists now."""
        return gce_state.read(self.double)

    def resources(self) -> list[str]:
        """Return paths such as "global/firewalls/web", the buckets and the service accounts."""
        with self.double.cloud.transaction():
            paths = [path for path in self.double.cloud.store.everything() if "/instances/" in path or not is_given(path)]
            return sorted([*paths, *self.double.cloud.buckets, *(f"serviceAccounts/{email}" for email in self.double.cloud.iam.accounts)])
