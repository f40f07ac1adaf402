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


def test_a_default_that_depends_on_the_machine_needs_a_description():
    assert SCRIPT["default"](click.Option(["--home"], default=Path.home, show_default="your home")) == "your home"
    with pytest.raises(ValueError, match="--home computes its default"):
        SCRIPT["default"](click.Option(["--home"], default=Path.home))
