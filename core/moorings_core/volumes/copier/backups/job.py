"""What the agent asks of the copier, and how a job fails."""

from dataclasses import dataclass, field

from moorings_core.volumes.copier.errors import CopyFailed


class JobFailed(CopyFailed):
    """A job can't succeed. reason: one word for the cause."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason


@dataclass(frozen=True, slots=True)
class Repository:
    """Where a repository is and how it is opened. uid: of its BackupRepository. id: restic's, if it was opened before.

    is_relayed: restic reaches it through a relay, with `endpoint` as its address and `secret_key` as its token.
    """

    uid: str
    url: str
    password: str = field(repr=False)
    id: str = ""
    endpoint: str = ""
    region: str = ""
    access_key: str = ""
    secret_key: str = field(default="", repr=False)
    session_token: str = field(default="", repr=False)
    authority: str = ""
    is_relayed: bool = False


@dataclass(frozen=True, slots=True)
class Workplace:
    """The node's side of a job. scratch: a directory of its own. locks: one that all jobs of the node share.

    volume: where the volume is mounted, or its device. root: `tree.root_of` that path, which shows that it is still mounted.
    """

    node: str
    scratch: str
    locks: str
    volume: str = ""
    root: list[int] = field(default_factory=list)
