"""Log files of containers: the names by which collectors find them, what is kept of them, and how they are rotated."""

import gzip
import os

import pytest

from moorings_core.base import patience
from moorings_core.kubernetes.kubelet.pod_logs import links, log_paths, log_rotation
from moorings_core.kubernetes.kubelet.runtime_pod_status import CONTAINER, NAME, NAMESPACE
from moorings_core.ports.cluster import KubeletConfig
from moorings_core.ports.runtime import POD_UID, ContainerState, RuntimeFailure


def run(container="c", state="running", attempt=0, identity="1234567890", pod="pod"):
    labels = {NAME: pod, NAMESPACE: "ns", POD_UID: "u-1", CONTAINER: container}
    return ContainerState(identity, "sandbox", container, attempt, state, 0, labels)


def test_a_link_has_the_names_and_the_target_that_the_kubelet_gives_it():
    """Source: legacyLogSymlink and BuildContainerLogsDirectory in upstream's pkg/kubelet/kuberuntime."""
    found = links.wanted([run(), run(attempt=2, state="exited", identity="ab"), run("late", "created")])
    assert found == {
        "pod_ns_c-1234567890.log": "/var/log/pods/ns_pod_u-1/c/0.log",
        "pod_ns_c-ab.log": "/var/log/pods/ns_pod_u-1/c/2.log",
    }


def test_a_link_is_no_longer_than_a_file_system_takes():
    """Source: TestLogSymLink in upstream's legacy_test.go."""
    name = links.link_name(run("c" * 70, pod="p" * 253))
    assert (len(name), name[-5:]) == (255, "p.log")


def test_links_are_made_those_of_the_runs_that_there_are(tmp_path):
    (tmp_path / "old.log").symlink_to("/gone")
    (tmp_path / "moved.log").symlink_to("/before")
    for _ in range(2):
        links.apply(tmp_path, {"new.log": "/a", "moved.log": "/b"})
        assert {entry.name: os.readlink(entry) for entry in tmp_path.iterdir()} == {"new.log": "/a", "moved.log": "/b"}


def test_a_run_that_is_removed_leaves_no_log(tmp_path):
    for name in ("1.log", "1.log.20260101-000000.gz", "1.log.20260102-000000", "10.log", "2.log"):
        (tmp_path / name).touch()
    log_paths.remove(tmp_path / "1.log")
    log_paths.remove(tmp_path / "1.log")
    assert {file.name for file in tmp_path.iterdir()} == {"10.log", "2.log"}


@pytest.mark.parametrize(
    ("older", "removed", "compressed"),
    [
        ((), (), ()),
        (("l.1",), (), ("l.1",)),
        (("l.1.gz", "l.2.gz", "l.3"), (), ("l.3",)),
        (("l.1.gz", "l.2.gz", "l.3.gz", "l.4"), ("l.1.gz",), ("l.4",)),
        (("l.1.gz", "l.1", "l.2.tmp", "l.2"), ("l.1", "l.2.tmp"), ("l.2",)),
    ],
)
def test_what_is_kept_of_older_files(older, removed, compressed):
    """Source: cleanupUnusedLogs, removeExcessLogs and rotateLog in upstream's pkg/kubelet/logs."""
    assert log_rotation.plan(older, 5) == (frozenset(removed), frozenset(compressed))


async def test_a_log_is_rotated_and_the_one_before_is_compressed(tmp_path):
    log, before = tmp_path / "0.log", tmp_path / "0.log.20260101-000000"
    log.write_text("now")
    before.write_text("before")
    before.chmod(0o640)

    async def reopen():
        log.touch()

    log_rotation.make_room(log, 5)
    await log_rotation.rotate(log, reopen)
    assert log.read_text() == ""
    assert gzip.decompress((tmp_path / f"{before.name}.gz").read_bytes()) == b"before"
    assert (tmp_path / f"{before.name}.gz").stat().st_mode & 0o777 == 0o640
    (old,) = {file.name for file in tmp_path.iterdir()} - {log.name, f"{before.name}.gz"}
    assert (tmp_path / old).read_text() == "now"
    assert old > f"{before.name}.gz"


async def test_a_log_stays_where_the_runtime_does_not_reopen_it(tmp_path):
    log = tmp_path / "0.log"
    log.write_text("now")

    async def refuse():
        raise RuntimeFailure("UNKNOWN", "no")

    with pytest.raises(RuntimeFailure):
        await log_rotation.rotate(log, refuse)
    assert [file.name for file in tmp_path.iterdir()] == ["0.log"]


async def test_a_runtime_that_cannot_begin_a_new_file_is_not_asked_again(tmp_path, monkeypatch):
    log = tmp_path / log_paths.LOGS / log_paths.log_path(run())
    log.parent.mkdir(parents=True)
    log.write_text("x")
    monkeypatch.setattr(log_rotation, "LOOK_SECONDS", 0)

    class Runtime:
        async def reopen_log(self, container):
            raise RuntimeFailure("UNIMPLEMENTED", "no such method")

    async with patience.timeout(20):
        await log_rotation.ContainerLogManager(Runtime(), tmp_path, lambda: [run()], KubeletConfig(container_log_max_size=1)).run()
    assert [file.name for file in log.parent.iterdir()] == ["0.log"], "the log is where it was"
