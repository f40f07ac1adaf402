"""docs/reference/cli.md is what scripts/cli_reference.py generates from today's commands."""

import runpy
from pathlib import Path

import click
import pytest

ROOT = Path(__file__).parents[3]
SCRIPT = runpy.run_path(str(ROOT / "scripts" / "cli_reference.py"))


def test_the_page_is_current():
    page = (ROOT / "docs/reference/cli.md").read_text(encoding="utf-8")
    assert page.splitlines() == SCRIPT["page"]().splitlines(), "docs/reference/cli.md is stale: run `make cli-reference`"


def options_of(path, command):
    for option in command.params:
        if isinstance(option, click.Option) and not option.hidden:
            yield f"{path} {option.opts[-1]}", option
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from options_of(f"{path} {name}", command.get_command(context, name))


def test_every_option_has_a_description_besides_its_default():
    helps = {path: option.help or "" for name, verb in SCRIPT["verbs"]().items() for path, option in options_of(name, verb)}
    assert "swap network --timeout" in helps
    assert [path for path, text in helps.items() if not text or text.startswith(("default", "may be repeated", "repeatable"))] == []


def test_a_default_that_depends_on_the_machine_needs_a_description():
    assert SCRIPT["default"](click.Option(["--home"], default=Path.home, show_default="your home")) == "your home"
    with pytest.raises(ValueError, match="--home computes its default"):
        SCRIPT["default"](click.Option(["--home"], default=Path.home))
