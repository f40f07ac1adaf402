"""The files by which containerd learns of mirrors. With containerd itself: e2e/lab/test_node_housekeeping."""

import tomllib

from moorings_core.kubernetes.cri.containerd_settings import of_file
from moorings_core.kubernetes.cri.registry_mirrors import configure


def test_files_come_and_go_with_the_mirrors_and_an_administrator_s_stay(tmp_path):
    own = tmp_path / "own.example" / "hosts.toml"
    own.parent.mkdir()
    own.write_text("# mine")
    assert configure(str(tmp_path), {"docker.io": ["https://b.example", "http://a.example:5000"]}) == ""
    assert list(tomllib.loads((tmp_path / "docker.io/hosts.toml").read_text())["host"]) == ["https://b.example", "http://a.example:5000"]
    assert configure(str(tmp_path), {"own.example": ["https://b.example"]}) == f"{own} was not written by moorings and is left unchanged"
    assert (list(tmp_path.glob("*/*")), own.read_text()) == ([own], "# mine")
    assert list(tmp_path.iterdir()) == [own.parent]


def test_a_runtime_without_a_directory_is_a_problem_only_with_mirrors():
    assert configure("", {}) == ""
    assert "config_path" in configure("", {"docker.io": ["https://b.example"]})


def test_the_directory_and_the_sandbox_image_are_found_in_a_file_of_version_3():
    text = "[plugins.'io.containerd.cri.v1.images']\nregistry = {config_path = '/a:/b'}\npinned_images = {sandbox = 'pause:1'}"
    assert (of_file(text), of_file("version = 3")) == (("/a", "pause:1"), ("", ""))
