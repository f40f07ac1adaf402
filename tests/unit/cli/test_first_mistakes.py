"""The mistakes of new users are answered with what to do instead."""

import socket
import sys

import click
import pytest
import yaml

from moorings_core import cli
from moorings_core.cli import overview
from moorings_core.client import kubeconfig
from moorings_core.ports.errors import ServiceUnavailable
from moorings_labs import layout


@pytest.fixture
def fail(monkeypatch, capsys, tmp_path):
    """Run a command that must fail, on a machine without labs; return its exit code and its message."""
    monkeypatch.setenv("MOORINGS_LAB_ROOT", str(tmp_path / "labs"))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.delenv("MOORINGS_LAB_NAME", raising=False)
    monkeypatch.setattr(cli, "START_THRESHOLDS", {})
    assert layout.all_labs() == []

    def run(*words):
        monkeypatch.setattr(sys, "argv", ["moorings", *words])
        with pytest.raises(SystemExit) as end:
            cli.main()
        return end.value.code, capsys.readouterr().err

    return run


def write_kubeconfig(path, name, server, current="", **user):
    config = {
        "current-context": current,
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "clusters": [{"name": name, "cluster": {"server": server}}],
        "users": [{"name": name, "user": user}],
    }
    path.parent.mkdir(exist_ok=True)
    path.write_text(yaml.safe_dump(config))
    return path


@pytest.mark.parametrize(
    ("words", "code", "advice"),
    [
        ("statsu", 2, "Did you mean 'status'?"),
        ("create cluster", 2, "`moorings up` creates a lab"),
        ("node add --memory 512m", 2, "did you mean 512Mi?"),
        ("version", 2, "`moorings --version`"),
        ("status", 4, "`moorings up` creates one"),
        ("volume moves words", 4, "For a cluster that is not a lab, pass --kubeconfig"),
    ],
)
def test_the_error_says_what_to_run(fail, words, code, advice):
    exit_code, message = fail(*words.split())
    assert exit_code == code
    assert advice in message


@pytest.mark.parametrize("file", ["cluster.yaml", "./racks.yml"])
def test_up_does_not_take_a_cluster_file_for_a_name(fail, monkeypatch, tmp_path, file):
    (tmp_path / "cluster.yaml").touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("moorings_labs.cli.up._start_network_builder", lambda: None)
    monkeypatch.setattr("moorings_labs.lifecycle.lab_lifecycle.up", lambda *_, **__: pytest.fail("a lab is created"))
    exit_code, message = fail("up", file)
    assert exit_code == 2
    assert f"moorings up -f {file}" in message


def test_every_command_has_one_section_in_the_help():
    commands = cli.group.list_commands(click.Context(cli.group))
    assert sorted(" ".join(overview.SECTIONS.values()).split()) == list(commands)
    assert overview.sections(["up", "theirs"])[overview.OTHERS] == ["theirs"]


def test_a_server_that_is_down_is_explained_also_with_a_list_of_kubeconfigs(fail, monkeypatch, tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        file = write_kubeconfig(tmp_path / "config", "a", f"https://127.0.0.1:{closed.getsockname()[1]}", "a")
        monkeypatch.setenv("KUBECONFIG", f"{tmp_path / 'missing'}:{file}")
        exit_code, message = fail("what-if", "--drain", "node-1")
    assert exit_code == 1
    assert "check that the API server is running" in message


def test_a_server_that_is_lost_during_parallel_requests_is_explained(fail, monkeypatch):
    error = ServiceUnavailable("no connection")
    error.__cause__ = ConnectionRefusedError()

    def command(**_):
        raise ExceptionGroup("requests", [error])

    monkeypatch.setattr(cli, "group", command)
    exit_code, message = fail("what-if")
    assert exit_code == 1
    assert "check that the API server is running" in message


def test_a_list_of_kubeconfigs_is_merged_as_by_kubectl(tmp_path):
    (empty := tmp_path / "empty").touch()
    first = write_kubeconfig(tmp_path / "first", "a", "https://a", current="b")
    second = write_kubeconfig(tmp_path / "other" / "second", "b", "https://b", current="a", tokenFile="token")
    third = write_kubeconfig(tmp_path / "third", "b", "https://hidden", current="a")
    credentials = kubeconfig.load(f"{empty}:{first}::{second}:{third}")
    assert (credentials.server, credentials.token_file) == ("https://b", str(tmp_path / "other" / "token"))


@pytest.mark.parametrize("verb", ["apply", "diff"])
@pytest.mark.parametrize("content", [b"", b"\n", b"# to do\n", b"---\n", b"---\n...\n---\n", b"null\n", b"\xef\xbb\xbf\r\n"])
def test_a_file_without_a_document_is_not_taken_for_the_defaults(fail, tmp_path, verb, content):
    file = tmp_path / "cluster.yaml"
    file.write_bytes(content)
    code, message = fail(verb, "-f", str(file))
    assert code == 2 and "the file is empty" in message and "write {}" in message


@pytest.mark.parametrize("words", ["apply", "diff", "graph", "addresses", "cluster status", "cluster create", "cluster bundle out"])
@pytest.mark.parametrize(
    ("text", "cause"),
    [("lab: {nodes: [{count: 010}]}", "a leading zero"), ("network: {parameters: {prot: 1}}", "did you mean 'port'")],
)
def test_every_command_checks_a_cluster_file_alike(fail, tmp_path, monkeypatch, words, text, cause):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "cluster.yaml").write_text(text)
    code, message = fail(*words.split(), "-f", "cluster.yaml")
    assert code == 2 and cause in message
