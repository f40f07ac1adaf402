"""Validation of a webhook's clientConfig, which admission and conversion have. Source: apiserver pkg/util/webhook/validation.go."""

from urllib.parse import urlsplit

from moorings_core.base.values import names
from moorings_core.ports.objects import Object

from .field_errors import FieldError, Path, invalid, required

FORM = "; desired format: https://host[/path]"


def client_config(client: Object, path: Path) -> list[FieldError]:
    """Validate where a webhook is called."""
    url, service = client.get("url"), client.get("service")
    if (url is None) == (service is None):
        return [required(path, "exactly one of url or service is required")]
    return _url(url, path / "url") if url is not None else _service(service or {}, path / "service")


def _url(url: str, path: Path) -> list[FieldError]:
    try:
        parts = urlsplit(url)
    except ValueError as error:
        return [required(path, f"url must be a valid URL: {error}{FORM}")]
    found = [] if parts.scheme == "https" else [invalid(path, parts.scheme, f"'https' is the only allowed URL scheme{FORM}")]
    host = parts.netloc.rpartition("@")[2]
    if not host:
        found.append(invalid(path, host, f"host must be specified{FORM}"))
    if "@" in parts.netloc:
        found.append(invalid(path, parts.netloc.rpartition("@")[0], "user information is not permitted in the URL"))
    if parts.fragment:
        found.append(invalid(path, parts.fragment, "fragments are not permitted in the URL"))
    if parts.query:
        found.append(invalid(path, parts.query, "query parameters are not permitted in the URL"))
    return found


def _service(service: Object, path: Path) -> list[FieldError]:
    # upstream names the one where the other is missing
    found = [required(path / other) for field, other in (("namespace", "name"), ("name", "namespace")) if not service.get(field)]
    port = service.get("port", 443)
    if not 1 <= port <= 65535:
        found.append(invalid(path / "port", port, "port is not valid: must be between 1 and 65535, inclusive"))
    where = service.get("path")
    if where in (None, "", "/"):
        return found
    if where == "//":
        return [*found, invalid(path / "path", where, "segment[0] may not be empty")]
    if not where.startswith("/"):
        found.append(invalid(path / "path", where, "must start with a '/'"))
    for i, step in enumerate(where[1:].removesuffix("/").split("/")):
        problem = names.subdomain(step) if step else "may not be empty"
        if problem:
            found.append(invalid(path / "path", where, f"segment[{i}]{': ' if step else ' '}{problem}"))
    return found
