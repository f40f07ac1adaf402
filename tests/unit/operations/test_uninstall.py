"""What `moorings uninstall` takes for its own. The host's kernel is not touched: these have no agent."""

import pytest

from moorings_core.clusters.install import networkd, systemd_units
from moorings_core.clusters.install.install_checks import InstallRefused
from moorings_core.clusters.keys.certificates import prepare_pki
from moorings_core.clusters.uninstall import files, installed
from moorings_core.clusters.uninstall.stages import NotRemoved, Uninstallation
from moorings_core.config import installation, load_text
from moorings_core.config.installation import Flags


@pytest.fixture
def host(tmp_path, monkeypatch):
    monkeypatch.setattr(installation, "UNITS", tmp_path / "units")
    monkeypatch.setattr(installation, "CLUSTER_FILE", tmp_path / "etc/cluster.yaml")
    monkeypatch.setattr(installation, "SERVER_DATA", tmp_path / "lib/server")
    monkeypatch.setattr(files, "ETCD", (tmp_path / "etc/etcd",))
    monkeypatch.setattr(systemd_units, "systemctl", lambda *words: None)
    (tmp_path / "units").mkdir()
    return tmp_path


def write(directory, *names):
    for name in names:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text("data")


def uninstall(host, *words, delete_data=False):
    flags = Flags.parse(["--root", str(host / "agent"), "--run", str(host / "run"), *words])
    return list(Uninstallation.of(installed.read(flags), delete_data=delete_data).run())


def left(host):
    return sorted(str(path.relative_to(host)) for path in host.rglob("*") if path.is_file())


def install_server(host):
    prepare_pki(host / "data/pki", load_text(""), "192.0.2.1")
    write(host, "etc/cluster.yaml", "data/store/db", "data/store-17/db", "data/store.json", "data/audit/audit.log", "data/old.backup")
    installation.unit_file("server").write_text(systemd_units.unit("server", ["moorings", "server", "--data", str(host / "data")]))


def test_a_server_goes_with_its_store_and_keys_and_nothing_else(host):
    install_server(host)
    write(host, "etc/oidc-ca.crt", "etc/etcd/own.conf")
    uninstall(host)
    assert left(host) == ["data/audit/audit.log", "data/old.backup", "etc/etcd/own.conf", "etc/oidc-ca.crt"]
    assert uninstall(host) == []


@pytest.mark.parametrize("has_networkd", [True, False])
def test_settings_for_networkd_come_with_the_agent_and_go_with_the_units(host, monkeypatch, has_networkd):
    monkeypatch.setattr(networkd, "STATE", host if has_networkd else host / "absent")
    write(host, "networkd.conf.d/own.conf")
    systemd_units.install("agent", ["moorings", "agent"])
    assert ("networkd.conf.d/moorings.conf" in left(host)) == has_networkd
    installation.unit_file("agent").unlink()
    uninstall(host)
    assert left(host) == ["networkd.conf.d/own.conf"]


def test_the_plan_names_the_store_as_a_loss_and_deletes_nothing(host):
    install_server(host)
    before = left(host)
    flags = Flags.parse(["--root", str(host / "agent"), "--run", str(host / "run")])
    (step,) = Uninstallation.of(installed.read(flags), delete_data=False).preview()
    assert list(map(str, step.losses)) == [f"the server's keys and local store in {host / 'data'}"]
    assert left(host) == before


def test_directories_of_other_programs_are_left_alone_even_if_they_are_named(host):
    names = ["agent/logs/a", "agent/pods/a", "agent/volumes/a/b", "data/pki/tls.crt", "data/store/a", "etc/ca.crt", "etc/kubeconfig"]
    write(host, *names)
    assert uninstall(host, "--data", str(host / "data"), delete_data=True) == []
    assert left(host) == names


def test_a_unit_of_the_administrator_is_refused(host):
    install_server(host)
    installation.unit_file("server").write_text("[Service]\nExecStart=/usr/bin/moorings server\n")
    with pytest.raises(InstallRefused, match="was not written by moorings"):
        uninstall(host)


def test_a_step_without_effect_is_an_error_and_the_unit_stays_for_the_next_run(host, monkeypatch):
    install_server(host)
    with monkeypatch.context() as patched:
        patched.setattr(files.deep_directories, "remove", lambda directory: None)
        with pytest.raises(NotRemoved, match="data/store"):
            uninstall(host)
    uninstall(host, delete_data=True)
    assert left(host) == ["data/old.backup"]


@pytest.mark.parametrize("content", ["meta/volumes/record", "volumes/image", "directories/empty/", "lost+found/file", "notes", ""])
def test_only_a_pool_without_data_or_records_goes_unasked(host, content):
    pool = host / "agent/volumes/image"
    write(pool, "meta/format", "lock.node", *([content] if content and not content.endswith("/") else []))
    for directory in (
        pool / "volumes",
        pool / "meta/volumes",
        host / "agent/log-links",
        *([pool / content] if content.endswith("/") else []),
    ):
        directory.mkdir(parents=True, exist_ok=True)
    steps = files.delete_agent(installed.read(Flags.parse(["--root", str(host / "agent"), "--run", str(host / "run")])), delete_data=False)
    assert (f"delete {pool}" in [step.description for step in steps]) is (not content)
