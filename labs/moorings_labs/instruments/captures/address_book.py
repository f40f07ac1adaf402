"""What a reader of a capture needs to know of the lab: the names of addresses, and the ports of tunnels."""

import threading
import time
from contextlib import suppress

from moorings_core.client import resources
from moorings_core.kernel import rtnetlink
from moorings_core.ports.objects import name_of, namespace_of
from moorings_labs import endpoints
from moorings_labs.access import api_objects
from moorings_labs.lab import Lab, LabError

API_SECONDS = 2.0
REFRESH_SECONDS = 0.5
IDLE_RATIO = 20
"""In a large lab, refreshing takes at most one part in so many of the time"""
MAX_NAMES = 4
"""Of one address"""


class AddressBook:
    """Pods and tunnels are read from the nodes' files and namespaces, which puts no packet on the wire that is being captured."""

    def __init__(self, lab: Lab) -> None:
        self.vxlan_ports: frozenset[int] = frozenset()
        self._lab = lab
        self._names: dict[str, list[str]] = {}
        self._lock = threading.Lock()
        self._add_services()
        self.refresh()

    def names(self) -> dict[str, str]:
        """Return names by address. pcapng has one name for all times, so an address that has changed hands has "A_or_B"."""
        with self._lock:
            return {address: "_or_".join(names) for address, names in self._names.items()}

    def refresh(self) -> None:
        """Add what runs now."""
        for device in endpoints.devices(self._lab):
            self._add(device.name, *device.addresses)
            if device.kind == "node":
                with suppress(OSError), rtnetlink.connect(device.netns) as connection:
                    self.vxlan_ports |= {int(str(link.vxlan["port"])) for link in connection.links() if link.vxlan}
        for pod in endpoints.pods(self._lab):
            if not pod.host_network:
                self._add(f"{pod.name}.{pod.namespace}", *pod.addresses)

    def keep_refreshing(self) -> None:
        """The body of a daemon thread, for pods that come and go during the capture."""
        duration = 0.0
        while True:
            time.sleep(max(REFRESH_SECONDS, duration * IDLE_RATIO))
            start = time.thread_time()
            with suppress(OSError):  # a node is being powered off
                self.refresh()
            duration = time.thread_time() - start

    def _add_services(self) -> None:
        with suppress(LabError):  # a capture is most needed when the server does not answer
            for service in api_objects.list_of(self._lab, resources.SERVICES, timeout=API_SECONDS):
                ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
                addresses = {*service["spec"].get("clusterIPs", ()), *(entry["ip"] for entry in ingress if "ip" in entry)} - {"None"}
                self._add(f"{name_of(service)}.{namespace_of(service)}.svc", *addresses)

    def _add(self, name: str, *addresses: str) -> None:
        with self._lock:
            for address in addresses:
                names = self._names.setdefault(address, [])
                if name not in names and len(names) < MAX_NAMES:
                    names.append(name)
