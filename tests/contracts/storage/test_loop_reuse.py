"""A loop device can go to another file between the search for it and its detachment."""

import os

import pytest

from moorings_core.kernel import loop_devices

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root: it attaches a loop device")


def test_a_device_that_has_gone_to_another_file_stays_attached(tmp_path, monkeypatch):
    file = tmp_path / "of-another-volume"
    file.write_bytes(bytes(1 << 20))
    with loop_devices.borrowed(file) as loop:
        monkeypatch.setattr(loop_devices, "named", lambda name: [loop.path])
        requests = []
        with monkeypatch.context() as patch:
            patch.setattr(loop_devices.fcntl, "ioctl", lambda device, request, argument: requests.append(request))
            loop_devices.detach_named("gone.fuse")
            assert requests == []
            loop_devices.detach_named(file.name)
            assert requests == [loop_devices.LOOP_CLR_FD]
