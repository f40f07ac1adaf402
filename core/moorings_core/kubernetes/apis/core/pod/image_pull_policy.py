"""Default imagePullPolicy, by the tag of an image reference. Source: distribution/reference, ParseNormalizedNamed."""

import re

MAX_NAME_LENGTH = 255
HUB = "docker.io/"
_PART = r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*"
_LABEL = r"(?:[a-zA-Z0-9]|[a-zA-Z0-9][a-zA-Z0-9-]*[a-zA-Z0-9])"
_DOMAIN = rf"(?:{_LABEL}(?:\.{_LABEL})*|\[[a-fA-F0-9:]+\])(?::[0-9]+)?"
_REFERENCE = re.compile(
    rf"(?P<name>{_DOMAIN}/{_PART}(?:/{_PART})*)(?::(?P<tag>\w[\w.-]{{0,127}}))?"
    r"(?P<digest>@[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,})?",
    re.ASCII,
)


def is_latest(image: str) -> bool:
    """Whether an image's tag is `latest`, given or by default; references with a digest, image IDs and invalid references have none."""
    if re.fullmatch(r"[0-9a-f]{64}", image):
        return False
    found = _REFERENCE.fullmatch(_normal(image))
    if found is None or len(found["name"]) > MAX_NAME_LENGTH:
        return False
    return (found["tag"] or "latest") == "latest" and (found["tag"] is not None or found["digest"] is None)


def pull_policy(image: str) -> str:
    """Return the default imagePullPolicy of an image."""
    return "Always" if is_latest(image) else "IfNotPresent"


def _normal(image: str) -> str:
    """Return a reference with its registry: the first part names one if it looks like a host."""
    first, slash, _ = image.partition("/")
    is_host = slash and (first == "localhost" or "." in first or ":" in first or first != first.lower())
    if is_host:
        return image
    return f"{HUB}{image}" if slash else f"{HUB}library/{image}"
