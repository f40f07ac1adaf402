"""The local issuer renews by age."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from moorings_core.ports.objects import Key
from moorings_gateway.controller import local_issuer
from moorings_gateway.controller.ownership import OWNER

KEY = Key("default", "shop-tls")


def view(secrets, days=0):
    now = datetime.now(UTC) + timedelta(days=days)
    return SimpleNamespace(now=now, get=lambda resource, key: secrets.get(key), counts=lambda topic: {"shop.example": 1})


@pytest.mark.parametrize(("days", "is_kept"), [(59, True), (61, False)])
def test_a_certificate_is_renewed_after_sixty_days(days, is_kept):
    secrets = {local_issuer.CA_SECRET: local_issuer.reconcile_authority(view({}), KEY).objects[0][1]}
    issued = local_issuer.reconcile_certificate(view(secrets), KEY).objects[0][1]
    secrets[KEY] = {**issued, "metadata": {"annotations": {OWNER: "LocalCertificate/default/shop-tls"}}}
    later = local_issuer.reconcile_certificate(view(secrets, days), KEY).objects[0][1]
    assert (later["data"] == issued["data"]) == is_kept
