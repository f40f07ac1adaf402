"""Lists a lab's objects without kubectl and without an event loop."""

import http.client
from urllib.parse import quote, urlencode

from moorings_core.ports.objects import Object, Resource
from moorings_labs.lab import Lab, LabError, need_server

from . import api_connection


def list_of(lab: Lab, resource: Resource, namespace: str = "", selector: str = "", timeout: float = 15.0) -> list[Object]:
    """Return the objects of a namespace, or of all. Raises LabError."""
    need_server(lab)
    path = f"{resource.path(quote(namespace, safe=''), '')}?{urlencode({'labelSelector': selector})}"
    failure = f"cannot list the {resource.plural} of lab {lab.state.name}"
    try:
        body = api_connection.read(api_connection.credentials_of(lab.layout.kubeconfig), path, timeout)
    except (OSError, http.client.HTTPException) as error:
        raise LabError(f"{failure}: {error}. See `moorings status {lab.state.name}`") from None
    if body is None:
        raise LabError(f"{failure}: the server refuses. `kubectl get {resource.plural}` shows why")
    return list(body["items"])
