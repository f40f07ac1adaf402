"""A lab's context in the kubeconfig of its user, as the unmodified kubectl sees it; kubectl changes the file meanwhile."""

import json
import os
import subprocess
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from moorings_core.base import atomic_files
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import kubeconfig
from moorings_labs import layout
from moorings_labs.access import kubeconfig_contexts
from moorings_labs.access.kubeconfig_contexts import KubeconfigTarget
from moorings_labs.access.kubeconfig_file import merged
from moorings_labs.cluster import Cluster, run
from moorings_labs.layout import Layout

KUBECTL = Cluster("none").kubectl_command()[0]
MINE = """# clusters of work
apiVersion: v1
kind: Config
clusters:
- name: prod
  cluster: {server: "https://192.0.2.1:6443", tls-server-name: "yes"}
contexts:
- {name: prod, context: {cluster: prod, user: me, namespace: "0123"}}
users:
- name: me
  user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: login, args: ["2024-01-01"], interactiveMode: Never}}
current-context: prod
"""


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """The files of a lab, as far as contexts need them."""
    monkeypatch.setenv(layout.ROOT, str(tmp_path / "labs"))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    found = Layout("demo", 1)
    authority = Authority.load_or_create(found.pki, "demo")
    text = kubeconfig("demo", "https://100.64.1.10:6443", authority.cert_pem, "admin", authority.issue("admin"))
    atomic_files.write(found.kubeconfig, text)
    return found


def place_of(path) -> KubeconfigTarget:
    return KubeconfigTarget(str(path), os.geteuid(), os.getegid())


def view(path):
    """Return what kubectl reads from a file."""
    return json.loads(run([KUBECTL, "config", "view", "--raw", "-o", "json", "--kubeconfig", str(path)]).stdout)


def names(config, field):
    return [entry["name"] for entry in config[field] or ()]


def test_up_adds_the_context_and_down_removes_it(lab, tmp_path):
    file = tmp_path / "config"
    file.write_text(MINE)
    file.chmod(0o640)
    before = view(file)
    kubeconfig_contexts.add(lab, [place_of(file)])
    after = view(file)
    assert after["current-context"] == "moorings-demo"
    for field in ("clusters", "contexts", "users"):
        assert {entry["name"]: entry for entry in after[field]}.items() >= {entry["name"]: entry for entry in before[field]}.items()
        assert set(names(after, field)) == {*names(before, field), "moorings-demo"}
    run([KUBECTL, "config", "use-context", "prod", "--kubeconfig", str(file)])
    kubeconfig_contexts.add(lab, [place_of(file)])
    assert view(file)["current-context"] == "prod", "a second `up` leaves the user's choice"
    assert kubeconfig_contexts.remove(lab) == {}
    assert view(file) == before
    assert file.stat().st_mode & 0o777 == 0o640


def test_a_second_up_keeps_the_namespace_of_the_context(lab, tmp_path):
    file = tmp_path / "config"
    kubeconfig_contexts.add(lab, [place_of(file)])
    run([KUBECTL, "config", "set-context", "--current", "--namespace", "shop", "--kubeconfig", str(file)])
    kubeconfig_contexts.add(lab, [place_of(file)])
    assert view(file)["contexts"][0]["context"] == {"cluster": "moorings-demo", "user": "moorings-demo", "namespace": "shop"}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_from_windows_gets_and_loses_the_context(lab, tmp_path, encoding):
    file = tmp_path / "config"
    file.write_text(MINE, encoding, newline="\r\n")
    assert kubeconfig_contexts.add(lab, [place_of(file)]) == {}
    assert names(view(file), "contexts") == ["moorings-demo", "prod"]
    file.write_text(file.read_text(), encoding, newline="\r\n")
    assert kubeconfig_contexts.remove(lab) == {}
    assert names(view(file), "contexts") == ["prod"]


def test_a_file_of_another_encoding_stays_and_its_line_is_named(lab, tmp_path):
    file = tmp_path / "config"
    file.write_text(f"\n# café\n{MINE}", "latin-1")
    before = file.read_bytes()
    assert "config:2: this line has characters that are not UTF-8" in kubeconfig_contexts.add(lab, [place_of(file)])[str(file)]
    assert file.read_bytes() == before


def test_a_current_context_goes_with_its_lab_as_with_kind(lab, tmp_path):
    file = tmp_path / "new" / "config"
    kubeconfig_contexts.add(lab, [place_of(file)])
    assert run([KUBECTL, "config", "current-context", "--kubeconfig", str(file)]).stdout == "moorings-demo\n"
    assert file.stat().st_mode & 0o777 == 0o600
    kubeconfig_contexts.remove(lab)
    gone = view(file)
    assert (gone["current-context"], names(gone, "contexts"), names(gone, "users")) == ("", [], [])


@pytest.mark.parametrize("there", [(), ("b",), ("a", "b"), ("c",)])
def test_of_several_files_it_is_the_one_that_kubectl_would_change(lab, tmp_path, there):
    files = [tmp_path / name for name in "abc"]
    for name in there:
        (tmp_path / name).write_text("apiVersion: v1\nkind: Config\n")
    environment = {"KUBECONFIG": os.pathsep.join(map(str, files))}
    (chosen,) = kubeconfig_contexts.places(None, environment)
    run([KUBECTL, "config", "set-cluster", "x", "--server=https://192.0.2.1"], env=environment)
    assert [str(file) for file in files if file.exists() and "192.0.2.1" in file.read_text()] == [chosen.path]


def test_the_file_of_a_lab_itself_is_never_changed(lab):
    assert kubeconfig_contexts.places(None, {"KUBECONFIG": str(lab.kubeconfig)}) == []


@pytest.fixture
def home():
    """Not below tmp_path: every pytest that starts makes its parent directory private again."""
    with tempfile.TemporaryDirectory() as directory:
        os.chown(directory, 65534, 65534)
        yield Path(directory)


def test_the_file_of_the_user_behind_sudo_is_his_and_root_follows_no_link_of_his(lab, home):
    place = KubeconfigTarget(str(home / ".kube" / "config"), 65534, 65534)
    kubeconfig_contexts.add(lab, [place])
    written = home / ".kube" / "config"
    assert (written.stat().st_uid, written.parent.stat().st_uid, os.geteuid()) == (65534, 65534, 0)
    assert run(["setpriv", "--reuid", "65534", "--clear-groups", "cat", str(written)]).stdout == written.read_text()
    kubeconfig_contexts.remove(lab)
    secret = home / "secret"
    secret.write_text("of root")
    secret.chmod(0o600)
    written.unlink()
    written.symlink_to(secret)
    assert kubeconfig_contexts.add(lab, [place]) == {place.path: "Permission denied"}
    assert secret.read_text() == "of root"


def test_behind_sudo_it_is_the_home_of_the_user_too():
    found = kubeconfig_contexts.places(None, {"HOME": "/root", "SUDO_UID": "5", "SUDO_USER": "games"})
    assert [(place.path, place.uid) for place in found] == [("/root/.kube/config", 0), ("/usr/games/.kube/config", 5)]


@pytest.mark.parametrize("text", ["[", "just words", "contexts: {}", "a: 1\n---\nb: 2"])
def test_an_invalid_kubeconfig_is_not_changed(lab, tmp_path, text):
    file = tmp_path / "config"
    file.write_text(text)
    other = tmp_path / "other"
    assert list(kubeconfig_contexts.add(lab, [place_of(file), place_of(other)])) == [str(file)]
    assert names(view(other), "contexts") == ["moorings-demo"]
    assert file.read_text() == text
    assert not (tmp_path / "config.lock").exists()


def test_kubectl_is_locked_out_while_the_file_is_changed(lab, tmp_path, monkeypatch):
    file = tmp_path / "config"
    file.write_text(MINE)
    attempts = []

    def merged_meanwhile(*arguments, **options):
        words = ["config", "set-cluster", "other", "--server=https://192.0.2.2", "--kubeconfig", str(file)]
        attempts.append(subprocess.run([KUBECTL, *words], capture_output=True, text=True, check=False))
        return merged(*arguments, **options)

    monkeypatch.setattr(kubeconfig_contexts, "merged", merged_meanwhile)
    assert kubeconfig_contexts.add(lab, [place_of(file)]) == {}
    (attempt,) = attempts
    assert attempt.returncode == 1 and f"{file}.lock: file exists" in attempt.stderr
    assert set(names(view(file), "clusters")) == {"prod", "moorings-demo"}


def test_a_change_made_under_the_lock_of_kubectl_is_awaited_and_kept(lab, tmp_path, monkeypatch):
    """The test holds the lock: kubectl reads a file before it locks it, so in a race kubectl itself undoes changes (set_cluster.go)."""
    file, lock = tmp_path / "config", tmp_path / "config.lock"
    file.write_text(MINE)
    lock.touch()

    def finish_the_other_change(_seconds):
        file.write_text(MINE.replace("clusters:\n", "clusters:\n- {name: other, cluster: {server: 'https://192.0.2.2'}}\n"))
        lock.unlink()

    monkeypatch.setattr("moorings_core.base.polling.time", SimpleNamespace(monotonic=time.monotonic, sleep=finish_the_other_change))
    assert kubeconfig_contexts.add(lab, [place_of(file)]) == {}
    assert set(names(view(file), "clusters")) == {"prod", "other", "moorings-demo"}


def test_another_cluster_of_the_same_name_is_neither_replaced_nor_removed(lab, tmp_path):
    file = tmp_path / "config"
    text = MINE.replace("prod", "moorings-demo")
    file.write_text(text)
    assert "another cluster" in kubeconfig_contexts.add(lab, [place_of(file)])[str(file)]
    assert "another cluster" in kubeconfig_contexts.remove(lab)[str(file)]
    assert file.read_text() == text
