"""Registry credentials from a pod's imagePullSecrets that match an image.

Source: upstream's pkg/credentialprovider/keyring.go and config.go; docker's config.json.
"""

import base64
import fnmatch
import json
from collections.abc import Iterable, Iterator, Mapping
from urllib.parse import SplitResult, urlsplit

from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, namespace_of
from moorings_core.ports.runtime import Credentials

TYPES = {"kubernetes.io/dockerconfigjson": ".dockerconfigjson", "kubernetes.io/dockercfg": ".dockercfg"}
DOCKER_HUB = "index.docker.io"


class PullSecrets:
    """Fetches the secrets with which pods of this node pull images."""

    def __init__(self, client: Client, events: EventRecorder) -> None:
        self._client, self._events = client, events

    async def credentials(self, pod: Object, image: str) -> list[Credentials]:
        """Return what a pod may show for an image, the most specific first; a secret that can't be read has an event. Raises ApiError."""
        found, missing = [], []
        for name in [reference["name"] for reference in pod["spec"].get("imagePullSecrets") or () if reference.get("name")]:
            try:
                found.append(entries(await self._client.get(SECRETS, name, namespace_of(pod))))
            except (NotFound, ValueError):
                missing.append(name)
        if missing:
            text = f"Unable to retrieve some image pull secrets ({', '.join(missing)}); the image may not be pulled without them"
            self._events.event(pod, "Warning", "FailedToRetrieveImagePullSecret", text)
        return matching(image, found)


def entries(secret: Object) -> dict[str, Credentials]:
    """Return the credentials in a secret by registry. Raises ValueError where its text is no configuration of docker's."""
    kind = secret.get("type", "")
    text = (secret.get("data") or {}).get(TYPES.get(kind, ""))
    if not text:
        return {}
    content = json.loads(base64.b64decode(text))
    given = content.get("auths") if kind.endswith("json") and isinstance(content, dict) else content
    if not isinstance(given or {}, dict):
        raise ValueError("the registries are not a JSON object")
    return {registry: _credentials(entry) for registry, entry in (given or {}).items() if isinstance(entry, dict)}


def matching(image: str, secrets: Iterable[Mapping[str, Credentials]]) -> list[Credentials]:
    """Return the credentials whose registry, with or without a path, is the image's; longer paths first."""
    known = [(_place(registry), credentials) for secret in secrets for registry, credentials in secret.items()]
    wanted = urlsplit(f"//{repository(image)}")
    fits = sorted(((place, found) for place, found in known if _covers(place, wanted)), key=lambda pair: pair[0].geturl(), reverse=True)
    if not fits and wanted.netloc == "docker.io":
        fits = [(place, found) for place, found in known if place.netloc == DOCKER_HUB]
    return [credentials for _, credentials in fits]


def _credentials(entry: Mapping[str, str]) -> Credentials:
    if entry.get("auth"):
        user, _, password = base64.b64decode(entry["auth"]).decode().partition(":")
        return Credentials(user, password)
    return Credentials(entry.get("username") or "", entry.get("password") or "")


def _place(registry: str) -> SplitResult:
    """Return a key of docker's configuration as host and path: /v1/ and /v2/ are what registries have before all paths."""
    parts = urlsplit(registry if registry.startswith(("https://", "http://")) else f"https://{registry}")
    path = parts.path[3:] if parts.path.startswith(("/v1/", "/v2/")) else parts.path
    return SplitResult("", parts.netloc, path if path != "/" else "", "", "")


def repository(image: str) -> str:
    """Return an image's registry and path, without tag and digest."""
    name = image.partition("@")[0]
    head, slash, last = name.rpartition("/")
    name = f"{head}{slash}{last.partition(':')[0]}"
    host, slash, _ = name.partition("/")
    if slash and (set(host) & {".", ":"} or host == "localhost"):
        return name
    return f"docker.io/{name}" if slash else f"docker.io/library/{name}"


def _covers(place: SplitResult, wanted: SplitResult) -> bool:
    """Whether credentials for a place are for an image: each label of the host may have wildcards."""
    return wanted.path.startswith(place.path) and all(_labels(place.netloc, wanted.netloc))


def _labels(pattern: str, host: str) -> Iterator[bool]:
    (name, _, port), (wanted, _, wanted_port) = pattern.partition(":"), host.partition(":")
    labels, given = name.split("."), wanted.split(".")
    yield port == wanted_port and len(labels) == len(given)
    yield from (fnmatch.fnmatchcase(label, pattern) for pattern, label in zip(labels, given, strict=False))
