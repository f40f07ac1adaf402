"""CronJobs: when schedules come due, and the Jobs created then."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.client.resources import CRON_JOBS, JOBS
from moorings_core.kubernetes.controllers.cron_schedule import Schedule
from moorings_core.kubernetes.controllers.cronjob import SCHEDULED, CronJobController

from .simulator import START, Api, World, stamp


def at(text):
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "zone", "after", "expected"),
    [
        ("*/15 * * * *", "", "2030-01-01T00:00", ["2030-01-01T00:15", "2030-01-01T00:30"]),
        ("0 9-17/4 * * mon-fri", "", "2030-01-04T17:00", ["2030-01-07T09:00", "2030-01-07T13:00"]),
        ("0 0 13 * fri", "", "2030-01-01T00:00", ["2030-01-04T00:00", "2030-01-11T00:00", "2030-01-13T00:00"]),
        ("0 0 29 2 *", "", "2030-01-01T00:00", ["2032-02-29T00:00"]),
        ("0 0 30 2 *", "", "2030-01-01T00:00", [None]),
        ("@hourly", "", "2030-01-01T00:00", ["2030-01-01T01:00"]),
        ("@every 1h30m", "", "2030-01-01T00:00", ["2030-01-01T01:30"]),
        ("0 9 * * *", "Asia/Kolkata", "2030-01-01T00:00", ["2030-01-01T03:30"]),
        # In Berlin two o'clock is left out on 31 March, and comes twice on 27 October.
        ("30 2 * * *", "Europe/Berlin", "2030-03-30T12:00", ["2030-04-01T00:30"]),
        ("30 2 * * *", "Europe/Berlin", "2030-10-26T12:00", ["2030-10-27T00:30", "2030-10-27T01:30", "2030-10-28T01:30"]),
    ],
)
def test_the_next_times_of_a_schedule(text, zone, after, expected):
    schedule, when, found = Schedule.parse(text, zone), at(after), []
    for _ in expected:
        when = schedule.after(when)
        found.append(when)
    assert found == [None if text is None else at(text) for text in expected]


@given(st.integers(0, 60 * 24 * 40), st.sampled_from(["*/7 * * * *", "5 3 * * *", "0 0 * * mon", "@every 50m"]))
def test_the_latest_of_many_is_found_without_counting_them(minutes, text):
    schedule, now = Schedule.parse(text), START + timedelta(minutes=minutes, seconds=5)
    latest, when = None, START
    while (when := schedule.after(when)) is not None and when <= now:
        latest = when
    assert schedule.latest(START, now)[0] == latest


def cron(**spec):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"template": {"spec": {"restartPolicy": "Never"}}}}
    base = {"schedule": "*/5 * * * *", "concurrencyPolicy": "Allow", "jobTemplate": template}
    return {"metadata": {"name": "c", "namespace": "d"}, "spec": base | spec}


def world():
    api = Api()
    return api, World(api, [CronJobController()])


def end(api, job, kind="Complete"):
    condition = {"type": kind, "status": "True"}
    status = {"conditions": [condition], "startTime": stamp(api.now), "completionTime": stamp(api.now)}
    api.update(JOBS, {**job, "status": status}, "status")


def jobs(api):
    return sorted(job["metadata"]["name"] for job in api.all(JOBS))


async def test_a_cronjob_creates_a_job_at_each_time():
    api, sim = world()
    api.create(CRON_JOBS, cron(timeZone="Europe/Berlin"))
    await sim.pass_time(299)
    assert not api.all(JOBS)
    await sim.pass_time(2)
    (job,) = api.all(JOBS)
    minute = int(START.timestamp()) // 60 + 5
    assert job["metadata"]["name"] == f"c-{minute}" and job["metadata"]["labels"] == {"a": "b"}
    assert job["metadata"]["annotations"] == {SCHEDULED: "2030-01-01T01:05:00+01:00"}
    status = api.read(CRON_JOBS, "c", "d")["status"]
    assert status["lastScheduleTime"] == "2030-01-01T00:05:00Z"
    assert [reference["uid"] for reference in status["active"]] == [job["metadata"]["uid"]]
    end(api, job)
    await sim.settle()
    status = api.read(CRON_JOBS, "c", "d")["status"]
    assert "active" not in status and status["lastSuccessfulTime"] == stamp(api.now)
    await sim.pass_time(300)
    assert jobs(api) == [f"c-{minute}", f"c-{minute + 5}"]


async def test_only_the_last_missed_schedule_time_is_started_once():
    api, sim = world()
    api.create(CRON_JOBS, cron())
    api.now += timedelta(days=3, seconds=1)
    for _ in range(3):
        sim.restart()
        await sim.settle()
    assert jobs(api) == [f"c-{int(START.timestamp()) // 60 + 3 * 24 * 60}"]


async def test_starting_deadline_seconds_skips_old_times():
    api, sim = world()
    api.create(CRON_JOBS, cron(schedule="0 * * * *", startingDeadlineSeconds=60))
    api.now += timedelta(minutes=62)
    await sim.settle()
    assert not api.all(JOBS)
    await sim.pass_time(58 * 60 + 1)
    assert len(api.all(JOBS)) == 1


@pytest.mark.parametrize(("policy", "left"), [("Allow", 2), ("Forbid", 1), ("Replace", 1)])
async def test_concurrency_policy_handles_a_running_job(policy, left):
    api, sim = world()
    api.create(CRON_JOBS, cron(concurrencyPolicy=policy))
    await sim.pass_time(301)
    first = jobs(api)
    await sim.pass_time(300)
    assert len(api.all(JOBS)) == left and (first[0] in jobs(api)) is (policy != "Replace")


@pytest.mark.parametrize(("by", "told"), [("user", ["MissingJob"]), ("policy", [])])
async def test_a_job_deleted_by_others_is_reported_missing(by, told):
    api, sim = world()
    api.create(CRON_JOBS, cron(concurrencyPolicy="Forbid" if by == "user" else "Replace"))
    await sim.pass_time(301)
    (job,) = api.all(JOBS)
    if by == "user":
        api.delete(JOBS, job["metadata"]["name"], "d")
        await sim.settle()
        assert "active" not in api.read(CRON_JOBS, "c", "d")["status"]
    await sim.pass_time(300)
    (after,) = api.all(JOBS)
    assert after["metadata"]["name"] != job["metadata"]["name"]
    assert [reason for _, reason, _ in sim.recorder.told if reason == "MissingJob"] == told


async def test_old_jobs_go_and_a_suspended_schedule_makes_none():
    api, sim = world()
    api.create(CRON_JOBS, cron(successfulJobsHistoryLimit=2, failedJobsHistoryLimit=1))
    for kind in ("Complete", "Failed", "Complete", "Failed", "Complete"):
        await sim.pass_time(301)
        newest = max(api.all(JOBS), key=lambda job: job["metadata"]["name"])
        end(api, newest, kind)
    await sim.settle()
    kinds = sorted(job["status"]["conditions"][0]["type"] for job in api.all(JOBS))
    assert kinds == ["Complete", "Complete", "Failed"]
    current = api.read(CRON_JOBS, "c", "d")
    api.update(CRON_JOBS, {**current, "spec": {**current["spec"], "suspend": True}})
    await sim.pass_time(3600)
    assert len(api.all(JOBS)) == 3


async def test_an_active_job_that_is_deleted_leaves_the_list_and_others_start():
    api = Api()
    sim = World(api, [CronJobController()])
    api.create(CRON_JOBS, cron(concurrencyPolicy="Forbid"))
    await sim.settle()
    await sim.pass_time(301)
    (first,) = api.all(JOBS)
    assert [reference["name"] for reference in api.read(CRON_JOBS, "c", "d")["status"]["active"]] == [first["metadata"]["name"]]
    api.delete(JOBS, first["metadata"]["name"], "d")
    await sim.settle()
    assert "active" not in api.read(CRON_JOBS, "c", "d")["status"]
    assert ("Normal", "MissingJob", f"Active job went missing: {first['metadata']['name']}") in sim.recorder.told
    await sim.pass_time(300)
    assert len(api.all(JOBS)) == 1


async def test_replaced_and_finished_jobs_are_not_missed():
    api = Api()
    sim = World(api, [CronJobController()])
    api.create(CRON_JOBS, cron(concurrencyPolicy="Replace"))
    await sim.settle()
    for _ in range(3):
        await sim.pass_time(301)
    assert not {"MissingJob", "UnexpectedJob"} & {reason for _, reason, _ in sim.recorder.told}


async def test_a_job_that_the_cache_does_not_show_yet_stays_in_the_list():
    api = Api()
    sim = World(api, [CronJobController()])
    api.create(CRON_JOBS, cron())
    await sim.settle()
    await sim.pass_time(301)
    (job,) = api.all(JOBS)
    sim.restart()
    sim.caches[JOBS].observe(job, None)  # as of a list that is older than that of CronJobs
    await sim.settle()
    assert len(api.read(CRON_JOBS, "c", "d")["status"]["active"]) == 1
    assert "MissingJob" not in {reason for _, reason, _ in sim.recorder.told}
