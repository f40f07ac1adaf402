"""What is done with mounts whose server does not answer, or no longer knows them."""

import errno
import os

import pytest

from moorings_core.kernel import mounts, remote_mounts


@pytest.mark.parametrize(("other_device", "is_forced"), [("0:50", False), ("0:51", True)])
async def test_an_unmount_is_not_forced_while_other_pods_wait_for_the_same_file_system(monkeypatch, other_device, is_forced):
    commands = []

    async def umount(_, *command):
        commands.append(command)
        if "--lazy" not in command:
            raise remote_mounts.NoAnswer("no answer")

    devices = {"/leaving": "0:50", "/writing": other_device}
    table = [mounts.Mount(1, path, device, "/", "nfs4", f"nas:{path}", ("rw",), ("hard",)) for path, device in devices.items()]
    monkeypatch.setattr(mounts, "mount_table", lambda: table)
    monkeypatch.setattr(remote_mounts, "_run", umount)
    await remote_mounts.unmount("/leaving", 1)
    assert ("--lazy" in commands[-1], "--force" in commands[-1]) == (True, is_forced)


@pytest.mark.parametrize("number", [errno.ESTALE, errno.ENOTCONN, errno.ECONNABORTED])
async def test_a_stale_or_disconnected_mount_is_one_to_make_again(monkeypatch, number):
    async def stat(*_):
        raise remote_mounts.RemoteMountError(f"stat: cannot read file system information for '/staged': {os.strerror(number)}")

    monkeypatch.setattr(remote_mounts, "_run", stat)
    with pytest.raises(remote_mounts.ClientEnded):
        await remote_mounts.require_answer("/staged")
