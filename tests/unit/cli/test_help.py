"""Walks all commands: their help has whole summaries, and an example that the command accepts."""

import itertools
import re
import shlex

import click
import pytest
from click.testing import CliRunner

from moorings_core import cli


def children(command):
    if not isinstance(command, click.Group):
        return {}
    context = click.Context(command)
    return {name: command.get_command(context, name) for name in command.list_commands(context)}


def walk(command, *words):
    for name, child in children(command).items():
        yield " ".join([*words, name]), child
        yield from walk(child, *words, name)


COMMANDS = dict(walk(cli.group))
GROUPS = {"": cli.group} | {path: command for path, command in COMMANDS.items() if children(command)}


def help_of(path):
    result = CliRunner().invoke(cli.group, [*path.split(), "--help"], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


def unwrapped(text):
    """click also breaks lines at hyphens, so texts are compared without any white space."""
    return "".join(text.split())


def arguments_of(example):
    """Return the arguments of `moorings` in a line of shell."""
    words = shlex.shlex(example.partition("moorings ")[2], posix=True, punctuation_chars=True)
    words.whitespace_split = True
    return list(itertools.takewhile(lambda word: word not in (")", ">", "&&", "|"), words))


def parse(command, words, parent=None):
    """Return the commands that the words lead through, without running one. Raises UsageError."""
    context = command.make_context(command.name, list(words), parent)
    if not isinstance(command, click.Group):
        return [command]
    _, child, rest = command.resolve_command(context, words)
    return [command, *parse(child, rest, context)]


@pytest.fixture
def any_path(monkeypatch):
    """The files that examples name are the reader's, and don't exist here."""
    monkeypatch.setattr(click.Path, "convert", lambda self, value, *_: self.coerce_path_result(value))
    monkeypatch.setattr(click.File, "convert", lambda _self, value, *_: value)


@pytest.mark.parametrize("path", GROUPS)
def test_no_summary_is_cut_off(path):
    text = unwrapped(help_of(path))
    for name, command in children(GROUPS[path]).items():
        is_built_in = not path and name in cli.BUILT_IN
        summary = cli.BUILT_IN[name][1] if is_built_in else re.split(r"(?<=\.)\s", command.help)[0]
        assert command.hidden or unwrapped(name + summary) in text


@pytest.mark.parametrize("path", COMMANDS)
@pytest.mark.usefixtures("any_path")
def test_every_command_has_an_example_that_it_accepts(path):
    command = COMMANDS[path]
    examples = re.findall(r"Example: (.+)", command.help)
    assert examples
    for example in examples:
        assert example in help_of(path)
        assert command in parse(cli.group, arguments_of(example))


@pytest.mark.parametrize("example", ["moorings volume cancel", "moorings token list --none", "moorings node add --cpu many"])
def test_a_wrong_example_would_be_noticed(example):
    with pytest.raises(click.UsageError):
        parse(cli.group, arguments_of(example))
