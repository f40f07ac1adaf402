"""The cache of upstream's programs, filled from a server on loopback that has the paths of the project's downloads."""

import hashlib
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from moorings_core.kernel import cgroup_tree
from moorings_core.ports.cluster import LabKubernetes
from moorings_labs.upstream import cache
from moorings_labs.upstream.release import KUBERNETES, NoRelease


class Handler(SimpleHTTPRequestHandler):
    def copyfile(self, source, outputfile):
        outputfile.write(source.read().partition(b"CUT")[0])

    def log_message(self, *arguments):
        self.server.requests.append(self.path)


def write_programs(directory, version):
    directory.mkdir(parents=True, exist_ok=True)
    for name in (*KUBERNETES, "etcd"):
        content = f"#!/bin/sh\necho Kubernetes v{version}\n".encode()
        (directory / name).write_bytes(content)
        (directory / name).chmod(0o755)
        (directory / f"{name}.sha256").write_text(hashlib.sha256(content).hexdigest())
    return directory


@pytest.fixture
def mirror(tmp_path, monkeypatch):
    monkeypatch.setenv(cache.CACHE, str(tmp_path / "cache"))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=tmp_path)) as server:
        server.requests = []
        server.url = f"http://127.0.0.1:{server.server_port}"
        server.programs = write_programs(tmp_path / f"release/v1.34.3/bin/linux/{cache.root().name}", "1.34.3")
        (tmp_path / "release/stable-1.34.txt").write_text("v1.34.3")
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def cached():
    return [path.name for path in cache.root().iterdir() if path.name != ".lock"]


def test_a_release_is_downloaded_once_with_progress(mirror, capsys):
    assert cache.find("1.34", mirror.url + "/") == ("1.34.3", cache.root() / "1.34.3")
    assert sorted(path.name for path in (cache.root() / "1.34.3").iterdir()) == sorted(KUBERNETES)
    assert "downloading kubelet 1.34.3" in capsys.readouterr().err
    mirror.requests.clear()
    assert [cache.find(wanted, mirror.url)[0] for wanted in ("1.34", "1.34.3")] == ["1.34.3"] * 2
    assert mirror.requests == []


@pytest.mark.parametrize("wanted", ["1.340", "1.99", "1.34.30"])
def test_an_unknown_version_is_named(mirror, wanted):
    cache.find("1.34", mirror.url)
    with pytest.raises(NoRelease, match=f"has no Kubernetes {wanted} .* check the version"):
        cache.find(wanted, mirror.url)


@pytest.mark.parametrize(
    ("file", "content", "message"),
    [
        ("kubelet", "other", "kubelet has the checksum"),
        ("kubelet", "halfCUT", "broke off, 3 bytes before its end"),
        ("kubelet.sha256", "<html>", "is not a SHA-256 checksum"),
    ],
)
def test_a_damaged_download_leaves_nothing(mirror, file, content, message):
    (mirror.programs / file).write_text(content)
    with pytest.raises(NoRelease, match=message):
        cache.find("1.34", mirror.url)
    assert cached() == []


def test_a_mirror_with_another_version_under_the_name_is_refused(mirror):
    write_programs(mirror.programs, "1.33.0")
    with pytest.raises(NoRelease, match=r"not of Kubernetes 1\.34\.3"):
        cache.find("1.34", mirror.url)
    assert cached() == []


def test_a_directory_is_used_in_place_with_its_own_etcd(tmp_path):
    directory = write_programs(tmp_path / "own", "1.35.1")
    release = cache.provide(LabKubernetes("1.35", str(directory)))
    assert (release.version, release.programs["etcd"]) == ("1.35.1", str(directory / "etcd"))
    (directory / "kubelet").unlink()
    with pytest.raises(NoRelease, match="lacks the executable kubelet"):
        cache.provide(LabKubernetes("1.35", str(directory)))


def test_versions_that_cannot_run_are_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(cgroup_tree, "ROOT", tmp_path)
    cache.require_runnable("1.37.9")
    with pytest.raises(NoRelease, match="needs cgroup v2"):
        cache.require_runnable("1.38")
    with pytest.raises(NoRelease, match=r"from 1\.30 on"):
        cache.require_runnable("1.4")
    (tmp_path / "cgroup.controllers").touch()
    cache.require_runnable("1.38")


def test_a_lost_program_is_fetched_again(mirror):
    _, directory = cache.find("1.34", mirror.url)
    (directory / "kubelet").unlink()
    cache.find("1.34", mirror.url)
    assert (directory / "kubelet").exists()


@pytest.mark.parametrize(
    ("source", "message"),
    [("/nonexistent", "does not run"), ("ftp://mirror", "is neither"), ("http://user:secret@127.0.0.1", "can't log in")],
)
def test_a_useless_source_is_refused_without_a_download(source, message):
    with pytest.raises(NoRelease, match=message) as refusal:
        cache.require_obtainable(LabKubernetes("1.34", source))
    assert "secret" not in str(refusal.value)
