"""Mistakes are refused before a lab starts, and a check can't pass by accident."""

import sys
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from moorings_core import cli
from moorings_labs import temporary
from moorings_labs.cluster import CommandFailed
from moorings_labs.explore import Set, check_file
from moorings_labs.explore.check_file import Role
from moorings_labs.explore.repeating import call
from moorings_labs.explore.verdicts import BadSearch
from moorings_labs.outcomes import Outcome
from moorings_labs.rootless import entry

HEAD = "from moorings_labs.explore import always, eventually, leader, step, workload\n"
GOOD = f"""{HEAD}
orders = []  # Größe

@workload(every=1)
def place_order(lab):
    orders.append(1)
    return len(orders)

@eventually
def every_order_is_there(lab): ...

@step(harmless=True)
def flush_cache(lab): ...
"""


@pytest.fixture
def explore(tmp_path, monkeypatch, capsys):
    def run(*words, checks=GOOD, cluster="lab: {profile: default}"):
        (tmp_path / "checks.py").write_text(checks)
        (tmp_path / "cluster.yaml").write_text(cluster)
        monkeypatch.setattr(sys, "argv", ["moorings", "explore", "-f", "cluster.yaml", "--check", "checks.py", *words])
        with pytest.raises(SystemExit) as end:
            cli.main()
        return end.value.code, capsys.readouterr().err

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(entry, "join", lambda: None)
    monkeypatch.setattr(temporary, "make", lambda *arguments: pytest.fail("a lab was started"))
    return run


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("def broken(:", "checks.py:2: "),
        ("import absent", "checks.py:2: ModuleNotFoundError: No module named 'absent'"),
        ("raise SystemExit(0)", "checks.py:2: SystemExit"),
        ("def undecorated(lab): ...", "expected 1 to 100 functions with @workload"),
        ("@always\ndef check(): ...", "checks.py:2: TypeError: check has to take one argument, the lab"),
        ("@step\nasync def check(lab): ...", "check is asynchronous"),
        ("@always\nasync def check(lab): yield", "only a step may have"),
        ("@workload(clients=0)\ndef add(lab): ...", "takes 1 to 64 clients"),
        ("@always\ndef check(lab, client): ...", "has to take one argument"),
        ("@leader\ndef master(lab): ...", '@leader takes a workload, as in @leader("sts/db")'),
        ("@eventually\ndef check(lab): yield", "only a step may have"),
        ("@always\n@eventually\ndef check(lab): ...", "two decorators"),
        ("@eventually(30)\ndef check(lab): ...", "takes only keyword arguments"),
        ("@eventually(within='30s')\ndef check(lab): ...", "a number of seconds from 0 to 3600"),
        ("@step\ndef power_cut(lab): ...", "power-cut is a built-in step"),
        ("@step\ndef network(lab): ...", "network names built-in steps"),
        ("@always\ndef check(lab): ...\n@always\ndef check(lab): ...", "checks.py:4: TypeError: check is defined twice"),
        ("#" * (1 << 20), "at most 1 MiB"),
    ],
    ids=lambda text: text[:30],
)
def test_a_broken_file(explore, body, message):
    code, errors = explore(checks=HEAD + body)
    assert code == 2
    assert message in errors


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--only partiton", "unknown step 'partiton': did you mean partition?"),
        ("--skip drain,flush_cache", "did you mean flush-cache?"),
        ("--only drain --skip drain", "--skip leaves out all"),
        ("--ignore leak", "unknown judge 'leak': did you mean leaks?"),
        ("--check absent.py", "absent.py: a check file is an existing Python file"),
        ("--results checks.py/below", "the results can't be saved"),
        ("--durations 2s,0", "--durations takes up to 20 times above 0"),
        ("--durations 2s,soon", "expected a duration"),
        ("--for soon", "expected a duration"),
    ],
)
def test_a_wrong_option(explore, words, message):
    code, errors = explore(*words.split(), "--junit", "junit.xml")
    assert code == 2
    assert "soon" in words or message in ElementTree.parse("junit.xml").find(".//error").get("message")
    assert message in errors


@pytest.mark.parametrize(
    ("cluster", "message"),
    [("network: {backend: vxlam}", "cluster.yaml:1"), ("lab: {nodes: [{name: server, roles: [server]}]}", "no node that runs pods")],
)
def test_a_wrong_cluster_file(explore, cluster, message):
    code, errors = explore(cluster=cluster)
    assert code == 2
    assert message in errors


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_each_load_has_its_own_variables(tmp_path, encoding, newline):
    path = tmp_path / "checks.py"
    path.write_text(GOOD, encoding, newline=newline)
    first, second = (check_file.load(path) for _ in range(2))
    place_order = first.of(Role.WORKLOAD)[0].function
    assert [place_order(None), place_order(None), second.of(Role.WORKLOAD)[0].function(None)] == [1, 2, 1]
    assert [each.promise for each in first.of(Role.EVENTUALLY)] == ["every order is there"]
    assert first.steps["flush-cache"].is_harmless


def test_checks_that_a_factory_makes_are_loaded(tmp_path):
    (tmp_path / "checks.py").write_text(f"{HEAD}def make(n):\n  @always\n  def check(lab): return n\nmake(1), make(2)")
    assert [each.function(None) for each in check_file.load(tmp_path / "checks.py").declarations] == [1, 2]


def test_a_mistake_names_its_line(tmp_path):
    (tmp_path / "checks.py").write_text(f"{HEAD}@always\ndef check(lab):\n    lab.kubectll()")
    (check,) = check_file.load(tmp_path / "checks.py").declarations
    result = call(lambda: check.function(None))
    assert result.is_mistake
    assert result.problem.startswith("checks.py:4: AttributeError")


def test_a_lab_that_does_not_start_is_no_finding(explore, monkeypatch):
    failure = CommandFailed(Outcome(["up"], 1, "", "nodes  1.2 s\nmoorings: lab.manifests: no such field\n"))
    monkeypatch.setattr(temporary, "make", lambda *arguments: raising(failure)())
    code, errors = explore()
    assert code == 2
    assert "moorings: the lab does not start: lab.manifests: no such field\n" in errors


def raising(error):
    def function():
        raise error

    return function


@pytest.mark.parametrize(
    ("function", "has_problem", "is_refuted"),
    [
        (lambda: None, False, False),
        (lambda: Outcome([], 0), False, False),
        (lambda: False, True, True),
        (lambda: Outcome([], 1), True, True),
        (lambda: (False for _ in "x"), True, True),
        (raising(AssertionError()), True, True),
        (lambda: pytest.fail("no"), True, True),
        (raising(ConnectionError()), True, False),
        (raising(SystemExit(0)), True, False),
    ],
)
def test_the_result_of_a_call(function, has_problem, is_refuted):
    result = call(function)
    assert (bool(result.problem), result.is_refuted) == (has_problem, is_refuted)


def test_a_history_that_would_outlive_its_lab_is_refused(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "kept", SimpleNamespace(numbers=Set()))
    (tmp_path / "checks.py").write_text(f"{GOOD}from kept import numbers")
    with pytest.raises(BadSearch, match="numbers would keep the calls of earlier labs"):
        check_file.load(tmp_path / "checks.py")
