"""The names under which users' images reach the nodes."""

import pytest
from tests.support import oci_directory

from moorings_core.config import load_text
from moorings_core.config.lab_manifests import with_absolute_manifests
from moorings_core.ports.errors import MooringsError
from moorings_labs.image import image_archive, named_archive


@pytest.mark.parametrize(("reference", "name"), [("web:1", "web:1"), ("1.0", "shop:1.0"), ("", "shop:latest")])
def test_an_oci_directory_gets_a_full_name(tmp_path, reference, name):
    directory = oci_directory.write(tmp_path / "Shop.oci", reference)
    assert named_archive.write(directory, tmp_path / "copy.tar") == [f"docker.io/library/{name}"]


def test_podmans_image_also_has_the_name_that_was_asked_for(tmp_path):
    image_archive.busybox_archive(tmp_path / "a.tar", ("localhost/shop:dev",))
    assert named_archive.write(tmp_path / "a.tar", tmp_path / "b.tar", "shop:dev") == ["localhost/shop:dev", "docker.io/library/shop:dev"]


def test_a_truncated_archive_is_refused(tmp_path):
    file = tmp_path / "a.tar"
    image_archive.busybox_archive(file)
    file.write_bytes(file.read_bytes()[:100_000])
    with pytest.raises(image_archive.ImageError, match="is damaged"):
        named_archive.write(file, tmp_path / "b.tar")


def test_paths_are_relative_to_the_cluster_file_and_names_stay(tmp_path):
    (tmp_path / "a.tar").touch()
    (tmp_path / "shop").mkdir()
    text = with_absolute_manifests("lab: {images: [a.tar, shop, 'db:1']}", tmp_path / "cluster.yaml")
    assert load_text(text).lab.images == (f"{tmp_path}/a.tar", "shop", "db:1")
    with pytest.raises(MooringsError, match=r"lab.images\[0\].*b.tar does not exist"):
        with_absolute_manifests("lab: {images: [b.tar]}", tmp_path / "cluster.yaml")


@pytest.mark.parametrize("name", ["registry.test:5000/shop", "registry.test:5000/shop:1"])
def test_an_image_that_docker_has_saved_by_its_digest_gets_that_name(tmp_path, name):
    digest = f"@sha256:{'0' * 64}"
    image_archive.busybox_archive(tmp_path / "image.tar", ())
    for source in (tmp_path / "image.tar", oci_directory.write(tmp_path / "image.oci", "")):
        assert named_archive.write(source, tmp_path / "copy.tar", name + digest) == [f"registry.test:5000/shop{digest}"]
