"""CSIDriver objects: what is declared of each driver. Source: the kubelet's csiDriverLister, csi_plugin.go."""

from moorings_core.client.informer import Informer
from moorings_core.client.resources import CSI_DRIVERS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object


class CsiDriverLister(Informer):
    """The CSIDrivers of the cluster."""

    def __init__(self, client: Client) -> None:
        super().__init__(client, CSI_DRIVERS)

    def spec(self, driver: str) -> Object:
        """Return what is declared of a driver; without a CSIDriver the defaults hold."""
        declared = self.get(driver)
        return {} if declared is None else declared["spec"]
