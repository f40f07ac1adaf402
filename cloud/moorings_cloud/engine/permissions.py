"""Who needs permissions in a cloud. Nodes need none.

Each cloud has a module `moorings_cloud.CLOUD.permissions` that is a `Permissions` and imports no SDK. The docs show its text, and the
doubles enforce it.
"""

import importlib
from typing import Literal, Protocol, cast

Role = Literal["creator", "server"]
"""creator: the user who runs `moorings cluster create`, `upgrade` and `delete`; server: the machines that run `moorings server`"""


class Permissions(Protocol):
    """The module of one cloud."""

    def policy(self, role: Role) -> str:
        """Return the permissions of a role as a file that the cloud's own command line accepts, without a final newline."""


def permissions_of(cloud: str) -> Permissions:
    """Return the module of a cloud."""
    return cast("Permissions", importlib.import_module(f"moorings_cloud.{cloud}.permissions"))
