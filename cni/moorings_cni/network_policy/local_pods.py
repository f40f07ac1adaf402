"""Maps a node's attachments to the pods that the compiler isolates. A pod may have several interfaces, and several sandboxes. Pure."""

from moorings_core.ports.network import Attachment, AttachmentKey
from moorings_core.ports.objects import Key

from .incremental_compiler import Compiler
from .pod_index import LocalPod


def pod_key(attachment: Attachment) -> Key | None:
    """Return the pod that an attachment is for; None where its runtime did not name one: no policy can mean it."""
    namespace, _, name = attachment.pod.partition("/")
    return Key(namespace, name) if name else None


class LocalPods:
    """Tells a compiler the addresses of each pod."""

    def __init__(self, compiler: Compiler) -> None:
        self._compiler = compiler
        self._attachments: dict[Key, dict[AttachmentKey, Attachment]] = {}

    def add(self, attachment: Attachment) -> None:
        """Take in an attachment. Idempotent."""
        if key := pod_key(attachment):
            self._attachments.setdefault(key, {})[attachment.key] = attachment
            self._update(key)

    def remove(self, attachment: Attachment) -> None:
        """Drop an attachment. Idempotent."""
        if (key := pod_key(attachment)) and self._attachments.get(key, {}).pop(attachment.key, None):
            self._update(key)

    def _update(self, key: Key) -> None:
        """Sandboxes of earlier pods of this name get a name that no pod can have, so that they are denied everything."""
        attachments = list(self._attachments[key].values())
        uid = attachments[-1].pod_uid if attachments else ""
        for name, is_current in ((key.name, True), (f"{key.name}/replaced", False)):
            own = [one for one in attachments if (one.pod_uid == uid) == is_current]
            addresses = tuple(address for one in own for address in one.addresses)
            links = tuple(one.index for one in own)
            self._compiler.set_local(Key(key.namespace, name), LocalPod(uid, addresses, links) if addresses else None)
        if not attachments:
            del self._attachments[key]
