"""Image archives in the formats that users have."""

import shutil
import subprocess
import tarfile

import pytest

from moorings_labs.image import image_archive


@pytest.mark.slow
@pytest.mark.parametrize("program", ["", "gzip", "bzip2", "xz", "zstd"])
def test_a_packed_archive_is_read_as_the_tar_file_in_it(tmp_path, program):
    plain, archive = tmp_path / "plain.tar", tmp_path / "image"
    image_archive.busybox_archive(plain)
    if program and not shutil.which(program):
        pytest.skip(f"{program} is not installed")
    packed = subprocess.run([program, "-c", str(plain)], capture_output=True, check=True).stdout if program else plain.read_bytes()
    archive.write_bytes(packed)
    assert image_archive.is_archive(archive)
    with image_archive.unpacked(archive) as file, tarfile.open(fileobj=file, mode="r|") as found:
        assert "manifest.json" in found.getnames()


def test_a_text_file_is_not_an_image_archive(tmp_path):
    (tmp_path / "x").write_text("docker save")
    assert not image_archive.is_archive(tmp_path / "x")
