"""The bucket that a provisioner creates for the scheduled backups of a cluster's store.

It outlives the cluster, so it is no part of `find_cluster`, `destroy` or `resources`. All calls block, and raise MooringsError.
"""

from collections.abc import Mapping
from typing import Protocol, runtime_checkable

from .errors import MooringsError

PARAMETER = "backupBucket"
"""In `machines.parameters`. Without it, a new or restored cluster gets a bucket if it can, and a running one stays as it is"""


class BucketUnavailable(MooringsError):
    """The cloud refuses for a reason that does not pass, such as a missing permission or a name that somebody else has taken."""


class Buckets(Protocol):
    """The bucket of the provisioner's cluster, and those of earlier clusters with its name."""

    @property
    def url(self) -> str:
        """The cluster's own as `server.backups.to`, whether or not it exists."""

    def listed(self) -> Mapping[str, str]:
        """Return the URLs by their clusters' UIDs. Only buckets of the user's project or account count."""

    def ensure(self) -> None:
        """Create the cluster's own, keep it private, and let the servers use it. Their identity exists."""

    def delete(self) -> None:
        """Delete the cluster's own with its content, if it is listed."""


@runtime_checkable
class HasBuckets(Protocol):
    """A provisioner whose cloud has object storage. Its parameters include `PARAMETER`."""

    def buckets(self) -> Buckets:
        """Return them. Touches nothing yet."""
