"""Whether a gateway's other parameters would move the Ingresses to another address. Only reads."""

from moorings_core.base.addresses import parse_address
from moorings_core.client.cloud_view import addresses_of
from moorings_core.client.lookup import find
from moorings_core.client.resources import SERVICES
from moorings_core.config.parameters import importable_declaration
from moorings_core.ports.client import Client
from moorings_core.ports.gateway import INGRESS_SERVICE, NAMESPACE
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.swaps.choice import Choice, config_of
from moorings_core.swaps.cloud.address_users import balanced_services
from moorings_core.swaps.stored_file import read_file


async def ingress_address_loss(client: Client, source: Choice, target: Choice) -> Loss | None:
    """Return the loss of the addresses of the Ingresses' Service, if there is one. Raises ApiError."""
    service = await find(client, SERVICES, INGRESS_SERVICE, NAMESPACE)
    if service is None:
        return None
    lost = addresses_of(service)
    wanted = target.parameters.get("address")
    if wanted and wanted != source.parameters.get("address"):
        lost = [address for address in lost if parse_address(address) != parse_address(wanted)]
        advice = f"clients and DNS records have to move to {wanted}"
        users = (await balanced_services(client)).get(str(parse_address(wanted)), ())
        if holders := [user for user in users if (user.namespace, user.name) != (NAMESPACE, INGRESS_SERVICE)]:
            advice = f"{holders[0]} has the new address, so the swap is rolled back unless both Services may share it"
    elif changed := await _changed_address_annotations(client, source, target, lost):
        advice = f"the cloud chooses the address by {changed[0]}, and keeps it only if it still fits"
    else:
        return None
    return Loss(LossKind.ADDRESS, "the addresses of", [ObjectName.of("Service", service, ", ".join(lost))], advice) if lost else None


async def _changed_address_annotations(client: Client, source: Choice, target: Choice, addresses: list[str]) -> list[str]:
    """An annotation that only names the present addresses changes nothing."""
    cloud = importable_declaration("cloud", config_of(await read_file(client)).cloud.backend)
    before = source.parameters.get("serviceAnnotations") or {}
    after = target.parameters.get("serviceAnnotations") or {}
    names = cloud.address_annotations if cloud else ()
    return [name for name in names if after.get(name) not in (before.get(name), ",".join(addresses))]
