"""Lists a lab's objects without kubectl and without an event loop."""

import http.client
from urllib.parse import quote, urlencode

from moorings_core.ports.objects import Object, Resource
from moorings_labs.distribution.own import ApiAccess
from moorings_labs.lab import Lab, LabError, need_server

from . import api_connection


def access_to(lab: Lab) -> ApiAccess:
    """Return how to reach the API. Raises LabError if there is no cluster, or its servers are off."""
    access = lab.distribution.api()
    if lab.servers or access is None:
        need_server(lab)
    assert access
    return access


def list_of(lab: Lab, resource: Resource, namespace: str = "", selector: str = "", timeout: float = 15.0) -> list[Object]:
    """Return the objects of a namespace, or of all. Raises LabError."""
    access = access_to(lab)
    path = f"{resource.path(quote(namespace, safe=''), '')}?{urlencode({'labelSelector': selector})}"
    failure = f"cannot list the {resource.plural} of lab {lab.state.name}"
    try:
        body = api_connection.read(api_connection.credentials_of(access.kubeconfig), path, timeout, access.netns)
    except (OSError, http.client.HTTPException) as error:
        raise LabError(f"{failure}: {error}. See `moorings status {lab.state.name}`") from None
    if body is None:
        raise LabError(f"{failure}: the server refuses. `kubectl get {resource.plural}` shows why")
    return list(body["items"])
