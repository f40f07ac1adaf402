"""What `doctor`, `up` and the hosts' preflight say about a machine that can't run pods."""

import asyncio
import errno

import pytest

from moorings_core.cli import error_message
from moorings_core.clusters.trials import rules
from moorings_core.kernel import cgroup_tree, sysctl
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.host import inotify_limits
from moorings_labs.lab import LabError
from moorings_labs.lifecycle import machine_watch
from moorings_labs.node import node_environment


@pytest.mark.parametrize(
    ("listing", "is_writable", "words"),
    [
        ("cpuset cpu io memory pids", True, ""),
        ("blkio\ncpu,cpuacct\nmemory", True, ""),
        ("cpuset cpu io pids", True, "cgroup_enable=memory"),
        ("cpuset cpuacct memory", True, "no cpu controller"),
        ("cpu memory", False, "--privileged"),
    ],
)
def test_cgroups_are_judged_on_both_versions(listing, is_writable, words):
    problem = cgroup_tree.problem(listing, is_writable=is_writable)
    assert words in problem
    assert bool(problem) is bool(words)


async def test_a_refused_rule_ends_the_wait_for_nodes(monkeypatch):
    monkeypatch.setattr(machine_watch, "LATE_SECONDS", 0)
    monkeypatch.setattr(rules, "problem", lambda trials: f"refused: {trials[0]}")
    never = asyncio.get_running_loop().create_future()
    with pytest.raises(LabError, match=r"refused: moorings_cni\.trial:rules"):
        await machine_watch.unless_refused(never, ClusterConfig())
    assert never.cancelled()


async def test_nodes_that_are_on_time_cost_no_trial(monkeypatch):
    tried = []
    monkeypatch.setattr(rules, "problem", tried.append)
    await machine_watch.unless_refused(asyncio.sleep(0), ClusterConfig())
    assert tried == []


def test_low_inotify_limits_are_raised_and_high_ones_stay(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(sysctl, "ROOT", tmp_path)
    (tmp_path / "fs/inotify").mkdir(parents=True)
    for name, value in zip(inotify_limits.WANTED, (128, 999999), strict=True):
        (tmp_path / name).write_text(f"{value}\n")
    inotify_limits.raise_low()
    assert [sysctl.read(name) for name in inotify_limits.WANTED] == ["1024", "999999"]
    assert "max_user_instances from 128 to 1024" in capsys.readouterr().err


def test_a_node_gets_no_variable_of_the_session():
    given = {"LC_ALL": "tr_TR", "TMPDIR": "/full", "ETCD_NAME": "x", "PATH": ".:/own/bin", "AWS_PROFILE": "mine"}
    cleaned = node_environment.cleaned(given)
    assert cleaned.pop("PATH").startswith("/own/bin:/usr/local/sbin:")
    assert cleaned == {"LANG": "C.UTF-8", "AWS_PROFILE": "mine"}


def test_an_errno_without_a_file_names_where_it_came_from(monkeypatch):
    def refuse(path):
        raise OSError(errno.EOPNOTSUPP, "Operation not supported")

    monkeypatch.setattr(sysctl.Path, "read_text", refuse)
    with pytest.raises(OSError, match="not supported") as caught:
        sysctl.read("any")
    monkeypatch.undo()
    assert error_message(caught.value).startswith("in moorings_core.kernel.sysctl.read: Operation not supported (`moorings doctor`")
