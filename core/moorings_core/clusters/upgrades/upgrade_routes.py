"""The Services that Ingresses and routes reach through the gateway, as `upgrade_policies` needs them. Pure."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple
from urllib.parse import urlsplit

from moorings_core.base.component_helpers.reference_grants import grantee, is_granted, service_of_host
from moorings_core.ports.objects import Key, Object, Resource, annotations_of, key_of

GROUP = "gateway.networking.k8s.io"
REFERENCE_GRANTS = Resource(GROUP, "v1", "referencegrants", "ReferenceGrant", True)
ROUTES = tuple(Resource(GROUP, "v1", f"{kind.lower()}routes", f"{kind}Route", True) for kind in ("HTTP", "GRPC", "TLS", "TCP", "UDP"))
AUTH_URLS = ("gateway.moorings.dev/auth-url", "nginx.ingress.kubernetes.io/auth-url", "ingress.kubernetes.io/auth-url")
"""In order of precedence. Routes have only the first"""


class Backend(NamedTuple):
    """A Service with the number or name of one of its ports."""

    service: Key
    port: int | str


def missing_grants(routes: Sequence[Object], grants: Sequence[Object]) -> Iterator[str]:
    """Yield an action for each Ingress or route whose auth-url names another namespace's Service without its consent."""
    for route in routes:
        key, auth = key_of(route), _auth_backend(route)
        if auth is None or auth.service.namespace == key.namespace:
            continue
        origin = grantee(route["kind"], key.namespace)
        candidates = (grant for grant in grants if key_of(grant).namespace == auth.service.namespace)
        if not is_granted(candidates, origin, "Service", auth.service):
            entry = ", ".join(f"{field}: {value}" for field, value in origin.items())
            yield (
                f"{route['kind']} {key} will answer 503, because its auth-url is in another namespace: "
                f"create a ReferenceGrant in {auth.service.namespace} from {{{entry}}} to the Service {auth.service.name}"
            )


def backends_of(route: Object) -> set[Backend]:
    """Return what the gateway connects to for an Ingress or route, including mirrors and authentication."""
    listed = _of_ingress(route) if route["kind"] == "Ingress" else _of_route(route)
    return {backend for backend in (*listed, _auth_backend(route)) if backend}


def _of_ingress(ingress: Object) -> Iterator[Backend]:
    spec = ingress["spec"]
    paths = [path for rule in spec.get("rules") or () for path in (rule.get("http") or {}).get("paths") or ()]
    for backend in (spec.get("defaultBackend") or {}, *(path["backend"] for path in paths)):
        if service := backend.get("service"):
            port = service["port"]
            yield Backend(Key(key_of(ingress).namespace, service["name"]), port.get("number") or port["name"])


def _of_route(route: Object) -> Iterator[Backend]:
    for rule in route["spec"].get("rules") or ():
        references = rule.get("backendRefs") or ()
        filters = [each for holder in (rule, *references) for each in holder.get("filters") or ()]
        mirrors = [each["requestMirror"]["backendRef"] for each in filters if "requestMirror" in each]
        for reference in (*references, *mirrors):
            yield Backend(Key(reference.get("namespace") or key_of(route).namespace, reference["name"]), reference.get("port", 0))


def _auth_backend(route: Object) -> Backend | None:
    annotations = annotations_of(route)
    names = AUTH_URLS if route["kind"] == "Ingress" else AUTH_URLS[:1]
    try:
        url = urlsplit(next((annotations[name].strip() for name in names if name in annotations), ""))
        port = url.port or (443 if url.scheme == "https" else 80)
    except ValueError:  # no release serves it
        return None
    service = service_of_host(url.hostname or "")
    return Backend(service, port) if service else None
