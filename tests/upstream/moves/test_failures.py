"""Moves under upstream's Kubernetes whose controller, mover or node dies."""

import asyncio
import itertools
import json
from contextlib import suppress

import pytest
import yaml

from moorings_core.base.supervise import until as unless
from moorings_core.client import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.ports.errors import NotFound
from moorings_core.processes.standalone.moves import run_controllers
from moorings_core.volumes.controllers.moves.start import is_over
from moorings_core.volumes.controllers.moves.upstream.movers import MoverImage
from moorings_core.volumes.controllers.moves.upstream.switch import Recreating
from moorings_testing import until
from tests.upstream.deploy.images import CHART

from . import writers
from .writers import Writer

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3000)]
IMAGE = MoverImage(f"localhost/moorings:{yaml.safe_load((CHART / 'Chart.yaml').read_text())['appVersion']}")


class Dying(HttpClient):
    """The controller's client. Its process ends after a number of writes, in the middle of a batch if need be."""

    def __init__(self, lab, writes):
        super().__init__(kubeconfig.load(lab.kubeconfig))
        self.left, self.ended = writes, asyncio.Event()

    async def commit(self, writes):
        answers = []
        for write in writes:
            if self.left == 0:
                self.ended.set()
                await asyncio.Event().wait()
            answers += await super().commit([write])
            self.left -= write.resource.plural != "events" and not isinstance(answers[-1], Exception)
        return answers


async def lead(lab, namespace, writes):
    """Run a controller until it has done some writes, or the move has ended; return whether it has."""
    client = Dying(lab, writes)

    async def has_ended():
        with suppress(NotFound):
            return is_over(await client.get(VOLUME_MOVES, "move", namespace))
        return True

    controller = asyncio.create_task(run_controllers(client, Recreating(IMAGE)))
    try:
        await unless(client.ended, until(has_ended, "the move has ended", timeout=240))
        for volume in (await client.list(PERSISTENT_VOLUMES)).items:
            if volume["metadata"].get("annotations", {}).get("storage.moorings.dev/move-role") in ("outgoing", "incoming"):
                assert volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
                assert volume["spec"]["claimRef"]["uid"]
        return await has_ended()
    finally:
        controller.cancel()
        await asyncio.gather(controller, return_exceptions=True)
        await client.close()


@pytest.fixture
def without_controller(lab):
    lab.scale_controller(0)
    yield
    lab.scale_controller(1)


@pytest.fixture
def database(lab, namespace):
    manifest = writers.stateful_set(namespace, "db", persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"})
    return Writer(lab, namespace, "db", manifest)


def create_move(lab, namespace, storage_class):
    lab.kubectl("delete", "volumemove", "move", "-n", namespace, "--ignore-not-found")
    spec = {"claimName": "data-db-0", "storageClassName": storage_class, "updateTemplate": True, "keepSeconds": 0}
    lab.apply(
        json.dumps({"apiVersion": VOLUME_MOVES.api_version, "kind": "VolumeMove", "metadata": {"name": "move"}, "spec": spec}), namespace
    )


def class_of_database(lab, namespace):
    return lab.volume_of("data-db-0", namespace)["spec"]["storageClassName"]


def test_a_controller_that_dies_after_each_write_completes_a_move(lab, namespace, database, without_controller):
    create_move(lab, namespace, "image")
    lives = next(life for life in itertools.count(1) if asyncio.run(lead(lab, namespace, 1)))
    assert lives > 30
    database.require_all_data()
    assert (class_of_database(lab, namespace), len(database.outside("starts"))) == ("image", 2)
    assert lab.get("statefulset", "db", "-n", namespace)["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] == "image"
    assert lab.leftovers(namespace) == []


def test_a_move_is_cancelled_after_any_write(lab, namespace, database, without_controller):
    outcomes = set()
    for writes in itertools.count(1):
        before = class_of_database(lab, namespace)
        create_move(lab, namespace, {"image": "local-path", "local-path": "image"}[before])
        is_complete = asyncio.run(lead(lab, namespace, writes))
        lab.delete("volumemove", "move", namespace=namespace, wait=False)
        assert asyncio.run(lead(lab, namespace, -1))
        database.require_all_data()
        assert lab.get("statefulset", "db", "-n", namespace)
        assert lab.volume_of("data-db-0", namespace)["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
        lab.wait_for("nothing to be left", lambda: not lab.leftovers(namespace), 60)
        outcomes.add(class_of_database(lab, namespace) == before)
        if is_complete:
            break
    assert outcomes == {True, False}


def status(lab, namespace):
    return lab.get("volumemove", "move", "-n", namespace).get("status", {})


def hold_slowly(lab, namespace):
    """Return a writer once its move has begun to stop it, which takes some seconds."""
    manifest = writers.stateful_set(namespace, "db")
    manifest["spec"]["template"]["spec"]["containers"][0]["lifecycle"] = {"preStop": {"exec": {"command": ["sleep", "6"]}}}
    database = Writer(lab, namespace, "db", manifest)
    create_move(lab, namespace, "image")
    lab.wait_for("the hold", lambda: status(lab, namespace).get("sender", {}).get("stopAttempt"), 120)
    return database


def require_completion(lab, namespace, database, after_power_cut=False):
    lab.wait_for("the move to complete", lambda: status(lab, namespace)["phase"] == "Completed", 400)
    assert status(lab, namespace)["attempt"] > 1
    database.require_all_data(after_power_cut)
    assert class_of_database(lab, namespace) == "image"


@pytest.mark.parametrize("victim", ["chart [m]over", "volumes[.]copier"], ids=["mover", "copier"])
def test_a_mover_dies_while_the_pods_are_held(lab, namespace, victim):
    database = hold_slowly(lab, namespace)
    [pid] = lab.node("node-2", "pgrep", "-f", victim).split()
    lab.node("node-2", "kill", "-KILL", pid)
    require_completion(lab, namespace, database)


def test_the_node_loses_power_while_the_pods_are_held(lab, namespace):
    database = hold_slowly(lab, namespace)
    lab.moorings("node", "poweroff", "node-2")
    lab.wait_for("the hold to end", lambda: status(lab, namespace)["phase"] == "Copying", 180)
    lab.moorings("node", "start", "node-2", timeout=300)
    require_completion(lab, namespace, database, after_power_cut=True)


def test_a_namespace_that_is_deleted_during_the_switch_goes(lab, without_controller):
    lab.create_namespace("ending")
    Writer(lab, "ending", "db", writers.stateful_set("ending", "db"))
    create_move(lab, "ending", "image")
    while "claim" not in status(lab, "ending"):
        asyncio.run(lead(lab, "ending", 1))
    lab.delete("namespace", "ending", wait=False)
    lab.wait_for("the deletion", lambda: "deletionTimestamp" in lab.get("volumemove", "move", "-n", "ending")["metadata"], 90)
    assert asyncio.run(lead(lab, "ending", -1))
    lab.kubectl("wait", "--for=delete", "namespace/ending", "--timeout=80s")
    assert lab.leftovers("default") == []
