"""Checks the owner annotation, which anybody who may edit an object can write or copy."""

from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, SECRETS, SERVICES
from moorings_core.ports.gateway import LOCAL_CA, NAMESPACE
from moorings_core.ports.objects import Key, Object, Resource, key_of

from . import classes, load_balancer, local_issuer, node_access
from .ownership import DIGEST, digest_of, fragment_name, owner_of
from .view import Work


def is_genuine(resource: Resource, obj: Object) -> bool:
    """Whether an object with the owner annotation is one that this owner writes."""
    owner = owner_of(obj)
    key = key_of(obj)
    if owner is None:
        return False
    if resource == SECRETS:
        return _is_own_secret(owner, obj)
    if resource == SERVICES:
        return _is_own_service(owner, obj)
    if resource == CONFIG_MAPS:
        return key == Key(NAMESPACE, LOCAL_CA)
    if resource == ENDPOINT_SLICES:
        return key.namespace == owner.key.namespace and key.name.startswith(f"{owner.key.name}-")
    return key.namespace == NAMESPACE and key.name.rstrip("-0123456789") == node_access.NAME


def _is_own_secret(owner: Work, secret: Object) -> bool:
    """An issued Secret becomes the user's when its data is changed."""
    key = key_of(secret)
    if owner.kind == "LocalCertificate":
        content = {"metadata": key._asdict(), "type": secret.get("type"), "data": secret.get("data")}
        return key == owner.key and secret["metadata"]["annotations"].get(DIGEST) == digest_of(content)
    return key == (local_issuer.CA_SECRET if owner.kind == "LocalAuthority" else Key(NAMESPACE, fragment_name(owner)))


def _is_own_service(owner: Work, service: Object) -> bool:
    if owner.kind != "Gateway":
        return key_of(service) == classes.SERVICE
    return key_of(service) == load_balancer.service_key({"metadata": owner.key._asdict()})
