"""The shop is backed up on metal, its cluster is deleted, and it opens again on the GCE-like lab with its orders."""

import json

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_labs import layout
from moorings_labs.networking.network import NETNS
from moorings_labs.node.platform_environment import api_address
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.clouds.platforms import SHOP, TWO_NODES

from .endpoint import Endpoint

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(900)]
PODS = ("orders-0", "orders-1")


def reachable(s3, lab):
    """Return a relay to the S3 double at the address of the lab's switch."""
    names = layout.find(lab.name)
    return call_in(str(NETNS / names.switch), lambda: Endpoint(s3, api_address(names)))


def open_shop(lab):
    lab.kubectl("apply", "-f", str(SHOP))
    lab.kubectl("rollout", "status", "statefulset/orders", "--timeout=150s", timeout=160)


def orders(lab):
    return {pod: lab.exec(pod, "cat", "/data/orders").stdout for pod in PODS}


def test_the_shop_moves_from_metal_to_gce_with_only_an_address_and_a_password(s3, make_lab, tmp_path):
    with temporary_lab({"lab": TWO_NODES}, like="metal") as metal, reachable(s3, metal) as endpoint:
        open_shop(metal)
        for pod in PODS:
            metal.exec(pod, "wget", "-qO-", f"http://127.0.0.1:8080/cgi-bin/keep?apples-of-{pod}")
            metal.moorings("volume", "backup", f"data-{pod}", "--to", "s3://bucket/shop", "--endpoint", endpoint.url)
        before = orders(metal)
    assert before == {pod: f"apples-of-{pod}\n" for pod in PODS}
    (saved,) = (tmp_path / "config/moorings/backup-passwords").iterdir()
    password = saved.rename(tmp_path / "password")

    gce = make_lab("lab: {nodes: [{count: 2}]}", like="gce")
    with reachable(s3, gce) as endpoint:
        source = ("--from", "s3://bucket/shop", "--endpoint", endpoint.url, "--password-file", str(password))
        for backup in json.loads(gce.moorings("volume", "backups", *source, "-o", "json").stdout)["backups"]:
            gce.moorings("volume", "restore", backup["id"][:8], timeout=200)
        open_shop(gce)
        assert orders(gce) == before
        assert {volume["spec"]["csi"]["driver"] for volume in gce.get("pv")["items"]} == {"gce.csi.moorings.dev"}
        print(gce.moorings("volume", "backup", "data-orders-0", timeout=200).stderr)
