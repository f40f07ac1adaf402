"""`moorings upgrade plan` names the required actions that concern a cluster, and no others."""

import pytest

from moorings_core.base.component_helpers.volume_marks import MOVED_FROM
from moorings_core.base.release import VERSION
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.clusters.upgrades.upgrade_actions import Usage, required_actions
from moorings_core.clusters.upgrades.upgrade_plan import upgrade_plan
from moorings_core.config import cluster_map, load_text
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_testing import node, service

PLAIN = "network: {backend: routed}\n"


def actions(running, text=PLAIN, store="sqlite", **usage):
    found = list(required_actions(running, Usage(load_text(text), store, **usage)))
    assert not any(finding.advice for finding in found), "advice would block `cluster upgrade` for good"
    return [finding.text for finding in found]


@pytest.mark.parametrize(
    ("cluster", "words"),
    [
        ({"store": "etcd"}, "manual backups"),
        ({"moved_volumes": ["shop/data"]}, "O_DIRECT writes: shop/data"),
        ({"text": "network: {backend: vxlan}"}, "UDP 8472"),
        ({"text": "network: {backend: vxlan, parameters: {port: 4789}}"}, "UDP 4789"),
        ({"text": PLAIN + "cloud: {backend: gce}"}, "moorings cloud permissions gce"),
        ({"text": PLAIN + "storage: [{name: disks, backend: aws}]"}, "moorings cloud permissions aws"),
        ({"text": PLAIN + "services: {backend: ipvs}"}, "nftables first"),
        ({"cluster_policies": ["deny"]}, "upgrade servers first: deny"),
        ({"ingresses": ["shop/web"]}, "consent: shop/web"),
        ({"restricted_services": ["shop/web"]}, "not served: shop/web"),
        ({"egress_namespaces": ["shop"]}, "UDP 7949"),
        ({"backup_repositories": ["shop/default"]}, "may be corrupt: shop/default"),
        ({"backup_schedules": ["shop/nightly"]}, "`live`: shop/nightly"),
        ({"idle_autoscalers": ["shop/web"]}, "begin to scale: shop/web"),
        ({"is_lab": True, "text": "network: {backend: vxlan}"}, "lab.egress: closed"),
    ],
)
def test_each_use_adds_its_action(cluster, words):
    (for_all,) = actions({"0.2.0"})
    (added,) = set(actions({"0.2.0"}, **cluster)) - {for_all}
    assert words in added


def test_the_earliest_running_release_decides():
    assert actions({"0.3.0", VERSION}, store="etcd") == []
    assert actions({"0.2.0", VERSION}) == actions({"0.2.0"})
    assert set(actions({"0.1.0", "0.3.0"})) > set(actions({"0.2.0"}))


async def test_the_plan_reads_what_the_cluster_uses(api, tmp_path):
    stored = {"metadata": {"name": cluster_map.NAME, "namespace": cluster_map.NAMESPACE}, "data": {cluster_map.FILE: PLAIN}}
    await api.client.create(CONFIG_MAPS, stored)
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    moved = {"name": "data", "namespace": "default", "annotations": {MOVED_FROM: "former"}}
    await api.create(
        node("old"),
        service("open"),
        service("office", type="LoadBalancer", loadBalancerSourceRanges=["192.0.2.0/24"]),
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": moved, "spec": claim},
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "annotations": {EGRESS_ADDRESSES: "192.0.2.7"}}},
    )
    status = {"nodeInfo": {"kubeletVersion": "v1.37.2+moorings.0.2.0"}}
    await api.client.patch(NODES, "old", "", {"status": status}, subresource="status")
    found = [finding.text for finding in await upgrade_plan(tmp_path, api.client) if finding.area == "actions"]
    assert [text.split()[-1] for text in found] == ["default/data", "name", "default/office", "shop"]
