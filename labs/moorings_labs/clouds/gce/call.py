"""One call, as tests see it in `GceDouble.calls`, and as hooks may change what becomes of it."""

from dataclasses import dataclass, field

from .documents import Json

POSTED_READS = ("wait", "getHealth", "listInstances", "listNetworkEndpoints", "getIamPolicy", "testIamPermissions")


@dataclass
class Call:
    """method: of the discovery document, as "instances.attachDisk". path: what it is about, without the project, as "global/firewalls/web".

    parameters: of path and query; repeated: all values of each. status: of the answer. member: who has called. media: an upload.
    A hook may set: operation_seconds, how long the operation takes; operation_error, (code, message) that it ends with, without effect;
    lose_answer, True to act and then break the connection.
    """

    method: str
    path: str = ""
    parameters: dict[str, str] = field(default_factory=dict)
    body: Json = field(default_factory=dict)
    status: int = 0
    http_method: str = "POST"
    collection: str = ""
    response: str = ""
    operation_seconds: float | None = None
    operation_error: tuple[str, str] | None = None
    lose_answer: bool = False
    repeated: dict[str, list[str]] = field(default_factory=dict)
    member: str = ""
    media: bytes = b""
    api_version: str = ""
    """The header X-Goog-Api-Version"""

    @property
    def verb(self) -> str:
        return self.method.rpartition(".")[2]

    @property
    def writes(self) -> bool:
        """Whether it may change anything."""
        return self.http_method != "GET" and self.verb not in POSTED_READS

    @property
    def scope(self) -> str:
        """The scope of the operation that it starts: "global", or as "zones/europe-west4-a"."""
        segments = self.path.split("/")
        return "/".join(segments[:2]) if segments[0] in ("zones", "regions") else "global"
