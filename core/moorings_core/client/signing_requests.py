"""Asks for a certificate by a CertificateSigningRequest."""

import base64

from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, status_of

from .resources import CERTIFICATE_SIGNING_REQUESTS


async def certificate_for(client: Client, request: Object) -> bytes:
    """Create a request and wait for its certificate. Raises ValueError where it is refused, ApiError, TimeoutError."""
    metadata = (await client.create(CERTIFICATE_SIGNING_REQUESTS, request))["metadata"]
    async for event in client.watch(
        CERTIFICATE_SIGNING_REQUESTS, since=metadata["resourceVersion"], fields=f"metadata.name={metadata['name']}"
    ):
        status = status_of(event.object)
        if status.get("certificate"):
            return base64.b64decode(status["certificate"])
        for condition in status.get("conditions") or ():
            if condition["type"] in ("Denied", "Failed"):
                raise ValueError(f"{condition['type']}: {condition.get('message', '')}")
    raise TimeoutError
