"""Which cluster the flags, the environment and a cluster file choose. The labs exist only as files."""

import base64
import json
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from moorings_core.cli.cluster_options import Default, choosing_cluster, with_cluster, with_lab_options
from moorings_core.cli.file_target import target_of_file
from moorings_core.client.kubeconfig import KubeconfigError, load
from moorings_labs.cli import lab_argument

PORTS = {"moorings": 1, "shop": 2, "hosts": 3}
MACHINES = "machines: {hosts: []}"


def write_kubeconfig(path, current, authority="ca"):
    ca = base64.b64encode(f"-----BEGIN CERTIFICATE-----\n{authority}AA\n-----END CERTIFICATE-----\n".encode()).decode()
    clusters = {name: {"server": f"https://127.0.0.1:{port}", "certificate-authority-data": ca} for name, port in PORTS.items()}
    names = [current] if path.name == "kubeconfig" else PORTS
    document = {
        "current-context": current,
        "contexts": [{"name": name, "context": {"cluster": name}} for name in names],
        "clusters": [{"name": name, "cluster": clusters[name]} for name in names],
    }
    path.write_text(json.dumps(document))


@pytest.fixture(autouse=True)
def machine(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MOORINGS_LAB_ROOT", str(tmp_path / "labs"))
    for number, name in enumerate(("moorings", "shop")):
        directory = tmp_path / "labs" / name
        directory.mkdir(parents=True)
        (directory / "state.json").write_text(json.dumps({"name": name, "number": number, "nodes": []}))
        (directory / "cluster.yaml").write_text(f"metadata: {{name: {name}}}")
        write_kubeconfig(directory / "kubeconfig", name)
    for file, current in (("to-shop", "shop"), ("to-hosts", "hosts"), ("unset", "")):
        write_kubeconfig(Path(file), current)
    write_kubeconfig(Path("stale"), "shop", authority="ab")
    Path("broken").write_text("[")


def run(verb, words="", kubeconfig=None, lab=None):
    environment = {"KUBECONFIG": kubeconfig, "MOORINGS_LAB_NAME": lab}
    return CliRunner().invoke(click.command()(verb), words, env=environment, standalone_mode=False, catch_exceptions=False).return_value


def chosen(*arguments):
    return run(with_cluster(lambda cluster: cluster.lab_name() or load(cluster.kubeconfig()).server), *arguments)


def chosen_for(text, *arguments):
    return run(with_cluster(lambda cluster: target_of_file(cluster, text, "file")), *arguments)


@pytest.mark.parametrize(
    ("words", "kubeconfig", "lab", "expected"),
    [
        ("", None, None, "moorings"),
        ("", "missing:unset", None, "moorings"),
        ("", "missing:to-shop", None, "shop"),
        ("", "to-hosts", None, "https://127.0.0.1:3"),
        ("", "stale", None, "https://127.0.0.1:2"),
        ("", "to-hosts", "shop", "shop"),
        ("--context hosts", "to-shop", "shop", "https://127.0.0.1:3"),
        ("--context shop --kubeconfig to-hosts", None, None, "shop"),
        ("--kubeconfig to-hosts", "to-shop", "shop", "https://127.0.0.1:3"),
        ("shop", "broken", "moorings", "shop"),
    ],
)
def test_flags_then_the_context_then_the_environment_then_the_default(words, kubeconfig, lab, expected):
    assert chosen(words, kubeconfig, lab) == expected


@pytest.mark.parametrize(("words", "kubeconfig"), [("", "broken"), ("--context typo", "to-shop"), ("--context ''", "to-shop")])
def test_a_wrong_choice_never_falls_back(words, kubeconfig):
    with pytest.raises((KubeconfigError, click.UsageError)) as raised:
        chosen(words, kubeconfig)
    assert raised.value.exit_code == 2


def test_verbs_of_labs_follow_only_a_context_of_a_lab():
    def verb():
        return lab_argument.with_lab(lambda name: lab_argument.resolve(name))

    assert [run(verb(), "", file) for file in ("to-shop", "to-hosts", "broken")] == ["shop", "moorings", "moorings"]
    with pytest.raises(click.UsageError, match="needs a lab"):
        run(verb(), "--context hosts", "to-shop")


@pytest.mark.parametrize("kubeconfig", ["to-hosts", "to-shop", "broken"])
def test_a_file_keeps_its_lab_or_its_machines(kubeconfig):
    assert chosen_for(MACHINES, "", kubeconfig) is None
    assert chosen_for("metadata: {name: moorings}", "", kubeconfig) == (None, None)


def test_a_lab_file_stays_off_hosts_and_a_rehearsal_off_real_machines():
    assert chosen_for("metadata: {name: gone}\nlab: {}", "", "to-hosts").is_lab
    assert chosen_for(f"metadata: {{name: shop}}\n{MACHINES}", "", None, "shop").lab == "shop"


@pytest.mark.parametrize(("kubeconfig", "lab"), [("to-shop", None), (None, "shop")])
def test_the_environment_puts_no_file_on_a_cluster_of_another_name(kubeconfig, lab):
    with pytest.raises(click.UsageError, match="describes the cluster bank"):
        chosen_for("metadata: {name: bank}", "", kubeconfig, lab)


def test_a_missing_kubeconfig_is_never_passed_over_in_silence():
    verb = click.command()(with_cluster(lambda cluster: cluster.announce()))
    assert "KUBECONFIG is ignored, because missing" in CliRunner().invoke(verb, env={"KUBECONFIG": "missing"}).stderr
    assert run(choosing_cluster(Default.USER_KUBECONFIG)(lambda cluster: cluster.kubeconfig()), "", "missing") == Path("missing")


@pytest.mark.parametrize("flags", ["--name shop", "--context shop", "--kubeconfig to-shop"])
def test_a_node_of_another_lab_than_the_flags_choose_is_refused(flags):
    with pytest.raises(click.UsageError, match="two labs are named"):
        run(with_lab_options(lambda name: lab_argument.node_of("moorings/node-1", name)), flags, "to-hosts")
