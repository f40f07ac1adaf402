"""What movers use of the agent."""

from typing import NamedTuple

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.pod_workers import PodWorkers
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, namespace_of


class MoverNode(NamedTuple):
    """The node of a mover. address: where movers of other nodes reach it."""

    name: str
    address: str
    credentials: NodeCredentials
    client: Client
    pods: PodWorkers
    volumes: VolumeManager
    csi: CsiMounter

    @property
    def certificates(self) -> list[str]:
        """The files with which the copier shows which node it is on."""
        return [str(self.credentials.certificate), str(self.credentials.key), str(self.credentials.authority)]

    def users(self, namespace: str, claim: str) -> list[Object]:
        """Return this node's pods that have a claim, but for movers."""
        here = self.pods.pods.items.values()
        return [pod for pod in here if namespace_of(pod) == namespace and claim in claims(pod) and not is_mover(pod)]
