"""Volume listers: what the volume filters look up, in the informers' caches and among the pods on nodes."""

from collections.abc import Mapping

from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.kubernetes.scheduler.state.informers import SchedulerInformers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.ports.objects import Object

from .attach_room import AttachRoom
from .available_volumes import AvailableVolumes
from .node_volume_limits import NodeView
from .storage_capacities import StorageCapacities
from .volume_binding import PodClaims, VolumeView
from .volume_filter import VolumeFilter


class VolumeListers:
    """The look-ups by claim and by node, and the volumes and storage that are still available."""

    def __init__(self, informers: SchedulerInformers, nodes: NodeInfoTable) -> None:
        volumes, attachments = informers.volumes, informers.attachments
        self.available = AvailableVolumes(lambda claim: volumes.by_index("claim", claim))
        self.capacities, self._nodes = StorageCapacities(), nodes
        self.view = VolumeView(
            informers.claims.get,
            volumes.get,
            self.available.choice,
            informers.storage_classes.get,
            informers.csi_drivers.get,
            self.capacities.of,
            nodes.users_of,
        )
        self.node_view = NodeView(informers.csi_nodes.get, nodes.claims_on, lambda node: attachments.by_index("node", node))
        self.attach_room = AttachRoom(nodes, self.view, self.node_view)

    def filter(self, pod: Object, claims: PodClaims, profile: Profile) -> VolumeFilter:
        """Return the volume filters for a pod."""
        return VolumeFilter(pod, claims, self._nodes, self.view, self.node_view, profile, self.attach_room)

    def assume(self, claims: PodClaims, name: str) -> Mapping[str, Object]:
        """Take the existing volumes that unbound claims get on a node; return them by the names of the claims."""
        node = self._nodes.nodes[self._nodes.index[name]]
        given = claims.existing.on(node) or {} if node is not None else {}
        for volume in given.values():
            self.available.assume(volume)
        return given
