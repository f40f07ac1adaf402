"""A provisioner can create a bucket for the scheduled backups of a cluster's store.

It outlives the cluster, so it is no part of `find_cluster`, `destroy` or `resources`. All calls block, and raise MooringsError.
"""

from collections.abc import Mapping
from typing import Protocol

from .errors import MooringsError

PARAMETER = "backupBucket"
"""The key in `machines.parameters`. If unset, a new or restored cluster gets a bucket if possible, and a running one is unchanged."""


class BucketUnavailable(MooringsError):
    """The cloud refuses for a permanent reason, such as a missing permission or a name that another account has taken."""


class Buckets(Protocol):
    """The bucket of the provisioner's cluster, and those of earlier clusters with its name."""

    @property
    def url(self) -> str:
        """The URL of the cluster's bucket in the form of `server.backups.to`, whether or not the bucket exists."""

    def listed(self) -> Mapping[str, str]:
        """Return the buckets' URLs by cluster UID. Only buckets in the user's project or account are included."""

    def ensure(self) -> None:
        """Create the cluster's bucket, keep it private, and grant access to the servers, whose cloud identity exists already."""

    def delete(self) -> None:
        """Delete the cluster's bucket and its contents, if `listed` includes it."""
