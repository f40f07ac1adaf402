"""The lab that the instruments' tests share."""

from contextlib import closing

import pytest

from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab.places import web
from tests.support.traffic import Echo

from .instrument_lab import CLUSTER, OBJECTS, endpoint


@pytest.fixture(scope="package")
def shop_lab(request):
    """Pod `visitor` on node-1; pod `web` on node-2, with an echo server, behind Service `shop`."""
    with temporary_lab(CLUSTER, request) as lab:
        lab.wait_for("a service account", lambda: lab.get("serviceaccount", "default"))
        lab.apply(web("shop", web="node-2") + OBJECTS)
        lab.wait_ready("web", "visitor")
        for source in ("visitor", "client"):
            lab.load("http://shop/name", source).stop()
        with closing(Echo(endpoint(lab, "web").netns)):
            yield lab
