"""The survey of a cluster, and the metrics that a server makes of it."""

import re
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from moorings_core.base import release
from moorings_core.base.monitoring.health_topics import Topic
from moorings_core.client.problem_reports import write_node_condition
from moorings_core.client.resources import API_SERVICES, CONFIG_MAPS, EVENTS, NODES, PERSISTENT_VOLUME_CLAIMS, VOLUME_MOVES
from moorings_core.health.driver_findings import PROVISIONER
from moorings_core.health.exporter import HealthExporter
from moorings_core.health.survey import ServerFacts, survey
from moorings_core.health.swap_findings import rolled_back_swaps
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.ports.objects import uid_of
from moorings_core.ports.timestamps import stamp
from moorings_core.volumes.api import volume_move_crd
from moorings_core.volumes.volume_moves import SWAP
from moorings_testing import node

ROOT = Path(__file__).parents[3]


def facts():
    return ServerFacts("192.0.2.1", "[+]ping ok", {}, time.time())


@pytest.fixture
async def exporter(api):
    """This API has neither swaps, moves nor backups."""
    await api.client.create(CONFIG_MAPS, {"metadata": {"name": "moorings", "namespace": "kube-system"}, "data": {"cluster.yaml": "{}"}})
    await api.create(node("n1"))
    return HealthExporter(api.client, facts)


def samples(exporter):
    return {sample.labels.get("topic", "known"): sample.value for family in exporter.collect() for sample in family.samples}


async def test_problems_are_counted_under_fixed_labels(api, exporter):
    healthy = dict.fromkeys(Topic, 0) | {"known": 1}
    await exporter.refresh()
    assert samples(exporter) == healthy
    await write_node_condition(api.client, "n1", {"bgp": "down", "certificates": "soon", "made up": "a", "invented": "b"})
    await exporter.refresh()
    assert samples(exporter) == healthy | {"bgp": 1, "certificates": 1, "components": 2}


@pytest.mark.parametrize(("file", "count"), [("{}", 1), ("lab: {}", 0)])
async def test_only_a_lab_needs_no_backups(api, exporter, file, count):
    await api.client.patch(CONFIG_MAPS, "moorings", "kube-system", {"data": {"cluster.yaml": file}})
    unscheduled = HealthExporter(api.client, lambda: ServerFacts("192.0.2.1", "[+]ping ok", {}, None))
    await unscheduled.refresh()
    assert samples(unscheduled)["no backups"] == count


async def test_an_unreadable_stored_file_hides_no_other_problem_and_an_error_counts_once(api, exporter):
    await api.client.patch(CONFIG_MAPS, "moorings", "kube-system", {"data": {"cluster.yaml": "network: ["}})
    await api.client.patch(NODES, "n1", "", {"metadata": {"annotations": {"moorings.dev/network-error": "no route"}}})
    await write_node_condition(api.client, "n1", {"network": "no route"})
    await exporter.refresh()
    assert {topic: count for topic, count in samples(exporter).items() if count} == {"known": 1, "cluster file": 1, "components": 1}


async def test_a_lab_is_not_sent_to_the_journal(api, exporter):
    await api.client.patch(CONFIG_MAPS, "moorings", "kube-system", {"data": {"cluster.yaml": "lab: {}"}})
    await write_node_condition(api.client, "n1", {"bgp": "down"})
    assert [finding.advice for finding in await survey(api.client, facts()) if finding.is_error] == ["moorings logs n1"]


async def test_an_unavailable_api_service_is_a_problem(api, exporter):
    spec = {"group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 1, "versionPriority": 1}
    service = {"service": {"namespace": "default", "name": "gone"}}
    await api.client.create(API_SERVICES, {"metadata": {"name": "v1beta1.metrics.k8s.io"}, "spec": spec | service})
    status = {"conditions": [{"type": "Available", "status": "False", "message": "no Service"}]}
    await api.client.patch(API_SERVICES, "v1beta1.metrics.k8s.io", "", {"status": status}, subresource="status")
    await exporter.refresh()
    assert samples(exporter)["components"] == 1


@pytest.mark.parametrize(("phases", "count"), [(["Completed", "RolledBack", "Refused"], 1), (["RolledBack", "Completed"], 0)])
def test_a_rollback_is_mentioned_until_the_next_swap(phases, count):
    statuses = [{"phase": phase, "position": position} for position, phase in enumerate(phases)]
    swaps = [{"metadata": {"name": "a"}, "spec": {"port": "network"}, "status": status} for status in statuses]
    assert [finding.verdict for finding in rolled_back_swaps(SimpleNamespace(swaps=swaps))] == ["ok"] * count


@pytest.mark.parametrize(("code", "count"), [("RESOURCE_EXHAUSTED", 1), ("INVALID_ARGUMENT", 0)])
async def test_a_drivers_failure_counts_while_its_claim_waits_unless_the_claim_is_wrong(api, exporter, code, count):
    metadata = {"name": "data", "namespace": "default", "annotations": {PROVISIONER: "disks"}}
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = await api.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": metadata, "spec": spec})
    event = {"type": "Warning", "reason": "ProvisioningFailed", "message": f"failed: {CsiError('CreateVolume', code, 'no')}"}
    await api.client.create(EVENTS, {"metadata": metadata, "involvedObject": {"namespace": "default", "uid": uid_of(claim)}, **event})
    await exporter.refresh()
    assert samples(exporter)["storage"] == count
    await api.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", {"spec": {"volumeName": "disk"}})
    await exporter.refresh()
    assert samples(exporter)["storage"] == 0


async def test_health_is_unknown_before_the_first_survey_and_after_a_failed_one(api, exporter):
    assert samples(exporter) == {"known": 0}
    await exporter.refresh()
    await api.client.delete(CONFIG_MAPS, "moorings", "kube-system")
    await exporter.refresh()
    assert samples(exporter) == {"known": 0}


@pytest.mark.parametrize(("version", "count"), [("0.4.0", 1), (release.VERSION, 0)], ids=["old", "current"])
async def test_an_agent_that_is_too_old_needs_attention(api, exporter, version, count):
    status = {"nodeInfo": {"kubeletVersion": f"v1.37.2+moorings.{version}"}}
    await api.client.patch(NODES, "n1", "", {"status": status}, subresource="status")
    await exporter.refresh()
    assert samples(exporter)["nodes"] == count


async def test_only_the_last_move_of_a_claim_counts(api, exporter):
    async def problems_after(name, phase, labels):
        kind = {"apiVersion": VOLUME_MOVES.api_version, "kind": VOLUME_MOVES.kind}
        metadata = {"name": name, "labels": labels}
        await api.create(kind | {"metadata": metadata, "spec": {"claimName": "data"}, "status": {"phase": phase, "message": "full"}})
        return [finding.text for finding in await survey(api.client, facts()) if finding.is_error]

    await api.create(*(definition for _, definition in volume_move_crd.objects()))
    assert await problems_after("c", "Failed", {}) == ["the move of default/data has failed: full"]
    assert await problems_after("b", "Completed", {}) == []
    assert await problems_after("a", "Failed", {SWAP: "uid"}) == []


@pytest.mark.parametrize(("seconds", "count"), [(0, 0), (150, 1)])
async def test_a_swaps_move_whose_pods_stay_down_is_a_problem(api, exporter, seconds, count):
    await api.create(*(definition for _, definition in volume_move_crd.objects()))
    status = {"phase": "Resuming", "switchTime": stamp(datetime.now(UTC) - timedelta(seconds=seconds))}
    kind = {"apiVersion": VOLUME_MOVES.api_version, "kind": VOLUME_MOVES.kind}
    await api.create(kind | {"metadata": {"name": "a", "labels": {SWAP: "uid"}}, "spec": {"claimName": "data"}, "status": status})
    await exporter.refresh()
    assert samples(exporter)["moves"] == count


def test_alerts_cover_the_topics_and_link_to_their_sections():
    text = (ROOT / "deploy/chart/monitoring/alerts.yaml").read_text()
    alerted = {topic for choice in re.findall(r'topic=~?"(.*?)"', text) for topic in choice.split("|")}
    assert alerted == set(Topic) - {Topic.CORDONS, Topic.NO_BACKUPS}
    for rule in yaml.safe_load(text)["groups"][0]["rules"]:
        page, anchor = rule["annotations"]["runbook_url"].split("#")
        assert f"\n### {anchor}\n" in (ROOT / page).read_text().lower()
