"""The ends of links."""

from dataclasses import dataclass

from moorings_core.kernel import namespaces, rtnetlink
from moorings_core.kernel.rtnetlink import emulation
from moorings_core.ports.errors import MooringsError


class LinkError(MooringsError):
    """A link can't be given its properties, or has lost them."""


class LinkGone(LinkError):
    """An interface or its namespace does not exist."""


@dataclass(frozen=True, slots=True)
class End:
    """An interface. netns: a path of its network namespace that is valid in other processes, too."""

    netns: str
    interface: str

    def find(self) -> rtnetlink.Link | None:
        """Return the interface, or None if it or its namespace is gone."""
        if not namespaces.is_netns(self.netns):
            return None
        with rtnetlink.connect(self.netns) as connection:
            return connection.link(self.interface)

    def require(self) -> rtnetlink.Link:
        """Return the interface. Raises LinkGone."""
        link = self.find()
        if link is None:
            raise LinkGone(f"there is no interface {self}")
        return link

    def configure(self, *requests: rtnetlink.Request) -> None:
        """Apply requests in the interface's namespace. Raises RtnetlinkError, OSError."""
        with rtnetlink.connect(self.netns) as connection:
            connection.apply(requests)

    def __str__(self) -> str:
        return f"{self.interface} in {self.netns.removeprefix('/run/netns/')}"


def disable_offload(sender: End) -> None:
    """Have an interface send frames as a wire carries them: a veth passes 64 kB of TCP at once, whatever the MTU. Raises LinkGone."""
    sender.configure(emulation.send_single_segments(sender.require().index))
