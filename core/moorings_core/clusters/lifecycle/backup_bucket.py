"""Decides whether a cluster's store is backed up to a bucket of its provisioner, and has that bucket created."""

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.ports.buckets import PARAMETER, Buckets, BucketUnavailable
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.stored_file import read_file

from .cluster_text import CLUSTER_BACKUPS, needs_bucket
from .errors import Refused


class BackupBucket:
    """url: for `server.backups.to`, or "". obstacle: why the cluster gets no bucket although it should.

    A running cluster keeps what it has unless its file asks: its servers may be too old for a bucket, and this user's rights may not
    show the one that they use.
    """

    def __init__(self, config: ClusterConfig, buckets: Buckets | None) -> None:
        choice = config.machines.parameters.get(PARAMETER)
        is_declined = choice is False or config.server.backups.to or config.server.store.backend == "memory"
        self._buckets = None if is_declined else buckets
        self._holds_repository = needs_bucket(config)
        self._is_required = choice is True or self._holds_repository
        self._is_in_use = False
        self.url = ""
        self.obstacle = ""

    async def inspect(self, client: Client | None, *, is_new: bool = False) -> None:
        """Set `url`. is_new: the servers are about to start on a new or a restored store. Raises ApiError, Refused."""
        if self._buckets is None and self._holds_repository:
            reason = f"only a cluster with pools on GCE or AWS, and without server.backups.to or `{PARAMETER}: false`, has its own bucket"
            raise Refused(f"{CLUSTER_BACKUPS} needs a field `to`: {reason}")
        if self._buckets is None:
            return
        self._is_in_use = client is not None and config_of(await read_file(client)).server.backups.to == self._buckets.url
        self.url = self._buckets.url if self._is_in_use or self._is_required or is_new else ""

    async def plan(self) -> list[PlanStep]:
        """Return the step of `ensure`, if it changes anything. Raises MooringsError."""
        if not (self._buckets and self.url):
            return []
        try:
            exists = self.url in (await in_thread(self._buckets.listed)).values()
        except BucketUnavailable as error:
            self._do_without(error)
            return []
        if exists and self._is_in_use:
            return []
        return [PlanStep("bucket", "for backups of the store", Method.LIVE if exists else Method.CREATE, notes=[self.url])]

    async def ensure(self) -> None:
        """Create or correct the bucket, once the servers' identity exists. Raises MooringsError."""
        if self._buckets and self.url:
            try:
                await in_thread(self._buckets.ensure)
            except BucketUnavailable as error:
                self._do_without(error)

    def _do_without(self, error: BucketUnavailable) -> None:
        if self._is_in_use:
            say(f"warning: the servers back up to {self.url}, which could not be checked: {error}")
        elif self._is_required:
            field = CLUSTER_BACKUPS if self._holds_repository else f"machines.parameters.{PARAMETER}"
            raise Refused(f"{field}: {error}") from error
        else:
            self.url = ""
            self.obstacle = str(error)
