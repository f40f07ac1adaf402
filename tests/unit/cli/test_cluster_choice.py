"""The finer points of choosing a cluster, and the part of a cluster file. The labs exist only as files.

test_two_clusters.py holds every command to the rule.
"""

import base64
import json
import os
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from moorings_core.cli.cluster_options import with_cluster, with_cluster_options
from moorings_core.cli.file_target import cluster_of_file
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
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr("moorings_core.config.installation.server_data", lambda: tmp_path / "no-server")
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
    def verb(cluster):
        of_file = cluster_of_file(cluster, text, "file")
        return of_file.lab_name() if of_file else "machines"

    return run(with_cluster(verb), *arguments)


@pytest.mark.parametrize(
    ("words", "kubeconfig", "lab", "expected"),
    [
        ("", None, None, "moorings"),
        ("", "missing:to-shop", None, "shop"),
        ("", "to-hosts", None, "https://127.0.0.1:3"),
        ("", "stale", None, "https://127.0.0.1:2"),
        ("", "to-hosts", "shop", "shop"),
        ("--context hosts", "to-shop", "shop", "https://127.0.0.1:3"),
        ("--context shop --kubeconfig to-hosts", None, None, "shop"),
        ("--kubeconfig to-hosts", "to-shop", "shop", "https://127.0.0.1:3"),
        ("--name shop --kubeconfig to-shop", None, None, "shop"),
        ("shop", "broken", "moorings", "shop"),
    ],
)
def test_flags_go_before_the_environment_and_that_before_the_default(words, kubeconfig, lab, expected):
    assert chosen(words, kubeconfig, lab) == expected


@pytest.mark.parametrize("is_flag", [True, False])
@pytest.mark.parametrize(("words", "expected"), [("", "shop"), ("--context hosts", "https://127.0.0.1:3")])
def test_a_kubeconfig_may_be_a_pipe(words, expected, is_flag):
    reader, writer = os.pipe()
    with open(writer, "wb") as file:
        file.write(Path("to-shop").read_bytes())
    with open(reader, "rb"):
        pipe = f"/dev/fd/{reader}"
        assert (chosen(f"--kubeconfig {pipe} {words}") if is_flag else chosen(words, pipe)) == expected


@pytest.mark.parametrize(("words", "kubeconfig"), [("", "broken"), ("--context typo", "to-shop"), ("--context ''", "to-shop")])
def test_a_wrong_choice_never_falls_back(words, kubeconfig):
    with pytest.raises((KubeconfigError, click.UsageError)) as raised:
        chosen(words, kubeconfig)
    assert raised.value.exit_code == 2


@pytest.mark.parametrize("kubeconfig", ["to-hosts", "to-shop", "broken"])
def test_a_file_that_identifies_its_cluster_goes_before_the_environment(kubeconfig):
    assert chosen_for(MACHINES, "", kubeconfig) == "machines"
    assert chosen_for("metadata: {name: moorings}", "", kubeconfig) == "moorings"


def test_machines_are_chosen_where_the_lab_of_the_variable_is_out_of_sight():
    assert chosen_for(MACHINES, "", None, "around-this-client") == "machines"


@pytest.mark.parametrize("text", [MACHINES, "metadata: {name: moorings}"])
def test_a_file_and_the_variable_must_not_mean_different_clusters(text):
    with pytest.raises(click.UsageError, match="MOORINGS_LAB_NAME names the lab shop"):
        chosen_for(text, "", None, "shop")


def test_a_file_without_a_name_does_not_lead_away_from_the_context():
    with pytest.raises(click.UsageError, match="KUBECONFIG leads to the lab shop"):
        chosen_for("{}", "", "to-shop")


def test_a_lab_file_stays_off_other_clusters():
    with pytest.raises(click.UsageError, match="has a section `lab`"):
        chosen_for("metadata: {name: gone}\nlab: {}", "", "to-hosts")


@pytest.mark.parametrize(("kubeconfig", "lab"), [("to-shop", None), (None, "shop")])
def test_the_environment_puts_no_file_on_a_cluster_of_another_name(kubeconfig, lab):
    with pytest.raises(click.UsageError, match="describes the cluster bank"):
        chosen_for("metadata: {name: bank}", "", kubeconfig, lab)


def lab_of_node(text, *arguments):
    return run(with_cluster_options(lambda cluster: lab_argument.node_of(text, cluster)[0]), *arguments)


@pytest.mark.parametrize("kubeconfig", ["to-hosts", "to-shop", "broken", "missing"])
def test_the_lab_of_a_node_ranks_as_a_flag(kubeconfig):
    assert lab_of_node("moorings/node-1", "", kubeconfig, "shop") == "moorings"


@pytest.mark.parametrize("flags", ["--name shop", "--context shop", "--kubeconfig to-shop"])
def test_a_node_of_another_lab_than_the_flags_choose_is_refused(flags):
    with pytest.raises(click.UsageError, match="leave one out"):
        lab_of_node("moorings/node-1", flags, "to-hosts")
