"""What a second `moorings install` keeps and refuses, and what it takes as proof that a node is ready."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.join_token import JoinToken
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.cli import install
from moorings_core.client.resources import NODES
from moorings_core.clusters.install import install_checks, systemd_units
from moorings_core.clusters.install.agent import flags_without_effect
from moorings_core.clusters.install.install_wait import node_problem
from moorings_core.clusters.nodes import credentials
from moorings_core.config import installation
from moorings_core.config.installation import Flags
from moorings_core.ports.errors import MooringsError
from moorings_testing import in_memory_api, node


def write_unit(role, *flags):
    installation.unit_file(role).write_text(systemd_units.unit(role, ["/opt/bin/python", "-m", "moorings_core.cli", role, *flags]))


def planned(words):
    result = CliRunner().invoke(install.command, [words.split()[0], "--dry-run", *words.split()[1:]], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return Flags.parse(result.stdout.rpartition(" moorings ")[2].split()[1:])


@pytest.fixture
def host(tmp_path, monkeypatch):
    """A server and a node without `store.json`, as earlier releases leave them."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(installation, "UNITS", tmp_path)
    monkeypatch.setattr(installation, "CLUSTER_FILE", tmp_path / "cluster.yaml")
    monkeypatch.setattr(systemd_units, "BOOTED", tmp_path)
    authority = Authority.create("test")
    authority.issue("server", hosts=["127.0.0.2"]).write(tmp_path / "data/pki", "server")
    NodeCredentials(tmp_path / "node").issue(authority, "test", "https://127.0.0.1:6443", "worker", ["127.0.0.3"])
    (tmp_path / "root/pods").mkdir(parents=True)
    (tmp_path / "data/pki/sa.key").touch()
    (tmp_path / "cluster.yaml").touch()
    write_unit("server", "--config", f"{tmp_path}/cluster.yaml", "--data", f"{tmp_path}/data", "--advertise", "127.0.0.2", "--bind=::")
    write_unit("agent", "--credentials=node", "--node-name=worker", "--node-ip=127.0.0.3", "--root=root", "--label=a=b", "--cpu=2")
    return tmp_path


def test_any_value_is_read_back_from_the_unit(host):
    @given(st.text("ax5c \n\"'\\%$;#=-é"))
    def check(value):
        write_unit("server", "--data", value)
        assert installation.installed_flags("server") == Flags({"--data": [value]})

    check()


@pytest.mark.parametrize("role", ["server", "agent"])
def test_flags_that_are_left_out_are_kept(host, role):
    assert planned(role) == installation.installed_flags(role)


@pytest.mark.parametrize("role", ["server", "agent"])
def test_a_service_that_is_too_old_is_refused_only_while_it_runs(host, monkeypatch, role):
    async def ask_old_cluster(work):
        async with in_memory_api() as api:
            status = {"nodeInfo": {"kubeletVersion": "v1.37.2+moorings.0.4.0"}}
            await api.create(node("worker"))
            await api.client.patch(NODES, "worker", "", {"status": status}, subresource="status")
            return await work(api.client)

    monkeypatch.setattr(install_checks, "with_client", lambda kubeconfig, work: asyncio.run(ask_old_cluster(work)))
    monkeypatch.setattr(systemd_units, "main_pid", lambda role: 1)
    monkeypatch.setattr(install_checks, "_is_listening", lambda port: False)
    assert planned(role) == installation.installed_flags(role)
    monkeypatch.setattr(install_checks, "_is_listening", lambda port: True)
    with pytest.raises(MooringsError, match=r"a release older than 0\.5\.0 runs on worker: .*Nothing was changed"):
        planned(role)


def test_a_flag_replaces_its_earlier_values_and_reset_drops_the_rest(host):
    assert planned("agent -- --label c=d") == installation.installed_flags("agent").updated({"--label": ["c=d"]})
    assert set(planned("agent --reset-flags").values) == {"--credentials", "--node-name", "--node-ip", "--root"}


def test_the_name_comes_from_the_certificate_and_a_lost_address_is_replaced(host):
    write_unit("agent", "--credentials=node", "--node-name=wrong", "--node-ip=192.0.2.99")
    assert planned("agent").values == {"--credentials": ["node"], "--node-name": ["worker"], "--node-ip": ["127.0.0.1"]}


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("server --data other", "would start an empty cluster"),
        ("server -- --data=other", "would start an empty cluster"),
        ("server --advertise 127.0.0.9", "is not in .*server.crt"),
        ("agent --node-name other", "this host is the node worker"),
        ("agent -- --root other", "does not contain the node's pods"),
        ("agent -- --lable a=b", "No such option"),
        ("agent --foreground -- --lable a=b", "No such option"),
        ("server --foreground -- --bnd ::", "No such option"),
        ("agent -- --cpu many", "not a valid float"),
        ("agent -- --help", "No such option"),
        ("agent -- --taint gpu=true", "expected KEY=VALUE:EFFECT"),
        ("server -- --cluster-uid mine", "not a valid UUID"),
        ("server -- --certificate-name a:1", "without a scheme or a port"),
        ("agent -- --label a=b,c=d", "--label a=b,c=d"),
        ("agent -- --label node-role.kubernetes.io/worker=", "kubectl label node"),
    ],
)
def test_flags_that_would_break_the_host_are_refused(host, words, message):
    with pytest.raises(MooringsError, match=message):
        planned(words)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("server: {store: {backend: etcd}}", "swap store"),
        ("services: {CIDRs: [10.200.0.0/16]}", "cannot change"),
        ("network: {podCIDRs: [10.200.0.0/16]}", "cannot change"),
    ],
)
def test_store_and_ranges_can_be_changed_only_before_the_first_start(host, text, message):
    (host / "new.yaml").write_text(text)
    with pytest.raises(MooringsError, match=message):
        planned("server --config new.yaml")
    (host / "data/pki/sa.key").unlink()
    planned("server --config new.yaml")


def test_a_moved_data_directory_is_accepted(host):
    (host / "data").rename(host / "moved")
    assert planned("server --data moved").get("--data") == f"{host}/moved"


@pytest.mark.parametrize(("name", "message"), [("", "was not written by"), (".d/override.conf", "overrides ExecStart")])
def test_an_administrators_command_line_is_read_but_not_replaced(host, name, message):
    file = host / f"moorings-server.service{name}"
    file.parent.mkdir(exist_ok=True)
    file.write_text(f"[Service]\nExecStart=\nExecStart=/usr/bin/moorings server \\\n  --advertise 127.0.0.2 --data={host}/own\n")
    assert installation.server_data() == host / "own"
    with pytest.raises(MooringsError, match=message):
        planned("server")


@pytest.mark.parametrize(("renewed", "reported", "is_ready"), [(-5, -5, False), (1, 1, False), (3, -5, False), (3, 3, True)])
async def test_only_what_the_new_agent_wrote_counts(api, renewed, reported, is_ready):
    def at(seconds):
        return datetime(2027, 1, 1, tzinfo=UTC) + timedelta(seconds=seconds)

    status = {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": f"{at(reported):%FT%TZ}"}]}
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "n", "namespace": "kube-node-lease"}}
    await api.create(node("n") | {"status": status}, lease | {"spec": {"renewTime": f"{at(renewed):%FT%T.%fZ}"}})
    assert (await node_problem("n", systemd_units.Restart(at(0), at(2)), api.client) == "") is is_ready


def test_flags_that_an_existing_node_has_not_taken_are_named():
    existing = node("n", taints=[{"key": "a", "effect": "NoSchedule"}], providerID="gce://p/z/n")
    assert not list(flags_without_effect(Flags.parse(["--taint=a:NoSchedule", "--provider-id=gce://p/z/n"]), existing))
    taint, machine = flags_without_effect(Flags.parse(["--taint=a=b:NoSchedule", "--provider-id=gce://p/z/m"]), existing)
    assert "kubectl taint node n a=b:NoSchedule" in taint and "keeps the providerID gce://p/z/n" in machine


def test_a_host_name_that_is_too_long_for_a_certificate_is_refused_with_the_flag_to_use(host):
    installation.unit_file("agent").unlink()
    token = ".".join(JoinToken.create((host / "node/ca.crt").read_bytes()))
    with pytest.raises(MooringsError, match="shorter one with --node-name"):
        planned(f"agent --credentials new --join 127.0.0.1 --token {token} --node-name {'n' * 54}")
    with pytest.raises(MooringsError, match="more than 52 characters"):
        (host / "data/pki/ca.key").touch()
        credentials.issue("n" * 54, [], "127.0.0.1", host / "new", data=host / "data", config_file=None, force=False, dry_run=False)
