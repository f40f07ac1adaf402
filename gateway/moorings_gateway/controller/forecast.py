"""What a plan names for the gateway: certificates that other parameters lose, and routes that need certain nodes. Only reads."""

from moorings_core.client.lookup import find
from moorings_core.client.paging import all_of
from moorings_core.client.resources import INGRESS_CLASSES, INGRESSES, SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.gateway import CONTROLLER, Parameters, selects
from moorings_core.ports.losses import Forecast, Loss, LossKind, NodeNeed, ObjectName
from moorings_core.ports.objects import Object, annotation_of, annotations_of, labels_of, name_of, namespace_of, spec_of
from moorings_gateway.resources import GATEWAY_CLASSES, GATEWAYS, served_ports

from .annotations import OF_INGRESS, Annotations
from .classes import CLASS_ANNOTATION, IS_DEFAULT
from .local_issuer import is_issued_with
from .ownership import OWNER

SUBJECT = "the TLS certificates of"


async def forecast(client: Client, present: ClusterConfig, wanted: ClusterConfig) -> Forecast:
    """See `ports.parameters.Declaration`. Raises ApiError."""
    before = present.gateway.parameters
    after = wanted.gateway.parameters
    stops_issuing = before.get("issuer") == "local" and after.get("issuer") != "local"
    drops_default = bool(before.get("defaultCertificate")) and not after.get("defaultCertificate")
    if present.gateway.backend != wanted.gateway.backend or not (stops_issuing or drops_default):
        return Forecast()
    ingresses = await _own_ingresses(client)
    issued = [ingress for ingress in ingresses if stops_issuing and await _loses_issuer(client, ingress, after)]
    without_own = [ingress for ingress in ingresses if drops_default and "" in _secret_names(ingress)]
    losses = [
        Loss(LossKind.ENCRYPTION, SUBJECT, _names(issued), "the local issuer deletes its Secrets, so create your own first"),
        Loss(LossKind.ENCRYPTION, SUBJECT, _names(without_own), "they get one from the local CA instead of defaultCertificate"),
    ]
    return Forecast([loss for loss in losses if loss.objects])


async def node_needs(client: Client, config: ClusterConfig) -> list[NodeNeed]:
    """See `ports.parameters.Declaration`. Raises ApiError."""
    parameters = config.gateway.parameters
    if not parameters.get("nodeSelector"):
        return []
    classes = {name_of(each) for each in await all_of(client, GATEWAY_CLASSES) if spec_of(each).get("controllerName") == CONTROLLER}
    gateways = [gateway for gateway in await all_of(client, GATEWAYS) if spec_of(gateway).get("gatewayClassName") in classes]
    routes = [
        *(ObjectName.of("Ingress", ingress, "Ingress") for ingress in await _own_ingresses(client)),
        *(ObjectName.of("Gateway", gateway, "Gateway") for gateway in gateways),
    ]
    loss = Loss(LossKind.ROUTE, "the routes of", routes, "no Ready node would match the gateway's nodeSelector")
    return [NodeNeed(lambda node: selects(parameters, labels_of(node)), loss, lambda node: bool(served_ports(node)))]


async def _own_ingresses(client: Client) -> list[Object]:
    classes = [each for each in await all_of(client, INGRESS_CLASSES) if each["spec"].get("controller") == CONTROLLER]
    names = {name_of(each) for each in classes} | {"" for each in classes if annotation_of(each, IS_DEFAULT) == "true"}
    return [ingress for ingress in await all_of(client, INGRESSES) if _class_name(ingress) in names]


async def _loses_issuer(client: Client, ingress: Object, parameters: Parameters) -> bool:
    if is_issued_with(parameters, ingress | {"kind": "Ingress"}, Annotations(ingress, OF_INGRESS)):
        return False
    for name in filter(None, _secret_names(ingress)):
        secret = await find(client, SECRETS, name, namespace_of(ingress))
        if secret is None:
            continue
        if OWNER in annotations_of(secret):
            return True
    return False


def _class_name(ingress: Object) -> str:
    return annotation_of(ingress, CLASS_ANNOTATION) or ingress["spec"].get("ingressClassName", "")


def _secret_names(ingress: Object) -> list[str]:
    return [tls.get("secretName", "") for tls in ingress["spec"].get("tls") or ()]


def _names(ingresses: list[Object]) -> list[ObjectName]:
    return [ObjectName.of("Ingress", ingress) for ingress in ingresses]
