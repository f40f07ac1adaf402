"""Which nodes may map an image, and which of their clients have: keys in the omap of the image's object. This is what fences.

    attached/NODE/MODE      written by the controller; MODE is `exclusive` or `shared`
    client/NODE/ADDRESS     written by the node after it has mapped the image, and before anything uses the device

A node writes its `client` key and then reads `attached`. The controller removes `attached` and then reads the `client` keys, each of
which it removes only once that client is on the blocklist. RADOS orders all operations on one object, so either the node learns that it
has lost the image, or the controller learns of the client. Two controllers that attach at once exclude each other in the same way.
"""

from collections.abc import Collection
from dataclasses import dataclass
from errno import ENOENT

from moorings_core.base.log import get_logger
from moorings_csi.errors import FailedPrecondition
from moorings_csi.failpoints import failpoint

from . import blocklist
from .connection import Ceph
from .volumes import Id

log = get_logger(__name__)
EXCLUSIVE = "exclusive"
SHARED = "shared"


class AttachedElsewhere(FailedPrecondition):
    """Other nodes have the image. idle: those of them that have not mapped it."""

    def __init__(self, image: Id, others: Collection[str], idle: Collection[str]) -> None:
        super().__init__(f"{image} is attached to {', '.join(sorted(others))}")
        self.others = others
        self.idle = idle


@dataclass(frozen=True, slots=True)
class Attachments:
    """The keys of an image: pairs of a node and its mode, and of a node and the address of a client."""

    attached: frozenset[tuple[str, str]]
    clients: frozenset[tuple[str, str]]

    @property
    def nodes(self) -> set[str]:
        """The nodes that may have the image mapped."""
        return {node for node, _ in self.attached | self.clients}

    def is_attached(self, node: str) -> bool:
        """Whether a node may map the image."""
        return any(holder == node for holder, _ in self.attached)

    def rivals(self, node: str) -> set[str]:
        """Return the other attached nodes, unless all share the image."""
        others = {holder for holder, _ in self.attached} - {node}
        return others if any(mode != SHARED for _, mode in self.attached) else set()

    def strays(self) -> set[tuple[str, str]]:
        """Return the clients of nodes that have lost the image, and may not be fenced yet."""
        return {(node, client) for node, client in self.clients if not self.is_attached(node)}


def object_of(image: Id) -> str:
    """Return the name of an image's object, which is in the image's pool."""
    return f"{image.name}.moorings"


def read(ceph: Ceph, image: Id) -> Attachments:
    """Return the keys of an image."""
    output = ceph.run("rados", "-p", image.place, "listomapkeys", object_of(image), accept=[ENOENT]) or ""
    keys = [line.split("/", 2) for line in output.splitlines()]
    attached, clients = (frozenset((key[1], key[2]) for key in keys if key[0] == kind) for kind in ("attached", "client"))
    return Attachments(attached, clients)


def attach(ceph: Ceph, image: Id, node: str, mode: str) -> None:
    """Let a node map an image. Raises AttachedElsewhere, StorageError."""
    _set(ceph, image, f"attached/{node}/{mode}")
    failpoint("attach.recorded")
    present = read(ceph, image)
    if rivals := present.rivals(node):
        if not any(holder == node for holder, _ in present.clients):  # a repeated call must not take the image from its user
            _remove(ceph, image, f"attached/{node}/{mode}")
        raise AttachedElsewhere(image, rivals, rivals - {holder for holder, _ in present.clients})
    fence(ceph, image, present.strays())


def detach(ceph: Ceph, image: Id, node: str) -> None:
    """Take an image from a node, "": from all. Returns only when no client of the node can write. Raises StorageError."""
    for holder, mode in read(ceph, image).attached:
        if node in ("", holder):
            _remove(ceph, image, f"attached/{holder}/{mode}")
    failpoint("detach.recorded")
    fence(ceph, image, read(ceph, image).strays())


def register(ceph: Ceph, image: Id, node: str, client: str) -> None:
    """Return once a node's new client may write. Raises FailedPrecondition, StorageError."""
    _set(ceph, image, f"client/{node}/{client}")
    present = read(ceph, image)
    if not present.is_attached(node):
        raise FailedPrecondition(f"{image} is not attached to {node}")
    if writers := present.rivals(node) & {holder for holder, _ in present.clients}:
        raise FailedPrecondition(f"{image} is mapped on {', '.join(sorted(writers))}")
    namesakes = {(holder, other) for holder, other in present.clients if holder == node and other != client}  # as of a replaced machine
    fence(ceph, image, present.strays() | namesakes)


def unregister(ceph: Ceph, image: Id, node: str, client: str) -> None:
    """Forget a client that can't write any more."""
    _remove(ceph, image, f"client/{node}/{client}")


def fence(ceph: Ceph, image: Id, clients: Collection[tuple[str, str]]) -> None:
    """Blocklist clients, given with their nodes, and forget them."""
    blocklist.add(ceph, [client for _, client in clients])
    failpoint("fence.blocklisted")
    for node, client in clients:
        log.info("client fenced", image=str(image), node=node, client=client)
        unregister(ceph, image, node, client)


def _set(ceph: Ceph, image: Id, key: str) -> None:
    ceph.run("rados", "-p", image.place, "setomapval", object_of(image), key, "1")


def _remove(ceph: Ceph, image: Id, key: str) -> None:
    ceph.run("rados", "-p", image.place, "rmomapkey", object_of(image), key, accept=[ENOENT])
