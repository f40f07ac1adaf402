"""`moorings cloud acceptance` deletes everything after a failed step, a signal, a kill or a failed deletion."""

import re
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.e2e.recovery.sites import PATIENCE
from tests.support.dry_runs import plan_of

from .trial_account import COMMAND, Account

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(1800)]
MADE_BY_SERVER = re.compile(r"(?i)healthChecks|target.?group|balancer|pvc-")


def test_a_failed_step_keeps_the_logs_and_later_steps_still_run(make_lab, tmp_path):
    account = Account(make_lab, tmp_path, "aws")
    skips = "--skip network --skip loadbalancer --skip encrypted --skip growth --skip snapshot"
    with account.lab.fault("deny", "ec2:StopInstances"):
        assert account.shell(f"{COMMAND} --timeout {PATIENCE} {skips}").returncode == 1
    assert account.leftovers() == set()
    transcript = account.transcript()
    assert [transcript.results[name] for name in ("snapshot", "stop", "recovery", "delete")] == ["skipped", "failed", "ok", "ok"]
    assert "creator: ec2.stop_instances 403 UnauthorizedOperation" in transcript.responses()
    with tarfile.open(tmp_path / "transcript-report.tar.gz") as report:
        assert any(name.endswith("-worker-1/moorings-agent.log") for name in report.getnames())


@pytest.mark.parametrize("like", ["aws", "gce"])
def test_a_run_after_a_kill_deletes_the_leftovers_and_after_ctrl_c_its_own(make_lab, tmp_path, like):
    account = Account(make_lab, tmp_path, like)
    account.stopped(lambda: account.lab.cloud()["instances"], "KILL")
    assert account.shell(COMMAND.removesuffix("--yes")).returncode == 2
    assert account.lab.cloud()["instances"]

    done = account.stopped(lambda: any(MADE_BY_SERVER.search(name) for name in account.leftovers()), "INT")
    assert "an earlier run has left" in account.progress()
    assert done.returncode == 130
    assert account.leftovers() == set()
    *finished, interrupted, deletion = account.transcript().results.values()
    assert (set(finished), interrupted, deletion) == ({"ok", "skipped"}, "failed", "ok")
    assert account.local_files() == []


def test_a_bucket_that_cannot_be_listed_fails_the_deletion_and_is_deleted_later(make_lab, tmp_path):
    account = Account(make_lab, tmp_path, "aws")
    assert plan_of(account.shell(f"{COMMAND} --dry-run -o json").stdout)["steps"]
    assert account.leftovers() == set()
    account.stopped(lambda: account.lab.cloud()["instances"], "KILL")
    assert "machine trial-" in account.shell(f"{COMMAND} --delete-only --dry-run").stdout
    with account.lab.fault("deny", "s3:ListAllMyBuckets"):
        assert account.shell(f"{COMMAND} --delete-only --timeout 1").returncode == 1
    assert [name.split()[0] for name in account.leftovers()] == ["bucket"]
    with ThreadPoolExecutor() as threads, account.lab.fault("deny", "s3:DeleteBucket"):
        run = threads.submit(account.shell, f"{COMMAND} --delete-only --timeout {PATIENCE} > /dev/full")
        account.lab.wait_for("a second attempt", lambda: f"trying again for up to {PATIENCE}" in account.progress(), PATIENCE)
    assert run.result().returncode == 0
    assert account.leftovers() == set()
