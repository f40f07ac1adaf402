"""The check before a mount, with the real e2fsprogs on a file."""

import subprocess

import pytest

from moorings_core.base import programs
from moorings_core.kernel import block_devices, ext4
from moorings_csi import mkfs


@pytest.fixture
def image(tmp_path, monkeypatch):
    monkeypatch.setattr(block_devices, "is_read_only", lambda device: False)
    path = tmp_path / "image"
    with path.open("wb") as file:
        file.truncate(16 << 20)
    return path


def debugfs(image, request):
    return subprocess.run([programs.find("debugfs"), "-w", "-R", request, image], check=True, capture_output=True, text=True).stdout


def test_a_feature_that_e2fsck_does_not_know_is_no_damage(image):
    mkfs.make("ext4", image)
    debugfs(image, "feature FEATURE_C31 needs_recovery")
    assert ext4.prepare_mount(image, []) == [ext4.STOP_ON_ERRORS]
    debugfs(image, "ssv error_count 1")
    with pytest.raises(OSError, match="e2fsck could not make") as caught:
        ext4.prepare_mount(image, [])
    assert not isinstance(caught.value, ext4.Damaged)


def test_the_features_do_not_depend_on_the_nodes_defaults(image, tmp_path, monkeypatch):
    (tmp_path / "mke2fs.conf").write_text("[fs_types]\next4 = {\nfeatures = has_journal,extent,inline_data\n}\nsmall = {\n}\n")
    monkeypatch.setenv("MKE2FS_CONFIG", str(tmp_path / "mke2fs.conf"))
    mkfs.make("ext4", image)
    assert set(debugfs(image, "feature").split()[2:]) == set(ext4.PORTABLE_FEATURES.split(",")[1:])
