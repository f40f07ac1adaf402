"""Walks all commands, and holds them to docs/reference/commands.md."""

import asyncio
import re
import sys
from pathlib import Path

import click
import pytest
from click.testing import CliRunner
from tests.support.cluster_commands import COMMANDS, having, names
from tests.support.dry_runs import ELSEWHERE, OF_A_LAB, OF_A_SERVER, plan_of
from tests.support.server_data import make_data

from moorings_core import cli
from moorings_core.base.pki.authority import Authority

DURATIONS = {"--timeout", "--wait", "--duration", "--settle", "--seconds", "--drain"}


def parsed(name, option, text):
    return option.process_value(click.Context(COMMANDS[name]), text)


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
