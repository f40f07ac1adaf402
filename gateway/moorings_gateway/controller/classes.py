"""IngressClasses and GatewayClasses, and the frontends that all Ingresses share. Source: networking.k8s.io/v1 IngressClass"""

from moorings_core.client.resources import SERVICES
from moorings_core.ports.gateway import CLASS, CONTROLLER, INGRESS_SERVICE, NAMESPACE
from moorings_core.ports.objects import Key, Object, status_of
from moorings_gateway.model import HTTP, HTTPS, Frontend, Listener
from moorings_gateway.resources import GATEWAY_CLASSES, INGRESS_CLASSES

from . import load_balancer, local_issuer
from .conditions import Problem, conditions
from .features import features
from .ownership import PARAMETERS
from .references import key_pair
from .view import Outcome, View

SERVICE = Key(NAMESPACE, INGRESS_SERVICE)
IS_DEFAULT = "ingressclass.kubernetes.io/is-default-class"
CLASS_ANNOTATION = "kubernetes.io/ingress.class"
DEFAULT_SECRET = Key(NAMESPACE, "default-certificate")
DEFAULT_HOST = "ingress.invalid"


def class_name(ingress: Object) -> str:
    """Return the class that an Ingress names, "" for none."""
    return str(ingress["metadata"]["annotations"].get(CLASS_ANNOTATION) or ingress["spec"].get("ingressClassName", ""))


def serves_ingress(view: View, ingress: Object) -> bool:
    """Whether an Ingress is of a class of this controller; one without a class is of the default one."""
    name = class_name(ingress)
    found = [view.get(INGRESS_CLASSES, Key("", name))] if name else list(view.select(INGRESS_CLASSES, "default", "true"))
    return any(each is not None and each["spec"].get("controller") == CONTROLLER for each in found)


def class_problem(view: View, ingress: Object) -> str:
    """Return what to do about an Ingress whose class does not exist, "" for any other."""
    name = class_name(ingress)
    if not name or view.get(INGRESS_CLASSES, Key("", name)):
        return ""
    return f"there is no IngressClass {name}: use the class {CLASS}, or create {name} with spec.controller {CONTROLLER}"


def ingress_addresses(view: View) -> list[Object]:
    """Return the addresses of all Ingresses."""
    return load_balancer.addresses(view, SERVICE)


def reconcile_ingress_frontends(view: View, key: Key) -> Outcome:
    """Return the two frontends of all Ingresses, their Service and the default certificate."""
    outcome, ports = Outcome(), view.node_ports.assign(f"IngressFrontends/{key.namespace}/{key.name}", (HTTP, HTTPS))
    local_issuer.request(outcome, DEFAULT_SECRET, [DEFAULT_HOST])
    frontends = [_frontend(HTTP, 80, ports[HTTP]), _frontend(HTTPS, 443, ports[HTTPS])]
    load_balancer.restrict_sources(view, SERVICE, frontends)
    pems = _default_certificate(view, outcome)
    if pems:
        outcome.fragment["certificates"] = [{"frontend": HTTPS, "hostname": "", "pems": pems, "order": []}]
    outcome.fragment["frontends"] = frontends if pems else frontends[:1]
    service = load_balancer.service(SERVICE, frontends, view.parameters.get("address", ""))
    service["metadata"]["annotations"] = {
        **(view.parameters.get("serviceAnnotations") or {}),
        PARAMETERS: view.parameters.get(PARAMETERS, ""),
    }
    outcome.objects.append((SERVICES, service))
    return outcome


def _default_certificate(view: View, outcome: Outcome) -> list[str]:
    named = view.parameters.get("defaultCertificate")
    for key in (Key(*named.split("/")), DEFAULT_SECRET) if named else (DEFAULT_SECRET,):
        try:
            return [key_pair(view, key, "InvalidCertificate")]
        except Problem as problem:
            if key != DEFAULT_SECRET and (service := view.get(SERVICES, SERVICE)):
                outcome.warnings.append((service, problem.reason, f"gateway.parameters.defaultCertificate: {problem}"))
    return []


def _frontend(name: str, port: int, node_port: int) -> Frontend:
    listener: Listener = {"name": name, "hostname": "", "protocol": "HTTPS" if name == HTTPS else "HTTP", "valid": True}
    return {"name": name, "port": port, "nodePort": node_port, "listeners": [listener], "ingress": True}


def reconcile_gateway_class(view: View, key: Key) -> Outcome:
    """Return the status of a GatewayClass."""
    found = view.get(GATEWAY_CLASSES, key)
    if found is None or found["spec"]["controllerName"] != CONTROLLER:
        return Outcome()
    unsupported = Problem("InvalidParameters", "parametersRef is not supported: set parameters in the cluster file")
    states = conditions(
        {"Accepted": unsupported if "parametersRef" in found["spec"] else None}, found, status_of(found).get("conditions"), view.now
    )
    supported = [{"name": each} for each in features(view.parameters.get("channel", "standard"))]
    return Outcome(statuses=[(GATEWAY_CLASSES, found, {"conditions": states, "supportedFeatures": supported})])
