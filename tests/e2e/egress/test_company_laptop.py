"""The first steps of a user with the installed wheel: behind a proxy, beside Docker, Tailscale and a firewall that denies all input."""

import re

import pytest

from tests.support.installed import install_wheel

from . import images
from .machine import DENY_INCOMING, DOCKER_AND_TAILSCALE, new_machine
from .world import World

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]


def test_nginx_is_pulled_once_and_served_through_a_service_and_an_ingress(tmp_path):
    with new_machine(install_wheel(tmp_path)) as machine, World(machine) as world:
        world.start_lan()
        world.start_registries()
        blobs = world.push("library/nginx", images.nginx(), ["/usr/sbin/nginx"])
        world.push("mine", images.busybox(b"mine"))
        world.page(machine.netns, ("0.0.0.0", 8000), "on every address")
        world.page(machine.netns, ("127.0.0.1", 8001), "on loopback")
        machine.environment |= {"HTTPS_PROXY": world.require_proxy(), "NO_PROXY": "localhost,127.0.0.1", "SSL_CERT_FILE": str(world.ca)}
        machine.run(DOCKER_AND_TAILSCALE + DENY_INCOMING)
        before = machine.state()

        advice = machine.up(nodes=2, sections={"gateway": {"backend": "haproxy"}}).stderr
        machine.run("""
            kubectl create deployment web --image=nginx --replicas=2 --port=80
            kubectl expose deployment web
            kubectl create ingress web --rule='shop.example/*=web:80,tls=web'
            kubectl rollout status deployment/web --timeout=90s || { kubectl get events; false; }
        """)
        assert sorted(machine.output("kubectl get pods -o jsonpath={..nodeName}").split()) == ["node-1", "node-2"]
        assert sorted(world.downloads) == sorted(blobs)

        machine.pod("client")
        assert machine.wait("kubectl exec client -- wget -qO- http://web/") == "Welcome to nginx!"
        assert machine.wait(re.search(r"curl .*", advice)[0] + " --fail --max-time 10") == "Welcome to nginx!"

        machine.pod("local", "localhost:5000/mine")
        assert machine.fetch("http://wiki/") == "wiki"
        assert machine.fetch("http://host.moorings.internal:8000/") == "on every address"
        assert machine.fetch("http://host.moorings.internal:8001/") == ""

        machine.run("moorings down $LAB")
        assert machine.state() == before
