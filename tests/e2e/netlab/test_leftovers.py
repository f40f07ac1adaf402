"""No loop device outlives its lab, and `moorings verify --remove` removes what is certain to be a deleted lab's."""

import subprocess
from pathlib import Path

import pytest

from moorings_core.kernel import loop_devices
from moorings_labs import temporary
from moorings_labs.cluster import run
from moorings_labs.host import cgroups, leak_check
from moorings_labs.lab import find_lab
from moorings_labs.layout import Layout

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]


def test_a_second_device_and_that_of_a_deleted_file_go_with_the_lab(make_lab):
    lab = make_lab("lab: {nodes: [{name: one, roles: [server, node]}]}")
    volumes = find_lab(lab.name).layout.node_root("one") / "agent/volumes/spare/volumes"
    twice, deleted = (volumes / f"{lab.name}-{name}" for name in ("twice", "deleted"))
    script = (
        f"mkdir -p {volumes}; truncate -s 1M {twice} {deleted}; losetup -f {twice}; losetup -f {twice}; losetup -f {deleted}; rm {deleted}"
    )
    lab.node("one", "sh", "-ec", script)
    try:
        assert [len(loop_devices.named(file.name)) for file in (twice, deleted)] == [2, 1]
        run([*temporary.MOORINGS, "down", lab.name])
        assert [loop_devices.named(file.name) for file in (twice, deleted)] == [[], []]
    finally:
        for file in (twice, deleted):
            loop_devices.detach_named(file.name)


@pytest.mark.alone
def test_verify_removes_leftovers_but_no_process_that_only_names_a_lab(make_lab, tmp_path):
    living = make_lab("lab: {nodes: [{name: one, roles: [server, node]}]}")
    gone = Layout(temporary.new_name(), 0)
    volume = tmp_path / f"vol-{'0' * 32}-{'0' * 36}"
    volume.write_bytes(bytes(4096))
    run(["losetup", "-f", str(volume)])
    volume.unlink()
    run(["ip", "netns", "add", gone.namespace("one")])
    (leak_check.RUN / gone.id / "one").mkdir(parents=True)
    with subprocess.Popen(cgroups.joined(cgroups.make(gone.cgroup, "one"), ["sleep", "300"])) as member:
        with subprocess.Popen(["cat", "-", gone.cgroup], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as pager:
            living.wait_for("the member", lambda: Path(f"/proc/{member.pid}/comm").read_text() == "sleep\n")
            done = run([*temporary.MOORINGS, "verify", "--remove"], check=False, timeout=120)
            left = [resource.kind for resource in leak_check.read() if resource.lab == gone.id]
            assert (done.returncode, left, pager.poll()) == (1, ["process"], None), done.stdout + done.stderr
        assert member.wait(10) == -9
    assert loop_devices.named(volume.name) == []
    assert living.node("one", "echo", "alive") == "alive\n"
