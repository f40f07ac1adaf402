"""An Ingress is reached through the load balancer of each cloud, and sees the client's address."""

import pytest

from tests.cloud_labs.edge import CLIENT
from tests.cloud_labs.place import KINDS, place

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(300)]
SERVER = """
trap exit TERM
mkdir /cgi-bin
printf '#!/bin/sh\\necho Content-Type: text/plain; echo; echo $HTTP_X_FORWARDED_FOR' > /cgi-bin/client
chmod +x /cgi-bin/client
httpd -f -p 80 -h / & wait
"""


@pytest.mark.parametrize("kind", KINDS, ids=lambda each: each.name)
def test_a_client_outside_reaches_an_ingress(kind, tmp_path):
    with place(kind, tmp_path, gateway={"backend": "haproxy"}) as found:
        lab = found.lab
        lab.kubectl("run", "web", "--image=moorings.dev/busybox:1", "--port=80", "--expose", "--command", "--", "sh", "-c", SERVER)
        lab.kubectl("create", "ingress", "web", "--rule=/*=web:80")
        (entry,) = lab.wait_for("an address", lambda: lab.get("ingress", "web")["status"]["loadBalancer"].get("ingress"), timeout=60)
        address = found.cloud.address(entry)
        lab.wait_for("the client's address", lambda: found.edge.ask(address, "/cgi-bin/client", CLIENT) == f"{CLIENT}\n", timeout=60)
