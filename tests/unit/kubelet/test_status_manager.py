"""The status manager: which statuses are sent to the API, and which of their fields."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from moorings_core.base import patience
from moorings_core.kubernetes.kubelet import status_manager
from moorings_core.kubernetes.kubelet.status_manager import StatusManager
from moorings_core.ports.errors import Conflict, NotFound, ServiceUnavailable

from .builders import pod

READY = {"type": "Ready", "status": "True"}
FOREIGN = {"type": "example.com/open", "status": "True"}


def status(phase="Running", *conditions, **fields):
    return {"phase": phase, "conditions": list(conditions), **fields}


class Api:
    """Takes patches; `answers` are raised first."""

    def __init__(self):
        self.patches, self.answers, self.arrived = [], [], asyncio.Event()
        self.revision, self.ready, self.asked = 10, True, 0

    async def is_ready(self):
        self.asked += 1
        return self.ready

    async def patch(self, resource, name, namespace, patch, *, type, subresource):
        assert (name, namespace, type, subresource) == ("p", "n", "strategic", "status")
        await asyncio.sleep(0)
        if self.answers:
            raise self.answers.pop(0)
        self.patches.append(patch["status"])
        self.arrived.set()
        self.revision += 1
        return self.pod(patch["status"])

    def pod(self, kept):
        """The pod as the API has it: conditions without what a patch says of them."""
        conditions = [{k: v for k, v in c.items() if v is not None} for c in kept["conditions"] if "$patch" not in c]
        found = pod(status={**kept, "conditions": conditions})
        return {**found, "metadata": {**found["metadata"], "resourceVersion": str(self.revision)}}

    async def next(self):
        await patience.wait_for(self.arrived.wait(), 5)
        self.arrived.clear()
        return self.patches[-1]


@pytest.fixture
def api():
    return Api()


@asynccontextmanager
async def running(api, known=None):
    known = {"u": pod()} if known is None else known
    writer = StatusManager(api, known.get, api.is_ready)
    task = asyncio.create_task(writer.run())
    try:
        yield writer
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def test_a_new_status_is_written_and_the_same_is_not(api):
    async with running(api) as writer:
        writer.want(pod(), status("Running", READY))
        await api.next()
        writer.want(pod(), status("Running", READY))
        writer.want(pod(), status("Succeeded", READY))
        assert (await api.next())["phase"] == "Succeeded"
    assert [p["phase"] for p in api.patches] == ["Running", "Succeeded"]


async def test_what_the_api_has_already_is_not_written_after_a_restart(api):
    known = pod(status=status("Running", READY, FOREIGN, startTime="then"))
    async with running(api, {"u": known}) as writer:
        writer.want(known, status("Running", READY))
        await writer.flush(known)
    assert api.patches == []


async def test_only_the_newest_of_many_wanted_is_written(api):
    async with running(api) as writer:
        for phase in ("Pending", "Running", "Failed"):
            writer.want(pod(), status(phase))
        assert (await api.next())["phase"] == "Failed"
    assert len(api.patches) == 1


async def test_only_own_conditions_are_sent_and_addresses_replace(api):
    async with running(api) as writer:
        writer.want(pod(), status("Running", READY, FOREIGN, podIPs=[{"ip": "10.0.0.1"}]))
        sent = await api.next()
    assert sent["conditions"] == [{"reason": None, "message": None, **READY}]
    assert sent["podIPs"] == [{"ip": "10.0.0.1"}, {"$patch": "replace"}]


async def test_a_failed_write_is_tried_again(api):
    api.answers = [ServiceUnavailable("down")]
    async with running(api) as writer:
        writer.want(pod(), status("Running"))
        assert (await api.next())["phase"] == "Running"


async def test_a_pod_that_is_gone_or_replaced_is_not_written_to(api):
    known = {"u": pod()}
    async with running(api, known) as writer:
        for answer in (NotFound("gone"), Conflict("another uid")):
            api.answers = [answer]
            known.clear()
            writer.want(pod(), status("Running", READY))
            await writer.flush(pod())
    assert api.patches == []


async def test_a_conflict_of_the_same_pod_is_no_success(api):
    api.answers = [Conflict("try again")]
    writer = StatusManager(api, {"u": pod()}.get, api.is_ready)
    writer.want(pod(), status("Running"))
    with pytest.raises(Conflict):
        await writer.flush(pod())


async def test_the_wanted_status_keeps_conditions_of_other_clients(api):
    known = {"u": pod()}
    async with running(api, known) as writer:
        writer.want(pod(), status("Running", READY, startTime="then"))
        known["u"] = pod(status=status("Pending", FOREIGN))
        found = writer.base(pod())["status"]
    assert (found["phase"], found["startTime"]) == ("Running", "then")
    assert found["conditions"] == [READY, FOREIGN]


async def test_a_final_phase_written_by_another_client_is_kept(api):
    known = {"u": pod(status=status("Failed", reason="Evicted"))}
    async with running(api, known) as writer:
        writer.want(pod(), status("Running"))
        found = writer.base(pod())["status"]
    assert (found["phase"], found["reason"]) == ("Failed", "Evicted")


async def test_a_status_that_another_client_changed_is_restored_once_when_the_node_is_ready(api, monkeypatch):
    """The node lifecycle controller calls the pods of a node unready that it can't reach: they are ready again when it can."""
    known = {}
    async with running(api, known) as writer:
        known["u"] = pod()
        writer.want(pod(), status("Running", READY))
        await api.next()
        known["u"] = api.pod(status("Running", READY))
        writer.restore(known["u"])
        api.revision += 1
        known["u"] = api.pod(status("Running", {**READY, "status": "False"}, FOREIGN))
        monkeypatch.setattr(status_manager, "RESTORE_SECONDS", 0.01)
        api.ready = False
        writer.restore(known["u"])
        async with patience.timeout(5):
            while api.asked < 2:
                await asyncio.sleep(0)
        assert len(api.patches) == 1
        api.ready = True
        assert (await api.next())["conditions"] == [{"reason": None, "message": None, **READY}]
        writer.restore(known["u"])  # the news of the write comes later than the write
        await writer.flush(known["u"])
    assert len(api.patches) == 2


async def test_a_final_phase_that_another_client_wrote_is_not_taken_back(api):
    known = {"u": pod()}
    async with running(api, known) as writer:
        writer.want(pod(), status("Running", READY))
        await api.next()
        api.revision += 1
        known["u"] = api.pod(status("Failed", {**READY, "status": "False"}))
        writer.restore(known["u"])
        await writer.flush(known["u"])
    assert len(api.patches) == 1


@pytest.mark.parametrize("overwritten", [False, True])
async def test_a_change_that_is_seen_before_the_answer_of_a_write_is_judged_after_it(api, monkeypatch, overwritten):
    known, patch = {"u": pod()}, api.patch

    async def patch_with_early_news(*args, **options):
        kept = await patch(*args, **options)
        if len(api.patches) == 2:
            api.revision += overwritten
            known["u"] = api.pod(status("Running", {**READY, "status": "False"})) if overwritten else kept
            writer.restore(known["u"])
            await asyncio.sleep(0.01)
        return kept

    monkeypatch.setattr(api, "patch", patch_with_early_news)
    async with running(api, known) as writer:
        for wanted in (status("Pending"), status("Running", READY)):
            writer.want(known["u"], wanted)
            await writer.flush(known["u"])
        if overwritten:
            async with patience.timeout(5):
                while len(api.patches) < 3:
                    await asyncio.sleep(0)
    assert (len(api.patches), api.asked) == ((3, 1) if overwritten else (2, 0))
