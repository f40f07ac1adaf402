"""The verbs, arguments and flags of `moorings`, and what its plugins add to pytest."""

from pathlib import Path

import click
import pytest
from _pytest.fixtures import getfixturemarker


def command_items(command, name="moorings", parent=None):
    """Yield the items of a command and of the verbs below it. Arguments are known by position, flags by each spelling."""
    context = click.Context(command, parent, name, **command.context_settings)
    path = f"{parent.obj} {name}" if parent else f"cli {name}"
    context.obj = path
    arguments = [parameter for parameter in command.params if isinstance(parameter, click.Argument)]
    required = []
    for parameter in command.get_params(context):
        spellings = [f"<{arguments.index(parameter) + 1}>"] if parameter in arguments else parameter.opts + parameter.secondary_opts
        if parameter.required:
            required.append(max(spellings, key=len))
        for spelling in spellings:
            yield f"{path} {spelling}", _parameter_facts(parameter, context)
    if isinstance(command, click.Group):
        if not command.invoke_without_command:
            required.append("<verb>")
        for verb in command.list_commands(context):
            yield from command_items(command.get_command(context, verb), verb, context)
    yield path, {"required": required}


def _parameter_facts(parameter, context):
    is_flag = getattr(parameter, "is_flag", False)
    variables = [parameter.envvar] if isinstance(parameter.envvar, str) else list(parameter.envvar or ())
    if isinstance(parameter, click.Option) and parameter.allow_from_autoenv and parameter.expose_value:
        variables.append(f"{context.auto_envvar_prefix}_{parameter.name.upper()}")
    facts = {"values": 0 if is_flag else abs(parameter.nargs), "environment": variables}
    if parameter.multiple or parameter.nargs == -1:
        facts["repeats"] = True
    if is_flag:
        return facts | {"default": parameter.default is True}
    if isinstance(parameter.default, str | int | float | Path | tuple | list):
        facts["default"] = parameter.default
    return facts | _type_facts(parameter.type)


def _type_facts(kind):
    if isinstance(kind, click.Choice):
        return {"enum": list(kind.choices)}
    if kind is click.STRING:
        return {}
    limits = {"minimum": getattr(kind, "min", None), "maximum": getattr(kind, "max", None)}
    return {"type": [kind.name.removesuffix(" range")]} | {name: limit for name, limit in limits.items() if limit is not None}


def pytest_items(plugin):
    """Yield the fixtures and options of a plugin. pytest has no public way to list either."""
    for name, value in vars(plugin).items():
        if fixture := getfixturemarker(value):
            yield f"pytest fixture {fixture.name or name}", {"scope": fixture.scope}
    if hasattr(plugin, "pytest_addoption"):
        parser = pytest.Parser(_ispytest=True)
        plugin.pytest_addoption(parser)
        for option in parser.getgroup("moorings").options:
            for spelling in option.names():
                settings = option.attrs()
                facts = {"values": 0 if settings.get("nargs") == 0 else 1, "default": settings.get("default")}
                yield f"pytest option {spelling}", facts | ({"enum": list(settings["choices"])} if settings.get("choices") else {})
