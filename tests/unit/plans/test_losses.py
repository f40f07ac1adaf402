"""Each section of the cluster file says what its change takes away, in a command's forecast and in the cluster's dry run."""

import pytest
from tests.unit.swaps.world import swap_world

from moorings_core.client.resources import BACKEND_SWAPS, CUSTOM_RESOURCE_DEFINITIONS, EVENTS
from moorings_core.clusters.apply.setting_losses import restart_losses, setting_losses
from moorings_core.config import load_text
from moorings_core.config.diff import changed_fields
from moorings_core.kubernetes.api.apiextensions.own_definitions import upgrade_definitions
from moorings_core.ports import dns
from moorings_core.ports.losses import Waiver
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_core.swaps.swap_planning import plan_swap
from moorings_testing import pod, service

NETWORKING = "networking.k8s.io/v1"
TO_SHOP = {"defaultBackend": {"service": {"name": "shop", "port": {"number": 80}}}}
OBJECTS = [
    service("shop", type="LoadBalancer") | {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.7"}]}}},
    service("inside"),
    {"apiVersion": "v1", "kind": "Service"} | dns.service("10.96.0.0/16"),
    pod("coredns", "kube-system", labels={"k8s-app": "kube-dns"}, ready=True, ip="10.64.0.2"),
    {"apiVersion": NETWORKING, "kind": "NetworkPolicy", "metadata": {"name": "deny"}, "spec": {"podSelector": {}}},
    {"apiVersion": NETWORKING, "kind": "Ingress", "metadata": {"name": "front"}, "spec": TO_SHOP},
]
WAY_OUT = "the way out of the cluster for the pods of n1 and n2"
METAL = "cloud: {backend: metal, parameters: {pools: [{name: a, addresses: [192.0.2.0/28]}]}}"


@pytest.mark.parametrize(
    ("text", "port", "backend", "losses"),
    [
        ("", "network", "routed", []),
        ("network: {backend: wireguard}", "network", "vxlan", ["the encryption of pod traffic between n1 and n2"]),
        ("", "network", "external", ["the enforcement of the policies default/deny", WAY_OUT]),
        (METAL, "cloud", "none", ["the addresses of default/shop (192.0.2.7)"]),
        ("gateway: {backend: haproxy}", "gateway", "none", ["the addresses and routes of default/front (Ingress)"]),
        ("services: {dns: {hosts: {db.example: [192.0.2.9]}}}", "dns", "external", ["the DNS entries for db.example"]),
    ],
)
async def test_a_swap_names_its_losses_and_its_dry_run_leaves_nothing(text, port, backend, losses):
    async with swap_world(text) as world:
        await world.api.create(*OBJECTS)
        for checked in (False, True):
            step = await plan_swap(world.client, {"port": port, "backend": backend}, text, checked=checked)
            assert [str(loss).partition(";")[0] for loss in step.losses] == losses
            assert not step.obstacles
        assert not (await world.client.list(BACKEND_SWAPS)).items
        assert not (await world.client.list(EVENTS)).items


async def test_the_cluster_itself_refuses_to_drop_routes_that_pods_need():
    text = "network: {backend: underlay, parameters: {outside: true}}\ncloud: {backend: gce}"
    spec = {"port": "cloud", "backend": "none"}
    async with swap_world(text) as world:
        assert len((await plan_swap(world.client, spec, text, checked=True)).obstacles) == 1
        with pytest.raises(SwapRefused, match=r"the routes to the pods of n1 and n2.*--allow-stranding"):
            await run_swap(world.client, spec)
        assert (await run_swap(world.client, spec | {"options": {"allowStranding": True}}))["phase"] == "Completed"


@pytest.mark.parametrize(
    ("old", "new", "loss"),
    [
        ("", "encryption: {resources: [configmaps]}", "the encryption at rest of secrets"),
        ("backups: {to: /backups}", "", "scheduled backups of the store"),
        ("backups: {to: /backups}", "backups: {to: /backups, keep: 2}", "the backups beyond the new limit"),
        ("", "audit: {enabled: false}", "the audit log"),
        ("", "run: [api, controllers]", "the servers' scheduler"),
        ("", "run: [controllers]", "the servers' scheduler"),
        ("certificateNames: [api.example]", "", "the API's certificate for api.example"),
        ("oidc: [{issuer: 'https://id.example', clientID: a}]", "", "logins through https://id.example"),
        ("", "podSecurity: {enforce: restricted}", "the replacements of default/pod;"),
        ("", "podSecurity: {enforce: privileged}", "the Pod Security level baseline in the namespaces default"),
    ],
)
async def test_a_setting_names_its_loss(api, old, new, loss):
    await api.create(pod())
    stored = load_text(f"server: {{{old}}}")
    wanted = load_text(f"server: {{{new}}}")
    (change,) = changed_fields(stored, wanted)
    (found,) = await setting_losses(api.client, change, stored, wanted)
    assert str(found).startswith(loss)


def test_a_store_in_memory_guards_the_restart_of_its_server():
    assert not restart_losses(load_text(""))
    assert [loss.waiver for loss in restart_losses(load_text("server: {store: {backend: memory}}"))] == [Waiver.ALLOW_DATA_LOSS]


async def test_the_definition_of_an_earlier_release_gains_the_new_fields_and_never_loses_them(api):
    def status_fields(definition):
        return definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"]["properties"]

    ((_, old),) = backend_swap_crd.objects()
    ((_, new),) = backend_swap_crd.objects()
    del status_fields(old)["losses"]
    await api.create(old)
    for definition in (new, old):
        await upgrade_definitions(api.client, [definition])
        assert "losses" in status_fields(await api.client.get(CUSTOM_RESOURCE_DEFINITIONS, "backendswaps.moorings.dev"))


def test_the_password_in_a_url_is_not_shown():
    wanted = load_text("server: {store: {backend: etcd, parameters: {endpoints: ['http://u:p@ss@127.0.0.1:1']}}}")
    assert changed_fields(load_text(""), wanted)[-1].values == "nothing -> [http://u:...@127.0.0.1:1]"


async def test_reading_alone_refuses_a_store_in_memory(api):
    step = await plan_swap(api.client, {"port": "store", "backend": "memory"}, "", checked=False)
    assert "loses all data" in step.obstacles[0]


async def test_the_plan_of_an_external_proxy_says_what_it_can_not_verify(api):
    step = await plan_swap(api.client, {"port": "services", "backend": "none"}, "", checked=False)
    assert step.notes[0].startswith("kube-proxy or its replacement has to run")
