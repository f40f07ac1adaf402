"""An Ingress is reached through the load balancer of each cloud, and sees the client's address."""

import pytest

from moorings_labs.like import client

from .platforms import TWO_NODES, balancer_address

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(300)]
SERVER = """
trap exit TERM
mkdir /cgi-bin
printf '#!/bin/sh\\necho Content-Type: text/plain; echo; echo $HTTP_X_FORWARDED_FOR' > /cgi-bin/client
chmod +x /cgi-bin/client
httpd -f -p 80 -h / & wait
"""


@pytest.mark.parametrize("like", ["gce", "aws", "metal"])
def test_a_client_outside_reaches_an_ingress(like, make_lab):
    lab = make_lab({"gateway": {"backend": "haproxy"}, "storage": [], "lab": TWO_NODES}, like=like)
    lab.kubectl("run", "web", "--image=moorings.dev/busybox:1", "--port=80", "--expose", "--command", "--", "sh", "-c", SERVER)
    lab.kubectl("create", "ingress", "web", "--rule=/*=web:80")
    address = balancer_address(lab, "ingress", "web")
    lab.wait_for("the client's address", lambda: lab.fetch(address, "/cgi-bin/client") == f"{client.ADDRESS}\n", timeout=60)
