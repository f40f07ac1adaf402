"""`Cluster.fault` and `moorings fault` ask for the same fault, and refuse the same mistakes."""

import runpy
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from moorings_labs import layout
from moorings_labs.cli import fault as command
from moorings_labs.cluster import Cluster, CommandFailed
from moorings_labs.faults import injection, kinds, listing
from moorings_labs.faults.keywords import OPTIONS_BY_KIND, flag
from moorings_labs.faults.planning import Request, build_request
from moorings_labs.faults.processes import FaultError
from moorings_labs.faults.records import Options


@pytest.fixture
def injected(monkeypatch, tmp_path):
    requests = []

    def inject(lab, request):
        requests.append(request)
        return SimpleNamespace(id="f1")

    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    monkeypatch.setattr("moorings_labs.lab.find_lab", lambda name: SimpleNamespace(state=SimpleNamespace(name=name)))
    monkeypatch.setattr(injection, "inject", inject)
    monkeypatch.setattr(listing, "caveat", lambda lab, record: "")
    return requests


def run_command(kind, keywords):
    flags = [flag(name) if value is True else f"{flag(name)}={value}" for name, value in keywords.items()]
    return CliRunner().invoke(command.fault, [kind, "mine/one", *flags])


def test_every_kind_has_options_and_a_command():
    assert set(kinds.KINDS) == set(OPTIONS_BY_KIND) == set(command.fault.commands) - {"list", "heal"}


@pytest.mark.parametrize(
    ("kind", "keywords", "options"),
    [
        ("delay", {"jitter": 0.005, "port": 5432}, Options(delay="100ms", jitter="0.005s", port="5432")),
        ("reorder", {"one_way": True}, Options(percent=20, delay="20ms", one_way=True)),
        ("loss", {"percent": "0.5%", "every": "2m"}, Options(percent=0.5, every=120)),
        ("dns", {"answer": "NXDOMAIN"}, Options(percent=100, answer="nxdomain")),
        ("clock", {"seconds": "-2m"}, Options(seconds=-120)),
        ("clock", {"seconds": 0}, Options()),
        ("flush", {"component": "services"}, Options(component="proxy")),
    ],
)
def test_keywords_and_flags_give_the_same_request(injected, kind, keywords, options):
    keywords = keywords | {"duration": "1m", "owner": 7}
    assert run_command(kind, keywords).exit_code == 0
    assert injected == [build_request(kind, "one", keywords)] == [Request(kind, "one", options, "default", 60, 7)]


@pytest.mark.parametrize(
    ("kind", "keywords", "text"),
    [
        ("rate", {}, "Missing option '--rate'"),
        ("loss", {"jitter": 1}, "--jitter"),
        ("loss", {"percent": "nan"}, "--percent"),
        ("loss", {"percent": 101}, "--percent"),
        ("loss", {"duration": "31d"}, "up to 30d"),
        ("loss", {"port": ""}, "it is empty"),
        ("loss", {"peer": True}, "requires"),
        ("loss", {"one_way": "no"}, "does not take a value"),
        ("loss", {"component": "cni"}, "--component"),
        ("loss", {"component": "dns", "port": 53}, "not both"),
        ("clock", {"seconds": 0.5}, "whole"),
    ],
)
def test_keywords_and_flags_are_refused_alike(injected, kind, keywords, text):
    with pytest.raises(FaultError, match=text):
        build_request(kind, "one", keywords)
    result = run_command(kind, keywords)
    assert (result.exit_code, injected) == (2, [])
    assert text in result.stderr


def test_a_target_in_another_lab_is_refused():
    with pytest.raises(CommandFailed, match="two labs are named, 'other' and 'mine'"):
        Cluster("mine").fault("loss", "other/one")


def test_the_worker_gets_the_request_that_the_test_has_built(injected, monkeypatch):
    def run_here(words, **options):
        monkeypatch.setattr("sys.argv", words[-3:])
        runpy.run_module(words[-3], run_name="__main__")
        return SimpleNamespace(returncode=0, stdout="")

    monkeypatch.setattr("moorings_labs.faults.calls.run", run_here)
    Cluster("mine").fault("clock", "mine/one", seconds="-2m", owner=7, name="mine")
    assert injected == [Request("clock", "one", Options(seconds=-120), owner=7)]


def test_an_unknown_kind_is_refused_with_the_known_ones():
    with pytest.raises(CommandFailed, match="no fault 'lose': choose from partition") as failure:
        Cluster("mine").fault("lose", "one")
    assert failure.value.done.returncode == 2


@pytest.mark.slow
def test_an_error_of_the_worker_names_the_command(monkeypatch, tmp_path):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    with pytest.raises(CommandFailed, match=r"^moorings fault kill one --owner=7 --name mine: exit code 4\nmoorings: .*mine"):
        Cluster("mine").fault("kill", "one", owner=7)
