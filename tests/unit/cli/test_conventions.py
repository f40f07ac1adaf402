"""Walks all commands, and holds them to docs/reference/commands.md."""

import asyncio
import re
import sys
from pathlib import Path

import click
import pytest
from click.testing import CliRunner
from tests.support.dry_runs import ELSEWHERE, OF_A_LAB, OF_A_SERVER, plan_of
from tests.support.server_data import make_data

from moorings_core import cli
from moorings_core.base.pki.authority import Authority

DAEMONS = {"chart apply", "chart controller", "chart uninstall", "cloud run", "cloud speaker", "cni serve", "csi", "proxy"}
DAEMONS |= {"chart mover", "chart moves", "chart moves-ended"}
LAB_MANAGERS = {"up", "down", "demo", "kubeconfig", "export kubeconfig"}
DURATIONS = {"--timeout", "--wait", "--duration", "--settle", "--seconds", "--drain"}


def walk(command, words=()):
    if not isinstance(command, click.Group):
        yield " ".join(words), command
        return
    context = click.Context(command)
    for name in command.list_commands(context):
        yield from walk(command.get_command(context, name), (*words, name))


COMMANDS = dict(walk(cli.group))


def having(*flags):
    return [(name, option) for name, command in COMMANDS.items() for option in command.params if set(flags) & set(option.opts)]


def names(*flags):
    return {name for name, _ in having(*flags)}


def parsed(name, option, text):
    return option.process_value(click.Context(COMMANDS[name]), text)


def test_every_command_of_a_cluster_has_all_ways_to_choose_it():
    expected = names("--name", "--kubeconfig") - DAEMONS - LAB_MANAGERS
    assert names("--name") & names("--kubeconfig") & names("--context") == expected


def test_durations_take_units_and_plain_seconds():
    for name, option in having(*DURATIONS):
        if not option.is_flag and not option.multiple:
            assert parsed(name, option, "2m") == parsed(name, option, "120") == 120, name
            for wrong in ("soon", "nan", ""):
                with pytest.raises(click.BadParameter):
                    parsed(name, option, wrong)


def test_formats_and_files_are_spelt_alike():
    for name, option in having("-o"):
        assert parsed(name, option, "json") == "json", name
        assert parsed(name, option, "text") == parsed(name, option, "table") == option.default, name
    for name, option in having("-f"):
        if name != "logs":
            assert "--file" in option.opts, name
            assert parsed(name, option, "-") == Path("-"), name


def test_proxy_and_services_are_one_port():
    for name, option in having("--port", "--component"):
        if {"proxy", "services"} & set(getattr(option.type, "choices", ())):
            assert option.type("proxy") == option.type("services"), name


def exit_code(monkeypatch, *words):
    monkeypatch.setattr(sys, "argv", ["moorings", *words])
    monkeypatch.setattr(cli, "START_THRESHOLDS", {})
    with pytest.raises(SystemExit) as end:
        cli.main()
    return end.value.code


def test_wrong_usage_exits_with_2(monkeypatch):
    for name in COMMANDS:
        assert exit_code(monkeypatch, *name.split(), "--no-such-flag") == 2, name


def test_a_missing_lab_exits_with_4(monkeypatch, tmp_path):
    monkeypatch.setenv("MOORINGS_LAB_ROOT", str(tmp_path))
    without_arguments = {name for name in names("--context") if not any(parameter.required for parameter in COMMANDS[name].params)}
    lines = without_arguments - {"what-if", "volume forget", "node add", "volume backup", "volume restore"}
    lines |= {"volume backup --all", "volume restore --latest"}
    lines |= {"what-if --drain a", "volume forget a", "diff -f demo", "swap proxy ipvs", "policy trace a b 80", "fault kill a"}
    for line in sorted(lines):
        assert exit_code(monkeypatch, *line.split(), "--name", "absent") == 4, line


def test_every_dry_run_has_json_and_is_listed():
    assert names("--dry-run") <= names("-o")
    assert names("--dry-run") == {*OF_A_SERVER, *OF_A_LAB, *ELSEWHERE}


@pytest.mark.parametrize("name", OF_A_SERVER)
def test_a_dry_run_on_a_server_prints_a_plan_and_leaves_nothing(name, tmp_path, monkeypatch):
    def files():
        return {path: path.is_file() and path.read_bytes() for path in tmp_path.rglob("*")}

    monkeypatch.chdir(tmp_path)
    asyncio.run(make_data(tmp_path / "data", "shop"))
    Authority.load_or_create(tmp_path / "data/pki", "shop")
    assert re.match(r"target: host \S+, data in /.+/data\n", CliRunner().invoke(cli.group, "backup saved --data data").stderr)
    before = files()
    result = CliRunner().invoke(cli.group, f"{name} {OF_A_SERVER[name]} --dry-run -o json", catch_exceptions=False)
    assert plan_of(result.stdout)["steps"]
    assert files() == before
