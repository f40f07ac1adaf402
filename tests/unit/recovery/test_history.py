"""A restore is planned against what the cluster had become after its backup."""

import json

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import ROLE_BINDINGS, SERVICE_ACCOUNTS
from moorings_core.clusters.access import objects
from moorings_core.clusters.access.revocations import REVOKED, revoked_accounts
from moorings_core.clusters.lifecycle.node_trust import is_mutual
from moorings_core.clusters.recovery import last_known
from moorings_core.clusters.recovery.history import History
from moorings_core.clusters.recovery.last_known import LastKnown
from moorings_core.clusters.recovery.rewrite import rewrite
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.ports.losses import Waiver

from .backups import METAL, archive_of, bound, named
from .test_rewrite import ALL_LOST, MIXED, names, obstacles

EARLIER = "2020-01-01T00:00:00Z"
LATER = "2100-01-01T00:00:00Z"
HOSTPATH = METAL + "storage: [{name: local, backend: hostpath, default: true}]\n"


def known(text=METAL, time=LATER, kept=None, revoked=()):
    return History({"a": LastKnown(time, text, kept or {}, revoked)})


def notes(result):
    return {step.change: list(step.notes) for step in result.steps if step.subject == "cluster file"}


@pytest.mark.parametrize(("backed_up", "history"), [(HOSTPATH, History()), (METAL, known(HOSTPATH)), (HOSTPATH, known(METAL, EARLIER))])
async def test_a_driver_that_survivors_may_have_volumes_of_is_not_dropped(tmp_path, backed_up, history):
    async def planned(fates, text=METAL, waivers=()):
        return await rewrite(await archive_of(tmp_path, *bound("data", "a"), text=backed_up), text, fates, waivers, history)

    assert "the storage entry {name: local, backend: hostpath}" in obstacles(await planned(MIXED))
    assert not obstacles(await planned(MIXED, HOSTPATH))
    assert not obstacles(await planned(MIXED, waivers=[Waiver.ALLOW_DATA_LOSS]))
    assert not obstacles(await planned(ALL_LOST))


async def test_the_driver_that_a_later_swap_was_leaving_keeps_running(tmp_path):
    archive = await archive_of(tmp_path, *bound("data", "a"))
    result = await rewrite(archive, HOSTPATH, MIXED, history=known(HOSTPATH, kept={"image": {}}))
    assert not obstacles(result)
    assert kept_drivers(archive.cluster_file) == {"image": {}}


async def test_the_plan_shows_how_the_file_differs_from_the_backups_and_from_the_last_known(tmp_path):
    def with_network(backend):
        return f"{METAL}network: {{backend: {backend}}}\n"

    result = await rewrite(await archive_of(tmp_path), with_network("routed"), MIXED, history=known(with_network("wireguard")))
    assert notes(result) == {
        "differs from the backup's": ["network.backend: vxlan -> routed"],
        f"differs from that of {LATER}, which a has kept": ["network.backend: wireguard -> routed"],
    }
    assert not notes(await rewrite(await archive_of(tmp_path), METAL, MIXED, history=known()))


def grant(holder):
    account = objects.account_for(holder, objects.Rights("edit", ("shop",)))
    account["metadata"] |= {"name": f"{holder}-1"}
    account["metadata"]["annotations"][objects.EXPIRES] = LATER
    return account | {"kind": "ServiceAccount"}, objects.binding_for(holder, f"{holder}-1", "edit", "shop")[1] | {"kind": "RoleBinding"}


async def test_revoked_grants_stay_revoked_and_the_others_are_listed(tmp_path):
    archive = await archive_of(tmp_path, *grant("ann"), *grant("bob"))
    result = await rewrite(archive, METAL, MIXED, history=known(time=EARLIER, revoked=["ann-1"]))
    assert (names(archive, SERVICE_ACCOUNTS), names(archive, ROLE_BINDINGS)) == (["bob-1"], ["moorings:access:bob-1"])
    assert revoked_accounts(archive.cluster_file) == ["ann-1"], "the nodes' records are replaced by this one"
    steps = {step.subject: step for step in result.steps}
    assert "access of ann" in steps
    assert steps["1 grant"].notes[0] == f"bob: edit in shop, until {LATER}"


async def test_a_later_ca_has_ended_all_grants(tmp_path):
    archive = await archive_of(tmp_path, *grant("ann"))
    result = await rewrite(archive, METAL, MIXED, history=History(strangers=["a"]))
    assert not archive.all(SERVICE_ACCOUNTS)
    assert "join a again" in [step.change for step in result.steps]


def test_a_node_fits_a_cluster_only_if_each_trusts_the_other():
    old, new = Authority.create("old"), Authority.create("new")
    both = old.cert_pem + new.cert_pem
    of_old, of_new = (authority.issue("system:node:a").cert_pem for authority in (old, new))
    assert is_mutual(old.cert_pem, old.cert_pem, of_old) and is_mutual(old.cert_pem, both, of_old) and is_mutual(both, both, of_new)
    assert not is_mutual(old.cert_pem, both, of_new)
    assert not is_mutual(both, new.cert_pem, of_new)
    assert not is_mutual(old.cert_pem, b"", b"")


def test_a_node_keeps_no_password_and_dates_only_what_is_new(tmp_path):
    file = tmp_path / last_known.FILE
    config_map = named("ConfigMap", "moorings", data={"cluster.yaml": "cloud: {parameters: {password: secret}}"})
    last_known.save(config_map, file)
    assert "secret" not in file.read_text()
    file.write_text(json.dumps(json.loads(file.read_text()) | {"time": EARLIER}))
    last_known.save(config_map, file)
    assert LastKnown.loads(file.read_text()).time == EARLIER
    config_map["metadata"]["annotations"] = {REVOKED: "ann-1"}
    last_known.save(config_map, file)
    assert LastKnown.loads(file.read_text()).time > EARLIER
