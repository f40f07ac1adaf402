"""Tables fit a terminal without losing text, and keep one line for each row in a pipe."""

import io
import json
from collections import Counter
from contextlib import redirect_stdout

import pytest

from moorings_core import cli
from moorings_core.base.terminal import output
from moorings_core.base.terminal.output import aligned, folded, table
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.config.backends import installed
from moorings_core.config.json_schema import SECTIONS
from moorings_labs.tracing.matrix import _split_table

WIDTH = 100
BACKENDS = sorted({name for port in SECTIONS.values() for name in installed(port)})


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture(autouse=True)
def columns(monkeypatch):
    monkeypatch.setenv("COLUMNS", str(WIDTH))


def printed(stream, show):
    with redirect_stdout(stream):
        show()
    return stream.getvalue()


def assert_fits_with_all_words(show):
    screen = printed(Terminal(), show)
    assert max(map(len, screen.splitlines())) <= WIDTH
    assert Counter(screen.split()) == Counter(printed(io.StringIO(), show).split())


@pytest.mark.parametrize("line", ["examples", "addresses -f two-racks", "backends"])
def test_the_table_of_a_command_fits(line):
    assert_fits_with_all_words(lambda: cli.group(line.split(), standalone_mode=False))


@pytest.mark.parametrize("name", BACKENDS)
def test_the_parameters_of_a_backend_fit(name):
    screen = printed(Terminal(), lambda: cli.group(["backends", name], standalone_mode=False))
    document = printed(Terminal(), lambda: cli.group(["backends", name, "-o", "json"], standalone_mode=False))
    assert max(map(len, screen.splitlines())) <= WIDTH
    text = " ".join(screen.split())
    for row in json.loads(document)["parameters"]:
        assert f"{row['name']} {row['meaning']} [{row['type'].partition('{')[0]}" in text
        assert row["default"] == "-" or f"default: {row['default']}]" in text


@pytest.mark.parametrize("words", range(12, 30))
def test_a_plan_fits(words):
    step = PlanStep("network", " ".join(["word"] * words), Method.LIVE, notes=["a short note"])
    assert_fits_with_all_words(lambda: Review().show(Plan(target="lab", steps=[step])))


def test_a_pipe_gets_one_line_for_each_row():
    text = "word " * 50 + "end"
    assert printed(io.StringIO(), lambda: table([["NAME", "TEXT"], ["a", text]])) == f"NAME  TEXT\na     {text}\n"


def test_prose_wraps_before_a_longer_name_is_broken():
    assert aligned([["a-name-that-users-copy", "one two three four"]], 37) == [
        "a-name-that-users-copy  one two three\n" + " " * 24 + "four"
    ]


def test_a_word_is_broken_if_nothing_else_helps():
    assert aligned([["x" * 20, "ok"]], 19) == ["x" * 15 + "  ok\nxxxxx"]


def test_short_cells_stay_whole_in_a_terminal_that_is_too_narrow():
    assert aligned([["node-1", "", "Ready"]], 1) == ["node-1    Ready"]


def test_a_folded_line_continues_with_an_indent():
    assert folded("one two three\n\nfour", 10) == "one two\n    three\n\nfour"


def test_each_part_of_a_wide_matrix_names_the_sources():
    rows = [["80", "a", "b", "c"], ["web", "reached", "dropped", "refused"]]
    assert _split_table(rows, 25) == "80   a        b\nweb  reached  dropped\n\n80   c\nweb  refused"


def test_rows_become_lists_of_fields_if_names_would_be_split(monkeypatch, capsys):
    monkeypatch.setattr(output, "line_width", lambda: 100)
    claim, old, new = (letter * 40 for letter in "abc")
    output.table([["CLAIM", "FROM", "TO"], [claim, old, new], ["d", "e", "f"]])
    assert capsys.readouterr().out == f"CLAIM  {claim}\nFROM   {old}\nTO     {new}\n\nCLAIM  d\nFROM   e\nTO     f\n"
