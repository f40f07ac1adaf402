"""What the clouds' buckets for backups have in common. The name carries the cluster's UID, so it can't be guessed and taken beforehand."""

import re
import uuid
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from moorings_cloud.engine.errors import AccessDenied, ForeignResource, InvalidConfiguration, QuotaExceeded
from moorings_cloud.engine.names import name_of
from moorings_core.ports.buckets import BucketUnavailable

PREFIX = "moorings"
PATTERN = re.compile(rf"({PREFIX}-.+-)([0-9a-f]{{32}})")


@dataclass(frozen=True, slots=True)
class BucketNames:
    """Those of the clusters with one name in one region. They have at most 63 characters."""

    scheme: str
    cluster: str
    region: str

    @property
    def prefix(self) -> str:
        """What they all begin with."""
        return name_of(self.cluster, facts=[self.cluster, self.region], limit=30, prefix=PREFIX) + "-"

    def name(self, uid: str) -> str:
        """Return the name of a cluster's bucket."""
        return self.prefix + uid.replace("-", "")

    def url(self, uid: str) -> str:
        """Return it as `server.backups.to`."""
        return f"{self.scheme}://{self.name(uid)}"

    def urls_among(self, names: Iterable[str]) -> dict[str, str]:
        """Return the URLs by UID, and leave out all other buckets."""
        uids = [str(uuid.UUID(match[2])) for match in map(PATTERN.fullmatch, names) if match and match[1] == self.prefix]
        return {uid: self.url(uid) for uid in uids}


@contextmanager
def refusals(cloud: str) -> Iterator[None]:
    """Raise BucketUnavailable for the errors that a repetition would meet again. Works as a decorator."""
    try:
        yield
    except AccessDenied as error:
        advice = f"`moorings cloud permissions {cloud} --role creator` lists the rights"
        raise BucketUnavailable(f"{str(error).rstrip('.')}; {advice}") from error
    except (ForeignResource, InvalidConfiguration, QuotaExceeded) as error:
        raise BucketUnavailable(str(error).rstrip(".")) from error
